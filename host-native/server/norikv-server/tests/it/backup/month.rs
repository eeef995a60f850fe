//! The manual's units for a month, with a bucket that fails, stalls and holds foreign files.
//!
//! The bucket's clock advances with each backup. A day has `NORIKV_BACKUPS_A_DAY` of them, where the
//! units make 144, and the units' other numbers are scaled alike.

use std::collections::BTreeSet;
use std::process::Command;
use std::time::Duration;

use super::bucket::{BUSY, Bucket, Fault};
use super::*;
use crate::cluster::Started;
use crate::wait_for;

const DAY: Duration = Duration::from_secs(24 * 3_600);
const FOREIGN: [&str; 8] = [
    "norikv/backups/",
    "norikv/backups/.DS_Store",
    "norikv/backups/0000000001 (copy).json",
    "norikv/backups/0000000900.json/",
    "norikv/backups/Icon\r",
    "norikv/data//dump.sql",
    "norikv/data/0123456789abcdef/",
    "norikv/data/0123456789abcdef/00000000.ndjson.zst",
];
/// The application keeps this many keys. It adds the next one, and then deletes the oldest.
const KEYS: u32 = 4;

struct Site {
    cluster: Closed,
    bucket: Bucket,
    a_day: u32,
    written: u32,
}

#[test]
#[ignore = "takes minutes; `cargo xtask test --all` runs it"]
fn space_stays_bounded_and_every_kept_backup_restores() {
    let mut site = Site::new();
    let service = site.start_service();
    wait_for("the first backup", || site.said("backup 1:"));
    site.misbehave();
    for day in 1..=30 {
        match day {
            5 | 27 => drop(succeed(&mut site.operate("backup create --full"))),
            12 => site.cluster.restart(),
            25 => site.outage(),
            _ => {}
        }
        (0..site.a_day).for_each(|_| site.write_until_next_backup());
        site.prune();
    }
    // The first two may have begun before the last write.
    for _ in 0..3 {
        let began = site.now();
        wait_for("a backup", || (site.now() > began).then_some(()));
    }
    drop(service);
    site.bucket.plan(|_, _| None);
    site.bucket.state().now += 2 * DAY;
    let kept = site.prune();
    assert!(kept.len() >= 7 * site.a_day as usize, "{kept:?}");
    let verified = json_lines(
        &site
            .operate("backup verify --output json")
            .output()
            .unwrap(),
    );
    let names = BTreeSet::from_iter(site.bucket.state().objects.keys().cloned());
    assert!(FOREIGN.iter().all(|it| names.contains(*it)));
    assert_eq!(
        verified[0]["objects"],
        names.len() - FOREIGN.len() - kept.len()
    );
    site.restore_each(&kept);
}

impl Site {
    fn new() -> Self {
        let a_day = std::env::var("NORIKV_BACKUPS_A_DAY").map_or(3, |it| it.parse().unwrap());
        let (cluster, bucket) = (Closed::start(&[]), Bucket::start());
        bucket.state().interval = DAY / a_day;
        let foreign = FOREIGN.map(|name| (name.to_owned(), ("other".into(), Duration::ZERO)));
        bucket.state().objects.extend(foreign);
        Self {
            cluster,
            bucket,
            a_day,
            written: 0,
        }
    }

    fn now(&self) -> Duration {
        self.bucket.state().now
    }

    fn operate(&self, line: &str) -> Command {
        let mut command = self.bucket.used_by(self.cluster.command(line));
        command.env("AWS_TIMEOUT", "3s");
        command
    }

    fn unit(&self, name: &str, edits: &[(&str, &str)]) -> Command {
        let mut unit = self.bucket.used_by(units::command(
            &format!("{}/{name}", units::DIRECTORY),
            edits,
        ));
        unit.env("AWS_TIMEOUT", "500ms");
        unit
    }

    fn start_service(&self) -> Started {
        let cluster = &self.cluster;
        cluster.ok("token create backup --scope admin --out backup.token");
        fs::copy(
            cluster.path("cluster/authority/ca.crt"),
            cluster.path("ca.crt"),
        )
        .unwrap();
        let edits = [
            (
                "10m --chain-length 144",
                &*format!("60ms --chain-length {}", self.a_day),
            ),
            (units::NODES, &cluster.address),
            (
                "/etc/norikv-backup/",
                &cluster.path("").display().to_string(),
            ),
        ];
        let journal = fs::File::create(cluster.path("journal")).unwrap();
        let mut unit = self.unit("norikv-backup.service", &edits);
        Started(
            unit.stdout(journal.try_clone().unwrap())
                .stderr(journal)
                .spawn()
                .unwrap(),
        )
    }

