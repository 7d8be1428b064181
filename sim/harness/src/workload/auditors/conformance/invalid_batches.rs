//! Sends Produce requests in which one field at a time is invalid.

use super::{PRODUCE_ZSTD_FROM, expect, offset, one_record, produce_request, verdict};
use crate::workload::auditors::rounds::OwnLog;
use crate::workload::auditors::{Client, LATEST, REQUEST_MS};
use bytes::Bytes;
use client::single;
use model::{Offset, ProducerId};
use protocol::ErrorCode::{CorruptMessage, InvalidRecord, InvalidRequiredAcks, UnsupportedCompressionType};
use protocol::messages::produce::ProduceRequest;
use records::batch::{BatchBuilder, BatchHeader, Compression, HEADER_LEN};
use sim_checkers::checkers::admin::conformance::INVALID_BATCHES;

/// The position of a batch's format version.
const MAGIC_AT: usize = 16;

/// The batch with a changed header and a matching CRC.
fn with_header(batch: &[u8], change: fn(&mut BatchHeader)) -> Vec<u8> {
    let (mut header, records) =
        (BatchHeader::parse(batch).expect("the client built it"), &batch[HEADER_LEN..]);
    change(&mut header);
    header.crc = header.computed_crc(records);
    [&header.to_bytes()[..], records].concat()
}

fn with_byte(batch: &[u8], at: usize, value: u8) -> Vec<u8> {
    let mut bytes = batch.to_vec();
    bytes[at] = value;
    bytes
}

/// The log must be empty.
pub(super) async fn check(client: &mut Client, log: &mut OwnLog) -> Option<()> {
    let build = |compression| one_record(BatchBuilder::produced().compression(compression), 1, 10);
    let valid = build(*client.stream.pick(&[Compression::None, Compression::Lz4])?);
    let last = valid.len() - 1;
    let batches = [
        ("a wrong CRC", with_byte(&valid, last, !valid[last]), CorruptMessage),
        ("format 1", with_byte(&valid, MAGIC_AT, 1), InvalidRecord),
        ("a truncated batch", valid[..last].to_vec(), InvalidRecord),
        ("two batches", valid.repeat(2), InvalidRecord),
        ("a base offset", with_header(&valid, |it| it.base_offset = Offset(1)), InvalidRecord),
        ("a wrong last offset delta", with_header(&valid, |it| it.last_offset_delta = 1), InvalidRecord),
        (
            "a control batch",
            with_header(&valid, |it| it.attributes = it.attributes.with_control(true)),
            InvalidRecord,
        ),
        (
            "a producer ID without an epoch",
            with_header(&valid, |it| it.producer_id = ProducerId(1)),
            InvalidRecord,
        ),
        (
            "a producer ID without a sequence",
            with_header(&valid, |it| (it.producer_id, it.producer_epoch) = (ProducerId(1), 0)),
            InvalidRecord,
        ),
        (
            "a missing record",
            with_header(&valid, |it| (it.record_count, it.last_offset_delta) = (2, 1)),
            InvalidRecord,
        ),
    ];
    let version = log.session.version::<ProduceRequest>();
    let request = |batch: Bytes| produce_request(&log.topic, batch);
    let mut cases =
        Vec::from(batches.map(|(what, batch, error)| (what, version, request(batch.into()), error)));
    cases.extend([
        ("acks=2", version, ProduceRequest { acks: 2, ..request(valid) }, InvalidRequiredAcks),
        ("zstd", PRODUCE_ZSTD_FROM - 1, request(build(Compression::Zstd)), UnsupportedCompressionType),
    ]);
    for (what, version, request, expected) in cases {
        let response =
            log.session.connection.call(version, &request, client.after_ms(REQUEST_MS)).await.ok()?;
        let found = verdict(single::produced(&response)?.error_code)?;
        expect(client, INVALID_BATCHES, &format!("Produce v{version} with {what}"), found, expected)?;
    }
    let end = offset(client, log, LATEST).await?;
    expect(client, INVALID_BATCHES, "the latest offset after only invalid batches", end, 0)
}
