//! The CRC-32C of an entry's batches. For a large batch it is derived from the checksum in the batch's
//! header, so the records are not read again.
//!
//! A CRC is the remainder of a polynomial. So crc(A ‖ B) = crc(A) · x^(8 · len(B)) + crc(B).

use crate::AppendBatch;
use model::limits::limits;
use records::batch::crc32c_append;

/// The bytes of a batch up to the end of its checksum, which covers all that follow.
const UNCHECKED_LEN: usize = 21;
/// The polynomial of CRC-32C. The highest bit is the coefficient of x⁰.
const POLYNOMIAL: u32 = 0x82f6_3b78;

/// x^(8 · 2^i) at index i.
const POWERS: [u32; 32] = {
    let (mut powers, mut index) = ([1 << (31 - 8); 32], 1);
    while index < powers.len() {
        powers[index] = multiply(powers[index - 1], powers[index - 1]);
        index += 1;
    }
    powers
};

/// Extends the checksum of earlier bytes by a batch whose own checksum is valid.
pub(super) fn append_batch(crc: u32, batch: &AppendBatch) -> u32 {
    let AppendBatch { header, head, rest } = batch;
    let len = header.total_len();
    if len < limits().derived_checksum_bytes || head.len() < UNCHECKED_LEN {
        return crc32c_append(crc32c_append(crc, head), rest);
    }
    let before = crc32c_append(crc, &head[..UNCHECKED_LEN]);
    let bits = (0..POWERS.len()).filter(|bit| (len - UNCHECKED_LEN) >> bit & 1 == 1);
    let stored = head[UNCHECKED_LEN - 4..UNCHECKED_LEN].try_into().expect("four bytes");
    bits.fold(before, |product, bit| multiply(product, POWERS[bit])) ^ u32::from_be_bytes(stored)
}

/// The product of two polynomials, modulo [`POLYNOMIAL`].
const fn multiply(mut left: u32, mut right: u32) -> u32 {
    let mut product = 0;
    while left != 0 {
        product ^= right & (left >> 31).wrapping_neg();
        right = (right >> 1) ^ (POLYNOMIAL & (right & 1).wrapping_neg());
        left <<= 1;
    }
    product
}

#[cfg(test)]
#[path = "checksum_prop.rs"]
mod properties;
