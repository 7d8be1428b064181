//! Compares the derived checksum with that of the bytes.

use super::*;
use crate::journal::tests::batch;
use model::Offset;
use proptest::prelude::*;

proptest! {
    #[test]
    fn derived_checksum_is_that_of_the_bytes(earlier: u32, len in 0..300_000usize, fill: u8, head_len in 0..70usize) {
        let mut batch = batch(Offset(i64::from(earlier)), 3, &vec![fill; len]);
        let expected = crc32c_append(earlier, &batch.head);
        batch.rest = batch.head.split_off(head_len.min(batch.head.len()));
        prop_assert_eq!(append_batch(earlier, &batch), expected);
    }
}
