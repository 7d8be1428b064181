//! The scrub task. It verifies the segments of all open logs at a limited rate, one log at a time, and
//! reports corruption as a failed read would. The steps are in `log::scrub`.
//!
//! `.tidemark-scrub` has its position, or the end of its last pass. The file is never fsynced: if it is lost
//! or invalid, a pass starts at the beginning.

use crate::corruption::CorruptionReporter;
use crate::handle::Shards;
use crate::messages::Message;
use crate::messages::cleanup::{ScrubRequest, ScrubStep};
use bytes::Bytes;
use log::{ScrubError, ScrubPosition};
use model::config::BrokerSettings;
use model::limits::limits;
use model::time::Duration;
use model::{Instant, Offset, PartitionIndex, PartitionKey, TopicId};
use runtime::{Disk, File, OpenMode, Runtime};
use std::path::Path;
use storage::log_dir::LogDir;
use tokio::sync::oneshot;
use tracing::{error, info};

const FILE: &str = ".tidemark-scrub";
/// The file's length. It is overwritten in place, within one sector.
const FILE_LEN: usize = 128;

/// The time from the start of the broker to the first step, unless the scrub's interval is shorter.
const START_DELAY: Duration = Duration::from_secs(300);
/// The time between two writes of the position, unless the scrub's interval is shorter.
const SAVE_INTERVAL: Duration = Duration::from_secs(60);
/// The smallest size that a step asks for. A shorter step counts as this much for the rate.
const STEP_BYTES_MIN: u64 = 4 << 10;
/// The passes over a segment after which failures at differing positions no longer delay the scrub.
const ATTEMPTS_MAX: usize = 3;

/// Starts the task of one log directory, unless its rate is 0.
pub fn start<R: Runtime>(
    rt: &R,
    dir: &LogDir<R::Disk>,
    settings: &BrokerSettings,
    shards: Shards,
    corruption: CorruptionReporter,
) {
    let (rate, interval) =
        (settings.scrub_bytes_per_second(), Duration::from_millis(settings.scrub_interval_ms()));
    if rate > 0 {
        let (disk, failure) = (dir.disk.clone(), dir.failure.clone());
        let scrub = Scrub { rt: rt.clone(), disk, shards, corruption, rate, interval, saved_at: rt.now() };
        rt.spawn_detached("scrub", async move {
            tokio::select! { biased;
                _ = failure.wait() => {}
                _ = scrub.run() => {}
            }
        });
    }
}

/// The content of the file.
#[derive(Clone, Copy)]
enum Progress {
    /// The log, the segment's base offset and size, and the position of the next batch.
    At(PartitionKey, Offset, u64, u64),
    /// The wall-clock time at which the last pass ended.
    Finished(i64),
}

impl Progress {
    fn encode(self) -> Bytes {
        let line = match self {
            Progress::At(key, base, size, byte) => {
                format!("at {} {} {base} {size} {byte}", key.topic, key.index)
            }
            Progress::Finished(ms) => format!("finished {ms}"),
        };
        format!("{line:<0$}\n", FILE_LEN - 1).into()
    }

    fn decode(bytes: &[u8]) -> Option<Progress> {
        match str::from_utf8(bytes).ok()?.split_whitespace().collect::<Vec<_>>()[..] {
            ["at", topic, index, base, size, byte] => {
                let (topic, index) = (TopicId(topic.parse().ok()?), PartitionIndex(index.parse().ok()?));
                let (key, base) = (PartitionKey { topic, index }, Offset(base.parse().ok()?));
                Some(Progress::At(key, base, size.parse().ok()?, byte.parse().ok()?))
            }
            ["finished", ms] => Some(Progress::Finished(ms.parse().ok()?)),
            _ => None,
        }
    }
}

/// The task. Its methods return `None` once the shards have stopped.
struct Scrub<R: Runtime> {
    rt: R,
    disk: R::Disk,
    shards: Shards,
    corruption: CorruptionReporter,
    /// Bytes per second.
    rate: u64,
    interval: Duration,
    saved_at: Instant,
}

impl<R: Runtime> Scrub<R> {
    async fn run(mut self) -> Option<()> {
        self.sleep(START_DELAY.min(self.interval)).await;
        let mut resumed = match self.load().await {
            Some(Progress::At(key, base, size, byte)) => Some((key, ScrubPosition::new(base, size, byte))),
            Some(Progress::Finished(ms)) => {
                let since = u64::try_from(self.rt.wall_ms().saturating_sub(ms)).unwrap_or(0);
                self.sleep(self.interval.saturating_sub(Duration::from_millis(since))).await;
                None
            }
            None => None,
        };
        loop {
            self.pass(resumed.take()).await?;
            self.sleep(self.interval).await;
        }
    }

