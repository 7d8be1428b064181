//! Variable-length integers, as in Kafka and Protocol Buffers: seven bits per byte, lowest first.
//!
//! Records and metadata record frames use them. Each read function advances a slice past the value, and
//! rejects a value that does not fit its type. So it never reads more than 5 bytes for 32 bits, or 10 bytes
//! for 64 bits.

/// Maximum encoded size of a 32-bit value.
pub const VARINT_BYTES_MAX: usize = 5;
/// Maximum encoded size of a 64-bit value.
pub const VARLONG_BYTES_MAX: usize = 10;

/// The bytes are not a variable-length integer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum VarintError {
    /// The input ended within the number.
    #[error("the input ends within a variable-length integer")]
    Truncated,
    /// The number has more bits than its type.
    #[error("a variable-length integer is wider than its type")]
    Overflow,
}

/// Reads an unsigned 32-bit value: lengths and counts of compact fields.
#[inline]
pub fn read_u32(input: &mut &[u8]) -> Result<u32, VarintError> {
    let mut rest = *input;
    let wide = read(&mut rest, VARINT_BYTES_MAX)?;
    let value = u32::try_from(wide).map_err(|_| VarintError::Overflow)?;
    *input = rest;
    Ok(value)
}

/// Reads a zigzag 32-bit value: Kafka's `varint`.
#[inline]
pub fn read_i32(input: &mut &[u8]) -> Result<i32, VarintError> {
    let zigzag = read_u32(input)?;
    Ok((zigzag >> 1) as i32 ^ -((zigzag & 1) as i32))
}

/// Reads an unsigned 64-bit value.
#[inline]
pub fn read_u64(input: &mut &[u8]) -> Result<u64, VarintError> {
    read(input, VARLONG_BYTES_MAX)
}

/// Reads a zigzag 64-bit value: Kafka's `varlong`.
#[inline]
pub fn read_i64(input: &mut &[u8]) -> Result<i64, VarintError> {
    let zigzag = read_u64(input)?;
    Ok((zigzag >> 1) as i64 ^ -((zigzag & 1) as i64))
}

/// Appends an unsigned 32-bit value.
pub fn write_u32(out: &mut Vec<u8>, value: u32) {
    write_u64(out, u64::from(value));
}

/// Appends a zigzag 32-bit value.
pub fn write_i32(out: &mut Vec<u8>, value: i32) {
    write_u32(out, ((value << 1) ^ (value >> 31)) as u32);
}

/// Appends an unsigned 64-bit value.
pub fn write_u64(out: &mut Vec<u8>, mut value: u64) {
    while value >= 0x80 {
        out.push(value as u8 | 0x80);
        value >>= 7;
    }
    out.push(value as u8);
}

/// Appends a zigzag 64-bit value.
pub fn write_i64(out: &mut Vec<u8>, value: i64) {
    write_u64(out, ((value << 1) ^ (value >> 63)) as u64);
}

/// Bytes that [`write_u64`] (or, for a small enough value, [`write_u32`]) would append.
pub fn size_of_u64(value: u64) -> usize {
    (64 - (value | 1).leading_zeros() as usize).div_ceil(7)
}

/// Bytes that [`write_i32`] would append.
pub fn size_of_i32(value: i32) -> usize {
    size_of_u64(u64::from(((value << 1) ^ (value >> 31)) as u32))
}

/// Bytes that [`write_i64`] would append.
pub fn size_of_i64(value: i64) -> usize {
    size_of_u64(((value << 1) ^ (value >> 63)) as u64)
}

/// Reads one- and two-byte values without a loop. A record has at least six varints, and nearly all are that
/// short.
#[inline]
fn read(input: &mut &[u8], bytes_max: usize) -> Result<u64, VarintError> {
    let bytes = *input;
    match bytes {
        [first, rest @ ..] if *first < 0x80 => {
            *input = rest;
            Ok(u64::from(*first))
        }
        [first, second, rest @ ..] if *second < 0x80 => {
            *input = rest;
            Ok(u64::from(*first & 0x7f) | (u64::from(*second) << 7))
        }
        _ => read_long(input, bytes_max),
    }
}

/// The general case: reads up to `bytes_max` bytes, and rejects bits beyond the 64th.
#[inline(never)]
fn read_long(input: &mut &[u8], bytes_max: usize) -> Result<u64, VarintError> {
    let mut value = 0u64;
    for (index, &byte) in input.iter().take(bytes_max).enumerate() {
        let bits = u64::from(byte & 0x7f);
        if index == VARLONG_BYTES_MAX - 1 && bits > 1 {
            return Err(VarintError::Overflow);
        }
        value |= bits << (7 * index);
        if byte & 0x80 == 0 {
            *input = &input[index + 1..];
            return Ok(value);
        }
    }
    Err(if input.len() >= bytes_max { VarintError::Overflow } else { VarintError::Truncated })
}

#[cfg(test)]
#[path = "varint_prop.rs"]
mod properties;
