//! What a page says only in prose, or leaves to its reader: the files and clusters that its commands
//! need, and what they should do.
//!
//! A command without a note must end with status 0, and print the output that the page shows.
//! Shell lines in notes can use the variables and functions of `terminal.sh`.

/// A page, and the notes on its code.
#[derive(Debug)]
pub(crate) struct Page {
    /// From the repository's root.
    pub(crate) path: &'static str,
    /// Shell lines that run before the page. A line that ends with ` &` keeps running.
    pub(crate) scene: &'static [&'static str],
    /// Each entry applies to the commands and programs that contain its text.
    pub(crate) notes: &'static [(&'static str, &'static [Note])],
    /// Command lines of the prose that run too, in the page's order.
    pub(crate) prose: &'static [&'static str],
}

/// One fact about a command or a program.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Note {
    /// This shell line runs first. If it ends with ` &`, it keeps running.
    Given(&'static str),
    /// Everything that keeps running is stopped first.
    Alone,
    /// This shell line must succeed afterwards. The file `$SAID` has the command's output.
    Then(&'static str),
    /// The first text is an example that a reader replaces, here by the second.
    With(&'static str, &'static str),
    /// The first text is a size that takes too long. The second replaces it.
    Smaller(&'static str, &'static str),
    /// It ends with one of these statuses.
    Exits(&'static [i32]),
    /// It does not end by itself, and must print this. It runs until the page ends.
    Stays(&'static str),
    /// This shell line is repeated until a command that stays has printed its text.
    Meanwhile(&'static str),
    /// It is repeated until it passes, since it shows a state that the cluster reaches by itself.
    Eventually,
    /// The numbers in the shown output may differ.
    OtherNumbers,
    /// Shown lines that contain this depend on the machine, and are not compared.
    Except(&'static str),
    /// It is a program or a file. It is appended to a file of this name, which a `Then` uses.
    Saved(&'static str),
    /// It runs only if this program is installed. The summary says if it is not.
    Needs(&'static str),
    /// Its cluster need not require TLS and tokens, because an open cluster is its subject.
    Open,
}

impl Page {
    /// A page without notes, as a base for others.
    pub(crate) const PLAIN: Self = Self {
        path: "",
        scene: &[],
        notes: &[],
        prose: &[],
    };

    /// The notes that apply to a command or a program.
    pub(super) fn notes_on(&self, code: &str) -> Vec<Note> {
        let entries = self.notes.iter().filter(|(part, _)| code.contains(part));
        entries.flat_map(|(_, notes)| *notes).copied().collect()
    }
}

/// Starts a cluster of one node in `cluster`, for its operator; `$HTTP` is its address.
pub(crate) const ONE_NODE: &[&str] = &["bash -c 'run_cluster 1' &", "ready"];

/// The same for an application, which has no admin token.
pub(crate) const APPLICATION: &[&str] = &[ONE_NODE[0], ONE_NODE[1], "connect"];

/// The entry for a page about `norikv dev`, or about a tool that makes open clusters of its own.
pub(crate) const ALL_OPEN: (&str, &[Note]) = ("", &[Note::Open]);

/// The notes on `cargo xtask web`.
pub(crate) const SERVES_THE_PAGE: &[Note] = &[
    Note::Given("PORT=$(free_port)"),
    Note::With("web", "web --port $PORT"),
    Note::Stays("NoriKV in the page"),
    Note::Then("eventually curl --fail --silent http://127.0.0.1:$PORT/ | grep NoriKV"),
];
