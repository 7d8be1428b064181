//! Tests a range whose pages the kernel evicts.

use super::*;
use crate::Threads;
use crate::tests::directory;
use bytes::Bytes;
use runtime::{Disk, File, OpenMode, Runtime};
use rustix::fs::Advice;
use std::path::Path;

#[test]
fn evicted_start_of_an_older_range_is_loaded_before_it_is_sent() {
    let dir = directory();
    let test = |rt: crate::TokioRuntime| async move {
        let file = rt.disk().open(Path::new("segment"), OpenMode::CreateNew).await.unwrap();
        file.write_at(0, vec![Bytes::from(vec![7; 4 * WINDOW])]).await.unwrap();
        file.sync().await.unwrap();
        let mut range = file.cached_range(0, 4 * WINDOW).await.unwrap();
        range.advance(WINDOW);
        let open = range.source::<Source>().file.clone();
        rustix::fs::fadvise(open.fd(), 0, None, Advice::DontNeed).unwrap();
        tokio::time::sleep(PROBE_LIFETIME).await;
        assert_eq!(load(&range).await, WINDOW);
        assert!(is_cached(&open, WINDOW as u64, WINDOW));
    };
    Threads::default().run(dir.path(), test).unwrap();
}
