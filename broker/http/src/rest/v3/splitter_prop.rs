//! Checks that the objects of a stream do not depend on the size of its pieces.

use super::*;
use proptest::prelude::*;
use serde_json::json;

proptest! {
    #[test]
    fn pieces_of_any_size_give_the_same_objects(
        texts in prop::collection::vec(r#"[{}"\\a]{0,5}"#, 0..5),
        separator in "[ \r\n]{0,2}",
        size in 1..20usize,
    ) {
        let objects: Vec<String> = texts.iter().map(|text| json!({"a": [{text: text}]}).to_string()).collect();
        let (mut splitter, mut found) = (Splitter::new(100), Vec::new());
        for piece in (objects.join(&separator) + &separator).as_bytes().chunks(size) {
            splitter.push(piece);
            found.extend(std::iter::from_fn(|| splitter.next_object().unwrap()));
        }
        prop_assert_eq!(found, objects);
        prop_assert_eq!(splitter.pending_bytes(), 0);
    }
}

#[test]
fn other_value_and_large_object_end_the_stream() {
    for (text, code) in [("{} []", 400), (r#"{}{"a":"12345"#, 413)] {
        let mut splitter = Splitter::new(8);
        splitter.push(text.as_bytes());
        assert_eq!(splitter.next_object(), Ok(Some("{}".into())));
        assert_eq!(splitter.next_object().unwrap_err().error_code, code);
    }
}
