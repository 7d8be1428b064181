//! Counts the bytes that this thread has allocated and not freed.
//!
//! Each seed runs entirely on one thread, so the count covers the whole simulation: brokers, clients, disks
//! and checkers. The binary installs [`Counting`] as its allocator; without it nothing is counted.

// The simulator's only unsafe code: an allocator that counts bytes and forwards to mimalloc.
#![allow(unsafe_code)]

use mimalloc::MiMalloc;
use std::alloc::{GlobalAlloc, Layout};
use std::cell::Cell;

thread_local! {
    static IN_USE: Cell<i64> = const { Cell::new(0) };
}

/// Bytes that this thread has allocated and not freed.
pub fn in_use() -> u64 {
    IN_USE.with(|bytes| bytes.get().max(0) as u64)
}

/// mimalloc, with a per-thread byte count. A simulation spends a seventh of its time in glibc's allocator.
pub struct Counting;

// Inlined because a simulated minute makes millions of allocations.
#[inline]
fn count(bytes: i64) {
    // The thread-local counter is unavailable while the thread exits.
    let _ = IN_USE.try_with(|in_use| in_use.set(in_use.get() + bytes));
}

// SAFETY: every call goes to `MiMalloc` with the caller's own arguments.
unsafe impl GlobalAlloc for Counting {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        count(layout.size() as i64);
        // SAFETY: the caller's contract is the same.
        unsafe { MiMalloc.alloc(layout) }
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        count(layout.size() as i64);
        // SAFETY: the caller's contract is the same.
        unsafe { MiMalloc.alloc_zeroed(layout) }
    }

    #[inline]
    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        count(-(layout.size() as i64));
        // SAFETY: the caller's contract is the same.
        unsafe { MiMalloc.dealloc(pointer, layout) }
    }

    #[inline]
    unsafe fn realloc(&self, pointer: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        count(size as i64 - layout.size() as i64);
        // SAFETY: the caller's contract is the same.
        unsafe { MiMalloc.realloc(pointer, layout, size) }
    }
}
