//! Record batches: an encoder that can write invalid ones, and a decoder that reads them as a consumer does.
//!
//! Neither uses the broker's code. A batch is described in JSON, and a missing field has its correct value:
//!
//! | field | meaning |
//! |---|---|
//! | `records` | list of `key`, `value` (text, a size in bytes, or null), `timestamp`, `headers`, `attributes`, `offset_delta`, `length_error` |
//! | `codec`, `framing`, `frames`, `suffix`, `truncate` | see [`compression`] |
//! | `base_offset`, `leader_epoch`, `magic`, `producer_id`, `producer_epoch`, `sequence` | header fields |
//! | `base_timestamp`, `max_timestamp` | header fields; by default the first and the highest record timestamp |
//! | `attributes` | bits to set in addition to the codec |
//! | `count_error`, `last_offset_delta_error`, `crc_error` | added to the correct value |
//! | `after_records` | number of zero bytes after the last record, before compression |
//! | `copies`, `resize` | repeats the batch; appends zero bytes to the result, or removes bytes if negative |

mod compression;
mod decode;
mod encode;

pub use decode::decode;
pub use encode::encode;

#[cfg(test)]
#[path = "batch_test.rs"]
mod tests;
