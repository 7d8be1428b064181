//! Computes the lag of groups.
//!
//! The lag in records is the high watermark minus the committed offset, as in Kafka's tools. The lag in time
//! is the age of the first record that the group has not read, which takes one Fetch request per partition.

use super::groups::only;
use super::{
    Admin, AdminError, GroupDescription, GroupListing, OffsetSpec, PerGroup, ShareOffsets, TopicDescription,
    TopicPartition,
};
use crate::single::{self, FetchLimits};
use bytes::Bytes;
use futures_util::future::BoxFuture;
use model::{CollectByInsert, Offset, PartitionIndex, TopicId, Uuid};
use protocol::ErrorCode;
use records::batch::{self, BatchHeader};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of positions whose lag in time one call determines. The others stay unknown.
pub const LAG_TIMES_MAX: usize = 2_000;
/// The number of Fetch responses that the client holds at a time. Each has one batch.
const FETCHES_AT_ONCE: usize = 64;
/// The maximum number of Fetch requests for one position, which may be followed by transaction markers.
const FETCHES_PER_POSITION_MAX: usize = 4;
/// The last version of Fetch that identifies topics by name.
const LAST_VERSION_WITH_NAMES: i16 = 12;
/// The leader returns the first batch whatever its size, and no more.
const ONE_BATCH: FetchLimits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 1 };

/// A group's position in each partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupLag {
    /// The partitions, sorted.
    pub partitions: Vec<PartitionLag>,
}

/// A group's position in one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionLag {
    /// The partition.
    pub partition: TopicPartition,
    /// The committed offset, if there is one.
    pub committed: Option<i64>,
    /// The log start offset, if the group lags and the leader has reported it.
    pub start: Option<i64>,
    /// The high watermark, unless the leader did not report it.
    pub end: Option<i64>,
    /// The age of the first unread record in milliseconds, or 0 if there is none. `None` if it is unknown.
    pub lag_ms: Option<u64>,
}

/// What is known of the sum of a group's lags, in records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TotalLag {
    /// The group has no offset in any partition.
    NoOffsets,
    /// The lag is unknown in all partitions.
    Unknown,
    /// The lag is unknown in some partitions. This is the sum of the others.
    AtLeast(u64),
    /// The lag is known in all partitions with an offset.
    Exact(u64),
}

impl TotalLag {
    /// The sum of the known lags.
    pub fn records(self) -> u64 {
        match self {
            TotalLag::NoOffsets | TotalLag::Unknown => 0,
            TotalLag::AtLeast(records) | TotalLag::Exact(records) => records,
        }
    }
}

impl GroupLag {
    /// A share group's lag. The start offset takes the place of the committed offset, and is -1 if it is
    /// unknown. The end excludes the later records whose delivery is complete.
    pub fn of_share_group(offsets: ShareOffsets) -> GroupLag {
        let partitions = offsets.0.into_iter().map(|(partition, offset)| PartitionLag {
            partition,
            committed: Some(offset.start.unwrap_or(-1)),
            start: None,
            end: offset.start.zip(offset.lag).map(|(start, lag)| start.saturating_add_unsigned(lag)),
            lag_ms: offset.lag.filter(|lag| *lag == 0),
        });
        GroupLag { partitions: partitions.collect() }
    }

    /// [`GroupLag::records`], and whether that covers all partitions.
    pub fn total(&self) -> TotalLag {
        let committed = self.partitions.iter().filter(|at| at.committed.is_some());
        match (committed.clone().count(), committed.filter(|at| at.end.is_some()).count()) {
            (0, _) => TotalLag::NoOffsets,
            (_, 0) => TotalLag::Unknown,
            (all, known) if known < all => TotalLag::AtLeast(self.records()),
            _ => TotalLag::Exact(self.records()),
        }
    }

    /// The sum of the known lags, in records.
    pub fn records(&self) -> u64 {
        self.partitions.iter().filter_map(PartitionLag::records).fold(0, u64::saturating_add)
    }

