//! Finds the code in a page: fenced blocks, the commands in them, and spans in backticks.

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
    split(page).0
}

/// The spans in backticks outside the blocks of `page`.
pub(super) fn spans(page: &str) -> Vec<Code> {
    let mut spans = Vec::new();
    let mut line = 1;
    for (nth, part) in split(page).1.split('`').enumerate() {
        if nth % 2 == 1 {
            spans.push(Code {
                line,
                language: "sh".to_owned(),
                text: part.replace('\n', " "),
            });
        }
        line += part.matches('\n').count();
    }
    spans
}

/// Separates the blocks from the prose. The prose keeps its line numbers.
fn split(page: &str) -> (Vec<Code>, String) {
    let (mut blocks, mut prose) = (Vec::new(), String::new());
    let mut open: Option<Code> = None;
    for (text, line) in page.lines().zip(1..) {
        match (text.trim_start().strip_prefix("```"), &mut open) {
            (Some(""), Some(_)) => blocks.extend(open.take()),
            (_, Some(block)) => block.text += &format!("{text}\n"),
            (Some(language), None) => {
                open = Some(Code {
                    line,
                    language: language.to_owned(),
                    text: String::new(),
                });
            }
            (None, None) => prose += text,
        }
        prose.push('\n');
    }
    (blocks, prose)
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
