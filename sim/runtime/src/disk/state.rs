//! One disk of a machine: its directory tree, parameters and in-flight operations.

use super::SECTOR_BYTES;
use super::directory::Inode;
use super::mount::Mount;
use super::params::{DiskOp, DiskParams, NextFailure};
use super::perform::{DiskRequest, DiskResponse};
use super::restriction::Restriction;
use super::tree::Tree;
use crate::net::Latency;
use crate::random::Stream;
use crate::runtime::{NodeId, ScheduledEvent, State};
use crate::trace::ProcessEvent;
use ::runtime::DiskError;
use std::collections::BTreeMap;
use std::task::Waker;

/// Free space below which creating a name may fail, in bytes.
const NAME_BYTES: u64 = SECTOR_BYTES;
/// The probability of that failure, in parts per million.
const CREATE_FAILS_PPM: u32 = 500_000;
/// A file system has one inode for this many bytes, as ext4 has by default.
const BYTES_PER_INODE: u64 = 16 << 10;

/// Identifies a disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DiskId {
    pub(crate) node: NodeId,
    /// The position in the machine's `disks`.
    pub(crate) index: usize,
}

/// A disk.
pub(crate) struct DiskState {
    pub(super) mount: Mount,
    /// Whether all operations hang.
    pub(super) is_hung: bool,
    pub(super) params: DiskParams,
    /// The size that the file system reports. If the capacity is lower, other programs use the difference.
    pub(super) size_bytes: Option<u64>,
    pub(super) tree: Tree,
    /// Decides how long operations take.
    latencies: Stream,
    /// Decides which operations fail and which bits are flipped.
    pub(super) faults: Stream,
    /// Decides what survives a kill or a power loss.
    pub(super) crashes: Stream,
    /// Decides whether `sync_all` succeeds.
    pub(super) sync_all_rng: Stream,
    /// In-flight operations, in submission order.
    ops: BTreeMap<u64, Op>,
    next_op: u64,
    /// Operations that hang.
    hung: Vec<(DiskOp, u64)>,
    pub(super) failures: Vec<NextFailure>,
    pub(super) restriction: Option<Restriction>,
    /// The number of the lock that holds each lock file.
    pub(super) locks: BTreeMap<Inode, u64>,
    pub(super) next_lock: u64,
}

/// An in-flight operation.
struct Op {
    request: Option<DiskRequest>,
    outcome: Option<Result<DiskResponse, DiskError>>,
    waker: Option<Waker>,
    /// Whether the caller has dropped its future. The operation still completes.
    abandoned: bool,
}

impl DiskState {
    pub(crate) fn new(seed: u64, name: &str, params: DiskParams) -> DiskState {
        let stream = |what: &str| Stream::new(seed, &format!("disk/{name}/{what}"));
        DiskState {
            mount: Mount::default(),
            is_hung: false,
            params,
            size_bytes: None,
            tree: Tree::new(),
            latencies: stream("latency"),
            faults: stream("fault"),
            crashes: stream("crash"),
            sync_all_rng: stream("whole"),
            ops: BTreeMap::new(),
            next_op: 1,
            hung: Vec::new(),
            failures: Vec::new(),
            restriction: None,
            locks: BTreeMap::new(),
            next_lock: 1,
        }
    }

    /// Maximum bytes that can be written at `offset` of this file; `None` if the capacity is unlimited.
    pub(super) fn writable_bytes(&mut self, inode: Inode, offset: u64) -> Option<u64> {
        let free = self.free()?;
        let len = self.tree.file(inode).live.len();
        Some((len + free).saturating_sub(offset))
    }

    /// Free bytes; `None` if the capacity is unlimited.
    pub(super) fn free(&self) -> Option<u64> {
        let capacity = Some(self.params.capacity_bytes).filter(|bytes| *bytes > 0);
        Some(capacity.into_iter().chain(self.size_bytes).min()?.saturating_sub(self.tree.used_bytes()))
    }

    /// The free and the total inodes; `None` if the disk has no size.
    pub(super) fn inodes(&self) -> Option<(u64, u64)> {
        let total = self.size_bytes? / BYTES_PER_INODE;
        let has_none = self.restriction == Some(Restriction::NoInodes);
        Some((if has_none { 0 } else { total.saturating_sub(self.tree.used_inodes()) }, total))
    }

    /// Whether it matters how soon the space of a removed file is free.
    pub(super) fn may_lack_space(&self) -> bool {
        self.params.capacity_bytes > 0
            || self.size_bytes.is_some_and(|size| self.tree.used_bytes() > size / 2)
            || self.inodes().is_some_and(|(free, total)| free < total / 2)
    }

    /// Whether creating a name fails for lack of space. This is random on a nearly full disk, because names
    /// share blocks.
    pub(super) fn is_out_of_names(&mut self) -> bool {
        self.inodes().is_some_and(|(free, _)| free == 0)
            || self.free().is_some_and(|free| free < NAME_BYTES) && self.faults.chance(CREATE_FAILS_PPM)
    }

    /// How long an operation takes from now, in nanoseconds. `None` when it completes at once.
    fn latency(&mut self, op: DiskOp, files: usize) -> Option<u64> {
        let params = &self.params;
        let latency: &Latency = match op {
            DiskOp::Read => &params.read,
            DiskOp::Write => &params.write,
            DiskOp::Sync => &params.sync,
            DiskOp::Name => &params.name,
        };
        if op != DiskOp::Sync && !self.is_hung && self.latencies.chance(params.instant_ppm) {
            return None;
        }
        // Syncing several files costs one flush plus a small amount per file.
        let sampled = latency.sample(&mut self.latencies) + files as u64 * 20_000;
        Some(sampled.saturating_mul(u64::from(params.slow_percent)) / 100)
    }
}

