//! What a visitor can do, and how an address spells it.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use norikv_protocol::Consistency;
use norikv_types::Mono;

use super::Moment;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct TimedAct {
    pub(super) at: Mono,
    pub(super) act: Act,
    pub(super) text: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Act {
    Node(u32, NodeAct),
    Message(u32, MessageAct),
    Cut {
        from: u32,
        to: u32,
    },
    Mend(u32, u32),
    /// Replaces all cuts by a partition between these nodes and the others.
    Split(Vec<u32>),
    Heal,
    Add,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NodeAct {
    Kill,
    Unplug,
    Restart,
    Pause,
    Skew,
    Drain,
    Restore,
    Replace,
    Put(u32),
    Get(u32, Consistency),
    /// Writes a value to the named key of this number.
    Set(u32, u32),
    /// Transfers this amount between the two accounts.
    Pay(u32),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum MessageAct {
    Hold,
    Drop,
    Double,
}

/// Parses a list such as `2000.kill.1_3500.heal`. URLs need not escape any of its characters.
pub(super) fn parse(list: &str) -> Result<Vec<TimedAct>, String> {
    let acts = list.split_terminator('_').map(|text| {
        timed(text)
            .ok_or_else(|| format!("`{text}` in `acts` is not an action such as `2000.kill.1`"))
    });
    let acts = acts.collect::<Result<Vec<_>, _>>()?;
    if acts.is_sorted_by_key(|act| act.at) {
        Ok(acts)
    } else {
        Err("`acts` must be in chronological order".into())
    }
}

fn timed(text: &str) -> Option<TimedAct> {
    let (ms, text) = text.split_once('.')?;
    let mut words = text.split('.');
    let name = words.next()?;
    let numbers: Vec<u32> = words.map(|word| word.parse().ok()).collect::<Option<_>>()?;
    let act = match (name, numbers.as_slice()) {
        ("kill", &[node]) => Act::Node(node, NodeAct::Kill),
        ("unplug", &[node]) => Act::Node(node, NodeAct::Unplug),
        ("restart", &[node]) => Act::Node(node, NodeAct::Restart),
        ("pause", &[node]) => Act::Node(node, NodeAct::Pause),
        ("skew", &[node]) => Act::Node(node, NodeAct::Skew),
        ("drain", &[node]) => Act::Node(node, NodeAct::Drain),
        ("restore", &[node]) => Act::Node(node, NodeAct::Restore),
        ("replace", &[node]) => Act::Node(node, NodeAct::Replace),
        ("put", &[node, key]) => Act::Node(node, NodeAct::Put(key)),
        ("get", &[node, key]) => Act::Node(node, NodeAct::Get(key, Consistency::Linearizable)),
        ("lease", &[node, key]) => Act::Node(node, NodeAct::Get(key, Consistency::Lease)),
        ("follow", &[node, key]) => Act::Node(node, NodeAct::Get(key, Consistency::Follower)),
        ("set", &[node, key, value]) => Act::Node(node, NodeAct::Set(key, value)),
        ("pay", &[node, amount]) => Act::Node(node, NodeAct::Pay(amount)),
        ("hold", &[id]) => Act::Message(id, MessageAct::Hold),
        ("drop", &[id]) => Act::Message(id, MessageAct::Drop),
        ("double", &[id]) => Act::Message(id, MessageAct::Double),
        ("cut", &[from, to]) if from != to => Act::Cut { from, to },
        ("mend", &[one, other]) => Act::Mend(one, other),
        ("split", [_, ..]) => Act::Split(numbers),
        ("heal", []) => Act::Heal,
        ("add", []) => Act::Add,
        _ => return None,
    };
    let at = Moment::at_ms(ms.parse().ok()?).at;
    Some(TimedAct {
        at,
        act,
        text: text.into(),
    })
}
