//! Opens the run that the query of an address names. `web-demo/README.md` lists the parameters.

use alloc::format;
use alloc::string::{String, ToString};
use core::fmt::Display;
use core::ops::RangeInclusive;
use core::str::FromStr;
use core::time::Duration;

use norikv_protocol::Consistency;
use norikv_types::Prng;

use super::chart::other_chart;
use super::named::NAMES;
use super::{Moment, NODES_MAX, Playback};
use crate::Scenario;
use crate::cluster::{Action, SimConfig, Simulation, Wanted};

/// The decoded names and values of a query.
pub type Query<'a> = [(&'a str, &'a str)];

impl Playback {
    /// Opens any run.
    ///
    /// # Errors
    /// When a parameter is wrong. The message names it.
    pub fn open(query: &Query<'_>) -> Result<Self, String> {
        let mut playback = Self::open_any(query)?;
        playback.other_chart = Some(other_chart);
        Ok(playback)
    }

    fn open_any(query: &Query<'_>) -> Result<Self, String> {
        let seed = number(query, "seed", 0..=u64::MAX)?;
        let nodes = number(query, "nodes", 1..=NODES_MAX)?;
        let mut config = match (text(query, "toml"), text(query, "run")) {
            (Some(toml), _) => scenario(toml, seed)?,
            (None, Some("swarm")) => {
                let standard = SimConfig::standard(seed.unwrap_or(SEED));
                match nodes.filter(|nodes| *nodes != 3) {
                    Some(nodes) => SimConfig::drawn(standard.seed, nodes, standard.until_ms),
                    None => standard,
                }
            }
            (None, _) => return Self::open_calm(query),
        };
        let end = Moment::at_ms(config.plan_end_ms()).at;
        let has_checks = text(query, "checks") != Some("off");
        config.watched = true;
        let mut playback = Self::new(
            Simulation::new(config),
            has_checks.then_some((end, Simulation::run_to_the_end)),
        );
        playback.set_acts(text(query, "acts").unwrap_or_default())?;
        Ok(playback)
    }

    /// Opens a run in which only the visitor causes faults. It links neither TOML nor the swarm.
    ///
    /// # Errors
    /// When a parameter is wrong. The message names it.
    pub fn open_calm(query: &Query<'_>) -> Result<Self, String> {
        let seed = number(query, "seed", 0..=u64::MAX)?.unwrap_or(SEED);
        let nodes = number(query, "nodes", 1..=NODES_MAX)?.unwrap_or(5);
        let mut config = SimConfig::demo(seed, nodes);
        (config.clients.judged, config.watched) = (true, true);
        let mut playback = match text(query, "run") {
            Some("groups") => Self::new(Simulation::with_recorder(config, None), None),
            None => {
                config.groups = 1;
                config.clients.count = 2;
                config.clients.keys = 1;
                config.clients.think_max_ms = 100;
                config.clients.value_bytes_max = 64;
                let mut playback = Self::new(Simulation::with_recorder(config, None), None);
                playback.world.workload.set_generator(put_or_get);
                playback
            }
            Some(run @ ("quiet" | "bank")) => {
                config.groups = if run == "bank" { 2 } else { 1 };
                (config.clients.count, config.clients.keys) = (0, 1);
                // Messages that are sent together arrive almost together, which is easier to follow.
                config.links.delay.min = Duration::from_millis(24);
                config.links.delay.max = Duration::from_millis(36);
                let mut playback = Self::new(Simulation::with_recorder(config, None), None);
                playback.world.cluster.observe_keys(&NAMES);
                playback
            }
            Some(run) => {
                return Err(format!(
                    "`run` must be `groups`, `quiet`, `bank` or `swarm`, not `{run}`"
                ));
            }
        };
        playback.set_acts(text(query, "acts").unwrap_or_default())?;
        Ok(playback)
    }
}

impl Moment {
    /// The playhead of an address, if it has one.
    ///
    /// # Errors
    /// When `at` or `step` is not a number.
    pub fn of(query: &Query<'_>) -> Result<Option<Self>, String> {
        let end = Self::at_ms(u64::MAX);
        Ok(match number(query, "step", 0..=u64::MAX)? {
            Some(steps) => Some(Self { steps, ..end }),
            None if text(query, "at") == Some("end") => Some(end),
            None => number(query, "at", 0..=u64::MAX)?.map(Self::at_ms),
        })
    }
}

fn scenario(toml: &str, seed: Option<u64>) -> Result<SimConfig, String> {
    let scenario = Scenario::parse(toml).map_err(|error| error.to_string())?;
    let mut config = scenario.into_cluster().ok_or(
        "the demo opens only cluster scenarios; run this one with `norikv sim --scenario`",
    )?;
    if config.nodes > NODES_MAX {
        return Err(format!("the demo shows up to {NODES_MAX} nodes"));
    }
    config.seed = seed.unwrap_or(config.seed);
    Ok(config)
}

/// A history of puts and gets on one key is easy to read.
fn put_or_get(prng: &mut Prng, client: u32, _keys: u32) -> Action {
    let (key, expect, consistency) = (0, Wanted::Any, Consistency::Linearizable);
    match prng.below(3) {
        0 => Action::Get {
            client,
            key,
            consistency,
        },
        _ => Action::Put {
            client,
            key,
            once: false,
            expect,
        },
    }
}

fn text<'a>(query: &Query<'a>, name: &str) -> Option<&'a str> {
    query.iter().find(|pair| pair.0 == name).map(|pair| pair.1)
}

fn number<T>(query: &Query<'_>, name: &str, range: RangeInclusive<T>) -> Result<Option<T>, String>
where
    T: FromStr + PartialOrd + Display,
{
    let (min, max) = (range.start(), range.end());
    let parse = |text: &str| {
        let number = text.parse().ok().filter(|number| range.contains(number));
        number.ok_or_else(|| format!("`{name}` must be a number from {min} to {max}, not `{text}`"))
    };
    text(query, name).map(parse).transpose()
}

const SEED: u64 = 42;
