//! Tests shutting down the runtime while tasks still use the disk.

use super::*;
use crate::tests::directory;
use bytes::Bytes;
use runtime::{Disk, File, OpenMode, Runtime, Task};
use std::path::PathBuf;

#[test]
fn shutdown_succeeds_while_tasks_are_writing() {
    let dir = directory();
    for round in 0..20 {
        let ran = Threads { workers: 2, blocking_max: 2 }.run(dir.path(), |rt| async move {
            for n in 0..8 {
                let inner = rt.clone();
                rt.spawn_detached("writer", async move {
                    let path = PathBuf::from(format!("{round}-{n}"));
                    let file = inner.disk().open(&path, OpenMode::CreateNew).await.unwrap();
                    for at in 0.. {
                        file.write_at(at, vec![Bytes::from_static(b"x")]).await.unwrap();
                        file.sync().await.unwrap();
                    }
                });
            }
            rt.sleep_until(rt.now() + Duration::from_millis(5)).await;
        });
        ran.unwrap();
    }
}

#[test]
fn task_that_the_shutdown_drops_is_not_reported_as_aborted() {
    let dir = directory();
    let spawn = |rt: TokioRuntime| std::future::ready((rt.spawn("idle", std::future::pending::<()>()),));
    let (mut task,) = Threads::default().run(dir.path(), spawn).unwrap();
    let mut context = std::task::Context::from_waker(std::task::Waker::noop());
    for _ in 0..2 {
        assert!(Pin::new(&mut task).poll(&mut context).is_pending());
    }
    task.abort();
    assert!(matches!(Pin::new(&mut task).poll(&mut context), std::task::Poll::Ready(Err(_))));
}
