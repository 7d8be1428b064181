//! Tests the trace hash against FNV-1a's published value, and that it depends on every input bit and record
//! field.

use super::*;
use std::collections::BTreeSet;

#[test]
fn the_hash_is_fnv_1a() {
    let mut hasher = TraceHasher::default();
    hasher.write(b"foobar");
    // From the FNV authors' test vectors for the 128-bit variant.
    assert_eq!(hasher.value().to_string(), "343e1662793c64bf6f0d3597ba446f18");
}

#[test]
fn hash_depends_on_every_bit_and_its_position() {
    let hash = |bytes: &[u8]| {
        let mut hasher = TraceHasher::default();
        hasher.write(bytes);
        hasher.mix(1);
        hasher.value()
    };
    let zeros = [0; 29];
    let mut seen = BTreeSet::from([hash(&zeros)]);
    for (at, bit) in (0..zeros.len()).flat_map(|at| (0..8).map(move |bit| (at, bit))) {
        let mut bytes = zeros;
        bytes[at] = 1 << bit;
        assert!(seen.insert(hash(&bytes)), "byte {at}, bit {bit}");
    }
}

#[test]
fn hash_depends_on_every_record_field() {
    let record = Record {
        at_nanos: 1,
        node: NodeId(1),
        incarnation: 1,
        what: RecordKind::Process(ProcessEvent::Booted),
    };
    let hash = |record: &Record| {
        let mut hasher = TraceHasher::default();
        hasher.add(record);
        hasher.value()
    };
    let all = [
        hash(&record),
        hash(&Record { at_nanos: 2, ..record.clone() }),
        hash(&Record { node: NodeId(2), ..record.clone() }),
        hash(&Record { incarnation: 2, ..record.clone() }),
        hash(&Record { what: RecordKind::Process(ProcessEvent::Killed), ..record.clone() }),
        hash(&Record { what: RecordKind::Note("Booted".into()), ..record }),
    ];
    for (i, one) in all.iter().enumerate() {
        assert!(all[..i].iter().all(|other| other != one), "record {i}");
    }
}