    /// The sum of [`PartitionLag::deleted_unread`].
    pub fn deleted_unread(&self) -> u64 {
        self.partitions.iter().map(PartitionLag::deleted_unread).fold(0, u64::saturating_add)
    }

    /// The highest known lag in time.
    pub fn max_lag_ms(&self) -> Option<u64> {
        self.partitions.iter().filter_map(|partition| partition.lag_ms).max()
    }
}

impl PartitionLag {
    /// The number of existing offsets between the committed offset and the high watermark.
    pub fn records(&self) -> Option<u64> {
        Some(
            self.end?
                .saturating_sub(self.committed?.max(self.start.unwrap_or(i64::MIN)))
                .max(0)
                .unsigned_abs(),
        )
    }

    /// The number of offsets that were deleted before the group had read them.
    pub fn deleted_unread(&self) -> u64 {
        self.start
            .zip(self.committed)
            .map_or(0, |(start, committed)| (start - committed).max(0).unsigned_abs())
    }
}

/// The search for the first unread record after one committed offset.
struct Search {
    partition: TopicPartition,
    leader: i32,
    committed: i64,
    /// The offset to fetch next.
    next: i64,
}

/// What a fetched batch says about the first record at or after an offset.
#[derive(Debug, PartialEq, Eq)]
enum FirstRecord {
    Timestamp(i64),
    /// The batch has no such record. The search continues at this offset.
    After(i64),
    Unknown,
}

impl Admin {
    /// The lag of each group in records, for the partitions in which it has committed an offset.
    pub async fn group_lags(&mut self, groups: &[String]) -> Result<PerGroup<GroupLag>, AdminError> {
        self.group_lags_in(groups, None).await
    }

    /// The lag of listed groups of any type; see [`GroupLag::of_share_group`]. `known` has all topics, if the
    /// caller has just described them.
    pub async fn listed_lags(
        &mut self,
        groups: &[GroupListing],
        known: Option<&[TopicDescription]>,
    ) -> Result<PerGroup<GroupLag>, AdminError> {
        let ids = |is_share| -> Vec<String> {
            groups.iter().filter(|group| group.is_share() == is_share).map(|group| group.id.clone()).collect()
        };
        let mut lags = self.group_lags_in(&ids(false), known).await?;
        for (group, offsets) in self.share_offsets(&ids(true)).await? {
            lags.insert(group, offsets.map(GroupLag::of_share_group));
        }
        Ok(lags)
    }

    /// Like [`Admin::group_lags`], with all topics, which the caller has just described.
    async fn group_lags_in(
        &mut self,
        groups: &[String],
        known: Option<&[TopicDescription]>,
    ) -> Result<PerGroup<GroupLag>, AdminError> {
        let committed = self.committed_offsets(groups).await?;
        let read = committed.values().flatten().flat_map(BTreeMap::keys).cloned().collect_by_insert();
        let ends = self.offsets_at(read, known, OffsetSpec::Latest).await?;
        let starts = self
            .offsets_at(lagging(committed.values().flatten().flatten(), &ends), known, OffsetSpec::Earliest)
            .await?;
        let lag = |offsets: BTreeMap<TopicPartition, i64>| {
            let partitions =
                offsets.into_iter().map(|(at, offset)| partition_lag(at, Some(offset), &starts, &ends));
            GroupLag { partitions: partitions.collect() }
        };
        Ok(committed.into_iter().map(|(group, offsets)| (group, offsets.map(lag))).collect_by_insert())
    }

