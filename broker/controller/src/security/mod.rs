//! The decisions on ACLs, SCRAM credentials and delegation tokens.
//!
//! The server authorizes the requests and does all cryptography. Kafka limits only the records of one
//! request. The other limits here reject with POLICY_VIOLATION, and never apply to replay.

pub(crate) mod acls;
pub(crate) mod scram;
pub(crate) mod tokens;

use crate::decision::{ApiError, Decision, RECORDS_MAX, Reason};
use records::metadata::MetadataRecord;

/// Maximum size of the encoded records of one request: half of the largest batch that Kafka's quorum reads.
const RECORD_BYTES_MAX: usize = 4 << 20;

/// An atomic decision, or an error if the records do not fit in one batch.
fn one_batch<T>(records: Vec<MetadataRecord>, reply: T) -> Result<Decision<T>, ApiError> {
    let size = |record: &MetadataRecord| record.encode().map_or(RECORD_BYTES_MAX + 1, |bytes| bytes.len());
    if records.len() > RECORDS_MAX || records.iter().map(size).sum::<usize>() > RECORD_BYTES_MAX {
        return Err(ApiError::new(
            Reason::PolicyViolation,
            "Unable to perform excessively large batch operation.",
        ));
    }
    Ok(Decision::atomic(records, reply))
}
