//! How large a connection's responses may be.

use super::*;

const MIB: usize = 1 << 20;

fn pool(used: usize, waiting: usize) -> Usage {
    Usage { used, waiting, ..Pool::new("responses", 256 * MIB).usage() }
}

#[test]
fn settings_size_the_pools_for_pending_requests_and_fetch_sessions() {
    let pairs = [("tidemark.pending.memory.bytes", "1000"), ("tidemark.fetch.session.memory.bytes", "2000")];
    let pools = Pools::new(&BrokerSettings::from_pairs(pairs).unwrap().0, MIB);
    for pools in [pools.clients, pools.followers] {
        assert_eq!((pools.pending.usage().capacity, pools.sessions.usage().capacity), (1000, 2000));
    }
}

#[test]
fn a_lightly_used_pool_does_not_limit_a_slow_reader() {
    let slow = ReadHistory::default().after(8 * MIB, true);
    assert_eq!(slow.response_bytes_max(&pool(64 * MIB, 0)), 32 * MIB);
    assert_eq!(slow.response_bytes_max(&pool(65 * MIB, 0)), UNPOOLED_BYTES);
}

#[test]
fn responses_of_a_prompt_reader_double_in_a_full_pool() {
    let mut history = ReadHistory::default();
    for expected in [1, 2, 4, 8] {
        assert_eq!(history.response_bytes_max(&pool(256 * MIB, 0)), expected * MIB);
        history = history.after(expected * MIB, false);
    }
    assert_eq!(history.response_bytes_max(&pool(256 * MIB, 1000)), MIB, "a long queue limits the response");
    let behind = Usage { first_class: Some(Class::New as u8), ..pool(256 * MIB, 1000) };
    assert_eq!(history.response_bytes_max(&behind), 8 * MIB, "unless the queue is of a worse class");
}

#[test]
fn only_a_large_response_proves_a_reader_and_a_stall_revokes_the_proof() {
    let known = ReadHistory::default().after(100, false);
    let proven = known.after(MIB, false).after(100, false);
    let classes = [known.class, proven.class, proven.after(MIB, true).class];
    assert_eq!(classes, [Class::Known, Class::Proven, Class::Known]);
}
