//! Tests that buffers are reused and that the pool is bounded.

use super::*;

#[test]
fn buffer_is_reused_after_its_last_reference_is_dropped() {
    let buffers = BufferPool::default();
    let mut pooled = buffers.take(100_000);
    pooled.as_mut().fill(7);
    let first = pooled.freeze(90_000);
    let address = first.as_ptr();
    let part = first.slice(10..20);
    drop(first);
    assert_ne!(buffers.take(100_000).as_ref().as_ptr(), address, "a buffer in use was handed out again");
    drop(part);
    assert!(buffers.free.lock().unwrap().iter().any(|buffer| buffer.as_ptr() == address));
}

#[test]
fn pool_is_bounded_and_skips_small_and_huge_buffers() {
    let buffers = BufferPool::default();
    for len in [10, POOLED_BYTES_MIN - 1, POOLED_BYTES_MAX + 1] {
        assert_eq!(buffers.take(len).as_ref().len(), len);
    }
    assert_eq!(buffers.free.lock().unwrap().len(), 0);
    let pooled: Vec<PooledBuffer> = (0..IDLE_MAX + 3).map(|_| buffers.take(POOLED_BYTES_MIN)).collect();
    drop(pooled);
    assert_eq!(buffers.free.lock().unwrap().len(), IDLE_MAX);
}
