//! Tests the encoding of requests between brokers, and its limit.

use super::*;

#[test]
fn query_round_trips_unless_it_is_too_large() {
    let round_trip = |length| {
        let query = Query::Request(Request::IdsOfGuid { guid: "x".repeat(length) });
        let envelope = PeerRequest::Query(query.clone()).envelope(Uuid([7; 16]), None);
        let (incarnation, json) = PeerRequest::split(&envelope).unwrap();
        assert_eq!(incarnation, Uuid([7; 16]));
        Query::decode(json).map(|decoded| decoded == query)
    };
    assert_eq!(round_trip(10), Ok(true));
    assert!(matches!(round_trip(QUERY_BYTES_MAX), Err(Error::TooLarge(_))));
}
