//! Reads the primitive values of Avro's binary encoding.

use super::types::{Enum, TypeId};
use crate::DataError;
use crate::budget::Budget;
use crate::limits::{AVRO_BASE_STEPS, AVRO_STEPS_PER_BYTE};

/// The unread part of a payload.
pub(super) struct Cursor<'a> {
    rest: &'a [u8],
    /// Nulls and empty records take no bytes, so the payload's length alone does not bound the values.
    pub(super) budget: Budget,
}

/// The position in the blocks of an array or a map.
#[derive(Default)]
pub(super) struct Blocks {
    items_left: u64,
    /// The number of unread bytes at which the block must end, if it states its size.
    end: Option<usize>,
}

impl<'a> Cursor<'a> {
    pub(super) fn new(payload: &'a [u8]) -> Cursor<'a> {
        let steps = payload.len().saturating_mul(AVRO_STEPS_PER_BYTE).saturating_add(AVRO_BASE_STEPS);
        Cursor { rest: payload, budget: Budget::new(steps) }
    }

    pub(super) fn finish(self) -> Result<(), DataError> {
        match self.rest.len() {
            0 => Ok(()),
            extra => Err(DataError::new(format!("{extra} bytes follow the end of the value"))),
        }
    }

    #[inline]
    pub(super) fn take(&mut self, length: usize) -> Result<&'a [u8], DataError> {
        let (taken, rest) = self.rest.split_at_checked(length).ok_or_else(truncated)?;
        self.rest = rest;
        Ok(taken)
    }

    pub(super) fn array<const N: usize>(&mut self) -> Result<[u8; N], DataError> {
        let (taken, rest) = self.rest.split_first_chunk().ok_or_else(truncated)?;
        self.rest = rest;
        Ok(*taken)
    }

    pub(super) fn boolean(&mut self) -> Result<bool, DataError> {
        match self.array()? {
            [byte @ (0 | 1)] => Ok(byte == 1),
            [byte] => Err(DataError::new(format!("a boolean is 0 or 1, not {byte}"))),
        }
    }

    #[inline]
    pub(super) fn long(&mut self) -> Result<i64, DataError> {
        let mut zigzag = 0u64;
        for (index, &byte) in self.rest.iter().enumerate() {
            if index == 9 && byte > 1 {
                return Err(DataError::new("a number has more than 64 bits"));
            }
            zigzag |= u64::from(byte & 0x7f) << (7 * index);
            if byte < 0x80 {
                self.rest = &self.rest[index + 1..];
                return Ok((zigzag >> 1) as i64 ^ -((zigzag & 1) as i64));
            }
        }
        Err(truncated())
    }

    pub(super) fn int(&mut self) -> Result<i32, DataError> {
        let value = self.long()?;
        i32::try_from(value).map_err(|_| DataError::new(format!("{value} is out of range for int")))
    }

    pub(super) fn bytes(&mut self) -> Result<&'a [u8], DataError> {
        let length = self.length()?;
        self.take(length)
    }

    pub(super) fn string(&mut self) -> Result<&'a str, DataError> {
        str::from_utf8(self.bytes()?).map_err(|_| DataError::new("a string is not valid UTF-8"))
    }

    pub(super) fn symbol<'s>(&mut self, of: &'s Enum) -> Result<&'s str, DataError> {
        self.choose(&of.symbols, "the enum has no symbol").map(String::as_str)
    }

    pub(super) fn branch(&mut self, branches: &[TypeId]) -> Result<TypeId, DataError> {
        self.choose(branches, "the union has no branch").copied()
    }

    /// Whether the array or map has another item.
    pub(super) fn has_item(&mut self, blocks: &mut Blocks) -> Result<bool, DataError> {
        if blocks.items_left == 0 {
            if blocks.end.take().is_some_and(|end| end != self.rest.len()) {
                return Err(DataError::new("a block does not have the size that it states"));
            }
            let count = self.long()?;
            if count == 0 {
                return Ok(false);
            }
            if count < 0 {
                let size = self.length()?;
                blocks.end = Some(self.rest.len().checked_sub(size).ok_or_else(truncated)?);
            }
            blocks.items_left = count.unsigned_abs();
        }
        blocks.items_left -= 1;
        Ok(true)
    }

    fn length(&mut self) -> Result<usize, DataError> {
        let length = self.long()?;
        usize::try_from(length).map_err(|_| DataError::new(format!("the length {length} is negative")))
    }

    fn choose<'s, T>(&mut self, choices: &'s [T], problem: &str) -> Result<&'s T, DataError> {
        let index = self.long()?;
        let choice = usize::try_from(index).ok().and_then(|index| choices.get(index));
        choice.ok_or_else(|| DataError::new(format!("{problem} with the index {index}")))
    }
}

#[cold]
fn truncated() -> DataError {
    DataError::new("the payload ends before the value does")
}
