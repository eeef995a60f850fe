//! Prints the figures of `docs/internals/membership.md`: `cargo run --release -p norikv-sim --example
//! gossip_figures -- [10] [100] [1000] [10000] [stalls]`. Without an argument, it prints all but
//! those of 10,000 members.
//!
//! The runs use virtual time and fixed seeds, so every machine prints the same table.
#![expect(clippy::print_stdout, reason = "the figures are what it is for")]

use norikv_sim::gossip::benchmark::{self, Pace};

fn main() {
    let mut parts: Vec<String> = std::env::args().skip(1).collect();
    if parts.is_empty() {
        parts = ["10", "100", "1000", "stalls"].map(String::from).to_vec();
    }
    let wanted = |part: &str| parts.iter().any(|given| given == part);
    if wanted("stalls") {
        false_verdicts();
    }
    let mut sizes = vec![10_u32, 100, 1_000, 10_000];
    sizes.retain(|members| wanted(&members.to_string()));
    if sizes.is_empty() {
        return;
    }
    println!("Seconds, means.\n");
    println!(
        "| N | first suspect | first faulty | all know | broadcast 99 % | broadcast all | 99 %, busy | all, busy |"
    );
    println!("|--:|--:|--:|--:|--:|--:|--:|--:|");
    for members in &sizes {
        times(*members);
    }
    println!(
        "\n| N | members that know, 0 % / 25 % loss | that gossip told first | broadcasts that gossip told all | at rest, a member and second |"
    );
    println!("|--:|--:|--:|--:|--:|");
    for members in sizes {
        coverage(members);
    }
}

fn false_verdicts() {
    println!(
        "Verdicts about healthy members in five minutes, 100 members, stalls of 16 s, 5 seeds:\n"
    );
    println!("| stalled | with Lifeguard | without |");
    println!("|--:|--:|--:|");
    for stalled in [1, 4, 10] {
        let count = |lifeguard| {
            let runs = (1..=5).map(|seed| benchmark::stalls(100, stalled, 16_000, lifeguard, seed));
            runs.map(|report| report.counters.false_positives)
                .sum::<u64>()
        };
        println!("| {stalled} | {} | {} |", count(true), count(false));
    }
    println!();
}

/// The number of clusters of a size, and of events in each. With other seeds, the means differ by
/// only a few hundredths of a second.
const fn runs(members: u32) -> (u32, u32) {
    match members {
        10 => (400, 1),
        100 => (60, 5),
        1_000 => (3, 40),
        _ => (1, 10),
    }
}

fn times(members: u32) {
    let (clusters, each) = runs(members);
    let deaths = benchmark::deaths(members, clusters, each);
    let [idle, busy] = [Pace::Idle, Pace::Busy]
        .map(|pace| benchmark::broadcasts(members, clusters, each.max(5), pace, 0));
    let means = [
        deaths.first_suspect.mean(),
        deaths.first_faulty.mean(),
        deaths.last_knows.mean(),
        idle.broadcast_most.mean(),
        idle.broadcast_all.mean(),
        busy.broadcast_most.mean(),
        busy.broadcast_all.mean(),
    ];
    let cells = means.map(|mean| format!("{:.2}", mean.as_secs_f64()));
    println!("| {members} | {} |", cells.join(" | "));
}

fn coverage(members: u32) {
    let (clusters, each) = match members {
        10 => (20, 1_000),
        100 => (10, 200),
        1_000 => (2, 50),
        _ => (1, 10),
    };
    let [lossless, lossy] =
        [0, 250_000].map(|loss| benchmark::broadcasts(members, clusters, each, Pace::Busy, loss));
    let reached = |of: &norikv_sim::gossip::Figures| {
        let without = |count: u64| 100.0 * (1.0 - count as f64 / of.listeners as f64);
        let complete = of.broadcast_all.count() as f64 / of.broadcasts as f64;
        [without(of.unaware), without(of.missed), 100.0 * complete]
    };
    let (datagrams, bytes) = benchmark::at_rest(members, 60);
    let ([know, gossiped, all], [know_lossy, gossiped_lossy, all_lossy]) =
        (reached(&lossless), reached(&lossy));
    println!(
        "| {members} | {know:.4} / {know_lossy:.4} % | {gossiped:.4} / {gossiped_lossy:.4} % | {all:.2} / {all_lossy:.2} % | {}.{:03} datagrams, {} bytes |",
        datagrams / 1_000,
        datagrams % 1_000,
        bytes / 1_000
    );
}
