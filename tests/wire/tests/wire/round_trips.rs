//! Checks that a generated message is byte-identical after decoding and encoding, at every version.

use bytes::Bytes;
use records::metadata::MetadataRecord;
use tidemark_wire_tests::generate::{Rng, Style, message};
use tidemark_wire_tests::schema::{load, load_all};
use tidemark_wire_tests::subject;

/// The number of messages per type and version.
const MESSAGES: usize = 200;

#[test]
fn messages_round_trip_at_every_version() {
    let schemas = load_all();
    let mut rng = Rng::new(1);
    for subject in subject::all() {
        let name = subject.schema.name;
        let schema = &schemas[name];
        for version in schema.versions.min..=schema.versions.max {
            for _ in 0..MESSAGES {
                let bytes = Bytes::from(message(schema, version, Style::Random, &mut rng));
                let decoded = (subject.decode)(bytes.clone(), version)
                    .unwrap_or_else(|error| panic!("{name} {version}: {error}: {bytes:?}"));
                assert_eq!(decoded.left, 0, "{name} {version}: {bytes:?}");
                let encoded = (decoded.encode)(version).expect("a decoded message can be encoded");
                assert_eq!(encoded, bytes, "{name} {version}");
                assert!((decoded.reads_as)(encoded, version), "{name} {version}");
            }
        }
    }
}

/// The reader's allocation limit must reject only malformed input. The densest valid message, an array of the
/// shortest elements at any depth, must stay within it.
#[test]
fn densest_valid_message_is_within_allocation_limit() {
    let schemas = load_all();
    for subject in subject::all() {
        let name = subject.schema.name;
        let schema = &schemas[name];
        // Encoded elements are shortest in the first flexible version. Their size in memory is the same in
        // every version.
        for version in
            [schema.versions.min, schema.flexible.min.max(schema.versions.min), schema.versions.max]
        {
            for depth in 0..4 {
                let bytes = message(schema, version, Style::Dense(20_000, depth), &mut Rng::new(1));
                if let Err(error) = (subject.decode)(Bytes::from(bytes), version) {
                    panic!("{name} {version}, arrays at depth {depth}: {error}");
                }
            }
        }
    }
}

#[test]
fn metadata_records_round_trip_with_their_frame() {
    let schemas = load("metadata");
    let mut rng = Rng::new(2);
    for (ty, schema) in MetadataRecord::SCHEMAS {
        let schema = &schemas[schema.name];
        for version in schema.versions.min..=schema.versions.max {
            for _ in 0..MESSAGES {
                let mut value = vec![1, *ty as u8, version as u8];
                value.extend(message(schema, version, Style::Random, &mut rng));
                let value = Bytes::from(value);
                let record = MetadataRecord::decode(value.clone()).unwrap();
                assert_eq!(record.record_type(), *ty);
                assert_eq!(record.encode_at(version).unwrap(), value);
                assert_eq!(MetadataRecord::decode(record.encode().unwrap()), Ok(record));
            }
        }
    }
}
