//! Decides whether a client may append a record to `_schemas`.
//!
//! Other registries and mirrors write to the topic. Ignoring a harmful record in the replay would not
//! suffice, because compaction keeps only the last record of a key. So the leader rejects it before the
//! append.

use crate::ids::UNKNOWN;
use crate::record::{Key, KeyType, schema_key};
use crate::replay::parse_key;
use crate::subject::{self, DEFAULT_CONTEXT, context_of};
use crate::{Registry, Skipped};
use bytes::Bytes;

/// The offset of a record that is not in the log yet. No `seq` of Redpanda is lower.
const NO_OFFSET: i64 = -1;

/// Why a client's record is rejected. The message names no subject, because the client may lack its ACL.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Conflict {
    /// The record would replace or remove a version that is not soft-deleted.
    #[error("it would replace or remove a registered schema; delete that version first")]
    Version,
    /// The record would give an id to another schema.
    #[error("the id {0} stands for another schema")]
    Id(i32),
}

impl Registry {
    /// Applies a client's record to this private copy of the registry, unless it would make stored data
    /// unreadable or change its meaning. A record that the replay only skips is admitted.
    pub fn admit(&mut self, key: Option<&[u8]>, value: Option<&[u8]>) -> Result<(), Conflict> {
        let Some((bytes, Ok(parsed))) = key.map(|bytes| (bytes, parse_key(bytes))) else { return Ok(()) };
        let mut after = self.clone();
        let replayed = after.replay(NO_OFFSET, 0, key, value);
        match (parsed.keytype, parsed.reserved_id) {
            (KeyType::Schema, _) => self.check_version(&after, &parsed, bytes, &replayed)?,
            (KeyType::Noop, Some(id)) => {
                let context = parsed.context.as_deref().unwrap_or(DEFAULT_CONTEXT);
                let [known, next] = [&*self, &after].map(|it| it.ids.get(context)?.assignment(id));
                let is_lost = value.is_none() || replayed.is_err();
                if let Some(known) = known.filter(|known| known.fingerprint != UNKNOWN)
                    && (next.is_none_or(|next| next.fingerprint != known.fingerprint)
                        || (known.is_reserved && is_lost))
                {
                    return Err(Conflict::Id(id));
                }
            }
            _ => {}
        }
        *self = after;
        Ok(())
    }

    fn check_version(
        &self,
        after: &Registry,
        key: &Key,
        key_bytes: &[u8],
        replayed: &Result<(), Skipped>,
    ) -> Result<(), Conflict> {
        let subject = subject::normalize(key.subject.as_deref().unwrap_or_default());
        let version = key.version.unwrap_or(0);
        let [old, new] = [self, after].map(|it| it.at(&subject, version).map(|found| found.entry));
        if let Some(old) = old {
            if matches!(replayed, Err(Skipped::CorruptValue { .. } | Skipped::OutOfSequence(_))) {
                // Compaction would keep the skipped record in place of an earlier one with the same key.
                let spelling = (schema_key(&subject, version), Bytes::copy_from_slice(key_bytes));
                let replaces = spelling.0 == key_bytes || self.spellings.contains(&spelling);
                return if replaces { Err(Conflict::Version) } else { Ok(()) };
            }
            match new.filter(|new| new.id == old.id) {
                Some(new) if new.content == old.content => return Ok(()),
                Some(_) => return Err(Conflict::Id(old.id)),
                None if !old.deleted => return Err(Conflict::Version),
                None => {}
            }
        }
        // A reader names its subject, so another subject of adopted data may repeat an id.
        if let Err(Skipped::DuplicateId { id, .. }) = *replayed {
            let assignment = self.ids.get(context_of(&subject)).and_then(|ids| ids.assignment(id));
            if assignment.is_some_and(|known| known.is_reserved)
                || self.versions(&subject).any(|found| found.entry.id == id)
            {
                return Err(Conflict::Id(id));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
#[path = "admission_test.rs"]
mod tests;
