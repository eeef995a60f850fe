//! Checks the built site: every link leads to a file, and every fragment to an element of that file.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};
use percent_encoding::percent_decode_str;

use super::links;
use crate::tools;

/// Checks the links of all HTML files under `site`, and returns their number.
pub(super) fn check_links(site: &Path) -> Result<usize> {
    let mut files = BTreeMap::new();
    for file in tools::files_under(site)? {
        let html = if file.ends_with(".html") {
            fs::read_to_string(site.join(&file))?
        } else {
            String::new()
        };
        files.insert(file, html);
    }
    let (count, broken) = find_broken(&files);
    ensure!(broken.is_empty(), "broken links:\n{}", broken.join("\n"));
    Ok(count)
}

/// The number of links within the site, and the broken ones. `files` has the HTML of each file, by path.
pub(super) fn find_broken(files: &BTreeMap<String, String>) -> (usize, Vec<String>) {
    let ids_of = |file: &str, html| {
        let target = redirect_of(file, html).and_then(|target| files.get(&target));
        attribute_values(target.map_or(html, String::as_str), "id").collect()
    };
    let ids: BTreeMap<&str, BTreeSet<&str>> = files
        .iter()
        .map(|(file, html)| (file.as_str(), ids_of(file, html.as_str())))
        .collect();
    let (mut count, mut broken) = (0, Vec::new());
    for (file, html) in files {
        let targets = attribute_values(html, "href").chain(attribute_values(html, "src"));
        let targets: BTreeSet<&str> = targets.filter(|to| !is_exempt(file, to)).collect();
        count += targets.len();
        let missing = targets.into_iter().filter(|to| !exists(&ids, file, to));
        broken.extend(missing.map(|target| format!("{file}: {target}")));
    }
    (count, broken)
}

/// The file to which `file` redirects, fragment included. rustdoc writes such a page for the private
/// path of each re-exported item, and links to it from other crates.
fn redirect_of(file: &str, html: &str) -> Option<String> {
    let (_, rest) = html.split_once("<script>location.replace(\"")?;
    let (target, _) = rest.split_once("\" + location.search + location.hash")?;
    links::join(file, target)
}

fn is_exempt(file: &str, target: &str) -> bool {
    // rustdoc asks for these lists of implementors whether or not it wrote them.
    let is_optional = target.contains("trait.impl/") || target.contains("type.impl/");
    // The `<base>` of the page for unknown addresses.
    let is_base = file == "404.html" && target == "/";
    links::is_external(target) || is_optional || is_base
}

fn exists(ids: &BTreeMap<&str, BTreeSet<&str>>, from: &str, target: &str) -> bool {
    let (address, fragment) = target.split_once('#').unwrap_or((target, ""));
    let file = match address.split('?').next().unwrap_or_default() {
        "" => Some(from.to_owned()),
        relative => links::join(from, &percent_decode_str(relative).decode_utf8_lossy()),
    };
    let Some((file, ids)) = file.and_then(|file| ids.get_key_value(file.as_str())) else {
        return false;
    };
    // The demo reads its fragment as the address of a run.
    if fragment.is_empty() || *file == "demo/index.html" || ids.contains(fragment) {
        return true;
    }
    // A script of rustdoc's source pages reads `#12-34` as a range of lines.
    if file.starts_with("api/src/") {
        return fragment.split('-').all(|line| ids.contains(line));
    }
    ids.contains(&*percent_decode_str(fragment).decode_utf8_lossy())
}

/// The values of the attribute `name` in all tags. mdbook and rustdoc escape `<` in text, so each `<`
/// starts a tag.
pub(super) fn attribute_values<'a>(html: &'a str, name: &str) -> impl Iterator<Item = &'a str> {
    let start = format!(" {name}=");
    html.split('<').skip(1).filter_map(move |rest| {
        let (_, value) = rest.split('>').next()?.split_once(&start)?;
        // rustdoc escapes the quotes of tags in JSON strings, and omits them around line numbers.
        match value.trim_start_matches('\\').strip_prefix('"') {
            Some(quoted) => quoted.split(['"', '\\']).next(),
            None => value.split(' ').next(),
        }
    })
}
