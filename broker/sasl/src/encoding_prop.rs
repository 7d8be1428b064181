//! Properties of the text encodings.

use super::*;
use proptest::prelude::*;

proptest! {
    #[test]
    fn base64_round_trips_with_and_without_padding(bytes: Vec<u8>) {
        let text = base64(&bytes);
        prop_assert_eq!(from_base64(text.trim_end_matches('=')), Some(bytes.clone()));
        prop_assert_eq!(from_base64(&text), Some(bytes));
    }

    #[test]
    fn random_text_is_the_number_in_base_36(number: u128) {
        let mut random = [0; 32];
        random[1..17].copy_from_slice(&number.to_be_bytes());
        prop_assert_eq!(u128::from_str_radix(&random_text(&random), 36), Ok(number));
    }
}
