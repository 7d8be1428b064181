//! Tests the wire formats against Kafka's schemas, another implementation and untrusted input.
//!
//! `testdata/schemas` holds Kafka's schemas of the declared messages (data, Apache-2.0, trunk of August
//! 2026). [`schema`] reads them, [`generate`] builds valid messages from them without our codec, and
//! [`subject`] lists the declared messages. The tests are in `tests/wire`:
//!
//! * `schemas`: every declared field matches the schema.
//! * `round_trips`: a generated message is byte-identical after decoding and encoding, at every version.
//! * `second_opinion`: the kafka-protocol crate reads and writes the same bytes.
//! * `golden`: records that Apache Kafka wrote decode, and encode to the same bytes.
//! * `fuzz`: random and mutated bytes cause no panic and allocate at most 64 KiB plus 32 times their length,
//!   also as the records of a batch with a valid checksum. `TIDEMARK_FUZZ_FRAMES=1000000` runs a million
//!   frames.
//! * `readme`: README.md links to a list of exactly the supported APIs.
//! * `bombs`: decompression bombs are scanned in bounded memory.

// The tests read schemas from files and the fuzz frame count from the environment.
#![allow(clippy::disallowed_methods)]

pub mod allocator;
pub mod generate;
pub mod schema;
pub mod subject;
