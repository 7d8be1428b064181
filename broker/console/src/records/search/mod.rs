//! Searches the partitions of a topic, from their oldest or their newest records.
//!
//! A search runs in steps, and each step is one HTTP request. A step ends when its page is full or its
//! [`Budget`] is spent. It returns the offsets that remain, so the node keeps nothing between steps.
//!
//! | module | job |
//! |---|---|
//! | `merge` | chooses the next partition to read, and keeps the page in order of time |
//! | `window` | chooses the offset and the size of each fetch |
//! | `matcher` | compares one record with the key and the text |

mod matcher;
mod merge;
mod window;

pub(super) use matcher::Matcher;
pub(super) use merge::{Direction, Hit, Outcome};

use super::decode::{Named, Schemas, Unavailable};
use bytes::Bytes;
use client::consumer::AbortedTransactions;
use merge::Merge;
use model::time::{Duration, Instant};
use records::batch::{self, BatchError, BatchHeader};
use runtime::{YIELD_BYTES, yield_now};
use schema::Schema;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use window::Window;

/// Maximum size of a batch after decompression. A search reports a larger batch and skips it.
const BATCH_BYTES_MAX: usize = 32 << 20;
/// Maximum number of skipped batches that one step reports one by one.
const SKIPPED_LISTED_MAX: usize = 5;
/// The work for one record, apart from its bytes, as a number of bytes.
const RECORD_COST_BYTES: usize = 64;

/// The partitions of one topic, the registry and the clock.
pub(super) trait Source: Send {
    fn now(&self) -> Instant;

    /// Reads from `offset` on. The result has at least the batch that contains or follows the offset.
    fn fetch(&mut self, request: Fetch) -> impl Future<Output = Result<Fetched, FetchError>> + Send;

    fn schema(&mut self, named: Named) -> impl Future<Output = Result<Schema, Unavailable>> + Send;
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Fetch {
    pub partition: i32,
    pub offset: i64,
    pub bytes_max: usize,
    /// Whether to fetch with `read_committed`, for which the leader lists the aborted transactions.
    pub is_stable: bool,
}

pub(super) struct Fetched {
    pub records: Bytes,
    pub aborted: AbortedTransactions,
}

#[derive(Debug)]
pub(super) enum FetchError {
    /// The principal has used up its consumer quota. The step ends.
    Throttled,
    /// The step goes on without the partition.
    Failed(String),
}

/// The offsets to search in one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Span {
    pub offsets: Range<i64>,
    pub last_stable_offset: i64,
}

/// The limits of one step. It exceeds the time and the bytes by at most one batch.
#[derive(Clone, Copy, Debug)]
pub(super) struct Budget {
    pub hits: usize,
    pub time: Duration,
    pub bytes: u64,
}

/// What to search for. It keeps the schemas from step to step.
pub(super) struct Search {
    pub direction: Direction,
    pub matcher: Matcher,
    /// Whether the records of aborted transactions match.
    pub includes_aborted: bool,
    pub schemas: Schemas,
}

/// The result of one step.
#[derive(Debug, Default)]
pub(super) struct Step {
    pub hits: Vec<Hit>,
    /// The offsets that the next step has to search. A partition without any is absent.
    pub remaining: BTreeMap<i32, Span>,
    /// Whether there are more matches than the page holds.
    pub is_full: bool,
    /// The partitions that could not be read, and why. They are in `remaining`.
    pub failures: BTreeMap<i32, String>,
    /// A message for each batch that could not be decoded.
    pub skipped: Vec<String>,
    pub records_read: u64,
    /// The size of the batches that were read, as stored.
    pub bytes_read: u64,
}

/// A fetched batch of records or of a marker.
struct Batch {
    header: BatchHeader,
    bytes: Bytes,
    outcome: Outcome,
}

/// The state of one step.
struct Run<'a, S> {
    search: &'a mut Search,
    source: &'a mut S,
    merge: Merge,
    step: Step,
    /// The work since the task last yielded, in bytes.
    work: usize,
}

impl Search {
    /// Runs one step. Unless it is throttled or every partition fails, it reads at least one batch.
    pub async fn step(
        &mut self,
        source: &mut impl Source,
        spans: BTreeMap<i32, Span>,
        budget: Budget,
    ) -> Step {
        let deadline = source.now() + budget.time;
        let merge = Merge::new(self.direction, budget.hits, spans);
        let mut run = Run { search: self, source, merge, step: Step::default(), work: 0 };
        let mut windows = BTreeMap::new();
        'step: while let Some((partition, span)) = run.merge.next_partition() {
            let window = windows.entry(partition).or_insert_with(|| Window::new(budget.hits));
            let batches = match run.fetch(partition, &span, window).await {
                Ok(batches) => batches,
                Err(FetchError::Throttled) => break,
                Err(FetchError::Failed(why)) => {
                    run.step.failures.insert(partition, why);
                    run.merge.stop(partition);
                    continue;
                }
            };
            for (batch, covered) in batches {
                if !run.read(partition, batch, covered).await {
                    break;
                }
                if run.step.bytes_read >= budget.bytes || run.source.now() >= deadline {
                    break 'step;
                }
            }
        }
        let Run { merge, mut step, .. } = run;
        step.is_full = merge.is_full();
        (step.hits, step.remaining) = merge.finish();
        step
    }
}

