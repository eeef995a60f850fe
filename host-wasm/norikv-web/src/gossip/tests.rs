use super::{Gossip, frame, replay_gossip};

const KILL: &str = r#"{"at":500,"kind":"kill","value":4}"#;

fn run(lifeguard: bool, acts: &str) -> String {
    format!(r#"{{"seed":"1","members":20,"lifeguard":{lifeguard},"acts":[{acts}]}}"#)
}

fn play(gossip: &mut Gossip, until_ms: u32) {
    while gossip.now_ms < until_ms {
        gossip.advance().expect("no invariant is violated");
    }
}

#[test]
fn an_action_replaces_the_future_and_can_be_replayed() -> Result<(), String> {
    let mut gossip = Gossip::new(&run(true, r#"{"at":900,"kind":"loss","value":50}"#))?;
    play(&mut gossip, 500);
    gossip.act(KILL)?;
    play(&mut gossip, 5_000);
    let hash = frame::hash(&gossip.simulation);
    assert_eq!(hash, replay_gossip(&run(true, KILL), 5_000)?);
    assert_ne!(hash, replay_gossip(&run(true, ""), 5_000)?);
    assert!(gossip.act(KILL).is_err(), "the action is in the past");
    Ok(())
}

#[test]
fn stalls_cause_wrong_verdicts_only_without_lifeguard() -> Result<(), String> {
    for lifeguard in [true, false] {
        let mut gossip = Gossip::new(&run(lifeguard, r#"{"at":0,"kind":"stall","value":2}"#))?;
        play(&mut gossip, 19_000);
        assert_eq!(gossip.simulation.counters().false_positives == 0, lifeguard);
    }
    Ok(())
}

#[test]
fn an_action_out_of_range_is_refused() {
    for (act, expected) in [
        (r#"{"at":0,"kind":"kill","value":0}"#, "from 1 to 20"),
        (r#"{"at":0,"kind":"stall","value":11}"#, "from 0 to 10"),
        (r#"{"at":0,"kind":"loss","value":51}"#, "from 0 to 50"),
        (r#"{"at":5,"kind":"kill","value":1}"#, "multiple of 10"),
        ("7", "cannot be read"),
    ] {
        let error = Gossip::new(&run(true, act)).expect_err(act);
        assert!(error.contains(expected), "{error}");
    }
}
