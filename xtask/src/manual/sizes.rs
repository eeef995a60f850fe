//! Scales down the commands that take minutes.

/// A command that contains the first text gets the flags of the second. They replace its own flags of
/// the same names.
const SIZES: &[(&str, &str)] = &[
    ("norikv sim --seeds", "--seeds 1..2"),
    (
        "norikv-chaos --binary",
        "--minutes 0.05 --clients 2 --disks never",
    ),
    ("norikv-chaos cluster", "--minutes 0.05 --clients 2"),
    ("norikv-chaos etcd", "--short --minutes 0.3 --clients 4"),
    ("norikv-chaos failover", "--kills 1"),
    ("norikv-chaos partial", "--minutes 0.05 --clients 2"),
    ("norikv-chaos soak", "--minutes 0.05 --data-mib 4"),
    ("--delay-ms", "--delay-ms 5 --minutes 0.05 --clients 2"),
    ("norikv-chaos transactions", "--minutes 0.05 --clients 2"),
    ("norikv-chaos upgrade", "--minutes 0.05 --clients 2"),
    (
        "norikv-bench cluster",
        "--quick --systems http --workloads put --clients 1 --groups 2 --no-syncs",
    ),
    (
        "norikv-bench overload",
        "--systems norikv --workloads 256B --limits cpu --clients 2 --loads 100 --seconds 2",
    ),
    (
        "norikv-bench allocations",
        "--seconds 0.1 --clients 2 --groups 2",
    ),
    (
        "norikv-bench compare",
        "--rounds 2 --seconds 0.05 --clients 2 --groups 2 --keys 1000",
    ),
    (
        "norikv-bench moves",
        "--seconds 0.2 --rounds 1 --stored-mib 1 --clients 2",
    ),
    (
        "norikv-bench embedded",
        "--workloads readrandom --keys 2000 --seconds 0.02 --rounds 1",
    ),
    ("norikv-bench raft", "--seconds 0.02 --rounds 1 --groups 8"),
];

/// `command` with the sizes of the table; `None` if the table does not apply to it.
pub(super) fn scale_down(command: &str) -> Option<String> {
    let (_, flags) = SIZES.iter().find(|(part, _)| command.contains(part))?;
    // Printing a plan takes no time.
    if command.contains(" --plan") {
        return None;
    }
    let flags: Vec<&str> = flags.split_whitespace().collect();
    let is_replaced = |word: &str| word.starts_with("--") && flags.contains(&word);
    let mut kept = Vec::new();
    let mut words = command.split_whitespace().peekable();
    while let Some(word) = words.next() {
        if is_replaced(word) {
            words.next_if(|value| !value.starts_with("--"));
        } else {
            kept.push(word);
        }
    }
    Some([kept, flags].concat().join(" "))
}