impl<S: Source> Run<'_, S> {
    /// The next batches in the direction of the search, each with the offsets that it accounts for. Offsets
    /// that compaction has emptied have no batch.
    async fn fetch(
        &mut self,
        partition: i32,
        span: &Span,
        window: &mut Window,
    ) -> Result<Vec<(Option<Batch>, Range<i64>)>, FetchError> {
        let direction = self.search.direction;
        let (wanted, bytes_max) = window.next_fetch(direction, span);
        let is_stable = wanted.start < span.last_stable_offset;
        let request = Fetch { partition, offset: wanted.start, bytes_max, is_stable };
        let mut batches = split(self.source.fetch(request).await?, is_stable)
            .map_err(|why| FetchError::Failed(format!("The leader returned an invalid batch: {why}.")))?;
        let reached =
            batches.last().map(|batch| batch.header.next_offset().0).filter(|it| *it > wanted.start);
        let reached = reached.ok_or_else(|| FetchError::Failed("The leader returned no records.".into()))?;
        batches.retain(|batch| batch.header.base_offset.0 < wanted.end);
        window.fetched(&wanted, reached, batches.iter().map(|batch| batch.bytes.len()).sum());
        if direction == Direction::Backward && reached < wanted.end {
            return Ok(Vec::new());
        }
        let (mut parts, mut start) = (Vec::with_capacity(batches.len() + 1), wanted.start);
        for batch in batches {
            let end = batch.header.next_offset().0.clamp(start, wanted.end);
            parts.push((Some(batch), start..end));
            start = end;
        }
        if start < reached.min(wanted.end) {
            parts.push((None, start..wanted.end));
        }
        if direction == Direction::Backward {
            parts.reverse();
        }
        Ok(parts)
    }

    /// Adds the matches among `offsets` to the page. Returns whether the page can take more of the partition.
    async fn read(&mut self, partition: i32, batch: Option<Batch>, offsets: Range<i64>) -> bool {
        self.step.bytes_read += batch.as_ref().map_or(0, |batch| batch.bytes.len() as u64);
        self.account(RECORD_COST_BYTES).await;
        let includes_aborted = self.search.includes_aborted;
        let batch = batch
            .filter(|it| !it.header.is_control() && (includes_aborted || it.outcome != Outcome::Aborted));
        let Some(batch) = batch else { return self.merge.advance(partition, Vec::new(), &offsets, None) };
        let hits = self.matches(partition, &batch, &offsets).await.unwrap_or_else(|why| {
            self.report_skipped(partition, &batch.header, &why);
            Vec::new()
        });
        self.merge.advance(partition, hits, &offsets, Some(batch.header.max_timestamp.0))
    }

    /// The first matches of a batch in the direction of the search: at most one more than a page holds.
    async fn matches(
        &mut self,
        partition: i32,
        batch: &Batch,
        offsets: &Range<i64>,
    ) -> Result<Vec<Hit>, BatchError> {
        batch::check_crc(&batch.bytes)?;
        let (direction, mut found) = (self.search.direction, VecDeque::new());
        for record in batch::records_capped(&batch.bytes, BATCH_BYTES_MAX) {
            let record = record?;
            let mut work = RECORD_COST_BYTES + merge::content_bytes(&record);
            if offsets.contains(&record.offset.0) {
                self.step.records_read += 1;
                let Search { matcher, schemas, .. } = &mut *self.search;
                let is_match = loop {
                    match matcher.matches(&record, schemas, &mut work) {
                        Ok(is_match) => break is_match,
                        Err(named) => schemas.insert(named, self.source.schema(named).await),
                    }
                };
                found.extend(is_match.then_some(Hit { partition, record, outcome: batch.outcome }));
            }
            self.account(work).await;
            match direction {
                Direction::Forward if found.len() > self.merge.hits_max() => break,
                Direction::Backward if found.len() > self.merge.hits_max() + 1 => drop(found.pop_front()),
                _ => {}
            }
        }
        Ok(if direction == Direction::Forward { found.into() } else { found.into_iter().rev().collect() })
    }

    /// Lets other tasks run after each `YIELD_BYTES` of work.
    async fn account(&mut self, work: usize) {
        self.work += work;
        if self.work >= YIELD_BYTES {
            self.work = 0;
            yield_now().await;
        }
    }

    fn report_skipped(&mut self, partition: i32, header: &BatchHeader, why: &BatchError) {
        let (first, last, skipped) = (header.base_offset.0, header.last_offset().0, &mut self.step.skipped);
        if skipped.len() < SKIPPED_LISTED_MAX {
            skipped.push(format!("Skipped offsets {first} to {last} of partition {partition}: {why}."));
        } else if skipped.len() == SKIPPED_LISTED_MAX {
            skipped.push("Skipped more batches that cannot be decoded.".into());
        }
    }
}

/// The whole batches of a response, each with the outcome of its transaction.
fn split(Fetched { records, mut aborted }: Fetched, is_stable: bool) -> Result<Vec<Batch>, BatchError> {
    let mut batches = Vec::new();
    for bytes in batch::split(records) {
        let bytes = match bytes {
            Err(BatchError::Truncated { .. }) => break,
            bytes => bytes?,
        };
        let header = BatchHeader::parse(&bytes)?;
        let outcome = match aborted.check(&header, &bytes, BATCH_BYTES_MAX)? {
            true => Outcome::Aborted,
            false if header.is_transactional() && !is_stable => Outcome::Unstable,
            false => Outcome::Committed,
        };
        batches.push(Batch { header, bytes, outcome });
    }
    Ok(batches)
}

#[cfg(test)]
#[path = "mod_prop.rs"]
mod properties;
