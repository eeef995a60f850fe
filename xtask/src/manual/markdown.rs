//! Finds the code in a page: fenced blocks, the commands in them, and spans in backticks.

use pulldown_cmark::{CodeBlockKind, Event, Options, Parser, Tag, TagEnd};

/// A fenced block, or a span in backticks.
#[derive(Debug, PartialEq)]
pub(super) struct Code {
    /// The number of its first line, from 1.
    pub(super) line: usize,
    /// The text after the opening fence, such as `console` or `rust,no_run`. A span is `sh`.
    pub(super) language: String,
    pub(super) text: String,
}

/// A command line without its prompt and its comment.
#[derive(Debug, PartialEq)]
pub(super) struct Command {
    pub(super) text: String,
    /// The output that the page shows below it.
    pub(super) shown: String,
}

impl Code {
    /// Whether it consists of command lines.
    pub(super) fn is_commands(&self) -> bool {
        matches!(&*self.language, "console" | "sh")
    }

    /// Its commands. In a `console` block each begins with `$ `; other lines are output.
    pub(super) fn commands(&self) -> Vec<Command> {
        let prompt = if self.language == "console" { "$ " } else { "" };
        let mut commands: Vec<Command> = Vec::new();
        for line in self.text.replace("\\\n", "").lines() {
            match (commands.last_mut(), line.strip_prefix(prompt)) {
                (Some(last), _) if !is_complete(&last.text) => last.text += &format!("\n{line}"),
                (Some(last), None) => last.shown += &format!("{line}\n"),
                (_, command) => commands.push(Command {
                    text: without_comment(command.unwrap_or(line)).to_owned(),
                    shown: String::new(),
                }),
            }
        }
        commands.retain(|command| !command.text.is_empty());
        commands
    }
}

/// The fenced blocks of `page`.
pub(super) fn blocks(page: &str) -> Vec<Code> {
    let mut blocks = Vec::new();
    let mut open = None;
    for (event, line) in events(page) {
        match (event, &mut open) {
            (Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(language))), _) => {
                open = Some(Code {
                    line,
                    language: language.into_string(),
                    text: String::new(),
                });
            }
            (Event::Text(text), Some(block)) => block.text += &text,
            (Event::End(TagEnd::CodeBlock), _) => blocks.extend(open.take()),
            _ => {}
        }
    }
    blocks
}

/// The spans in backticks outside the blocks of `page`.
pub(super) fn spans(page: &str) -> Vec<Code> {
    let spans = events(page).filter_map(|(event, line)| match event {
        Event::Code(text) => Some(Code {
            line,
            language: "sh".to_owned(),
            text: text.into_string(),
        }),
        _ => None,
    });
    spans.collect()
}

/// The parser's events, each with the number of the line on which it begins.
fn events(page: &str) -> impl Iterator<Item = (Event<'_>, usize)> {
    let line_ends: Vec<usize> = page.match_indices('\n').map(|(at, _)| at).collect();
    let events = Parser::new_ext(page, Options::ENABLE_TABLES).into_offset_iter();
    events.map(move |(event, bytes)| {
        let line = 1 + line_ends.partition_point(|end| *end < bytes.start);
        (event, line)
    })
}

/// Whether every quote in `command` is closed.
fn is_complete(command: &str) -> bool {
    shlex::split(command).is_some()
}

fn without_comment(line: &str) -> &str {
    let mut before_hashes = line.match_indices(" #").map(|(at, _)| &line[..at]);
    let command = before_hashes.find(|before| is_complete(before));
    command.unwrap_or(line).trim()
}
