//! Tests a thread's scheduling attributes against the real kernel.

use super::*;

/// The nice value and the scheduling policy of the calling thread, which are the fields 19 and 41.
fn attributes() -> [i32; 2] {
    let text = std::fs::read_to_string("/proc/thread-self/stat").unwrap();
    let from_third = Vec::from_iter(text.rsplit_once(") ").unwrap().1.split(' '));
    [19, 41].map(|field| from_third[field - 3].parse().unwrap())
}

#[test]
fn only_the_calling_thread_yields_and_it_keeps_its_nice_value() {
    let own = attributes();
    let other = std::thread::spawn(|| {
        rustix::process::setpriority_process(None, 19).unwrap();
        Linux.yield_to_wakeups();
        attributes()
    });
    assert_eq!(other.join().unwrap(), [19, libc::SCHED_BATCH]);
    assert_eq!(attributes(), own);
}
