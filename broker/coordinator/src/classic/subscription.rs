//! Parses a consumer's subscribed topics, the only part of a member's metadata that the coordinator reads.
//!
//! All versions of Kafka's ConsumerProtocolSubscription start with an int16 version and the topic names.

use bytes::Bytes;
use records::codec::{DecodeError, Reader};

/// The subscribed topics, or `None` if the bytes are not a subscription.
pub(crate) fn topics(metadata: &Bytes) -> Option<Vec<String>> {
    read(&mut Reader::new(metadata.clone())).ok()
}

fn read(reader: &mut Reader) -> Result<Vec<String>, DecodeError> {
    let _version = reader.i16()?;
    // A negative count means null, so the subscription is unknown.
    let count = u32::try_from(reader.i32()?).map_err(|_| DecodeError::UnexpectedNull)?;
    (0..count).map(|_| reader.string(false)).collect()
}

#[cfg(test)]
#[path = "subscription_test.rs"]
mod tests;
