//! Decides whether a cluster owns its store. A copy of a cluster has the same cluster ID and the same list of
//! segments, so the owner is one line of descent.
//!
//! ```text
//! advance:  commit a random token to __remote_log_metadata ─▶ put tidemark-owner/GENERATION.ID.TOKEN
//! ```
//!
//! A cluster owns the store while it has every token of the store's latest generation. A crash between the
//! two writes leaves an unused token. Once a cluster has advanced, no earlier copy of it has the token.
//!
//! A fresh copy has the token too. So a broker that starts in a new [`Place`] must not advance first: it
//! gives the brokers that run time to do so.
//!
//! The record with a token ends the deletion of a segment that does not exist, so other readers of the topic
//! ignore it. After its put, a broker deletes the objects before the previous generation.
//!
//! A claim that a retention policy keeps in the store counts as deleted for each broker that has answered it.
//!
//! A store without a generation goes to the first cluster that has started all segments of its eight most
//! recently copied partitions, and of eight for which it lists none.

use crate::segment::{Author, SegmentState, TopicPartition};
use model::time::Duration;
use model::{BrokerId, History, Instant, Uuid};
use records::remote_log::RemoteLogRecord;
use std::collections::{BTreeMap, VecDeque};

/// The directory of the entries. No topic's directory has this name, because each ends with a topic ID.
pub const OWNER_DIRECTORY: &str = "tidemark-owner";
/// The time for which a claim must stay unanswered, and for which a listing without a claim lets the owner
/// change the store.
pub const CLAIM_TIME: Duration = Duration::from_secs(15);
/// The tokens that a broker remembers. A store whose generation is older needs the operator's consent.
const TOKENS_MAX: usize = 1024;
/// The start of the custom metadata of a record with a token.
const TAG: &[u8] = b"owner";

/// The checksums of where a broker runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Place {
    /// The path of its data directory.
    pub directory: u32,
    /// The machine's boot, the directory's mount and the broker's addresses.
    pub host: u32,
}

impl Place {
    /// The record that commits a token. As a barrier, it changes no segment.
    pub fn record(self, topic: &TopicPartition, token: Uuid, by: Author) -> RemoteLogRecord {
        let custom = [TAG, &self.directory.to_be_bytes(), &self.host.to_be_bytes()].concat();
        topic.update(token, Some(&custom), SegmentState::DeleteFinished, by)
    }

    fn decode(custom: &[u8]) -> Option<Place> {
        let (directory, host) = custom.strip_prefix(TAG)?.split_first_chunk()?;
        Some(Place {
            directory: u32::from_be_bytes(*directory),
            host: u32::from_be_bytes(*host.first_chunk()?),
        })
    }
}

/// An empty object in [`OWNER_DIRECTORY`], with its token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OwnerEntry {
    Generation(History, Uuid),
    /// A broker will advance, unless the owner does that first.
    Claim(Uuid),
}

impl OwnerEntry {
    pub fn key(self) -> String {
        match self {
            OwnerEntry::Generation(History { id, generation }, token) => {
                format!("{OWNER_DIRECTORY}/{generation}.{id}.{token}")
            }
            OwnerEntry::Claim(token) => format!("{OWNER_DIRECTORY}/claim.{token}"),
        }
    }

    pub fn parse(key: &str) -> Option<OwnerEntry> {
        match *Vec::from_iter(key.strip_prefix(OWNER_DIRECTORY)?.strip_prefix('/')?.split('.')) {
            ["claim", token] => Some(OwnerEntry::Claim(token.parse().ok()?)),
            [generation, id, token] => {
                let history = History { id: id.parse().ok()?, generation: generation.parse().ok()? };
                Some(OwnerEntry::Generation(history, token.parse().ok()?))
            }
            _ => None,
        }
    }

    fn history(&self) -> Option<History> {
        if let OwnerEntry::Generation(history, _) = self { Some(*history) } else { None }
    }
}

/// A listing of [`OWNER_DIRECTORY`].
#[derive(Clone, Debug, Default)]
pub struct OwnerEntries(pub Vec<OwnerEntry>);

impl OwnerEntries {
    /// The store's latest generation.
    pub fn history(&self) -> Option<History> {
        self.0.iter().filter_map(OwnerEntry::history).max_by_key(|it| (it.generation, it.id))
    }

    /// The tokens of that generation. Concurrent brokers write more than one.
    pub fn tokens(&self) -> impl Iterator<Item = Uuid> {
        let latest = self.history().map(|it| it.generation);
        self.0.iter().filter_map(move |entry| match entry {
            OwnerEntry::Generation(history, token) if Some(history.generation) == latest => Some(*token),
            _ => None,
        })
    }

