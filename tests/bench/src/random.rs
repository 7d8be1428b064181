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

/// Values of one size. A disk that compresses or deduplicates would gain from one value that is repeated.
pub(crate) struct Values {
    pool: Vec<u8>,
    size: usize,
}

impl Values {
    /// A prime, so that the values of each pass through the pool start at other positions.
    const POOL_BYTES: usize = 8_388_593;

    pub(crate) fn new(size: usize) -> Values {
        Values { pool: random_bytes(Values::POOL_BYTES + size), size }
    }

    /// The value of the record with this number.
    pub(crate) fn get(&self, number: usize) -> &[u8] {
        &self.pool[number * self.size % Values::POOL_BYTES..][..self.size]
    }

    /// The values of one pass through the pool.
    pub(crate) fn all(&self) -> Vec<Vec<u8>> {
        self.pool.chunks_exact(self.size).map(<[u8]>::to_vec).collect()
    }
}
