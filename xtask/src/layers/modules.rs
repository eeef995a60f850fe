//! Checks the modules of the largest crates. A module counts together with its submodules.
//!
//! **Invariant: a module uses only the modules that are listed before it,** so no arrows form a
//! circle.

use std::collections::{BTreeMap, BTreeSet};

use proc_macro2::{TokenStream, TokenTree};
use syn::{Item, Type, UseTree};
use xshell::cmd;

use crate::tools;

/// The modules of each crate, from the bottom up.
const MODULES: [(&str, &[&str]); 2] = [
    (
        "nori-lsm",
        &[
            "series", "base", "varint", "tree", "memory", "read", "write", "jobs", "store", "fuzz",
        ],
    ),
    (
        "nori-raft",
        &[
            "protocol",
            "log",
            "membership",
            "election",
            "replication",
            "reads",
            "repair",
            "quiescence",
            "raft",
            "replica",
            "metrics",
        ],
    ),
];

/// The directories of `norikv-node`, and the modules in each, from the bottom up. `replicas` and `reads` are
/// one module each.
const NODE: [(&str, &[&str]); 8] = [
    (
        "base",
        &[
            "mutants", "ids", "time", "pauses", "transit", "volumes", "context", "clocks",
        ],
    ),
    ("replicas", &[]),
    (
        "membership",
        &["bootstrap", "map", "liveness", "lifecycle", "recovery"],
    ),
    (
        "disk",
        &[
            "scrub",
            "snapshots",
            "repairs",
            "verification",
            "absences",
            "idle_log",
            "space",
        ],
    ),
    (
        "serving",
        &[
            "limits",
            "calls",
            "locks",
            "lock_queue",
            "admission",
            "pins",
            "terms",
            "requests",
            "term_rounds",
            "scans",
            "expiry",
            "watches",
            "namespaces",
        ],
    ),
    ("reads", &[]),
    ("transactions", &["coordinator", "cuts"]),
    (
        "control",
        &[
            "changes",
            "map_tasks",
            "admin",
            "planner",
            "readiness",
            "report",
        ],
    ),
];

/// The modules of `norikv-server`, from the bottom up.
const SERVER: [&str; 19] = [
    "stored",
    "exit",
    "output",
    "key_syntax",
    "pattern",
    "shell",
    "pacing",
    "records",
    "destination",
    "namespaces",
    "import",
    "export",
    "backup",
    "recovery",
    "cli",
    "invitation",
    "log",
    "token",
    "commands",
];

/// The modules of `norikv-host`, the lowest first.
const HOST: [&str; 12] = [
    "stored",
    "owned_runtime",
    "atomic_file",
    "config",
    "health",
    "listen",
    "ports",
    "directories",
    "telemetry",
    "traffic",
    "server",
    "local",
];

/// The server's modules that do not use each other, in whichever order they are listed.
const TOOLS: [&str; 4] = ["import", "export", "backup", "recovery"];

/// The size that the node's dispatcher may have, without comments. Logic beyond that belongs in a
/// lower module.
const DISPATCHER_LINES_MAX: usize = 1_500;

/// The source files of a crate without its tests, by their path below `src`.
type Sources = BTreeMap<String, String>;

fn read_sources(name: &str) -> Sources {
    read_directory(&format!("engine-core/{name}/src"))
}

fn read_directory(directory: &str) -> Sources {
    let shell = tools::at_root().expect("the repository's root");
    shell.change_dir(directory);
    let listed = cmd!(shell, "git ls-files --cached --others *.rs").quiet();
    let listed = listed.read().expect("git lists the files");
    let is_test = |path: &&str| path.ends_with("tests.rs") || path.contains("tests/");
    let read = |path: &str| (path.to_owned(), shell.read_file(path).expect("a file"));
    listed
        .lines()
        .filter(|path| !is_test(path))
        .map(read)
        .collect()
}

/// Lists every use of a higher module, and every `impl` of another module's type.
fn find_violations(sources: &Sources, modules: &[&str]) -> BTreeSet<String> {
    let exported = find_exports(&sources["lib.rs"]);
    let rank = |module: &str| modules.iter().position(|listed| *listed == module);
    let mut violations = BTreeSet::new();
    for (path, text) in sources.iter().filter(|(path, _)| *path != "lib.rs") {
        let module = module_of(path);
        if rank(module).is_none() {
            violations.insert(format!("{path} is in no listed module"));
        }
        let mut names = Vec::new();
        let depth = path.split('/').count();
        collect_root_names(text.parse().expect("Rust"), depth, &mut names);
        for name in &names {
            let used = exported.get(name).unwrap_or(name);
            if rank(used) > rank(module) {
                violations.insert(format!("{path} uses {used}"));
            }
        }
    }
    violations.extend(find_foreign_impls(sources));
    violations
}