impl State {
    pub(super) fn disk(&self, id: DiskId) -> &DiskState {
        &self.machine(id.node).disks[id.index]
    }

    pub(super) fn disk_mut(&mut self, id: DiskId) -> &mut DiskState {
        &mut self.machine_mut(id.node).disks[id.index]
    }

    /// Starts an operation. Returns its number, or `Err` with its outcome if it completed immediately.
    pub(super) fn disk_submit(
        &mut self,
        id: DiskId,
        mut request: DiskRequest,
        waker: &Waker,
    ) -> Result<u64, Outcome> {
        let now = self.queue.now();
        let machine = self.machine_mut(id.node);
        if let DiskRequest::Write { file, .. } = &request
            && let Some(observer) = &mut machine.observer
        {
            observer.writes(now, machine.incarnation, id.index, &file.path);
        }
        let disk = self.disk_mut(id);
        request.begin(&mut disk.tree);
        let (op, files) = (request.op(), request.files());
        let Some(wait) = disk.latency(op, files) else { return Err(self.disk_perform(id, request)) };
        let number = disk.next_op;
        disk.next_op += 1;
        let op = Op { request: Some(request), outcome: None, waker: Some(waker.clone()), abandoned: false };
        disk.ops.insert(number, op);
        self.queue.insert(now.saturating_add(wait), ScheduledEvent::Disk(id, number));
        Ok(number)
    }

    /// Takes an operation's outcome, or registers `waker` if the operation is still in flight.
    pub(super) fn disk_poll(&mut self, id: DiskId, number: u64, waker: &Waker) -> Option<Outcome> {
        let ops = &mut self.disk_mut(id).ops;
        let op = ops.get_mut(&number).expect("an operation exists until its outcome is taken");
        if op.outcome.is_none() {
            op.waker = Some(waker.clone());
            return None;
        }
        ops.remove(&number).and_then(|op| op.outcome)
    }

    /// Records that the caller no longer waits for this operation.
    pub(super) fn disk_abandon(&mut self, id: DiskId, number: u64) {
        let ops = &mut self.disk_mut(id).ops;
        let Some(op) = ops.get_mut(&number) else { return };
        op.abandoned = true;
        op.waker = None;
        if op.outcome.is_some() {
            ops.remove(&number);
        }
    }

    pub(crate) fn disk_due(&mut self, id: DiskId, number: u64) {
        let disk = self.disk_mut(id);
        let Some(op) = disk.ops.get_mut(&number) else { return };
        let request = op.request.take().expect("an operation is due only once");
        let kind = request.op();
        if disk.is_hung || disk.params.hangs(kind) {
            op.request = Some(request);
            disk.hung.push((kind, number));
            return;
        }
        let outcome = self.disk_perform(id, request);
        let ops = &mut self.disk_mut(id).ops;
        let op = ops.get_mut(&number).expect("the operation is still in flight");
        if op.abandoned {
            ops.remove(&number);
            return;
        }
        op.outcome = Some(outcome);
        let waker = op.waker.take();
        self.wakes.extend(waker);
    }

    /// Replaces the parameters and resumes operations that no longer hang.
    pub(super) fn disk_set_params(&mut self, id: DiskId, params: DiskParams) {
        let now = self.queue.now();
        let disk = self.disk_mut(id);
        if disk.params.lies && !params.lies {
            // The drive flushes the data that it had acknowledged.
            disk.tree.store_all();
        }
        disk.params = params;
        let (hung, freed) =
            std::mem::take(&mut disk.hung).into_iter().partition(|(op, _)| disk.is_hung || params.hangs(*op));
        disk.hung = hung;
        for (op, number) in freed {
            let disk = self.disk_mut(id);
            let wait = disk.latency(op, 1).unwrap_or(0);
            self.queue.insert(now + wait, ScheduledEvent::Disk(id, number));
        }
    }

    /// Handles the end of a process. Each in-flight operation takes effect fully, partly or not at all. A
    /// power loss then discards the page cache. After an exit, the kernel may evict failed writes.
    pub(crate) fn disk_process_ended(&mut self, node: NodeId, life: ProcessEvent) {
        for index in 0..self.machine(node).disks.len() {
            self.disk_interrupt(DiskId { node, index }, life);
        }
    }

    fn disk_interrupt(&mut self, id: DiskId, life: ProcessEvent) {
        let disk = self.disk_mut(id);
        let ops = std::mem::take(&mut disk.ops);
        disk.hung.clear();
        disk.locks.clear();
        for request in ops.into_values().filter_map(|op| op.request) {
            let disk = self.disk_mut(id);
            let sync = request.op() == DiskOp::Sync;
            let power = life == ProcessEvent::PowerLost;
            if (sync && power) || !disk.crashes.chance(500_000) {
                continue;
            }
            let request = request.interrupted(&mut disk.crashes);
            drop(self.disk_perform(id, request));
        }
        let disk = self.disk_mut(id);
        if life == ProcessEvent::PowerLost {
            disk.tree.crash(&mut disk.crashes);
            disk.failures.clear();
        } else if life == ProcessEvent::Exited {
            disk.tree.evict_failed_writes(&mut disk.crashes);
        }
        // Release any lock that one of those operations acquired.
        disk.locks.clear();
    }
}

/// The result of an operation.
pub(super) type Outcome = Result<DiskResponse, DiskError>;
