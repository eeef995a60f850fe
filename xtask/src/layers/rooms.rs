//! Checks the rooms of the two largest crates. A room is a top-level module with its submodules.
//!
//! **Invariant: a room uses only the rooms that are listed before it,** so no arrows form a circle.

use std::collections::{BTreeMap, BTreeSet};

use proc_macro2::{TokenStream, TokenTree};
use syn::{Item, Type, UseTree};
use xshell::cmd;

use crate::tools;

/// The rooms of each crate, from the bottom up.
const ROOMS: [(&str, &[&str]); 2] = [
    (
        "nori-lsm",
        &[
            "base", "varint", "tree", "memory", "read", "write", "jobs", "store", "fuzz",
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
        ],
    ),
];

/// The source files of a crate without its tests, by their path below `src`.
type Sources = BTreeMap<String, String>;

fn read_sources(name: &str) -> Sources {
    let shell = tools::at_root().expect("the repository's root");
    shell.change_dir(format!("engine-core/{name}/src"));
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

/// Lists every use of a higher room, and every `impl` of another room's type.
fn find_violations(sources: &Sources, rooms: &[&str]) -> BTreeSet<String> {
    let exported = find_exports(&sources["lib.rs"]);
    let rank = |room: &str| rooms.iter().position(|listed| *listed == room);
    let mut violations = BTreeSet::new();
    for (path, text) in sources.iter().filter(|(path, _)| *path != "lib.rs") {
        let room = room_of(path);
        if rank(room).is_none() {
            violations.insert(format!("{path} is in no listed room"));
        }
        let mut names = Vec::new();
        let depth = path.split('/').count();
        collect_root_names(text.parse().expect("Rust"), depth, &mut names);
        for name in &names {
            let used = exported.get(name).unwrap_or(name);
            if rank(used) > rank(room) {
                violations.insert(format!("{path} uses {used}"));
            }
        }
    }
    violations.extend(find_foreign_impls(sources));
    violations
}

fn room_of(path: &str) -> &str {
    path.split(['/', '.']).next().unwrap_or(path)
}

fn parse(text: &str) -> Vec<Item> {
    syn::parse_file(text).expect("Rust").items
}

/// The room of each name that `lib.rs` re-exports.
fn find_exports(lib: &str) -> BTreeMap<String, String> {
    fn leaves(tree: &UseTree) -> Vec<String> {
        match tree {
            UseTree::Path(path) => leaves(&path.tree),
            UseTree::Group(group) => group.items.iter().flat_map(leaves).collect(),
            UseTree::Name(name) => vec![name.ident.to_string()],
            UseTree::Rename(name) => vec![name.rename.to_string()],
            UseTree::Glob(_) => panic!("a glob in lib.rs hides the room of a name"),
        }
    }
    let mut exported = BTreeMap::new();
    for item in parse(lib) {
        if let Item::Use(item) = item
            && let UseTree::Path(path) = &item.tree
        {
            let with_room = |name| (name, path.ident.to_string());
            exported.extend(leaves(&path.tree).into_iter().map(with_room));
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

/// Lists the inherent `impl` blocks of types that another room defines. That room could call their
/// methods without naming a path, which would hide an arrow.
fn find_foreign_impls(sources: &Sources) -> Vec<String> {
    let mut defined = BTreeSet::new();
    let mut extended = Vec::new();
    for (path, text) in sources {
        for item in parse(text) {
            match item {
                Item::Struct(item) => drop(defined.insert((room_of(path), item.ident))),
                Item::Enum(item) => drop(defined.insert((room_of(path), item.ident))),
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
    extended.retain(|(path, name)| !defined.contains(&(room_of(path), name.clone())));
    let describe = |(path, name)| format!("{path} extends {name}");
    extended.into_iter().map(describe).collect()
}

#[test]
fn no_room_uses_a_higher_one() {
    for (name, rooms) in ROOMS {
        let violations = find_violations(&read_sources(name), rooms);
        assert!(violations.is_empty(), "{name}: {violations:#?}");
    }
}

#[test]
fn every_way_to_reach_a_higher_room_is_found() {
    let (name, rooms) = ROOMS[0];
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
        assert_eq!(find_violations(&sources, rooms), expected);
    }
}
