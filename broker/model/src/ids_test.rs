//! Tests Kafka's text form of UUIDs against known values from Kafka's source, and by round trip.

use super::*;
use proptest::prelude::*;

#[test]
fn well_known_uuids_print_as_in_kafka() {
    assert_eq!(Uuid::ZERO.to_string(), "AAAAAAAAAAAAAAAAAAAAAA");
    assert_eq!(Uuid::METADATA_TOPIC.to_string(), "AAAAAAAAAAAAAAAAAAAAAQ");
}

#[test]
fn uuid_with_wrong_length_or_alphabet_is_rejected() {
    for text in ["", "AAAA", "AAAAAAAAAAAAAAAAAAAAAAA", "AAAAAAAAAAAAAAAAAAAA+A"] {
        assert_eq!(text.parse::<Uuid>(), Err(UuidError), "{text}");
    }
}

#[test]
fn padding_and_unused_bits_are_ignored() {
    for end in ["Q", "Q=", "Q==", "Q=====", "R", "f"] {
        assert_eq!(format!("{}{end}", "A".repeat(21)).parse(), Ok(Uuid::METADATA_TOPIC), "{end}");
    }
}

proptest! {
    #[test]
    fn exactly_22_url_safe_characters_are_accepted(
        text in "[A-Za-z0-9_-]{9,12}[=+/ é\n]?[A-Za-z0-9_-]{9,13}={0,3}",
    ) {
        let unpadded = text.trim_end_matches('=');
        let url_safe = unpadded.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_');
        prop_assert_eq!(text.parse::<Uuid>().is_ok(), url_safe && unpadded.len() == 22);
    }

    #[test]
    fn uuid_round_trips_through_text(bytes: [u8; 16]) {
        prop_assert_eq!(Uuid(bytes).to_string().parse::<Uuid>(), Ok(Uuid(bytes)));
    }

    #[test]
    fn uuids_are_ordered_by_bytes(
        one in proptest::array::uniform16(0u8..2),
        other in proptest::array::uniform16(0u8..2),
    ) {
        prop_assert_eq!(Uuid(one).cmp(&Uuid(other)), one.cmp(&other));
    }

    #[test]
    fn random_uuid_is_version_four(high: u64, low: u64) {
        let Uuid(bytes) = Uuid::from_random_bits(high, low);
        prop_assert_eq!(bytes[6] >> 4, 4);
        prop_assert_eq!(bytes[8] >> 6, 2);
    }
}

#[test]
fn no_first_digit_gives_a_leading_dash() {
    let has_dash = |id: Uuid| id.to_string().starts_with('-');
    assert!((0..64).any(|digit| has_dash(Uuid::from_random_bits(digit << 58, 0))));
    assert!(!(0..64).any(|digit| has_dash(Uuid::without_leading_dash(digit << 58, 0))));
}
