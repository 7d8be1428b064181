//! The records of `__share_group_state` (KIP-932), framed like the [`crate::group`] records.
//!
//! The state of a share-partition is its last snapshot with the updates after it. The topic is therefore not
//! compacted: the share coordinator deletes the records that later snapshots replace.

use crate::codec::{EncodeError, Reader};
use crate::group::{GroupRecordError, body, encode, versioned};
use bytes::Bytes;
use model::Uuid;

crate::message! {
    /// The key of the whole state of a share-partition (type 0).
    pub struct ShareSnapshotKey("0") {
        /// Group id.
        group_id: String, "0";
        /// Topic id.
        topic_id: Uuid, "0";
        /// Partition index.
        partition: i32, "0";
    }

    /// The whole state of a share-partition.
    pub struct ShareSnapshotValue("0", flexible "0+") {
        /// Counts the snapshots of this key.
        snapshot_epoch: i32, "0+";
        /// The state epoch, which changes when the state is initialized.
        state_epoch: i32, "0+";
        /// The partition's leader epoch.
        leader_epoch: i32, "0+";
        /// The share-partition start offset, or -1 if it is not set.
        start_offset: i64, "0+";
        /// Acknowledged and archived records from the start offset on, or -1 if unknown.
        delivery_complete_count: i32, "0+", default(-1), tag(0, "0+");
        /// The time of the last snapshot that changed the state.
        create_timestamp: i64, "0+";
        /// The time of this snapshot.
        write_timestamp: i64, "0+";
        /// The states of records from the start offset on.
        state_batches: Vec<StateBatch>, "0+";
    }

    /// Consecutive offsets with one state and delivery count.
    pub struct StateBatch {
        /// The first offset.
        first_offset: i64, "0+";
        /// The last offset, inclusive.
        last_offset: i64, "0+";
        /// 0 for available, 2 for acknowledged, 4 for archived.
        delivery_state: i8, "0+";
        /// The number of deliveries so far.
        delivery_count: i16, "0+";
    }

    /// The key of a change to the state of a share-partition (type 1).
    pub struct ShareUpdateKey("0") {
        /// Group id.
        group_id: String, "0";
        /// Topic id.
        topic_id: Uuid, "0";
        /// Partition index.
        partition: i32, "0";
    }

    /// A change to the state of a share-partition.
    pub struct ShareUpdateValue("0", flexible "0+") {
        /// Counts the snapshots of this key.
        snapshot_epoch: i32, "0+";
        /// The partition's leader epoch.
        leader_epoch: i32, "0+";
        /// The share-partition start offset, or -1 if it is not set.
        start_offset: i64, "0+";
        /// Acknowledged and archived records from the start offset on, or -1 if unknown.
        delivery_complete_count: i32, "0+", default(-1), tag(0, "0+");
        /// The states of records from the start offset on.
        state_batches: Vec<StateBatch>, "0+";
    }
}

/// A record of `__share_group_state`. A snapshot without a value deletes the state.
#[derive(Clone, Debug, PartialEq)]
pub enum ShareStateRecord {
    /// Type 0.
    Snapshot(ShareSnapshotKey, Option<ShareSnapshotValue>),
    /// Type 1.
    Update(ShareUpdateKey, Option<ShareUpdateValue>),
}

impl ShareStateRecord {
    /// Decodes the key and value of a log record. Returns `None` for an unknown type.
    pub fn decode(key: Bytes, value: Option<Bytes>) -> Result<Option<ShareStateRecord>, GroupRecordError> {
        let mut key = Reader::new(key);
        Ok(match key.i16().map_err(|_| GroupRecordError::Prefix)? {
            0 => Some(ShareStateRecord::Snapshot(body(key, 0)?, value.map(versioned).transpose()?)),
            1 => Some(ShareStateRecord::Update(body(key, 0)?, value.map(versioned).transpose()?)),
            _ => None,
        })
    }

    /// Encodes the key and value of a log record. Fails only if the group id exceeds 32767 bytes.
    pub fn encode(&self) -> Result<(Bytes, Option<Bytes>), EncodeError> {
        match self {
            ShareStateRecord::Snapshot(key, value) => encode(0, key, value.as_ref().map(|value| (0, value))),
            ShareStateRecord::Update(key, value) => encode(1, key, value.as_ref().map(|value| (0, value))),
        }
    }
}
