//! How full a disk is, for brokers and for their administrators.

/// How full a disk is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DiskState {
    /// It has enough space.
    Ok,
    /// It is almost full.
    Low,
    /// Its broker rejects records.
    Full,
}

impl DiskState {
    /// The state of a disk of `total` bytes, of which records may still use `usable`. It is low with less
    /// than a tenth, or with less than a twentieth if that is over 10 GiB.
    pub fn of(total: u64, usable: u64) -> DiskState {
        match usable {
            0 => DiskState::Full,
            _ if usable < (total / 10).min(10 << 30).max(total / 20) => DiskState::Low,
            _ => DiskState::Ok,
        }
    }

    /// Its name in JSON and in tables.
    pub fn name(self) -> &'static str {
        match self {
            DiskState::Ok => "ok",
            DiskState::Low => "low",
            DiskState::Full => "full",
        }
    }
}

#[cfg(test)]
#[path = "disk_state_test.rs"]
mod tests;
