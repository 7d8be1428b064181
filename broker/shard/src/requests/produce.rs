//! Appends the parts of produce requests. Consecutive parts for one partition share a write. A handover
//! (`replicas::handover`) holds some requests, and its drain waits like one.

use super::delayed::{DelayedProduce, DelayedRequest};
use super::open_requests::OpenRequest;
use super::placement::{Sender, place_parts};
use super::purgatory::Wait;
use super::state::Requests;
use super::tail_cache::Entry;
use crate::error_codes;
use crate::messages::fetch::WatchedOffset;
use crate::messages::produce::{BeginHandovers, DRAIN_MAX};
use crate::messages::{AppendRejection, Produce, ProducePart, TransactionCheck};
use crate::replicas::Replicas;
use crate::store::{
    Append, Operation, PartResult, PendingDrain, PlacedPart, Progress, QueuedPart, Source, Store,
};
use log::AppendBatch;
use model::limits::limits;
use model::time::Duration;
use model::{Instant, PartitionKey, REMOTE_LOG_METADATA_TOPIC, Timestamp};
use protocol::ErrorCode;
use runtime::{Acks, Disk};
use storage::disk_full::DISK_FULL;

/// Whether a part is neither a coordinator's write nor a transaction marker, which may use the disk reserve.
fn has_client_records(part: &ProducePart) -> bool {
    part.led_in.is_none() && !matches!(part.transaction, TransactionCheck::Marker { .. })
}