    /// The lag of one group in records and in time. It includes assigned partitions without an offset.
    pub fn group_lag<'a>(
        &'a mut self,
        group: &'a GroupDescription,
    ) -> BoxFuture<'a, Result<GroupLag, AdminError>> {
        Box::pin(async move {
            let committed = only(self.committed_offsets(std::slice::from_ref(&group.id)).await?)?;
            let mut read: BTreeSet<TopicPartition> = committed.keys().cloned().collect_by_insert();
            read.extend(group.members.iter().flat_map(|member| &member.assignment).cloned());
            let ends = self.offsets_at(read.clone(), None, OffsetSpec::Latest).await?;
            let starts = self.offsets_at(lagging(&committed, &ends), None, OffsetSpec::Earliest).await?;
            let partitions =
                read.iter().map(|at| partition_lag(at.clone(), committed.get(at).copied(), &starts, &ends));
            let mut lag = GroupLag { partitions: partitions.collect() };
            self.add_lag_times(&mut [&mut lag]).await?;
            Ok(lag)
        })
    }

    /// Fills in [`PartitionLag::lag_ms`] for at most [`LAG_TIMES_MAX`] positions. The client needs Read on
    /// the topics; otherwise the lag in time stays unknown.
    pub async fn add_lag_times(&mut self, lags: &mut [&mut GroupLag]) -> Result<(), AdminError> {
        let mut searches = self.plan_searches(lags).await?;
        let mut ages: BTreeMap<(TopicPartition, i64), u64> = BTreeMap::new();
        for _ in 0..FETCHES_PER_POSITION_MAX {
            let mut unfinished = Vec::new();
            while !searches.is_empty() {
                let batch = searches.split_off(searches.len().saturating_sub(FETCHES_AT_ONCE));
                unfinished.extend(self.search(batch, &mut ages).await);
            }
            searches = unfinished;
        }
        for at in lags.iter_mut().flat_map(|lag| &mut lag.partitions) {
            if let (None, Some(committed)) = (at.lag_ms, at.committed) {
                at.lag_ms = ages.get(&(at.partition.clone(), committed)).copied();
            }
        }
        Ok(())
    }

    async fn plan_searches(&mut self, lags: &[&mut GroupLag]) -> Result<Vec<Search>, AdminError> {
        let mut positions = BTreeSet::new();
        for at in lags.iter().flat_map(|lag| &lag.partitions) {
            if let (Some(committed), Some(1..)) = (at.committed, at.records())
                && positions.len() < LAG_TIMES_MAX
            {
                positions.insert((at.partition.clone(), committed));
            }
        }
        if positions.is_empty() {
            return Ok(Vec::new());
        }
        let partitions = positions.iter().map(|(partition, _)| partition.clone()).collect_by_insert();
        let leaders: BTreeMap<_, _> = self.leaders(partitions, None).await?.into_iter().collect_by_insert();
        let searches = positions.into_iter().filter_map(|(partition, committed)| {
            let leader = *leaders.get(&partition)?.as_ref().ok()?;
            Some(Search { partition, leader, committed, next: committed })
        });
        Ok(searches.collect())
    }

    /// Fetches one batch for each search. Returns the searches that need another.
    async fn search(
        &mut self,
        searches: Vec<Search>,
        ages: &mut BTreeMap<(TopicPartition, i64), u64>,
    ) -> Vec<Search> {
        let request = |search: &Search| {
            let topic = single::Topic { name: search.partition.topic.clone(), id: TopicId(Uuid::ZERO) };
            let partition = PartitionIndex(search.partition.partition);
            (search.leader, single::fetch(&topic, partition, Offset(search.next), ONE_BATCH))
        };
        let requests = searches.iter().map(request).collect();
        let responses = self.call_brokers_up_to(LAST_VERSION_WITH_NAMES, requests).await;
        let now_ms = self.runtime.wall_ms();
        let (mut unfinished, mut deleted) = (Vec::new(), Vec::new());
        for (search, response) in searches.into_iter().zip(responses) {
            let Some(data) = response.as_ref().ok().and_then(single::fetched) else { continue };
            let first = match ErrorCode::from_code(data.error_code) {
                ErrorCode::None => first_record(&data.records.clone().into_bytes(), search.next),
                ErrorCode::OffsetOutOfRange => {
                    deleted.push(search);
                    continue;
                }
                _ => FirstRecord::Unknown,
            };
            let age_ms = match first {
                FirstRecord::Timestamp(ms) => now_ms.saturating_sub(ms).max(0).unsigned_abs(),
                FirstRecord::After(next) if next < data.high_watermark => {
                    unfinished.push(Search { next, ..search });
                    continue;
                }
                FirstRecord::After(_) => 0,
                FirstRecord::Unknown => continue,
            };
            ages.insert((search.partition, search.committed), age_ms);
        }
        // The records at these offsets are deleted, so the first unread record is at the log start offset.
        let partitions: Vec<TopicPartition> = deleted.iter().map(|search| search.partition.clone()).collect();
        let ranges = self.offset_ranges(&partitions).await.unwrap_or_default();
        for search in deleted {
            match ranges.get(&search.partition) {
                Some(Ok(range)) if range.start < range.end => {
                    unfinished.push(Search { next: range.start, ..search });
                }
                Some(Ok(_)) => drop(ages.insert((search.partition, search.committed), 0)),
                _ => {}
            }
        }
        unfinished
    }

    /// The codec of the batch at an offset, if the partition has one and its leader responds.
    pub(super) async fn codec_at(&mut self, at: &TopicPartition, offset: i64) -> Option<batch::Compression> {
        let leader = self.leaders(BTreeSet::from([at.clone()]), None).await.ok()?.pop()?.1.ok()?;
        let topic = single::Topic { name: at.topic.clone(), id: TopicId(Uuid::ZERO) };
        let request = single::fetch(&topic, PartitionIndex(at.partition), Offset(offset), ONE_BATCH);
        let response =
            self.call_brokers_up_to(LAST_VERSION_WITH_NAMES, vec![(leader, request)]).await.pop()?.ok()?;
        let fetched = single::fetched(&response)?.records.clone().into_bytes();
        Some(BatchHeader::parse(&fetched).ok()?.attributes.compression())
    }

    /// The offsets that the leaders report.
    async fn offsets_at(
        &mut self,
        partitions: BTreeSet<TopicPartition>,
        known: Option<&[TopicDescription]>,
        spec: OffsetSpec,
    ) -> Result<BTreeMap<TopicPartition, i64>, AdminError> {
        let listed = self.list_offsets_in(partitions, known, spec).await?;
        Ok(listed.into_iter().filter_map(|(at, listed)| Some((at, listed.ok()??.offset))).collect_by_insert())
    }
}

