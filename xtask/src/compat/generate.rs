//! Writes the program of a release: runs rustdoc, the generator, and then the compiler.
//!
//! **Invariant: this succeeds only if the program compiles against its own release.**

use std::collections::BTreeSet;
use std::fmt::Write;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use cargo_metadata::diagnostic::Diagnostic;
use cargo_metadata::{Metadata, Package};
use xshell::{Shell, cmd};

use super::workspace::{self, Outcome, Workspace};
use super::{DEPENDENCIES, FOLDER};
use crate::{lint, tools};

/// Writes `xtask/compat/COMMIT.tar.gz`.
pub(super) fn run(shell: &Shell, commit: &str) -> Result<()> {
    let revision = format!("{commit}^{{commit}}");
    let release = cmd!(shell, "git rev-parse --verify --short=8 {revision}").read()?;
    let changed = cmd!(shell, "git diff --name-only {release} -- {LAYERS...}").read()?;
    ensure!(
        changed.is_empty(),
        "check out {release} first; these files differ from it:\n{changed}"
    );
    let members = workspace::members(shell)?;
    let libraries: Vec<&Package> = members.packages.iter().filter(is_library).collect();
    let crates: Vec<String> = libraries.iter().map(|it| it.name.to_string()).collect();
    let mut dependencies = format!("# Generated from {release}. Do not edit.\n[dependencies]\n");
    for library in &libraries {
        let mut public: Vec<&str> = library.features.keys().map(String::as_str).collect();
        public.retain(|name| *name != "default" && !PRIVATE.contains(name));
        writeln!(dependencies, "{}.features = {public:?}", library.name)?;
    }

    let rustdoc = shell.current_dir().join(FOLDER).join("rustdoc-json.sh");
    Workspace::empty(shell, &dependencies)?
        .cargo("doc")
        .args(["--no-deps", "--lib", "--example", workspace::EMPTY])
        .env("RUSTDOC", rustdoc)
        .run()?;

    let target = tools::target_dir(shell);
    let (json, built) = (target.join("doc"), target.join("compat/generator"));
    let programs = super::programs(shell);
    let program = programs.join(&release);
    shell.remove_path(&program)?;
    shell.create_dir(&program)?;
    lint::standalone(shell, &format!("{FOLDER}/generator"), &built)?;
    let manifest = format!("{FOLDER}/generator/Cargo.toml");
    let named = cmd!(shell, "cargo run --quiet --locked")
        .args(["--manifest-path", &manifest, "--target-dir"])
        .args([&built, Path::new("--"), &json, &program])
        .args(&crates)
        .read()?;
    for name in named.lines() {
        writeln!(dependencies, "{}", third_party(&members, name)?)?;
    }
    shell.write_file(program.join(DEPENDENCIES), dependencies)?;

    println!("Compiling the program. A wrong guess of an auto trait fails the first round.");
    disable_wrong_guesses(shell, &release, &crates)?;
    let file = program.join("coverage.txt");
    let coverage = shell.read_file(&file)? + &count_guesses(shell, &program, &crates)?;
    shell.write_file(file, &coverage)?;
    cmd!(
        shell,
        "tar -czf {FOLDER}/{release}.tar.gz -C {programs} {release}"
    )
    .run()?;
    print!("{coverage}");
    Ok(())
}

/// Whether a Rust program can depend on `package`.
fn is_library(package: &&Package) -> bool {
    let mut targets = package.targets.iter();
    targets.any(|target| target.is_lib() || target.is_rlib())
}

/// The manifest's line for a crate whose types are in the API. A user's program pins the version too.
fn third_party(members: &Metadata, name: &str) -> Result<String> {
    let mut all = members.packages.iter().flat_map(|it| &it.dependencies);
    let found = all.find(|dependency| dependency.name.replace('-', "_") == name);
    let found = found.with_context(|| {
        format!("no member depends on {name}; add its re-export to the generator's foreign.rs")
    })?;
    // An exact version would conflict with the workspace's next compatible one.
    let version = found.req.to_string().replace(['=', '^'], "");
    Ok(format!(
        "{} = {{ version = \"{version}\", default-features = false }}",
        found.name
    ))
}

/// Rustdoc does not say whether a future or another `impl Trait` is `Send`. So the generator guesses
/// that each one is, and the compiler decides.
fn disable_wrong_guesses(shell: &Shell, release: &str, crates: &[String]) -> Result<()> {
    let workspace = Workspace::for_release(shell, release)?;
    // The compiler can stop before its later passes, so one round may not show all errors.
    loop {
        let mut failed = workspace.check(crates)?;
        failed.retain(|outcome| !outcome.compiled);
        if failed.is_empty() {
            return Ok(());
        }
        let mut stuck = 0;
        for outcome in &failed {
            let file = super::programs(shell).join(format!("{release}/{}.rs", outcome.name));
            let before = shell.read_file(&file)?;
            let after = comment_out_failed_guesses(&before, outcome);
            if after == before {
                super::report(release, outcome);
                stuck += 1;
            }
            shell.write_file(file, after)?;
        }
        ensure!(
            stuck < failed.len(),
            "the generator wrote lines that do not compile; a path may be missing in its foreign.rs"
        );
    }
}

fn comment_out_failed_guesses(text: &str, outcome: &Outcome) -> String {
    // Any other error is the generator's fault. A future that is not `Send` has no error code.
    let lacks_trait = |error: &&Diagnostic| error.code.as_ref().is_none_or(|it| it.code == "E0277");
    let errors = outcome.errors.iter().filter(lacks_trait);
    let spans = errors.flat_map(|error| &error.spans);
    let primary = spans.filter(|span| span.is_primary);
    let failed: BTreeSet<usize> = primary.map(|span| span.line_start).collect();
    let mut changed = String::new();
    for (number, line) in (1..).zip(text.split_inclusive('\n')) {
        if failed.contains(&number) && line.ends_with(GUESS) {
            changed += WRONG_GUESS;
        }
        changed += line;
    }
    changed
}

fn count_guesses(shell: &Shell, program: &Path, crates: &[String]) -> Result<String> {
    let (mut all, mut wrong) = (0, 0);
    for name in crates {
        let text = shell.read_file(program.join(format!("{name}.rs")))?;
        all += text.matches(GUESS).count();
        wrong += text.matches(WRONG_GUESS).count();
    }
    Ok(format!(
        "\n{:>6} auto traits of futures and of other `impl Trait` results\n\
         {wrong:>6} more do not hold for all arguments; their lines start with `{}`\n",
        all - wrong,
        WRONG_GUESS.trim_end()
    ))
}

/// The folders of the libraries.
const LAYERS: [&str; 3] = ["engine-core", "host-native", "host-wasm"];

/// Features that are not promised: planted bugs and the benchmark's peers.
const PRIVATE: [&str; 7] = [
    "mutants", "peers", "fjall", "lmdb", "raft-rs", "redb", "rocksdb",
];

/// How the generator ends a line that is a guess.
const GUESS: &str = "// inferred\n";
/// Starts the line of a guess that does not compile against the release.
const WRONG_GUESS: &str = "// does not hold: ";
