//! Measures the produce p99 on the model volume: without tiering, during uploads, and with a dead bucket.

use super::bucket::Bucket;
use super::node::{SLOW_POLL, Subject, poll, require};
use super::{Figure, rounds};
use crate::Programs;
use crate::broker::Implementation;
use crate::machine::settle;
use crate::options::Options;
use crate::recovery::files::evict;
use crate::registry::loads::Measurement;
use crate::rows::Mode;
use crate::targets::Limit;
use crate::volume::Model;
use std::time::Duration;

const SECONDS: u64 = 5;
const WARM_UP_SECONDS: u64 = 2;
const VOLUME_MIBS: u32 = 125;
const RECORDS_PER_SECOND: u64 = 1000;
/// As many as the uploads that a broker runs at a time.
const BACKLOG_PARTITIONS: u64 = 4;
const SEGMENT_MEBIBYTES: u64 = 32;
/// The time without a put after which the uploads count as finished.
const IDLE_TIME: Duration = Duration::from_secs(2);
const P99_MAX_MS: f64 = 10.0;

pub(super) fn measure(options: &Options, programs: &Programs) -> Measurement<Vec<Figure>> {
    let seconds = options.seconds_or(SECONDS);
    // The volume needs longer than a run to read the closed segments.
    let mebibytes = (seconds + 2) * u64::from(VOLUME_MIBS) + BACKLOG_PARTITIONS * SEGMENT_MEBIBYTES;
    let model = Model::with_bandwidth(VOLUME_MIBS, 2 + (mebibytes / 1024) as u32);
    let volume = model.mount(&programs.scratch.join("tiered-volume"))?;
    let (bucket, data) = (Bucket::start()?, volume.path.join("data"));
    bucket.state().discards_batches = true;
    let mut settings = bucket.settings();
    settings.push(format!("log.dirs={}", data.display()));
    settings.push(format!("log.flush.interval.messages={}", Mode::Durable.flush_interval()));
    settings.push("remote.log.manager.task.interval.ms=1000".to_string());
    let node = Subject::start(Implementation::Tidemark, &settings, programs)?;
    node.command("topics create measured -p 3")?;
    let segment_bytes = SEGMENT_MEBIBYTES << 20;
    node.command(&format!("topics create backlog -p {BACKLOG_PARTITIONS} -c segment.bytes={segment_bytes}"))?;
    node.perf("produce backlog --keys 1000", mebibytes * 1024, "/seconds")?;

    let p99 = |seconds: u64| {
        let load = format!("produce measured --keys 1000 --rate {RECORDS_PER_SECOND} --linger-ms 0");
        node.perf(&load, seconds * RECORDS_PER_SECOND, "/ack_latency_ms/p99")
    };
    let tier = |is_enabled: bool| {
        let configs = format!("remote.storage.enable={is_enabled} remote.log.delete.on.disable=true");
        let set = |topic| node.command(&format!("configs set --topic {topic} {configs}"));
        set("measured").and_then(|_| set("backlog"))
    };
    let put_bytes = || bucket.state().put_bytes;
    let uploads_after =
        |bytes: u64| poll(SLOW_POLL, || require(put_bytes() > bytes, "the uploads have ended"));
    let (mut usual, mut uploading, mut rates, mut dead) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    settle();
    p99(WARM_UP_SECONDS)?;
    for _ in 0..rounds(options) {
        usual.push(p99(seconds)?);
        (0..BACKLOG_PARTITIONS).try_for_each(|at| evict(&data.join(format!("backlog-{at}"))))?;
        let idle = put_bytes();
        tier(true)?;
        uploads_after(idle)?;
        let before = put_bytes();
        uploading.push(p99(seconds)?);
        let after = put_bytes();
        rates.push((after - before) as f64 / 1e6 / seconds as f64);
        uploads_after(after)?;
        let mut last = 0;
        poll(IDLE_TIME, || {
            let earlier = std::mem::replace(&mut last, put_bytes());
            require(earlier == last, "the uploads do not end")
        })?;
        // The next round uploads the same segments again.
        tier(false)?;
        poll(SLOW_POLL, || require(bucket.logs().is_empty(), "the remote segments are not deleted"))?;
    }
    bucket.state().is_dead = true;
    tier(true)?;
    poll(SLOW_POLL, || require(bucket.state().dropped_requests > 0, "the broker starts no upload"))?;
    for _ in 0..rounds(options) {
        dead.push(p99(seconds)?);
    }
    Ok(vec![
        Figure::new("p99 without tiering, ms", usual),
        Figure::new("p99 during uploads, ms", uploading).with(Limit::Below(P99_MAX_MS)),
        Figure::new("uploads, MB/s", rates),
        Figure::new("p99 with a dead bucket, ms", dead).with(Limit::Below(P99_MAX_MS)),
    ])
}
