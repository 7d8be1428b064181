//! A simulated bucket. It belongs to no machine, so it outlives their processes and disks.
//!
//! A request travels, takes effect, and its response travels back. A task of the world carries it, so it
//! takes effect also if its sender has died. [`BucketParams`] sets the delays and the faults of single
//! requests, and a [`BucketBehaviour`] lasts for a while.

mod behaviour;
mod client;

pub use behaviour::BucketBehaviour;
pub(crate) use client::SimBucket;

use crate::random::Stream;
use crate::runtime::{NodeId, World};
use ::runtime::store::{ObjectKey, PART_BYTES, StoreErrorKind};
use behaviour::{Active, Content};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The behaviour of a bucket. Chances are in parts per million, for each request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct BucketParams {
    /// The minimum and the maximum time of a request, and again of its response, in microseconds.
    pub delay_us: (u64, u64),
    /// The maximum further delay of a slow response or a late request, in microseconds.
    pub long_delay_us: u64,
    /// See [`BucketFault::Slow`].
    pub slow_ppm: u32,
    /// See [`BucketFault::Unavailable`].
    pub unavailable_ppm: u32,
    /// See [`BucketFault::LostResponse`].
    pub lost_response_ppm: u32,
    /// See [`BucketFault::Late`].
    pub late_ppm: u32,
    /// See [`BucketFault::ShortRead`].
    pub short_read_ppm: u32,
    /// See [`BucketFault::CorruptRead`].
    pub corrupt_read_ppm: u32,
    /// See [`BucketFault::MissingObject`].
    pub missing_object_ppm: u32,
}

impl Default for BucketParams {
    fn default() -> BucketParams {
        BucketParams {
            delay_us: (2_000, 20_000),
            long_delay_us: 120_000_000,
            slow_ppm: 0,
            unavailable_ppm: 0,
            lost_response_ppm: 0,
            late_ppm: 0,
            short_read_ppm: 0,
            corrupt_read_ppm: 0,
            missing_object_ppm: 0,
        }
    }
}

/// What can happen to one request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum BucketFault {
    /// The response has a long delay.
    Slow,
    /// The request gets status 503, and has no effect.
    Unavailable,
    /// The request takes effect, and its sender gets an error.
    LostResponse,
    /// The sender gets an error, and the request takes effect after a long delay.
    Late,
    /// A read returns only a prefix of its bytes.
    ShortRead,
    /// One bit of a read is flipped.
    CorruptRead,
    /// A read does not find an object that exists, as if an operator had removed it and then restored it.
    MissingObject,
}

/// The kinds of requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BucketRequest {
    /// Stores a whole object.
    Put,
    /// Stores a whole object, unless it exists.
    PutIfAbsent,
    /// Begins an upload.
    Begin,
    /// Stores a part of an upload.
    Part,
    /// Completes an upload.
    Complete,
    /// Aborts an upload.
    Abort,
    /// Reads a range of an object.
    Get,
    /// Reads a page of a listing.
    List,
    /// Deletes an object.
    Delete,
}

impl BucketRequest {
    /// The operation under which it is counted.
    fn op(self) -> &'static str {
        match self {
            Self::Put | Self::PutIfAbsent | Self::Begin | Self::Part | Self::Complete => "put",
            Self::Abort | Self::Delete => "delete",
            Self::Get => "get",
            Self::List => "list",
        }
    }
}

/// See [`BucketControl::set_policy`].
type Policy = Box<dyn FnMut(BucketRequest, &str, bool) -> Option<StoreErrorKind> + Send>;

/// What a request has done to an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ObjectChange {
    /// The object has the bytes that were sent.
    Stored(Bytes),
    /// These bytes were sent, and the object has others.
    Damaged(Bytes),
    /// The object is gone.
    Deleted,
}

/// Gets the sender, the object's name and the change of each request that writes or deletes. The world is not
/// locked meanwhile.
type Observer = Arc<dyn Fn(NodeId, &str, ObjectChange) + Send + Sync>;

/// A bucket's content.
pub(crate) struct BucketState {
    params: BucketParams,
    random: Stream,
    /// By their whole names, with any prefix.
    objects: BTreeMap<String, Bytes>,
    /// The parts of each upload that is neither complete nor aborted, by their numbers.
    uploads: BTreeMap<u64, BTreeMap<usize, Content>>,
    next_upload: u64,
    part_bytes: usize,
    requests: BTreeMap<&'static str, u64>,
    bytes_read: usize,
    faults: BTreeMap<BucketFault, u64>,
    behaviours: BTreeMap<BucketBehaviour, Active>,
    affected: BTreeMap<BucketBehaviour, u64>,
    observer: Option<Observer>,
    policy: Option<Policy>,
    /// The object that the current request has written or deleted.
    changed: Option<(String, ObjectChange)>,
}

impl BucketState {
    fn store(&mut self, path: String, Content { sent, received }: Content) {
        let change = if sent == received { ObjectChange::Stored(sent) } else { ObjectChange::Damaged(sent) };
        self.forget_earlier(&path);
        self.objects.insert(path.clone(), received);
        self.changed = Some((path, change));
    }

    fn remove(&mut self, path: String) {
        self.changed = self.objects.remove(&path).map(|_| (path, ObjectChange::Deleted));
    }

    fn rejection(&mut self, request: BucketRequest, path: &str) -> Option<StoreErrorKind> {
        self.policy.as_mut()?(request, path, self.objects.contains_key(path))
    }