    /// Verifies the segments that exist now, so a log that grows fast does not prolong the pass.
    async fn pass(&mut self, resumed: Option<(PartitionKey, ScrubPosition)>) -> Option<()> {
        let mut logs = Vec::new();
        for shard in 0..self.shards.count() {
            let (reply, response) = oneshot::channel();
            self.shards.send(shard, Message::Scrub(Box::new(ScrubRequest::List(reply)))).await;
            logs.extend(response.await.ok()?);
        }
        if logs.is_empty() && resumed.is_none() {
            return Some(());
        }
        logs.sort_unstable();
        logs.retain(|(key, _)| resumed.is_none_or(|(first, _)| *key >= first));
        let (begun, stats) = (self.rt.now(), self.shards.scrub.clone());
        let (bytes_before, corrupt_before) = (stats.bytes.get(), stats.corrupt_segments.get());
        for (key, until) in &logs {
            let at = resumed.filter(|(first, _)| first == key).map(|(_, at)| at);
            self.scrub_log(*key, at.unwrap_or_default(), *until).await?;
        }
        self.save(Progress::Finished(self.rt.wall_ms())).await;
        stats.passes.add(1);
        let (bytes, corrupt_segments) =
            (stats.bytes.get() - bytes_before, stats.corrupt_segments.get() - corrupt_before);
        let took_ms = self.rt.now().since(begun).as_millis();
        info!(logs = logs.len(), bytes, corrupt_segments, took_ms, "finished a scrub of the segments");
        Some(())
    }

    async fn scrub_log(&mut self, key: PartitionKey, mut at: ScrubPosition, until: Offset) -> Option<()> {
        // The failures in the current segment, each with the segment's base offset and size.
        let mut failures: Vec<((Offset, u64), ScrubError)> = Vec::new();
        loop {
            let (reply, response) = oneshot::channel();
            let max_bytes = (self.rate / 4).clamp(STEP_BYTES_MIN, limits().scrub_step_bytes) as usize;
            let request = ScrubRequest::Step { partition: key, at: Box::new(at), until, max_bytes, reply };
            self.shards.send(self.shards.shard_of(key), Message::Scrub(Box::new(request))).await;
            let Some(ScrubStep { from, is_active, work }) = response.await.ok()? else { return Some(()) };
            // This plan also shows whether the log still has the segment that has failed.
            let segment = (from.base, if is_active { 0 } else { from.size });
            failures.retain(|(failed, _)| *failed == segment);
            let repeated = match &failures[..] {
                [.., (_, before), (_, last @ ScrubError::Found(_))] if before == last => Some(last),
                _ => None,
            };
            if let Some(error) = repeated {
                error!(partition = %key, segment = %from.base, %error, "the scrub has found a corrupt segment");
                self.shards.scrub.corrupt_segments.add(1);
                // Only a second report makes the shard roll the log for an inspection.
                (0..=usize::from(is_active)).for_each(|_| self.corruption.report_at(key, from.base));
            }
            if repeated.is_some() || failures.len() >= ATTEMPTS_MAX {
                at = ScrubPosition::new(from.base.plus(1), 0, 0);
                continue;
            }
            if self.rt.now().since(self.saved_at) >= SAVE_INTERVAL.min(self.interval) {
                self.save(Progress::At(key, from.base, from.size, from.byte)).await;
            }
            let (next, bytes) = work.await.unwrap_or_else(|error| {
                failures.push((segment, error));
                (ScrubPosition::new(from.base, from.size, 0), 0)
            });
            at = next;
            self.shards.scrub.bytes.add(bytes);
            self.sleep(Duration::from_micros(bytes.max(STEP_BYTES_MIN) * 1_000_000 / self.rate)).await;
        }
    }

    async fn sleep(&self, duration: Duration) {
        self.rt.sleep_until(self.rt.now() + duration).await;
    }

    async fn load(&self) -> Option<Progress> {
        let file = self.disk.open(Path::new(FILE), OpenMode::Read).await.ok()?;
        Progress::decode(&file.read_at(0, FILE_LEN).await.ok()?)
    }

    /// After an error, the next start only repeats some work.
    async fn save(&mut self, progress: Progress) {
        self.saved_at = self.rt.now();
        let file = match self.disk.open(Path::new(FILE), OpenMode::Write).await {
            Ok(file) => Ok(file),
            Err(_) => self.disk.open(Path::new(FILE), OpenMode::CreateNew).await,
        };
        if let Ok(file) = file {
            let _ = file.write_at(0, vec![progress.encode()]).await;
        }
    }
}
