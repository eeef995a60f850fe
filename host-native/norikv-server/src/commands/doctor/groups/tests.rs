use super::*;

fn found(voters: &[u64], wanted: u32, alive: &[u64]) -> Option<String> {
    let replicas = ReplicasBody {
        voters: voters.to_vec(),
        ..ReplicasBody::default()
    };
    let held = [(7, replicas)];
    let findings = evaluate(&held, Some(wanted), |node| alive.contains(&node));
    let [finding] = &findings[..] else {
        panic!("{findings:?}")
    };
    finding.remedy.as_ref().map(|_| finding.found.clone())
}

#[test]
fn under_replicated_group_and_lost_majority_are_flagged() {
    assert_eq!(found(&[1, 2, 3], 3, &[1, 2, 3]), None);
    for few in [found(&[1, 2, 3], 3, &[1, 2]), found(&[1, 2], 3, &[1, 2, 3])] {
        assert!(few.is_some_and(|few| few.contains("fewer live replicas")));
    }
    let lost = found(&[1, 2, 3], 3, &[1]);
    assert!(lost.is_some_and(|lost| lost.contains("no majority")));
}