/// Like [`find_violations`], among the node's directories and within each. The dispatcher is above
/// them all.
fn find_violations_in_node(node: &Sources) -> BTreeSet<String> {
    let root = Sources::from([("lib.rs".to_owned(), "pub use node::Node;".to_owned())]);
    let directories = NODE.map(|(directory, _)| directory);
    let mut layered = node.clone();
    layered.retain(|path, _| directories.contains(&module_of(path)));
    layered.extend(root.clone());
    let mut violations = find_violations(&layered, &[&directories[..], &["node"]].concat());
    for (directory, modules) in NODE.iter().filter(|(_, modules)| !modules.is_empty()) {
        // Check the directory as if it were a crate.
        let mut sources = root.clone();
        for (path, text) in node {
            if let Some(path) = path.strip_prefix(&format!("{directory}/")) {
                let text = text.replace(&format!("crate::{directory}::"), "crate::");
                sources.insert(path.to_owned(), text);
            }
        }
        let found = find_violations(&sources, modules).into_iter();
        violations.extend(found.map(|violation| format!("{directory}/{violation}")));
    }
    let outside = (node.iter()).filter(|(path, _)| module_of(path) != "node");
    let extending = outside.filter(|(_, text)| text.contains("impl Node {"));
    violations.extend(extending.map(|(path, _)| format!("{path} extends Node")));
    violations
}

fn module_of(path: &str) -> &str {
    path.split(['/', '.']).next().unwrap_or(path)
}

fn parse(text: &str) -> Vec<Item> {
    syn::parse_file(text).expect("Rust").items
}

/// The module of each name that `lib.rs` re-exports.
fn find_exports(lib: &str) -> BTreeMap<String, String> {
    fn leaves(tree: &UseTree) -> Vec<String> {
        match tree {
            UseTree::Path(path) => leaves(&path.tree),
            UseTree::Group(group) => group.items.iter().flat_map(leaves).collect(),
            UseTree::Name(name) => vec![name.ident.to_string()],
            UseTree::Rename(name) => vec![name.rename.to_string()],
            UseTree::Glob(_) => panic!("a glob in lib.rs hides the module of a name"),
        }
    }
    let mut exported = BTreeMap::new();
    for item in parse(lib) {
        if let Item::Use(item) = item
            && let UseTree::Path(path) = &item.tree
        {
            let with_module = |name| (name, path.ident.to_string());
            exported.extend(leaves(&path.tree).into_iter().map(with_module));
        }
    }
    exported
}

/// Collects the first segment of every path that begins at the crate's root. Such a path begins with
/// `crate`, or with `super` repeated `depth` times. Works on tokens, so that it sees into macros.
fn collect_root_names(tokens: TokenStream, depth: usize, names: &mut Vec<String>) {
    let (mut supers, mut colons) = (0, 0);
    for token in tokens {
        let is_at_root = supers >= depth && colons == 2;
        match &token {
            TokenTree::Punct(punct) if punct.as_char() == ':' => {
                colons += 1;
                continue;
            }
            TokenTree::Ident(name) if name == "crate" => supers = depth,
            TokenTree::Ident(name) if name == "super" => supers += 1,
            TokenTree::Group(list) if is_at_root => {
                let list = list.stream().to_string();
                let heads = list
                    .split(',')
                    .filter_map(|path| path.split([':', ' ']).find(|word| !word.is_empty()));
                names.extend(heads.map(str::to_owned));
                supers = 0;
            }
            TokenTree::Group(group) => {
                collect_root_names(group.stream(), depth, names);
                supers = 0;
            }
            _ => {
                names.extend(is_at_root.then(|| token.to_string()));
                supers = 0;
            }
        }
        colons = 0;
    }
}

