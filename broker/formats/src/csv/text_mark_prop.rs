//! The reader removes exactly the apostrophes that the writer adds.

use super::{mark, unmark};
use proptest::prelude::*;

proptest! {
    #[test]
    fn marked_text_is_read_back(text in "'{0,4}[-=5a ']{0,3}'{0,3}") {
        let cell = mark(&text);
        prop_assert_eq!(unmark(&cell).unwrap_or(&cell), &text);
    }

    #[test]
    fn cell_in_single_quotes_is_not_marked(cell in "'([-=5a ][-=5a ']{0,4})?'") {
        prop_assert_eq!(unmark(&cell), None);
    }
}
