//! The operations on one key, as the page draws them.

use norikv_sim::playback::{KeyHistory, KeyOperation};
use norikv_testkit::{Outcome, Verdict, VersionedInput, VersionedOutput};
use norikv_types::Mono;
use serde::Serialize;
use tsify::Tsify;

use super::ms;

#[derive(Serialize, Tsify)]
pub(super) struct ClientHistory {
    /// Null if the checker gave up.
    linearizable: Option<bool>,
    clients: u32,
    /// The number of operations that were checked.
    checked: usize,
    /// The last operations, or the last up to a violation.
    operations: Vec<ClientOperation>,
}

#[derive(Serialize, Tsify)]
struct ClientOperation {
    id: u32,
    /// Counted from 1; the visitor is 0.
    client: u64,
    words: String,
    invoked: f64,
    returned: Option<f64>,
    refused: bool,
    /// A time at which it can have taken effect, in the order that the checker found.
    effect: Option<f64>,
    /// It is among the operations that contradict each other.
    conflicts: bool,
    unexplained: bool,
}

impl ClientHistory {
    pub(super) fn new(history: &KeyHistory) -> Self {
        let all = &history.operations;
        let position = |id| all.partition_point(|(own, _)| *own < id);
        let (linearizable, window, unexplained) = match &history.verdict {
            Verdict::Yes => (Some(true), &[][..], None),
            Verdict::No(it) => (Some(false), &it.window[..], Some(it.unexplained)),
            Verdict::Unknown { .. } => (None, &[][..], None),
        };
        let effects = effects(
            history,
            history.order.iter().map(|id| position(*id)).collect(),
        );
        let last = unexplained.map_or(all.len(), position);
        let shown = all
            .iter()
            .enumerate()
            .filter(|(nth, (id, _))| nth.abs_diff(last) < SHOWN_MAX || window.contains(id));
        let operations = shown.map(|(nth, (id, operation))| ClientOperation {
            id: id.0,
            client: Some(operation.process + 1)
                .filter(|client| *client <= history.clients.into())
                .unwrap_or(0),
            words: words(operation),
            invoked: ms(operation.invoked.at),
            returned: returned(operation).map(ms),
            refused: matches!(operation.outcome, Outcome::Refused),
            effect: effects[nth],
            conflicts: window.contains(id),
            unexplained: unexplained == Some(*id),
        });
        Self {
            linearizable,
            clients: history.clients,
            checked: all.len(),
            operations: operations.collect(),
        }
    }
}

/// Places each operation of `order` midway between the earliest and the latest time that the order
/// allows. Both bounds rise along the order, so the midpoints do too.
fn effects(history: &KeyHistory, order: Vec<usize>) -> Vec<Option<f64>> {
    let mut effects = vec![None; history.operations.len()];
    let (mut earliest, mut latest) = (Mono::ZERO, Mono::MAX);
    for &nth in &order {
        earliest = earliest.max(history.operations[nth].1.invoked.at);
        effects[nth] = Some(ms(earliest));
    }
    for nth in order.into_iter().rev() {
        latest = latest.min(returned(&history.operations[nth].1).unwrap_or(Mono::MAX));
        effects[nth] = effects[nth].map(|earliest| f64::midpoint(earliest, ms(latest)));
    }
    effects
}

const fn returned(operation: &KeyOperation) -> Option<Mono> {
    match &operation.outcome {
        Outcome::Returned { at, .. } => Some(at.at),
        Outcome::Unknown | Outcome::Refused => None,
    }
}

fn words(operation: &KeyOperation) -> String {
    let asked = match &operation.input {
        VersionedInput::Put { value, .. } => format!("put {}", value.0),
        VersionedInput::Delete { .. } => "delete".into(),
        VersionedInput::Get => "get".into(),
    };
    let Outcome::Returned { output, .. } = &operation.outcome else {
        return asked;
    };
    match output {
        VersionedOutput::Value(value, _) => format!("{asked} → {}", value.0),
        VersionedOutput::Absent => format!("{asked} → nothing"),
        VersionedOutput::Conflict(_) => format!("{asked} → conflict"),
        VersionedOutput::Written(_) => asked,
    }
}

const SHOWN_MAX: usize = 150;
