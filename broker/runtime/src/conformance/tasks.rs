//! Checks for tasks and randomness.

use super::{HANG_TIMEOUT, pause, within};
use crate::{Aborted, Runtime, Task};
use std::collections::BTreeSet;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

pub(super) async fn a_task_gives_its_output<R: Runtime>(rt: &R) {
    let output = rt.spawn("sum", async { 20 + 22 }).await;
    assert_eq!(output, Ok(42));
}

pub(super) async fn a_task_runs_without_being_awaited<R: Runtime>(rt: &R) {
    let (mut reader, writer) = duplex(8);
    let task = rt.spawn("teller", signal_done(writer));
    assert_done(rt, &mut reader).await;
    assert_eq!(task.await, Ok(()));
}

pub(super) async fn a_detached_task_runs<R: Runtime>(rt: &R) {
    let (mut reader, writer) = duplex(8);
    rt.spawn_detached("teller", signal_done(writer));
    assert_done(rt, &mut reader).await;
}

pub(super) async fn dropping_the_handle_detaches<R: Runtime>(rt: &R) {
    let (mut reader, writer) = duplex(8);
    let inner = rt.clone();
    drop(rt.spawn("teller", async move {
        pause(&inner, 5).await;
        signal_done(writer).await;
    }));
    assert_done(rt, &mut reader).await;
}

pub(super) async fn an_aborted_task_stops_and_says_so<R: Runtime>(rt: &R) {
    let (mut reader, writer) = duplex(8);
    let inner = rt.clone();
    let task = rt.spawn("teller", async move {
        inner.sleep_until(inner.now() + HANG_TIMEOUT * 100).await;
        signal_done(writer).await;
    });
    pause(rt, 5).await;
    task.abort();
    assert_eq!(within(rt, HANG_TIMEOUT, task).await, Some(Err(Aborted)), "an aborted task ends as Aborted");
    let mut received = Vec::new();
    reader.read_to_end(&mut received).await.expect("a pipe can be read");
    assert!(received.is_empty(), "an aborted task kept running");
}

pub(super) async fn aborting_a_finished_task_keeps_its_output<R: Runtime>(rt: &R) {
    let (mut reader, writer) = duplex(8);
    let task = rt.spawn("teller", async move {
        signal_done(writer).await;
        7
    });
    assert_done(rt, &mut reader).await;
    // The pipe closes just before the task finishes, and a busy machine may preempt the task in between.
    pause(rt, 500).await;
    task.abort();
    assert_eq!(task.await, Ok(7));
}

pub(super) async fn an_abort_drops_the_future<R: Runtime>(rt: &R) {
    let (mut reader, writer) = duplex(8);
    let inner = rt.clone();
    let task = rt.spawn("holder", async move {
        let _held = writer;
        inner.sleep_until(inner.now() + HANG_TIMEOUT * 100).await;
    });
    pause(rt, 5).await;
    task.abort();
    let mut rest = Vec::new();
    let closed = within(rt, HANG_TIMEOUT, reader.read_to_end(&mut rest)).await;
    assert!(closed.is_some(), "an aborted task's future was not dropped");
}

pub(super) async fn draws_differ<R: Runtime>(rt: &R) {
    let mut seen: BTreeSet<u64> = (0..1000).map(|_| rt.draw()).collect();
    for _ in 0..4 {
        let inner = rt.clone();
        let random = rt.spawn("drawer", async move { (0..1000).map(|_| inner.draw()).collect::<Vec<u64>>() });
        seen.extend(random.await.expect("the task is not aborted"));
    }
    assert_eq!(seen.len(), 5000, "64-bit random values repeat");
}

pub(super) async fn draws_use_every_bit<R: Runtime>(rt: &R) {
    let (mut ever, mut always) = (0, u64::MAX);
    for _ in 0..200 {
        let random = rt.draw();
        ever |= random;
        always &= random;
    }
    assert_eq!((ever, always), (u64::MAX, 0), "some bit never changes");
}

async fn signal_done(mut writer: DuplexStream) {
    writer.write_all(b"done").await.expect("the other end is open");
}

async fn assert_done<R: Runtime>(rt: &R, reader: &mut DuplexStream) {
    let mut received = [0; 4];
    let read = within(rt, HANG_TIMEOUT, reader.read_exact(&mut received)).await;
    read.expect("the task never ran").expect("the task wrote only part of the message");
    assert_eq!(&received, b"done");
}
