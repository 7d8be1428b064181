//! Splits a stream of concatenated JSON objects, which arrives in pieces of any size.
//!
//! It only counts brackets. The parser of each object finds any other error.
//!
//! `StreamDeserializer` stops at a malformed record, and parses an incomplete one again for each piece.

use crate::error::ApiError;
use crate::rest::{error, json};
use bytes::{Buf, Bytes, BytesMut};

pub(super) struct Splitter {
    /// Begins with the current object.
    buffer: BytesMut,
    scanned: usize,
    depth: usize,
    is_in_string: bool,
    is_escaped: bool,
    object_bytes_max: usize,
}

impl Splitter {
    pub fn new(object_bytes_max: usize) -> Splitter {
        Splitter {
            buffer: BytesMut::new(),
            scanned: 0,
            depth: 0,
            is_in_string: false,
            is_escaped: false,
            object_bytes_max,
        }
    }

    pub fn push(&mut self, piece: &[u8]) {
        self.buffer.extend_from_slice(piece);
    }

    /// The size of the incomplete object, once [`Splitter::next_object`] has returned `None`.
    pub fn pending_bytes(&self) -> usize {
        self.buffer.len()
    }

    /// The next complete object. After an error, the rest of the stream cannot be split.
    pub fn next_object(&mut self) -> Result<Option<Bytes>, ApiError> {
        if self.scanned == 0 {
            self.buffer.advance(self.buffer.iter().take_while(|byte| json::is_whitespace(**byte)).count());
            match self.buffer.first() {
                Some(b'{') => {}
                Some(_) => {
                    return Err(error::bad_request("Error processing JSON: each record must be an object"));
                }
                // Releases the memory of a large object while the stream is idle.
                None => self.buffer = BytesMut::new(),
            }
        }
        while let Some(&byte) = self.buffer.get(self.scanned) {
            self.scanned += 1;
            match byte {
                _ if self.scanned > self.object_bytes_max => {
                    return Err(error::too_large(self.object_bytes_max, "bytes in one record"));
                }
                _ if self.is_escaped => self.is_escaped = false,
                b'"' => self.is_in_string = !self.is_in_string,
                _ if self.is_in_string => self.is_escaped = byte == b'\\',
                b'{' => self.depth += 1,
                b'}' if self.depth > 1 => self.depth -= 1,
                b'}' => {
                    self.depth = 0;
                    return Ok(Some(self.buffer.split_to(std::mem::take(&mut self.scanned)).freeze()));
                }
                _ => {}
            }
        }
        Ok(None)
    }
}

#[cfg(test)]
#[path = "splitter_prop.rs"]
mod properties;
