use alloc::vec;

use super::*;

#[test]
fn full_ring_keeps_newest_events_and_counts_dropped_ones() {
    let ring = Ring::new(3);
    for event in 0..5_u64 {
        ring.emit(Mono::from_nanos(event), event);
    }
    let kept = ring.drain();
    let latest = vec![2, 3, 4]
        .into_iter()
        .map(|event| (Mono::from_nanos(event), event));
    assert_eq!(
        kept,
        Drained {
            events: latest.collect(),
            dropped: 2
        }
    );
    assert_eq!(
        ring.drain(),
        Drained {
            events: vec![],
            dropped: 0
        }
    );
}

#[test]
fn sinks_work_as_trait_objects_in_an_arc() {
    let ring = Ring::new(1);
    let sinks: [Arc<dyn EventSink<u8>>; 2] = [Arc::new(ring.clone()), Arc::new(())];
    for sink in &sinks {
        sink.emit(Mono::ZERO, 7);
    }
    assert_eq!(ring.drain().events, [(Mono::ZERO, 7)]);
}
