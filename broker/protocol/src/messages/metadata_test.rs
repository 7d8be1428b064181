//! Tests the Metadata fields whose meaning depends on the version.

use records::codec::{EncodeError, Reader, Writer};
use records::message::Message;

use super::*;

fn decoded(bytes: &'static [u8], version: i16) -> MetadataRequest {
    MetadataRequest::decode(&mut Reader::new(bytes.into()), version).unwrap()
}

/// From version 1 on, an empty list means no topics.
#[test]
fn all_topics_is_an_empty_list_in_version_0_and_null_later() {
    assert_eq!(decoded(&[0, 0, 0, 0], 0).requested_topics(0), None);
    assert_eq!(decoded(&[0, 0, 0, 0], 1).requested_topics(1), Some(&[][..]));
    assert_eq!(decoded(&[0xff, 0xff, 0xff, 0xff], 1).requested_topics(1), None);
    assert_eq!(decoded(&[0, 1, 0, 0, 0], 12).requested_topics(12), None);
    assert_eq!(decoded(&[1, 1, 0, 0, 0], 12).requested_topics(12), Some(&[][..]));
}

/// Before version 4, a client cannot disable auto-creation.
#[test]
fn auto_creation_is_allowed_unless_the_client_disables_it() {
    assert!(decoded(&[0, 0, 0, 0], 3).allow_auto_topic_creation);
    assert!(!decoded(&[0, 0, 0, 0, 0], 4).allow_auto_topic_creation);
}

/// A topic requested by an unknown id has a null name, which older versions cannot encode.
#[test]
fn null_topic_name_needs_version_12() {
    let topic = MetadataResponseTopic { name: None, ..MetadataResponseTopic::default() };
    let response = MetadataResponse { topics: vec![topic], ..MetadataResponse::default() };
    assert!(response.encode(&mut Writer::new(), 12).is_ok());
    let refused = response.encode(&mut Writer::new(), 11);
    assert_eq!(refused, Err(EncodeError::UnexpectedNull { field: "name", version: 11 }));
}
