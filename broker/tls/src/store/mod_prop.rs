//! Properties of the parsers for stores and names, on corrupted input.

use crate::fixtures::{file, try_acceptor};
use crate::{der, name};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};

proptest! {
    /// Without its password a JKS store has no integrity check, so the corruption reaches every parser.
    #[test]
    fn a_corrupt_keystore_loads_or_gives_an_error_that_names_it(
        store in select(vec!["v1.jks", "sec1.pem", "ed25519.pem"]),
        changes in vec((any::<Index>(), prop_oneof![any::<u8>(), Just(0xff), Just(b'A')]), 1..4),
    ) {
        let mut bytes = file(store).to_vec();
        for (index, byte) in changes {
            *index.get_mut(&mut bytes) = byte;
        }
        if let Err(error) = try_acceptor("keystore.location=other;keystore.password=;key.password=key-sécret", &bytes) {
            prop_assert!(error.to_string().starts_with("ssl.keystore.location (other): "));
        }
    }

    #[test]
    fn an_encoded_element_is_read_back(length in prop_oneof![0..300usize, 65_530..65_540usize]) {
        let contents = vec![7; length];
        let encoded = der::encode(der::OCTET_STRING, &[&contents]);
        prop_assert_eq!(der::nth(&encoded, 0), Some(&contents[..]));
        prop_assert_eq!(der::nth(&encoded[..encoded.len() - 1], 0), None);
    }

    /// A common name cannot pose as another one, or as several attributes.
    #[test]
    fn different_common_names_give_different_principals(a in "[a0 ,=#+\\\\\\x00]{0,4}", b in "[a0 ,=#+\\\\\\x00]{0,4}") {
        let principal = |text: &str| {
            let pair = der::encode(der::SEQUENCE, &[&[der::OID, 3, 85, 4, 3], &der::encode(0x0c, &[text.as_bytes()])]);
            name::rfc2253(&der::encode(der::SEQUENCE, &[&der::encode(0x31, &[&pair])])).unwrap()
        };
        prop_assert_eq!(principal(&a) == principal(&b), a == b);
        let unescaped = principal(&a).replace("\\\\", "").replace("\\,", "").replace("\\+", "");
        prop_assert!(!unescaped.contains([',', '+']));
    }
}
