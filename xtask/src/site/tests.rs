use std::collections::BTreeMap;

use super::*;

fn rewrite(text: &str) -> Result<String> {
    let links = Links {
        root: tools::at_root()?.current_dir(),
        pages: ["README.md".to_owned()].into(),
    };
    links.rewrite("docs/README.md", text)
}

#[test]
fn links_lead_to_pages_or_the_repository() -> Result<()> {
    let blob = format!("{}/blob/HEAD/Cargo.toml", links::REPOSITORY);
    let tree = format!("{}/tree/HEAD/xtask", links::REPOSITORY);
    for (old, new) in [
        ("../README.md#figures", "../README.html#figures"),
        ("../Cargo.toml", &blob),
        ("../xtask/", &tree),
        ("https://example.org/a.md", "https://example.org/a.md"),
        ("#below", "#below"),
    ] {
        let page = |target| format!("[{old}]({target}), `[code]({old})` and [again]({target})");
        assert_eq!(rewrite(&page(old))?, page(new));
    }
    Ok(())
}

#[test]
fn a_link_to_a_missing_file_fails_the_build() {
    assert!(rewrite("[gone](../xtask/src/gone.rs)").is_err());
    assert!(rewrite("[outside](../../Cargo.toml)").is_err());
}

#[test]
fn missing_files_and_anchors_are_found() {
    let page = r##"<h1 id="top"><a href="#top"></a><a href="#end"></a>
        <a href="../api/a.html?x=1#%C2%B5s"></a><a href="../api/a.html#ms"></a>
        <img src="gone.svg"><code>a href="text"</code><a href="https://example.org/"></a>"##;
    let files = [("docs/page.html", page), ("api/a.html", r#"<p id="µs">"#)];
    let files = BTreeMap::from(files.map(|(file, html)| (file.to_owned(), html.to_owned())));
    let (count, broken) = check::find_broken(&files);
    let expected = ["#end", "../api/a.html#ms", "gone.svg"];
    assert_eq!(broken, expected.map(|to| format!("docs/page.html: {to}")));
    assert_eq!(count, 5);
}

#[test]
fn an_anchor_is_looked_up_behind_a_redirect() {
    let page = r#"<a href="old/a.html#kept"></a><a href="old/a.html#gone"></a>"#;
    let redirect =
        r#"<script>location.replace("../a.html" + location.search + location.hash);</script>"#;
    let files = [
        ("page.html", page),
        ("old/a.html", redirect),
        ("a.html", r#"<p id="kept">"#),
    ];
    let files = BTreeMap::from(files.map(|(file, html)| (file.to_owned(), html.to_owned())));
    assert_eq!(check::find_broken(&files).1, ["page.html: old/a.html#gone"]);
}

#[test]
fn only_rust_paths_lose_their_link() {
    let kept = r##"<a href="struct.Gone.html"></a><a href="#gone"></a>"##;
    let html = format!(r#"<a href="crate::Span">Span</a>{kept}"#);
    let repaired = rustdoc::repair_copied_links(&html);
    assert_eq!(repaired, format!("<a>Span</a>{kept}"));
}

#[test]
fn a_marker_becomes_a_frame_only_if_the_demo_is_built() {
    let page = "text\n\n<!-- demo cluster?seed=7: A run. -->\n";
    let frame = r#"src="../demo/index.html#cluster?seed=7""#;
    assert!(markdown::embed_demo(page, "../", true).contains(frame));
    assert!(!markdown::embed_demo(page, "../", false).contains("demo/"));
}

#[test]
fn only_files_of_the_site_are_served() {
    let files = ["index.html".to_owned(), "docs/a b.html".to_owned()];
    let find = |url| serve::find_file(&files, url);
    assert_eq!(find("/?search=raft"), Some("index.html"));
    assert_eq!(find("/docs/a%20b.html"), Some("docs/a b.html"));
    assert_eq!(find("/../book/book.toml"), None);
}