    fn said(&self, words: &str) -> Option<()> {
        let journal = fs::read_to_string(self.cluster.path("journal")).unwrap();
        journal.contains(words).then_some(())
    }

    fn misbehave(&self) {
        let (mut requests, mut writes) = (0_u32, 0_u32);
        self.bucket.plan(move |method, _| {
            requests += 1;
            writes += u32::from(method == "PUT");
            let faults = [
                (method == "PUT" && writes.is_multiple_of(97), Fault::Stall),
                (requests.is_multiple_of(701), Fault::StallInBody),
                (requests.is_multiple_of(29), Fault::LoseResponse),
                (requests.is_multiple_of(13), BUSY),
            ];
            faults
                .into_iter()
                .find_map(|(is_due, fault)| is_due.then_some(fault))
        });
    }

    /// At first only manifests fail, so a backup is lost after it has taken its changes.
    fn outage(&mut self) {
        self.bucket.plan(|method, key| {
            (method == "PUT" && key.contains("backups/")).then_some(Fault::Reject(403, "OverQuota"))
        });
        self.write();
        wait_for("a word on the refusal", || self.said("OverQuota"));
        self.bucket.state().is_down = true;
        self.write();
        wait_for("a word on the outage", || self.said("SlowDown"));
        self.misbehave();
        self.bucket.state().is_down = false;
        wait_for("a word on its end", || self.said("backups resumed"));
    }

    fn write(&mut self) {
        self.written += 1;
        self.cluster.ok(&format!("put k{0:06} {0}", self.written));
        if self.written > KEYS {
            self.cluster.ok(&format!("del k{:06}", self.written - KEYS));
        }
    }

    fn write_until_next_backup(&mut self) {
        let began = self.now();
        self.write();
        wait_for("a backup", || (self.now() > began).then_some(()));
    }

    /// Returns the numbers of the kept backups.
    fn prune(&self) -> Vec<u64> {
        let keep = format!("--keep {} --output json", 7 * self.a_day);
        let mut unit = self.unit("norikv-prune.service", &[("--keep 1008", &keep)]);
        let began = self.now();
        let pruned = wait_for("a prune that could read every manifest", || {
            let output = unit.output().unwrap();
            output
                .stderr
                .is_empty()
                .then(|| json_lines(&output).remove(0))
        });
        // A week, the starts of its oldest chains, and what came meanwhile.
        let state = self.bucket.state();
        let most = (9 * DAY + (state.now - began)).as_secs() / state.interval.as_secs();
        let kept: Vec<u64> = serde_json::from_value(pruned["kept"].clone()).unwrap();
        assert!(kept.len() as u64 <= most, "{pruned}");
        let own = state
            .objects
            .iter()
            .filter(|(name, _)| !FOREIGN.contains(&name.as_str()));
        // Only the parts of the operator's two backups can be much older than their manifests.
        let old = own.filter(|(_, (_, written))| *written + 10 * DAY < began);
        assert!(old.count() <= 4);
        kept
    }

    /// A lost put would leave a gap among the keys, and a lost delete an old key.
    fn restore_each(&self, kept: &[u64]) {
        // The new cluster takes its starting point from a copy of the bucket.
        let copy = self.cluster.path("copy");
        for (name, (bytes, _)) in &self.bucket.state().objects {
            if !FOREIGN.contains(&name.as_str()) {
                fs::create_dir_all(copy.join(name).parent().unwrap()).unwrap();
                fs::write(copy.join(name), bytes).unwrap();
            }
        }
        let new = cluster_after_backup(&copy.join("norikv"), "1", "2");
        let mut newest = 0;
        for number in kept {
            let mut restore = new.command(&["backup", "restore", "--backup", &number.to_string()]);
            restore.env_clear();
            succeed(&mut self.bucket.used_by(restore));
            let records = json_lines(&new.run(&["export", "--format", "ndjson"]));
            let values = records
                .iter()
                .map(|it| it["value"].as_str().unwrap().parse().unwrap());
            let values: Vec<u32> = values.collect();
            newest = *values.last().unwrap();
            let states = [newest - KEYS, newest - KEYS + 1].map(|it| Vec::from_iter(it..=newest));
            assert!(states.contains(&values), "backup {number}: {values:?}");
            for value in values {
                http::ask(
                    &new.nodes[0].http,
                    "DELETE",
                    &format!("/kv/k{value:06}"),
                    &[],
                    b"",
                )
                .unwrap();
            }
        }
        assert_eq!(newest, self.written);
    }
}
