use super::StorageWorld;
use super::ledger::StoreStage;
use super::machine::State;

fn run(seed: u32, acts: &str, to_ms: u32) -> Result<StorageWorld, String> {
    let mut world = StorageWorld::new(&seed.to_string(), acts)?;
    world.advance(to_ms, "")?;
    assert_eq!(world.skipped, None);
    Ok(world)
}

#[test]
fn power_cuts_lose_no_acknowledged_write() -> Result<(), String> {
    for seed in 0..8 {
        let world = run(seed, "600.plug_3300.tear_5300.plug_9000.tear", 12_000)?;
        assert!(matches!(world.machine.state, State::Open(_)));
        assert_eq!(world.machine.ledger.lost, 0);
        assert!(world.events(0).contains("torn"));
    }
    Ok(())
}

#[test]
fn the_check_counts_each_write_that_a_lying_sync_loses() -> Result<(), String> {
    let ledger = run(1, "0.lie", 4_000)?.machine.ledger;
    let lost = ledger
        .records
        .iter()
        .filter(|own| own.stage == StoreStage::Lost);
    assert!(ledger.lost > 0);
    assert_eq!(ledger.lost, lost.count());
    Ok(())
}

#[test]
fn slicing_time_and_looking_change_nothing() -> Result<(), String> {
    let mut world = run(1, "9000.plug", 1_000)?;
    assert!(world.act("flip-table.9999").is_err());
    world.act("tear")?;
    for to_ms in (1_000..=8_000).step_by(70) {
        world.advance(to_ms, "")?;
        let _ = world.frame();
    }
    assert_eq!(world.acts(), "1000.tear");
    assert_eq!(world.frame(), run(1, "1000.tear", 8_000)?.frame());
    Ok(())
}

#[test]
fn mangled_actions_are_refused() {
    for acts in [
        "plug",
        "1.melt",
        "2.plug_1.plug",
        "1.get.",
        "1.tear.x",
        &"1.lie_".repeat(201),
    ] {
        assert!(StorageWorld::new("1", acts).is_err(), "{acts}");
    }
}
