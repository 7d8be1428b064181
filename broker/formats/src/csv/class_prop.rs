//! The shortcut for plain numbers agrees with the general parser.

use super::{Class, of_number, of_plain_number};
use crate::json::syntax;
use proptest::prelude::*;

proptest! {
    #[test]
    fn a_plain_number_is_json_and_has_the_class_of_any_number(text in "-?[012]{0,5}(\\.[01]{0,4})?") {
        let plain = of_plain_number(text.as_bytes());
        prop_assert_eq!(plain.is_some(), syntax::is_number(&text));
        if plain.is_some() {
            prop_assert_eq!(plain, of_number(&text, None).map(|class| class | Class::JSON));
        }
    }
}
