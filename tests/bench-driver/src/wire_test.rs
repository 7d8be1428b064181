//! Tests the encodings against known values.

use super::*;

#[test]
fn checksum_and_varints_match_their_specifications() {
    assert_eq!(crc32c(b"123456789"), 0xe306_9283);
    assert_eq!([-1, 0, 63, 64].map(varint), [vec![1], vec![0], vec![126], vec![0x80, 1]]);
}
