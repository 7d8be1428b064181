//! State that tasks share for moments: the TLS session of a connection's halves, a count, a cache or a pool.

use std::sync::Mutex;

/// A value that one task at a time may use. Access is through a closure, so the lock is never held across an
/// await. Any other shared state needs one owner and a channel instead.
#[derive(Debug)]
pub struct Locked<T>(Mutex<T>);

impl<T> Locked<T> {
    /// Wraps a value.
    pub fn new(value: T) -> Locked<T> {
        Locked(Mutex::new(value))
    }

    /// Calls `action`, which must not block, with the value.
    pub fn with<U>(&self, action: impl FnOnce(&mut T) -> U) -> U {
        action(&mut self.0.lock().expect("nothing panics while holding it"))
    }
}