impl Requests {
    /// Adds the parts of a request to their partitions' queues, unless it must wait for a handover.
    pub fn receive_produce<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        replicas: &Replicas,
        produce: Produce,
        now: Instant,
    ) {
        if self.must_not_delay(store, now) {
            // Without a reply, the parts get KAFKA_STORAGE_ERROR.
            return produce
                .parts
                .iter()
                .for_each(|it| self.expect_retry(it, ErrorCode::KafkaStorageError, now));
        }
        if let Some(until) = held_until(replicas, &produce, now) {
            return self.held.push((until, produce));
        }
        for queued in self.produce.add(produce, now) {
            store.push(queued.part.partition, Operation::Produce(queued));
        }
    }

    /// Continues with the held requests that need not wait any longer, and fails all of a stalled disk.
    pub fn review_produce<D: Disk>(&mut self, store: &mut Store<D>, replicas: &Replicas, now: Instant) {
        for (_, produce) in std::mem::take(&mut self.held) {
            self.receive_produce(store, replicas, produce, now);
        }
        if self.must_not_delay(store, now) {
            self.produce.fail_all();
        }
    }

    /// Whether the disk is stalled, and a waiting request would keep its connection from the other log
    /// directories.
    fn must_not_delay<D: Disk>(&self, store: &Store<D>, now: Instant) -> bool {
        self.has_other_dirs && store.is_stalled(now)
    }

    /// Records that a part was rejected with the retriable error `code` before it reached the log.
    fn expect_retry(&mut self, part: &ProducePart, code: ErrorCode, now: Instant) {
        if let Some(clients) = self.clients.get_mut(&part.partition) {
            clients.sequence_gate.rejected_bytes(&part.batch, code, now);
        }
    }

    /// Begins the append of the parts at the front of a partition's queue.
    pub fn append<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        replicas: &Replicas,
        first: QueuedPart,
        wall: Timestamp,
        now: Instant,
    ) -> Progress {
        let key = first.part.partition;
        let parts = self.take_parts(store, replicas, first, now);
        self.update_shared_gate(key, &parts, now);
        let clients = self.clients.get_mut(&key).ok_or(ErrorCode::NotLeaderOrFollower);
        let (partition, clients) = match replicas.online(store, key).and_then(|it| Ok((it, clients?))) {
            Ok(open) => open,
            Err(code) => {
                let results = parts.into_iter().map(|(sender, _)| (sender, Err(code.into())));
                self.respond(store, replicas, key, results, now);
                return Progress::Done;
            }
        };
        // Only a copy that is committed to that topic lets the broker delete a segment of a tiered topic.
        let is_rejected = store.space().rejects_records()
            && parts.iter().any(|(_, part)| has_client_records(part))
            && partition.log.name().topic != REMOTE_LOG_METADATA_TOPIC;
        let (placed, batches) = place_parts(&partition, clients, parts, wall, now);
        if batches.is_empty() {
            self.respond(store, replicas, key, placed.into_iter().map(|it| (it.sender, it.result)), now);
        } else if is_rejected {
            let rejection =
                AppendRejection { message: Some(DISK_FULL), ..ErrorCode::KafkaStorageError.into() };
            self.append_failed(store, replicas, (key, &batches, placed), rejection, now);
        } else {
            return store.append(Append { key, batches, wall, source: Source::Producers(placed) }, now);
        }
        Progress::Done
    }

    /// Returns the admitted parts among `first` and those after it that fit into one write.
    fn take_parts<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        replicas: &Replicas,
        first: QueuedPart,
        now: Instant,
    ) -> Vec<(Sender, ProducePart)> {
        let (key, mut parts, mut bytes) = (first.part.partition, Vec::with_capacity(1), 0);
        let mut next = Some(Operation::Produce(first));
        while let Some(Operation::Produce(QueuedPart { request, acks, has_request_quota, part })) = next {
            if has_request_quota {
                self.produce.charge_from(request, now);
            }
            if let Err(rejection) = self.admit(store, replicas, (&part, acks), now) {
                self.respond(store, replicas, key, [((request, part.slot), Err(rejection))], now);
            } else {
                bytes += part.batch.len();
                parts.push(((request, part.slot), part));
            }
            let has_room = !has_request_quota && parts.len() < limits().write_batches;
            let fits = |next: &QueuedPart| {
                !next.has_request_quota && bytes + next.part.batch.len() <= limits().write_bytes
            };
            next =
                store.take_if(key, |next| matches!(next, Operation::Produce(next) if has_room && fits(next)));
        }
        parts
    }

    /// Rejects a client's batch whose verification has failed, and checks `min.insync.replicas`.
    fn admit<D: Disk>(
        &mut self,
        store: &Store<D>,
        replicas: &Replicas,
        (part, acks): (&ProducePart, Acks),
        now: Instant,
    ) -> Result<(), AppendRejection> {
        if part.led_in.is_some() {
            return Ok(());
        }
        if let TransactionCheck::Failed(code) = part.transaction {
            if code.is_retriable() {
                self.expect_retry(part, code, now);
            }
            return Err(error_codes::guard(code));
        }
        let refused = (acks == Acks::All).then(|| replicas.state(part.partition)?.admit().err()).flatten();
        let Some((why, log)) = refused.and_then(|why| Some((why, store.log(part.partition)?))) else {
            return Ok(());
        };
        let code = error_codes::admission(why);
        self.expect_retry(part, code, now);
        Err(error_codes::with_log_start(code.into(), log.log_start()))
    }

    /// Records `parts` as rejected if the replica is between two shards. Otherwise gives the replica the
    /// rejections from that time.
    fn update_shared_gate(&mut self, key: PartitionKey, parts: &[(Sender, ProducePart)], now: Instant) {
        let Some((gate, until)) = self.shared_gates.get(&key) else { return };
        gate.with(|gate| match self.clients.get_mut(&key) {
            Some(clients) => clients.sequence_gate.merge(std::mem::take(gate)),
            None => parts
                .iter()
                .for_each(|(_, it)| gate.rejected_bytes(&it.batch, ErrorCode::NotLeaderOrFollower, now)),
        });
        if now >= *until {
            self.shared_gates.remove(&key);
        }
    }

    /// Continues with the parts of an append that the log has.
    pub fn appended<D: Disk>(
        &mut self,
        store: &Store<D>,
        replicas: &Replicas,
        (key, batches, placed): (PartitionKey, Vec<AppendBatch>, Vec<PlacedPart>),
        now: Instant,
    ) {
        let (mut clients, memory) =
            (self.clients.get_mut(&key), placed.iter().filter_map(|it| it.keeps_alive));
        for (AppendBatch { header, head, rest }, keeps_alive) in batches.into_iter().zip(memory) {
            if let Some(clients) = &mut clients {
                clients.verifications.appended(&header);
                clients.sequence_gate.appended(&header);
            }
            let (base, end) = (header.base_offset, header.next_offset());
            self.tail.push(key, Entry { base, end, pieces: [head, rest], keeps_alive }, now);
        }
        self.respond(store, replicas, key, placed.into_iter().map(|it| (it.sender, it.result)), now);
    }

    /// Fails the parts of an append of which no batch is in the log.
    pub fn append_failed<D: Disk>(
        &mut self,
        store: &Store<D>,
        replicas: &Replicas,
        (key, batches, placed): (PartitionKey, &[AppendBatch], Vec<PlacedPart>),
        rejection: AppendRejection,
        now: Instant,
    ) {
        if let Some(clients) = self.clients.get_mut(&key) {
            batches
                .iter()
                .for_each(|batch| clients.sequence_gate.rejected(&batch.header, rejection.code, now));
        }
        self.respond(
            store,
            replicas,
            key,
            placed.into_iter().map(|it| (it.sender, Err(rejection.clone()))),
            now,
        );
    }

    /// Adds the results of one partition's parts to their requests.
    fn respond<D: Disk>(
        &mut self,
        store: &Store<D>,
        replicas: &Replicas,
        key: PartitionKey,
        results: impl IntoIterator<Item = (Sender, PartResult)>,
        now: Instant,
    ) {
        for (sender, result) in results {
            if let Some(request) = self.produce.record(sender, key, result) {
                self.await_acks(store, replicas, request, now);
            }
        }
    }

    /// Responds to a request whose parts are all appended or rejected, or delays it.
    fn await_acks<D: Disk>(
        &mut self,
        store: &Store<D>,
        replicas: &Replicas,
        request: OpenRequest,
        now: Instant,
    ) {
        let OpenRequest { results, acks, deadline, applied, charged_from, .. } = request;
        let mut waits = results.waits(acks);
        if acks == Acks::All {
            // OUT_OF_ORDER_SEQUENCE_NUMBER can be fatal for librdkafka, and a replaced leader sees a gap
            // where its successor has batches. If such a leader has uncommitted records, the producer gets a
            // retriable error instead.
            waits.extend(results.out_of_order().filter_map(|partition| {
                Some(Wait {
                    partition,
                    watched: WatchedOffset::Committed,
                    threshold: store.log(partition)?.end().0,
                })
            }));
        }
        waits.retain(|wait| !self.is_met(store, replicas, wait, now));
        if waits.is_empty() {
            results.done();
        } else {
            self.delayed.delay(DelayedRequest::Produce(results), waits, deadline);
        }
        match charged_from {
            Some(from) => self.charged.push((applied, from)),
            None => _ = applied.send(Duration::ZERO),
        }
    }

    pub fn begin_handovers<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        replicas: &mut Replicas,
        begin: BeginHandovers,
        now: Instant,
    ) {
        let BeginHandovers { changes, drained } = begin;
        let led = changes.into_iter().filter(|change| replicas.begin_handover(*change, now));
        let partitions = led.map(|change| change.partition).collect();
        let pending = PendingDrain { partitions, ends: Vec::new(), drained, began: now };
        self.continue_drain(store, replicas, (pending, None), now);
    }

    /// Reads each log end after the appends that were queued before the handover. `has_turn` is the partition
    /// in whose queue the drain has waited.
    pub fn continue_drain<D: Disk>(
        &mut self,
        store: &mut Store<D>,
        replicas: &Replicas,
        (mut pending, has_turn): (PendingDrain, Option<PartitionKey>),
        now: Instant,
    ) {
        while let Some(&key) = pending.partitions.last() {
            if Some(key) != has_turn && store.has_operations(key) {
                return store.push(key, Operation::Drain(Box::new(pending)));
            }
            pending.partitions.pop();
            pending.ends.extend(replicas.leader(key).map(|leader| (key, leader.ends().log.0)));
        }
        let wait = |(partition, threshold)| Wait { partition, watched: WatchedOffset::Local, threshold };
        let mut waits = Vec::from_iter(pending.ends.into_iter().map(wait));
        waits.retain(|it| replicas.leader(it.partition).is_some() && !self.is_met(store, replicas, it, now));
        let drain = DelayedProduce::new(pending.drained, 0, pending.began);
        if waits.is_empty() {
            return drain.done();
        }
        self.delayed.delay(DelayedRequest::Produce(drain), waits, pending.began + DRAIN_MAX);
    }
}

/// Until when a request waits for a handover, if it must. Its own timeout limits that. Its connection sends
/// no further request meanwhile, so its batches stay in order.
fn held_until(replicas: &Replicas, produce: &Produce, now: Instant) -> Option<Instant> {
    if produce.acks != Acks::Leader {
        return None;
    }
    let handovers = produce.parts.iter().filter_map(|part| replicas.handover(part.partition, now));
    let until = handovers.map(|(handover, _)| handover.holds_until).max()?.min(produce.deadline);
    (now < until).then_some(until)
}
