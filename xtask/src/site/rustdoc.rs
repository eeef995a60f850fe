//! The API documentation of the library crates, as a part of the site.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use xshell::{Shell, cmd};

use super::links::{self, Links};
use super::{check, markdown};
use crate::tools;

/// The path of each documented crate's README, by the crate's name.
pub(super) type Crates = BTreeMap<String, String>;

/// The page of the book that lists the crates.
pub(super) const PAGE: &str = "rustdoc.md";

/// The `nori-*` crates, and the crate of their shared types. The server's crates are left out: checking
/// their dependencies takes minutes.
pub(super) fn crates(shell: &Shell) -> Result<Crates> {
    let metadata = crate::artifacts::workspace(shell)?;
    let mut crates = Crates::new();
    for package in &metadata.packages {
        if package.name.starts_with("nori-") || package.name.as_str() == "norikv-types" {
            let readme = package.manifest_path.with_file_name("README.md");
            let readme = readme.strip_prefix(&metadata.workspace_root)?;
            crates.insert(package.name.to_string(), readme.as_str().replace('\\', "/"));
        }
    }
    Ok(crates)
}

/// The content of [`PAGE`].
pub(super) fn page(crates: &Crates) -> String {
    let item = |name: &String| format!("- [`{name}`](api/{}/index.html)\n", name.replace('-', "_"));
    let items: String = crates.keys().map(item).collect();
    format!("# rustdoc\n\n{items}\nFor another crate, run `cargo doc -p NAME --open`.\n")
}

/// Runs rustdoc and returns the directory of its output. `target` is a target directory for this alone:
/// the usual one also has the output of every earlier `cargo doc`.
pub(super) fn build(shell: &Shell, crates: &Crates, target: &Path) -> Result<PathBuf> {
    let output = target.join("doc");
    // rustdoc keeps the pages of removed items, which would hide broken links.
    shell.remove_path(&output)?;
    // rustdoc links to another crate only if its directory exists, and cargo removes that directory when it
    // starts the crate. With all directories there and one crate at a time, every build has the same links.
    for name in crates.keys() {
        shell.create_dir(output.join(name.replace('-', "_")))?;
    }
    let packages = crates.keys().map(|name| format!("--package={name}"));
    cmd!(
        shell,
        "cargo doc --quiet --no-deps --lib --jobs 1 --features lsm --target-dir {target} {packages...}"
    )
    .run()?;
    Ok(output)
}

/// Repairs the links of rustdoc's pages, which are in the directory `api` of `site`.
pub(super) fn repair_links(site: &Path, crates: &Crates, links: &Links) -> Result<()> {
    rewrite_readme_links(site, crates, links)?;
    let api = site.join("api");
    for file in tools::files_under(&api)? {
        if file.ends_with(".html") && !file.starts_with("src/") {
            let path = api.join(file);
            fs::write(&path, repair_copied_links(&fs::read_to_string(&path)?))?;
        }
    }
    // rustdoc's help and settings link to an index that it does not write.
    let redirect =
        "<!doctype html><meta http-equiv=\"refresh\" content=\"0; url=../rustdoc.html\">";
    Ok(fs::write(api.join("index.html"), redirect)?)
}

/// For re-exports and blanket implementations, rustdoc copies the docs of other crates. It leaves a link
/// there as a Rust path, such as `crate::Span`, if it has no page for it. Turns these into plain text.
pub(super) fn repair_copied_links(html: &str) -> String {
    let is_rust_path = |target: &&str| {
        let (file, _) = links::split_fragment(target);
        !file.is_empty() && !file.contains(['.', '/']) && !links::is_external(target)
    };
    let mut repaired = html.replace(
        "href=\"../../../nomicon/",
        "href=\"https://doc.rust-lang.org/nomicon/",
    );
    for path in check::attribute_values(html, "href").filter(is_rust_path) {
        repaired = repaired.replace(&format!(" href=\"{path}\""), "");
    }
    repaired
}

/// A crate's front page includes its README, whose links are relative to the repository. Rewrites them
/// like those of the book.
fn rewrite_readme_links(site: &Path, crates: &Crates, links: &Links) -> Result<()> {
    for (name, readme) in crates {
        let path = site.join(format!("api/{}/index.html", name.replace('-', "_")));
        let mut html = fs::read_to_string(&path).with_context(|| format!("rustdoc of {name}"))?;
        for link in markdown::links(&fs::read_to_string(links.root.join(readme))?) {
            let old = link.target;
            let new = links.resolve(readme, &old, "../../");
            if let Some(new) = new.with_context(|| format!("{readme}: {old}"))? {
                html = html.replace(&format!("href=\"{old}\""), &format!("href=\"{new}\""));
            }
        }
        fs::write(path, html)?;
    }
    Ok(())
}
