//! An allocator that counts the bytes allocated on each thread, ignoring frees. This is a stricter bound than
//! peak memory.

// A global allocator requires unsafe code. This one only counts and delegates to the system allocator.
#![allow(unsafe_code)]

use std::alloc::{GlobalAlloc, Layout, System};
use std::cell::Cell;

thread_local! {
    static ALLOCATED: Cell<usize> = const { Cell::new(0) };
}

/// A counting wrapper around the system allocator. A test installs it with `#[global_allocator]`.
pub struct CountingAllocator;

unsafe impl GlobalAlloc for CountingAllocator {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        ALLOCATED.with(|allocated| allocated.set(allocated.get() + layout.size()));
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, at: *mut u8, layout: Layout) {
        unsafe { System.dealloc(at, layout) }
    }

    unsafe fn realloc(&self, at: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        ALLOCATED.with(|allocated| allocated.set(allocated.get() + size));
        unsafe { System.realloc(at, layout, size) }
    }
}

/// Runs `read`, and returns its result and the bytes that it allocated.
pub fn counted<T>(read: impl FnOnce() -> T) -> (T, usize) {
    let before = ALLOCATED.with(Cell::get);
    let read = read();
    (read, ALLOCATED.with(Cell::get) - before)
}
