//! Pseudo-random keys and values, which are the same in every run.

/// The number at `index` of the SplitMix64 sequence.
pub(crate) fn random(index: u64) -> u64 {
    let mut bits = (index + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    bits = (bits ^ (bits >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    bits = (bits ^ (bits >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    bits ^ (bits >> 31)
}

pub(crate) fn random_bytes(length: usize) -> Vec<u8> {
    (0..).flat_map(|index| random(index).to_le_bytes()).take(length).collect()
}
