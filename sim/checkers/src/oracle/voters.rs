//! The simulator's independent reader of what a data directory says about the voters of a dynamic quorum.

use super::data_dir::Files;
use super::metadata::snapshot_id;
use crate::checkers::quorum::voter_files::{VoterFiles, Voters};
use bytes::Bytes;
use model::{BrokerId, LeaderEpoch, Offset};
use records::batch::{BatchHeader, records, split};
use records::control::ControlRecord;

/// The file with the directory ID.
pub const META_PROPERTIES: &str = "meta.properties";

/// Reads [`META_PROPERTIES`] and the files of the metadata log, which must be the only ones in `files`.
pub fn read(files: &Files) -> VoterFiles {
    let mut found = VoterFiles::default();
    // Names sort by offset, so the latest snapshot comes last.
    for (path, bytes) in files {
        let name = path.rsplit('/').next().unwrap_or(path);
        if name == META_PROPERTIES {
            let text = String::from_utf8_lossy(bytes);
            found.directory = text.lines().find_map(|line| line.strip_prefix("directory.id=")?.parse().ok());
        } else if name == "quorum-state" {
            found.vote = vote(bytes);
        } else if name.ends_with(".log") {
            found.log.extend(voter_sets(bytes));
        } else if let Some((end, _)) = snapshot_id(name) {
            found.snapshot = Some((end, voter_sets(bytes).pop().unwrap_or_default().1));
        }
    }
    let covered = found.snapshot.as_ref().map_or(Offset::ZERO, |(end, _)| *end);
    found.log.retain(|offset, _| *offset >= covered);
    found
}

/// The VotersRecords of a segment or a snapshot, with their offsets.
fn voter_sets(bytes: &Bytes) -> Vec<(Offset, Voters)> {
    let mut sets = Vec::new();
    for batch in split(bytes.clone()).map_while(Result::ok) {
        let Some(header) = BatchHeader::parse(&batch).ok().filter(BatchHeader::is_control) else { continue };
        for (offset, record) in (header.base_offset.0..).zip(records(&batch).map_while(Result::ok)) {
            if let Ok(ControlRecord::Voters(record)) = ControlRecord::decode(&record) {
                let voters =
                    record.voters.iter().map(|voter| (BrokerId(voter.voter_id), voter.voter_directory_id));
                sets.push((Offset(offset), voters.collect()));
            }
        }
    }
    sets
}

fn vote(quorum_state: &[u8]) -> Option<(LeaderEpoch, BrokerId)> {
    let state: serde_json::Value = serde_json::from_slice(quorum_state).ok()?;
    let number = |key| i32::try_from(state.get(key)?.as_i64()?).ok().filter(|number| *number >= 0);
    Some((LeaderEpoch(number("leaderEpoch")?), BrokerId(number("votedId")?)))
}
