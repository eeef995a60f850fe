//! Checks the documentation: every link leads to a file, and the manual's index lists every page.

use std::collections::BTreeSet;
use std::path::Path;

use xshell::Shell;

use crate::site::Outline;
use crate::tools;

/// The files that `page` links to, without links to other sites and without fragments.
fn links(page: &str) -> impl Iterator<Item = &str> {
    let targets = page
        .split("](")
        .skip(1)
        .filter_map(|rest| rest.split(')').next());
    let files = targets.filter_map(|target| target.split('#').next());
    files.filter(|file| !file.is_empty() && !file.contains("://"))
}

/// Every page of the repository, by its path.
fn pages(shell: &Shell) -> Vec<String> {
    let pages = tools::every_page(shell).expect("git lists the pages");
    assert!(pages.len() > 20, "{pages:?}");
    pages
}

#[test]
fn every_link_leads_to_a_file() {
    let shell = tools::at_root().expect("the repository's root");
    let mut broken = Vec::new();
    for page in pages(&shell) {
        let folder = Path::new(&page).parent().unwrap_or_else(|| Path::new(""));
        let text = shell.read_file(&page).expect("a page is text");
        let missing = links(&text).filter(|target| !shell.path_exists(folder.join(target)));
        broken.extend(missing.map(|target| format!("{page}: {target}")));
    }
    assert!(broken.is_empty(), "{broken:#?}");
}

#[test]
fn the_manual_lists_every_page() {
    let shell = tools::at_root().expect("the repository's root");
    let index = shell.read_file("docs/README.md");
    let index = index.expect("the manual has an index");
    let listed: BTreeSet<&str> = links(&index).collect();
    let pages = pages(&shell);
    let in_docs = pages.iter().filter_map(|page| page.strip_prefix("docs/"));
    let own = in_docs.filter(|page| !page.contains('/') && *page != "README.md");
    let missing: Vec<&str> = own.filter(|page| !listed.contains(page)).collect();
    assert!(
        missing.is_empty(),
        "docs/README.md does not list {missing:?}"
    );
}

#[test]
fn the_site_has_every_page_of_the_manual() {
    let shell = tools::at_root().expect("the repository's root");
    let outline = Outline::read(&shell.current_dir()).expect("the linked pages exist");
    let mut missing = pages(&shell);
    missing.retain(|page| page.starts_with("docs/") || !page.contains('/'));
    missing.retain(|page| !outline.pages().any(|chapter| chapter == page));
    assert!(missing.is_empty(), "no page links to {missing:?}");
}

#[test]
fn each_crate_page_has_the_six_parts_and_is_linked_from_its_readme() {
    let shell = tools::at_root().expect("the repository's root");
    for name in ["wal", "sstable", "lsm", "raft", "swim", "observe"] {
        let page = format!("docs/embed/nori-{name}.md");
        let text = shell.read_file(&page).expect("the crate has a page");
        let parts = text.lines().filter_map(|line| line.strip_prefix("## "));
        assert_eq!(parts.collect::<Vec<_>>(), CRATE_PARTS, "{page}");

        let readme = format!("engine-core/nori-{name}/README.md");
        let leads_to = |text, to| links(text).any(|link| link.strip_prefix("../../") == Some(to));
        let first_part = shell.read_file(&readme).expect("the crate has a README");
        assert!(leads_to(&text, &*readme), "{page} has no link to {readme}");
        assert!(
            leads_to(&first_part, &*page),
            "{readme} has no link to {page}"
        );
    }
}

const CRATE_PARTS: [&str; 6] = [
    "Getting started",
    "API reference",
    "Core concepts",
    "Performance",
    "How it works",
    "Recipes",
];
