//! Tests of the id prefix and the GUID header.

use proptest::prelude::*;

use super::*;

#[test]
fn the_prefix_is_a_zero_and_the_big_endian_id() {
    assert_eq!(frame(258, b"x"), [0, 0, 0, 1, 2, b'x']);
    assert_eq!(split(&[0, 0, 0, 1]), Err(WireError::TooShort(4)));
    assert_eq!(split(&[]), Err(WireError::TooShort(0)));
    assert_eq!(split(b"{\"a\":1}"), Err(WireError::UnknownMagic(b'{')));
}

#[test]
fn a_header_takes_precedence_and_its_message_indexes_start_the_payload() {
    let header = [&[1][..], &[7; 16]].concat();
    let key = SchemaKey::Guid(Guid([7; 16]));
    assert_eq!(unframe(Some(&header), &[0, 9]), Ok((key, vec![0, 9].into())));
    assert_eq!(unframe(Some(&[&header[..], &[2, 4]].concat()), &[9]), Ok((key, vec![2, 4, 9].into())));
    assert_eq!(unframe(Some(&header[..16]), &frame(1, b"")), Err(WireError::TooShort(16)));
}

#[test]
fn a_guid_must_have_the_form_of_a_uuid() {
    let text = "00112233-4455-6677-8899-aabbccddeeff";
    assert_eq!(text.parse::<Guid>().unwrap().0[..3], [0x00, 0x11, 0x22]);
    for invalid in [&text[1..], &text.replace('-', ""), &text.replace('f', "g"), ""] {
        assert_eq!(invalid.parse::<Guid>(), Err(WireError::InvalidGuid));
    }
}

proptest! {
    #[test]
    fn ids_and_guids_round_trip(id: i32, payload: Vec<u8>, guid: [u8; 16]) {
        let framed = frame(id, &payload);
        prop_assert_eq!(unframe(None, &framed), Ok((SchemaKey::Id(id), payload.into())));
        prop_assert_eq!(Guid(guid).to_string().parse(), Ok(Guid(guid)));
    }
}
