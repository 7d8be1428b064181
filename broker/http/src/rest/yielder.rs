//! Lets other tasks run during a long conversion.

use runtime::{YIELD_BYTES, yield_now};

/// The work for one record, apart from its bytes, as a number of bytes.
const RECORD_COST_BYTES: usize = 128;

/// Counts the bytes that a task has processed since it last yielded.
#[derive(Default)]
pub(super) struct Yielder(usize);

impl Yielder {
    /// Counts one record of this size, and yields if that is due.
    pub async fn processed(&mut self, bytes: usize) {
        self.0 += bytes + RECORD_COST_BYTES;
        if self.0 >= YIELD_BYTES {
            self.0 = 0;
            yield_now().await;
        }
    }
}
