//! Tests that a failed fsync of a directory is reported to every later caller.

use super::*;
use std::sync::Barrier;

#[test]
fn failed_fsync_fails_the_overlapping_and_later_ones_of_its_directory() {
    let (syncs, barrier, dir) = (DirSyncs::default(), Barrier::new(2), Path::new("t-0"));
    std::thread::scope(|scope| {
        let failing = || {
            barrier.wait();
            // Ends only after the overlapping fsync has succeeded.
            barrier.wait();
            while syncs.lock().running.len() > 1 {
                std::thread::yield_now();
            }
            Err(Errno::IO)
        };
        let syncs = &syncs;
        scope.spawn(move || assert_eq!(syncs.run(dir, failing), Err(Errno::IO)));
        barrier.wait();
        assert_eq!(syncs.run(Path::new("t-1"), || Ok(())), Ok(()), "another directory does not wait");
        let overlapping = || {
            barrier.wait();
            Ok(())
        };
        assert_eq!(syncs.run(dir, overlapping), Err(Errno::IO));
    });
    assert_eq!(syncs.run(dir, || Ok(())), Err(Errno::IO));
    assert_eq!(syncs.run(Path::new("t-1"), || Ok(())), Ok(()));
}
