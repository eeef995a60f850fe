use alloc::boxed::Box;
use alloc::vec::Vec;

use norikv_protocol::Admin;
use norikv_types::{GroupId, LogIndex};

use crate::FoundingRole;
use crate::io::{Input, Output};
use crate::ports::RepairResponse;
use crate::ports::repair::{Content, Step, StoredState};
use crate::state_machine::Discards;
use crate::tests::scripted::{LOCAL, PEERS, Scripted};
use crate::wire::Item;

const GROUP: GroupId = GroupId(2);

#[test]
fn step_that_completes_after_the_node_is_removed_is_ignored() {
    let mut node = Scripted::new(FoundingRole::Founder);
    node.call(Admin::ListCorruption { group: GROUP });
    let mut map = node.map();
    map.revision += 1;
    map.members.retain(|member| member.node != LOCAL);
    for plan in &mut map.groups {
        plan.replicas.retain(|replica| *replica != LOCAL);
    }
    let bytes = map.encode().into();
    node.receive(PEERS[0], &Item::Map { bytes });
    node.wait(0);
    assert!(matches!(node.reply(), Some(Err(_))));

    assert_eq!(complete_steps(&mut node, &intact()), [Step::Report]);
}

fn intact() -> StoredState {
    StoredState {
        applied: Some(LogIndex(9)),
        discards: Some(Discards::default()),
        can_start: true,
        holes: Vec::new(),
    }
}

/// Plays the local storage: completes the outstanding steps in `GROUP` with `state`, and returns them.
fn complete_steps(node: &mut Scripted, state: &StoredState) -> Vec<Step> {
    let is_step = |output: &mut Output| matches!(output, Output::Repair { group: GROUP, .. });
    let mut steps = Vec::new();
    for output in Vec::from_iter(node.outputs.extract_if(.., is_step)) {
        if let Output::Repair { step, request, .. } = output {
            let result = Box::new(Ok(RepairResponse {
                state: state.clone(),
                content: Content::None,
            }));
            node.input(Input::Repaired { step, result });
            steps.push(request.0);
        }
    }
    node.wait(0);
    steps
}
