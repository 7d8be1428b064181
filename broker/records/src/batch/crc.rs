//! CRC-32C (Castagnoli), wrapped here so that a faster implementation can replace it.

/// The checksum of `bytes`, as the header of a batch carries it.
pub fn crc32c(bytes: &[u8]) -> u32 {
    crc32c_append(0, bytes)
}

/// Extends the checksum `crc` with `bytes`.
pub fn crc32c_append(crc: u32, bytes: &[u8]) -> u32 {
    ::crc32c::crc32c_append(crc, bytes)
}
