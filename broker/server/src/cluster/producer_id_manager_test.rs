//! Tests that each producer ID is allocated once, and that the next block is prefetched in time.

use super::*;

fn block(first: i64, size: i32) -> ProducerIdBlock {
    ProducerIdBlock { first: ProducerId(first), size }
}

#[test]
fn ids_are_allocated_in_order_across_blocks() {
    let mut blocks = IdBlocks::default();
    assert_eq!(blocks.take(), None);
    assert!(!blocks.should_prefetch(), "no ID has been requested yet");
    assert!(blocks.add(block(1000, 20)));
    let given: Vec<i64> = (0..18).map(|_| blocks.take().expect("one of twenty").0).collect();
    assert_eq!(given, (1000..1018).collect::<Vec<_>>());
    assert!(blocks.should_prefetch(), "two of twenty are left");
    assert!(blocks.add(block(4000, 20)));
    assert!(!blocks.should_prefetch());
    let given: Vec<i64> = (0..4).map(|_| blocks.take().expect("one of twenty-two").0).collect();
    assert_eq!(given, [1018, 1019, 4000, 4001]);
}

#[test]
fn invalid_or_overlapping_block_is_rejected() {
    let mut blocks = IdBlocks::default();
    for wrong in [block(5, 0), block(5, -1), block(i64::MAX, 2)] {
        assert!(!blocks.add(wrong), "{wrong:?}");
    }
    assert!(blocks.add(block(100, 10)));
    assert!(!blocks.add(block(200, 10)), "a block is already prefetched");
    assert_eq!(blocks.take(), Some(ProducerId(100)));
    assert!(!blocks.add(block(105, 10)), "it overlaps");
    assert!(blocks.add(block(110, 10)));
}

#[test]
fn controller_response_is_validated() {
    let parse = |error_code, producer_id_start, producer_id_len| {
        let response = AllocateProducerIdsResponse {
            error_code,
            producer_id_start,
            producer_id_len,
            ..AllocateProducerIdsResponse::default()
        };
        super::block(&response)
    };
    assert_eq!(parse(0, 3000, 1000), Some(block(3000, 1000)));
    assert_eq!(parse(0, -1, 1000), None);
    assert_eq!(parse(ErrorCode::StaleBrokerEpoch as i16, 0, 0), None);
}
