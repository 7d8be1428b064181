//! What a consumer says that it reads: the one thing in a member's metadata that the coordinator looks at.
//!
//! All versions of Kafka's ConsumerProtocolSubscription begin alike: an int16, the version, and the names of the topics.

use bytes::Bytes;
use records::codec::{DecodeError, Reader};

/// The topics; none if the bytes are not a subscription.
pub(crate) fn topics(metadata: &Bytes) -> Option<Vec<String>> {
    read(&mut Reader::new(metadata.clone())).ok()
}

fn read(reader: &mut Reader) -> Result<Vec<String>, DecodeError> {
    let _version = reader.i16()?;
    // Less than none is null, which is no list: what the member reads is not known then.
    let count = u32::try_from(reader.i32()?).map_err(|_| DecodeError::UnexpectedNull)?;
    (0..count).map(|_| reader.string(false)).collect()
}

#[cfg(test)]
#[path = "subscription_test.rs"]
mod tests;
