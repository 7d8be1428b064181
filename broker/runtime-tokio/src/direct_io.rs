//! Writes that bypass the page cache (`O_DIRECT`), for data that is not read again.

use crate::errno::uninterrupted;
use bytes::Bytes;
use rustix::io::{Errno, Result};
use std::cell::RefCell;

/// The alignment of the buffer, and of the position and length of each write.
const BLOCK: usize = 4096;
/// Maximum bytes in one system call.
const WRITE_BYTES_MAX: usize = 4 << 20;

thread_local! {
    /// It is freed when the thread exits.
    static BUFFER: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// A system call that writes bytes at an offset.
pub(crate) type WriteCall<'a> = &'a dyn Fn(&[u8], u64) -> Result<usize>;

/// Writes the parts through an aligned buffer. It fails with `INVAL` if the device needs larger blocks.
pub(crate) fn write(call: WriteCall<'_>, mut offset: u64, parts: &[Bytes]) -> Result<()> {
    let len = parts.iter().map(Bytes::len).sum::<usize>().clamp(BLOCK, WRITE_BYTES_MAX);
    BUFFER.with_borrow_mut(|memory| {
        if memory.len() < len + BLOCK {
            *memory = vec![0; len.next_power_of_two() + BLOCK];
        }
        let start = memory.as_ptr().addr().wrapping_neg() % BLOCK;
        let (buffer, mut filled) = (&mut memory[start..start + len], 0);
        for mut part in parts.iter().map(|part| &part[..]) {
            while !part.is_empty() {
                let (now, later) = part.split_at(part.len().min(len - filled));
                buffer[filled..][..now.len()].copy_from_slice(now);
                (filled, part) = (filled + now.len(), later);
                if filled == len {
                    write_all(call, &mut offset, buffer)?;
                    filled = 0;
                }
            }
        }
        write_all(call, &mut offset, &buffer[..filled])
    })
}

fn write_all(call: WriteCall<'_>, offset: &mut u64, mut bytes: &[u8]) -> Result<()> {
    while !bytes.is_empty() {
        match uninterrupted(|| call(bytes, *offset))? {
            0 => return Err(Errno::IO),
            written => (*offset, bytes) = (*offset + written as u64, &bytes[written..]),
        }
    }
    Ok(())
}
