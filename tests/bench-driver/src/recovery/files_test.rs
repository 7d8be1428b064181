//! Tests the choice of the bit that the benchmark changes.

use super::*;

#[test]
fn changed_bit_is_in_a_frame_that_another_one_follows() {
    let mut frame = [&b"TMJ1"[..], &[1; 4], &2u32.to_be_bytes(), &[1; 200]].concat();
    frame.resize(BLOCK, 0);
    let journal = [frame.repeat(3), vec![0; BLOCK]].concat();
    assert_eq!(position_in_middle_frame(&journal, FramePart::Entry), Some(BLOCK + FIRST_ENTRY));
    assert_eq!(position_in_middle_frame(&journal, FramePart::Record), Some(BLOCK + 12 + 64 + 61));
    assert_eq!(position_in_middle_frame(&journal[BLOCK..], FramePart::Entry), None);
}
