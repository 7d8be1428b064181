//! Tests of reading the files that settings name.

use super::*;
use crate::tests::directory;
use std::process::Command;

#[test]
fn a_file_is_read_through_a_link_up_to_the_limit() {
    let dir = directory();
    std::fs::write(dir.path().join("file"), b"12345").unwrap();
    let link = dir.path().join("link");
    std::os::unix::fs::symlink("file", &link).unwrap();
    assert_eq!(read(link.to_str().unwrap(), 5).unwrap(), b"12345");
    assert_eq!(read(link.to_str().unwrap(), 4).unwrap_err().kind(), io::ErrorKind::FileTooLarge);
}

#[test]
fn a_directory_a_fifo_and_a_missing_file_are_rejected() {
    let dir = directory();
    assert!(Command::new("mkfifo").arg(dir.path().join("fifo")).status().unwrap().success());
    let error = |name: &str| read(dir.path().join(name).to_str().unwrap(), 100).unwrap_err();
    assert_eq!(error(".").to_string(), "not a regular file");
    assert_eq!(error("fifo").to_string(), "not a regular file");
    assert_eq!(error("missing").kind(), io::ErrorKind::NotFound);
}
