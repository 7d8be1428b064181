//! The lock that keeps JVMs from taking the CPU from each other and from tests with short time limits.
//!
//! A test that waits for the lock occupies a thread of the test runner. The names of these tests therefore
//! start with `serial_`, so that one process can run them on one thread while a second process runs the rest.
//! The ignored tests all take the lock, because they also share build directories.

use std::fs::File;

/// Waits until no other test holds the lock, in this process or another. Dropping the file releases it.
#[must_use]
pub fn lock() -> File {
    let program = std::env::current_exe().expect("the path of the test program");
    let file = File::create(program.with_file_name("serial-tests.lock")).expect("creating the lock file");
    file.lock().expect("locking the file");
    file
}