/// The partitions in which a committed offset is before the end.
fn lagging<'a>(
    committed: impl IntoIterator<Item = (&'a TopicPartition, &'a i64)>,
    ends: &BTreeMap<TopicPartition, i64>,
) -> BTreeSet<TopicPartition> {
    let lagging = committed.into_iter().filter(|(at, offset)| ends.get(at).is_some_and(|end| end > offset));
    lagging.map(|(at, _)| at.clone()).collect_by_insert()
}

fn partition_lag(
    partition: TopicPartition,
    committed: Option<i64>,
    starts: &BTreeMap<TopicPartition, i64>,
    ends: &BTreeMap<TopicPartition, i64>,
) -> PartitionLag {
    let [start, end] = [starts, ends].map(|offsets| offsets.get(&partition).copied());
    let mut lag = PartitionLag { start, end, partition, committed, lag_ms: None };
    lag.lag_ms = lag.records().filter(|records| *records == 0);
    lag
}

/// Looks for the first record at or after `from` in the first batch of `fetched`.
fn first_record(fetched: &Bytes, from: i64) -> FirstRecord {
    let Ok(len) = batch::frame(fetched) else { return FirstRecord::Unknown };
    let batch = fetched.slice(..len);
    let Ok(header) = BatchHeader::parse(&batch) else { return FirstRecord::Unknown };
    if !header.is_control() {
        for record in batch::records(&batch) {
            match record {
                Ok(record) if record.offset.0 < from => {}
                Ok(record) if record.timestamp.0 >= 0 => return FirstRecord::Timestamp(record.timestamp.0),
                _ => return FirstRecord::Unknown,
            }
        }
    }
    FirstRecord::After(header.next_offset().0)
}
