//! The message indexes at the start of a payload, which say which of the file's messages it holds.
//!
//! They are zigzag varints: a count, then the position of a top-level message, of a message in that one, and
//! so on. Positions are those in the descriptor, where the entry type of a map counts as a message.

use prost_reflect::{FileDescriptor, MessageDescriptor};

use super::wire::{read_varint, unzigzag};
use crate::DataError;

/// The indexes of the first top-level message: a count of zero.
pub(super) const FIRST_MESSAGE: u8 = 0;

/// Removes the indexes from `payload` and returns their message.
pub(super) fn read(file: &FileDescriptor, payload: &mut &[u8]) -> Result<MessageDescriptor, DataError> {
    let mut next = || {
        let number = read_varint(payload).ok().and_then(|bits| usize::try_from(unzigzag(bits)).ok());
        number.ok_or_else(|| DataError::new("the payload does not start with valid message indexes"))
    };
    let missing = |parent: &str, index: usize| {
        DataError::new(format!("{parent} has no message with the index {index}"))
    };
    let count = next()?;
    let index = if count == 0 { 0 } else { next()? };
    let mut message = file.messages().nth(index).ok_or_else(|| missing("the schema", index))?;
    for _ in 1..count {
        let index = next()?;
        let child = message.child_messages().nth(index);
        message = child.ok_or_else(|| missing(message.full_name(), index))?;
    }
    Ok(message)
}