/// Lists the inherent `impl` blocks of types that another module defines. That module could call their
/// methods without naming a path, which would hide an arrow.
fn find_foreign_impls(sources: &Sources) -> Vec<String> {
    let mut defined = BTreeSet::new();
    let mut extended = Vec::new();
    for (path, text) in sources {
        for item in parse(text) {
            match item {
                Item::Struct(item) => drop(defined.insert((module_of(path), item.ident))),
                Item::Enum(item) => drop(defined.insert((module_of(path), item.ident))),
                Item::Impl(item) if item.trait_.is_none() => {
                    if let Type::Path(own) = *item.self_ty {
                        let name = own.path.segments.into_iter().next_back();
                        extended.extend(name.map(|name| (path, name.ident)));
                    }
                }
                _ => {}
            }
        }
    }
    extended.retain(|(path, name)| !defined.contains(&(module_of(path), name.clone())));
    let describe = |(path, name)| format!("{path} extends {name}");
    extended.into_iter().map(describe).collect()
}

#[test]
fn no_module_uses_a_higher_one() {
    for (name, modules) in MODULES {
        let violations = find_violations(&read_sources(name), modules);
        assert!(violations.is_empty(), "{name}: {violations:#?}");
    }
}

#[test]
fn no_module_of_the_host_uses_a_higher_one() {
    let violations = find_violations(&read_directory("host-native/server/norikv-host/src"), &HOST);
    assert!(violations.is_empty(), "{violations:#?}");
}

#[test]
fn the_tools_of_the_server_use_neither_each_other_nor_the_commands() {
    let mut sources = read_directory("host-native/server/norikv-server/src");
    let root = sources.remove("main.rs").expect("a binary");
    sources.insert("lib.rs".to_owned(), root);
    let mut modules = SERVER;
    let first = modules.iter().position(|module| *module == TOOLS[0]);
    let tools = first.map(|first| first..first + TOOLS.len());
    let tools = tools.expect("the tools are listed");
    for _ in 0..2 {
        let violations = find_violations(&sources, &modules);
        assert!(violations.is_empty(), "{violations:#?}");
        modules[tools.clone()].reverse();
    }
}

#[test]
fn every_way_to_reach_a_higher_module_is_found() {
    let (name, modules) = MODULES[0];
    let mut sources = read_sources(name);
    for (code, expected) in [
        ("use crate::jobs::queue::Job;", "uses jobs"),
        ("use crate::{Error, Lsm};", "uses store"),
        ("use super::super::read;", "uses read"),
        ("fn f() { assert!(crate::write::g()); }", "uses write"),
        ("impl Options {}", "extends Options"),
    ] {
        sources.insert("tree/new.rs".to_owned(), code.to_owned());
        let expected = BTreeSet::from([format!("tree/new.rs {expected}")]);
        assert_eq!(find_violations(&sources, modules), expected);
    }
}

#[test]
fn no_part_of_the_node_uses_a_higher_one() {
    let violations = find_violations_in_node(&read_sources("norikv-node"));
    assert!(violations.is_empty(), "{violations:#?}");
}

#[test]
fn the_architecture_draws_every_part_of_the_node() {
    let page = include_str!("../../../ARCHITECTURE.md");
    let (_, picture) = page.split_once("norikv-    node").expect("the picture");
    let (picture, _) = picture.split_once("```").expect("its end");
    let drawn = Vec::from_iter(picture.split_whitespace());
    let mut missing = NODE
        .map(|(directory, modules)| [&[directory], modules].concat())
        .concat();
    missing.retain(|part| !drawn.contains(part));
    assert_eq!(missing, ["mutants"]);
}

#[test]
fn a_part_that_reaches_upwards_is_found() {
    let mut sources = read_sources("norikv-node");
    for (code, expected) in [
        ("use crate::serving::watches::Watches;", "uses watches"),
        ("use super::super::scans;", "uses scans"),
        ("use crate::control::planner;", "uses control"),
        ("use crate::node::Node;", "uses node"),
        ("fn f(node: &crate::Node) {}", "uses node"),
        ("impl Watches {}", "extends Watches"),
    ] {
        sources.insert("serving/requests/new.rs".to_owned(), code.to_owned());
        let expected = BTreeSet::from([format!("serving/requests/new.rs {expected}")]);
        assert_eq!(find_violations_in_node(&sources), expected);
    }
}

#[test]
fn the_dispatcher_of_the_node_stays_small() {
    let mut sources = read_sources("norikv-node");
    sources.retain(|path, _| module_of(path) == "node");
    let lines = sources.values().flat_map(|text| text.lines());
    let lines = lines
        .filter(|line| !line.trim_start().starts_with("//"))
        .count();
    assert!((1..=DISPATCHER_LINES_MAX).contains(&lines), "{lines} lines");
}
