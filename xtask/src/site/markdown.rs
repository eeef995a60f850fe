//! Finds the links, the title and the demo markers of a Markdown page.

use std::ops::Range;

use pulldown_cmark::{Event, Options, Parser, Tag};

/// A link or an image. Text in code spans and code blocks is neither.
#[derive(Debug)]
pub(super) struct Link {
    pub(super) target: String,
    pub(super) is_image: bool,
    /// The bytes of the whole link in the page.
    pub(super) span: Range<usize>,
}

/// The links and images of `text`, in order.
pub(super) fn links(text: &str) -> impl Iterator<Item = Link> {
    let events = Parser::new_ext(text, Options::ENABLE_TABLES).into_offset_iter();
    events.filter_map(|(event, span)| {
        let (target, is_image) = match event {
            Event::Start(Tag::Link { dest_url, .. }) => (dest_url.to_string(), false),
            Event::Start(Tag::Image { dest_url, .. }) => (dest_url.to_string(), true),
            _ => return None,
        };
        Some(Link {
            target,
            is_image,
            span,
        })
    })
}

/// The first heading.
pub(super) fn title(text: &str) -> Option<&str> {
    text.lines().find_map(|line| line.strip_prefix("# "))
}

/// Replaces each line `<!-- demo VIEW?QUERY: CAPTION -->` with a frame that shows the demo. It loads
/// when it becomes visible. A git host hides such a line. `root` leads from the page to
/// the site's root.
pub(super) fn embed_demo(text: &str, root: &str, has_demo: bool) -> String {
    let replace = |line: &str| {
        let marker = line.strip_prefix("<!-- demo ")?.strip_suffix(" -->")?;
        let (query, caption) = marker.split_once(": ")?;
        let address = format!("{root}demo/index.html#{query}");
        Some(if has_demo {
            format!(
                "{caption} You can also [open the demo in the whole window]({address}).\n\n\
                 <iframe class=\"demo\" title=\"Demo\" loading=\"lazy\" src=\"{address}\"></iframe>"
            )
        } else {
            "*To see the demo here, run `cargo xtask web --build-only` and build this site again.*"
                .to_owned()
        })
    };
    let lines = text.lines();
    lines
        .map(|line| replace(line).unwrap_or_else(|| line.to_owned()) + "\n")
        .collect()
}
