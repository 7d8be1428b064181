//! Tests header versions, including the special cases of ApiVersions and the client id.

use bytes::Bytes;
use records::codec::Writer;

use super::*;
use crate::supported;

fn header(api: i16, version: i16) -> RequestHeader {
    RequestHeader { api_key: api, api_version: version, correlation_id: 9, client_id: Some("cli".into()) }
}

fn encode(header: &RequestHeader) -> Bytes {
    let mut writer = Writer::new();
    header.encode(&mut writer).unwrap();
    writer.into_bytes()
}

/// The client id keeps its int16 length in the flexible header, although all other strings are compact.
#[test]
fn client_id_has_an_int16_length_in_every_version() {
    let fixed = encode(&header(ApiKey::Metadata as i16, 8));
    let flexible = encode(&header(ApiKey::Metadata as i16, 9));
    assert_eq!(&fixed[8..], &[0, 3, b'c', b'l', b'i']);
    assert_eq!(&flexible[8..], &[0, 3, b'c', b'l', b'i', 0]);
}

/// The client must be able to read the response before it knows the broker's versions.
#[test]
fn api_versions_response_never_has_a_flexible_header() {
    for version in 0..=99 {
        assert_eq!(response_header_version(ApiKey::ApiVersions, version), 0);
    }
    assert_eq!(request_header_version(ApiKey::ApiVersions as i16, 2), 1);
    assert_eq!(request_header_version(ApiKey::ApiVersions as i16, 3), 2);
}

/// The broker needs the correlation id to respond to an unknown ApiVersions version.
#[test]
fn header_of_a_future_api_versions_request_is_decoded() {
    let header = header(ApiKey::ApiVersions as i16, 99);
    let mut frame = encode(&header).to_vec();
    frame.extend(b"whatever it says");
    let (decoded, body) = RequestHeader::decode(Bytes::from(frame)).unwrap();
    assert_eq!(decoded, header);
    assert_eq!(&body[..], b"whatever it says");
}

#[test]
fn every_header_version_round_trips() {
    for (api, version, expected) in [
        (7, 0, 0),
        (ApiKey::Metadata as i16, 0, 1),
        (ApiKey::Metadata as i16, 13, 2),
        (ApiKey::Vote as i16, 0, 2),
        (ApiKey::BeginQuorumEpoch as i16, 0, 1),
        (ApiKey::JoinGroup as i16, 0, 1),
        // For an undeclared API, only the common fields are read.
        (1_000, 0, 1),
        (-5, -5, 1),
    ] {
        assert_eq!(request_header_version(api, version), expected);
        let mut header = header(api, version);
        if expected == 0 {
            header.client_id = None;
        }
        let (decoded, body) = RequestHeader::decode(encode(&header)).unwrap();
        assert_eq!((decoded, body.len()), (header, 0));
    }
}

#[test]
fn body_shares_the_memory_of_its_frame() {
    let mut frame = encode(&header(ApiKey::Produce as i16, 9)).to_vec();
    let at = frame.len();
    frame.extend([1; 100]);
    let frame = Bytes::from(frame);
    let (_, body) = RequestHeader::decode(frame.clone()).unwrap();
    assert_eq!(body.as_ptr(), frame[at..].as_ptr());
}

#[test]
fn truncated_or_malformed_header_is_rejected() {
    let whole = encode(&header(ApiKey::Fetch as i16, 12));
    for length in 0..whole.len() {
        let cut = RequestHeader::decode(whole.slice(..length));
        assert_eq!(cut, Err(HeaderError { cause: DecodeError::Truncated }), "{length} bytes");
    }
    let mut negative = whole.to_vec();
    negative[8] = 0x80;
    let refused = RequestHeader::decode(Bytes::from(negative));
    assert_eq!(refused.unwrap_err().to_string(), "request header: a length is negative");
}

#[test]
fn invalid_utf8_in_client_id_is_replaced() {
    let named = |name: &[u8]| {
        let frame = [&[0, 3, 0, 1, 0, 0, 0, 7][..], &(name.len() as i16).to_be_bytes(), name].concat();
        RequestHeader::decode(Bytes::from(frame)).unwrap().0.client_id.unwrap()
    };
    assert_eq!(named(b"caf\xe9"), "caf\u{fffd}");
    assert_eq!(named(&[0xff; STRING_BYTES_MAX]), "\u{fffd}".repeat(STRING_BYTES_MAX / 3));
}

#[test]
fn every_advertised_api_is_declared() {
    for supported in supported() {
        assert!(supported.key.flexible().is_some(), "{:?}", supported.key);
    }
}
