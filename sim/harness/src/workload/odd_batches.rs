//! Compressed batches with a correct CRC whose header or framing is wrong, as faulty clients send them.
//!
//! A batch's CRC selects the fault, so that these functions do not consume the client's random stream.

use bytes::Bytes;
use model::Timestamp;
use records::batch::{BatchHeader, Compression, HEADER_LEN, LENGTH_PREFIX_LEN};
use records::compression::{compress, decompress};

/// Gives some compressed batches a fault that the leader must accept. Consumers check that it was corrected.
pub(super) fn repairable(batch: Bytes) -> Bytes {
    let Some((mut header, mut payload)) = compressed(&batch) else { return batch };
    let compression = header.compression();
    match header.crc % 16 {
        0 => header.max_timestamp = Timestamp::NONE,
        1 => header.max_timestamp = Timestamp(header.max_timestamp.0 - 86_400_000),
        2 => header.max_timestamp = Timestamp(i64::MAX),
        3 if compression != Compression::Zstd => payload.extend([0; 3]),
        4 if compression != Compression::Lz4 => {
            let records = decompressed(compression, &batch);
            let (front, back) = records.split_at(records.len() / 2);
            payload = [compress(compression, front), compress(compression, back)].concat();
        }
        _ => return batch,
    }
    assemble(header, &payload)
}

/// Gives most compressed batches a fault that the leader must reject. `None` for the other batches.
pub(super) fn invalid(batch: &Bytes) -> Option<Bytes> {
    let (mut header, mut payload) = compressed(batch)?;
    let compression = header.compression();
    match header.crc % 6 {
        0 => header.record_count += 1,
        1 => header.record_count -= 1,
        2 => payload.truncate(payload.len() - 1),
        3 => payload = decompressed(compression, batch).to_vec(),
        // The first record's length then exceeds the payload.
        4 => {
            payload = compress(
                compression,
                &[&[0xfe, 0xff, 0xff, 0x7f], &decompressed(compression, batch)[..]].concat(),
            )
        }
        _ => return None,
    }
    header.last_offset_delta = header.record_count - 1;
    Some(assemble(header, &payload))
}

fn compressed(batch: &Bytes) -> Option<(BatchHeader, Vec<u8>)> {
    let header = BatchHeader::parse(batch).expect("the client built it");
    (header.compression() != Compression::None).then(|| (header, batch[HEADER_LEN..].to_vec()))
}

fn decompressed(compression: Compression, batch: &Bytes) -> Bytes {
    decompress(compression, &batch.slice(HEADER_LEN..), usize::MAX).expect("the client compressed it")
}

fn assemble(mut header: BatchHeader, payload: &[u8]) -> Bytes {
    header.length = (HEADER_LEN - LENGTH_PREFIX_LEN + payload.len()) as i32;
    header.crc = header.computed_crc(payload);
    [&header.to_bytes()[..], payload].concat().into()
}