    pub fn has_claim(&self) -> bool {
        self.0.iter().any(|it| matches!(it, OwnerEntry::Claim(_)))
    }

    /// The entries to delete after the next advance. The latest generation stays, because a listing can miss
    /// an object that appears or disappears meanwhile.
    pub fn outdated(&self) -> impl Iterator<Item = OwnerEntry> {
        let latest = self.history().map(|it| it.generation);
        self.0
            .iter()
            .copied()
            .filter(move |entry| entry.history().is_none_or(|it| Some(it.generation) < latest))
    }
}

/// The tokens that a cluster has committed.
#[derive(Clone, Debug, Default)]
pub struct Lineage {
    /// In the order of their records. Size limit: [`TOKENS_MAX`].
    recent: VecDeque<(Uuid, BrokerId, Place)>,
    /// The number of earlier ones.
    dropped: usize,
    /// The number of each recent token, counted from the first record.
    numbers: BTreeMap<Uuid, usize>,
    /// Each broker's place in the earlier ones. Size limit: the brokers that the cluster has had.
    places: BTreeMap<BrokerId, Place>,
}

/// What a broker knows beside the lineage and the entries.
#[derive(Clone, Copy, Debug)]
pub struct Candidate {
    pub broker: BrokerId,
    pub place: Place,
    /// The token of its claim, and a time at which the store had that claim.
    pub claim: Option<(Uuid, Instant)>,
    /// Whether the operator has accepted the store's latest generation.
    pub is_accepted: bool,
}

/// A broker's next step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing {
    /// Its cluster owns the store, and has advanced since the broker came to its place. `is_awaited` if a
    /// broker waits for a further advance.
    Owner {
        is_awaited: bool,
    },
    /// The store has no generation yet.
    Unowned,
    /// Commit a token, so that the cluster's other brokers advance.
    Announce,
    /// Put a claim, so that the brokers of a cluster that this one was copied from advance.
    Claim,
    /// The claim is too young.
    Wait,
    Advance,
    /// The cluster lacks a token of the store's generation.
    Refused,
    /// The broker's directory has another path, so only another broker or the operator can admit it.
    Moved,
}

impl Lineage {
    /// Replays any record of the metadata topic. A second replay changes nothing.
    pub fn replay(&mut self, record: &RemoteLogRecord) {
        let RemoteLogRecord::Update(record) = record else { return };
        let token = record.remote_log_segment_id.id;
        let place = record.custom_metadata.as_deref().and_then(Place::decode);
        let Some(place) = place.filter(|_| !self.numbers.contains_key(&token)) else { return };
        self.numbers.insert(token, self.dropped + self.recent.len());
        self.recent.push_back((token, BrokerId(record.broker_id), place));
        if self.recent.len() > TOKENS_MAX
            && let Some((token, broker, place)) = self.recent.pop_front()
        {
            self.numbers.remove(&token);
            self.places.insert(broker, place);
            self.dropped += 1;
        }
    }

    /// Whether the metadata topic has no token, as after its loss.
    pub fn is_empty(&self) -> bool {
        self.recent.is_empty()
    }

    /// `entries` is a listing that began at `listed_at`.
    pub fn standing(&self, me: &Candidate, entries: &OwnerEntries, listed_at: Instant) -> Standing {
        if me.is_accepted {
            return Standing::Advance;
        }
        let counts = entries.tokens().map(|token| Some(self.numbers.get(&token)? - self.dropped + 1));
        let Some(counts) = counts.collect::<Option<Vec<_>>>() else { return Standing::Refused };
        let Some(confirmed) = counts.into_iter().max() else { return Standing::Unowned };
        let admitted = self.place_in(confirmed, me.broker);
        if admitted == Some(me.place) {
            return Standing::Owner { is_awaited: entries.has_claim() || confirmed < self.recent.len() };
        }
        if self.place_in(self.recent.len(), me.broker) != Some(me.place) {
            return Standing::Announce;
        }
        if admitted.is_some_and(|it| it.directory != me.place.directory) {
            return Standing::Moved;
        }
        match me.claim.filter(|(token, _)| entries.0.contains(&OwnerEntry::Claim(*token))) {
            None => Standing::Claim,
            Some((_, since)) if listed_at < since + CLAIM_TIME => Standing::Wait,
            Some(_) => Standing::Advance,
        }
    }

    /// A broker's last place up to the first `count` recent tokens.
    fn place_in(&self, count: usize, broker: BrokerId) -> Option<Place> {
        let recent = self.recent.range(..count).rfind(|(_, author, _)| *author == broker);
        recent.map(|(.., place)| *place).or_else(|| self.places.get(&broker).copied())
    }
}

#[cfg(test)]
#[path = "owner_test.rs"]
mod tests;
