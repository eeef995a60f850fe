use super::*;

fn base() -> LiveSet {
    LiveSet {
        keyspaces: [(1, "sessions".into())].into(),
        ..LiveSet::default()
    }
}

fn payload(ttls_ms: &[(u16, u64)]) -> Vec<u8> {
    let mut payload = alloc::vec![0; 8];
    for (id, ttl_ms) in ttls_ms {
        payload.extend(id.to_le_bytes());
        payload.extend(ttl_ms.to_le_bytes());
    }
    payload
}

#[test]
fn golden_seal_is_written_and_read() {
    let golden = include_bytes!("../../../../tests/golden/seal-ttls-v1.bin");
    let live = LiveSet {
        log_reached: Lsn(0x1234),
        ttls_ms: [(0, 1_000), (1, 3_600_000)].into(),
        ..base()
    };
    assert_eq!(encode(&live), golden);
    let mut read = base();
    assert_eq!(decode(golden, &mut read), Some(()));
    assert_eq!(read, live);
}

#[test]
fn malformed_lists_are_rejected() {
    let whole = payload(&[(0, 5), (1, 5)]);
    assert_eq!(decode(&whole, &mut base()), Some(()));
    for (what, payload) in [
        ("empty", payload(&[])),
        ("truncated", whole[..whole.len() - 1].to_vec()),
        ("unknown keyspace", payload(&[(2, 5)])),
        ("zero", payload(&[(1, 0)])),
        ("repeated", payload(&[(1, 5), (1, 6)])),
        ("descending", payload(&[(1, 5), (0, 5)])),
    ] {
        assert_eq!(decode(&payload, &mut base()), None, "{what}");
    }
}
