//! The ids of one context.
//!
//! An id stands for one schema for ever. Compaction removes the records of a hard-deleted version, so before
//! the tombstone the registry writes a *reservation*: a record with the id and the fingerprint of its schema.

use crate::Guid;
use imbl::{OrdMap, OrdSet};
use std::sync::Arc;

/// The fingerprint of an id that only an unreadable record had.
pub(crate) const UNKNOWN: Guid = Guid::from_bytes([0; 16]);

/// The schema that an id stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Assignment {
    pub fingerprint: Guid,
    /// Whether the topic has a reservation for it.
    pub is_reserved: bool,
}

#[derive(Clone, Default)]
pub(crate) struct Ids {
    /// Every id that was ever assigned.
    assigned: OrdMap<i32, Assignment>,
    /// The id, subject and number of each version.
    versions: OrdSet<(i32, Arc<str>, i32)>,
    /// Each id under the GUID of its schema. Entries outlive the versions, as those of `assigned` do.
    by_guid: OrdSet<(Guid, i32)>,
    /// The ids whose assignment compaction would lose or change, because another registry deleted their
    /// versions or gave them to two schemas. The next write reserves them.
    unreserved: OrdSet<i32>,
}

impl Ids {
    pub fn count(&self) -> usize {
        self.assigned.len()
    }

    pub fn highest(&self) -> i32 {
        self.assigned.get_max().map_or(0, |(id, _)| *id)
    }

    pub fn assignment(&self, id: i32) -> Option<Assignment> {
        self.assigned.get(&id).copied()
    }

    pub fn assignments(&self) -> &OrdMap<i32, Assignment> {
        &self.assigned
    }

    pub fn has_versions(&self) -> bool {
        !self.versions.is_empty()
    }

    /// The subjects and versions that have the id, in order.
    pub fn versions(&self, id: i32) -> impl Iterator<Item = (&str, i32)> {
        let from = self.versions.range((id, Arc::from(""), i32::MIN)..);
        from.take_while(move |version| version.0 == id).map(|(_, subject, version)| (&**subject, *version))
    }

    /// The ids that have or had a schema with the GUID, in ascending order.
    pub fn with_guid(&self, guid: Guid) -> impl Iterator<Item = i32> {
        self.by_guid.range((guid, i32::MIN)..=(guid, i32::MAX)).map(|(_, id)| *id)
    }

    pub fn unreserved(&self) -> impl Iterator<Item = i32> {
        self.unreserved.iter().copied()
    }

    /// Adds a version. Returns false if the id stands for another schema, which it then still does.
    pub fn add(&mut self, id: i32, subject: Arc<str>, version: i32, guid: Guid, fingerprint: Guid) -> bool {
        let known = self.assignment(id).filter(|known| known.fingerprint != UNKNOWN);
        // Other registries assign an id again after a hard delete. The schema that they served last counts.
        let known = known.filter(|known| known.is_reserved || self.versions(id).next().is_some());
        self.versions.insert((id, subject, version));
        self.by_guid.insert((guid, id));
        let Some(known) = known else {
            self.assigned.insert(id, Assignment { fingerprint, is_reserved: false });
            self.unreserved.remove(&id);
            return true;
        };
        if known.fingerprint != fingerprint && !known.is_reserved {
            self.unreserved.insert(id);
        }
        known.fingerprint == fingerprint
    }

    pub fn remove(&mut self, id: i32, subject: Arc<str>, version: i32) {
        self.versions.remove(&(id, subject, version));
        if self.versions(id).next().is_none() && self.assignment(id).is_some_and(|known| !known.is_reserved) {
            self.unreserved.insert(id);
        }
    }

    /// Keeps the id of an unreadable record from being assigned.
    pub fn withhold(&mut self, id: i32) {
        if !self.assigned.contains_key(&id) {
            self.assigned.insert(id, Assignment { fingerprint: UNKNOWN, is_reserved: false });
            self.unreserved.insert(id);
        }
    }

    /// Applies a reservation.
    pub fn reserve(&mut self, id: i32, fingerprint: Guid) {
        if fingerprint != UNKNOWN || self.assignment(id).is_none_or(|known| known.fingerprint == UNKNOWN) {
            self.assigned.insert(id, Assignment { fingerprint, is_reserved: true });
            self.unreserved.remove(&id);
        }
    }
}