    /// The call that reports the current request's change to the observer.
    fn take_change(&mut self, sender: NodeId) -> Option<impl FnOnce() + use<>> {
        let ((path, change), observer) = (self.changed.take()?, self.observer.clone()?);
        Some(move || observer(sender, &path, change))
    }

    /// Counts a request, and draws its fault.
    fn receive(&mut self, op: &'static str) -> Option<BucketFault> {
        *self.requests.entry(op).or_default() += 1;
        let (params, is_read) = (self.params, op == "get");
        let chances = [
            (BucketFault::Unavailable, params.unavailable_ppm),
            (BucketFault::Slow, params.slow_ppm),
            (BucketFault::LostResponse, params.lost_response_ppm),
            (BucketFault::Late, params.late_ppm),
            (BucketFault::ShortRead, if is_read { params.short_read_ppm } else { 0 }),
            (BucketFault::CorruptRead, if is_read { params.corrupt_read_ppm } else { 0 }),
            (BucketFault::MissingObject, if is_read { params.missing_object_ppm } else { 0 }),
        ];
        let (fault, _) = chances.into_iter().find(|(_, ppm)| self.random.chance(*ppm))?;
        *self.faults.entry(fault).or_default() += 1;
        Some(fault)
    }
}

/// Inspects and changes a bucket from outside.
#[derive(Clone)]
pub struct BucketControl {
    world: World,
    name: String,
}

impl World {
    /// The bucket of this name, created when there is none.
    pub fn bucket(&self, name: &str) -> BucketControl {
        let random = self.stream(&format!("bucket/{name}"));
        let (params, objects, uploads, next_upload, requests, faults, observer, changed) = Default::default();
        let empty = BucketState {
            params,
            random,
            objects,
            uploads,
            next_upload,
            requests,
            faults,
            observer,
            part_bytes: PART_BYTES,
            behaviours: BTreeMap::new(),
            affected: BTreeMap::new(),
            bytes_read: 0,
            policy: None,
            changed,
        };
        self.shared.lock().buckets.entry(name.to_owned()).or_insert(empty);
        BucketControl { world: self.clone(), name: name.to_owned() }
    }
}

impl BucketControl {
    fn with<T>(&self, action: impl FnOnce(&mut BucketState) -> T) -> T {
        action(self.world.shared.lock().buckets.get_mut(&self.name).expect("a bucket is never removed"))
    }

    /// Applies to the requests that are sent from now on.
    pub fn set_params(&self, params: BucketParams) {
        self.with(|bucket| bucket.params = params);
    }

    /// Begins a behaviour. It lasts until each such call has had its [`BucketControl::end`].
    pub fn begin(&self, behaviour: BucketBehaviour) {
        self.with(|bucket| bucket.begin(behaviour));
    }

    /// See [`BucketControl::begin`].
    pub fn end(&self, behaviour: BucketBehaviour) {
        self.with(|bucket| bucket.end(behaviour));
    }

    /// Lets small segments be uploaded in parts. It must be called before the first upload.
    pub fn set_part_bytes(&self, bytes: usize) {
        self.with(|bucket| bucket.part_bytes = bytes);
    }

    /// Calls `observer` after each write or deletion of an object, with its sender.
    pub fn set_observer(&self, observer: impl Fn(NodeId, &str, ObjectChange) + Send + Sync + 'static) {
        self.with(|bucket| bucket.observer = Some(Arc::new(observer)));
    }

    /// Lets `policy` reject each request that arrives, as throttling, a retention policy or a storage class
    /// does. It gets the object's whole name, and whether that object exists. It must not use the world.
    pub fn set_policy(
        &self,
        policy: impl FnMut(BucketRequest, &str, bool) -> Option<StoreErrorKind> + Send + 'static,
    ) {
        self.with(|bucket| bucket.policy = Some(Box::new(policy)));
    }

    /// All objects, by their whole names.
    pub fn objects(&self) -> BTreeMap<String, Bytes> {
        self.with(|bucket| bucket.objects.clone())
    }

    /// Replaces an object, or with `None` removes it, as an operator might.
    pub fn set_object(&self, name: &ObjectKey, content: Option<Bytes>) {
        self.with(|bucket| match content {
            Some(content) => bucket.objects.insert(name.to_string(), content),
            None => bucket.objects.remove(name.as_str()),
        });
    }

    /// The number of uploads that are neither complete nor aborted.
    pub fn open_uploads(&self) -> usize {
        self.with(|bucket| bucket.uploads.len())
    }

    /// The bytes of objects that reads have returned so far.
    pub fn bytes_read(&self) -> usize {
        self.with(|bucket| bucket.bytes_read)
    }

    /// The number of requests so far of one operation: `get`, `put`, `list` or `delete`.
    pub fn requests(&self, op: &str) -> u64 {
        self.with(|bucket| bucket.requests.get(op).copied().unwrap_or(0))
    }

    /// How often each fault has happened.
    pub fn faults(&self) -> BTreeMap<BucketFault, u64> {
        self.with(|bucket| bucket.faults.clone())
    }

    /// The number of requests that each behaviour has affected.
    pub fn affected(&self) -> BTreeMap<BucketBehaviour, u64> {
        self.with(|bucket| bucket.affected.clone())
    }
}

#[cfg(test)]
#[path = "bucket_test.rs"]
mod tests;
