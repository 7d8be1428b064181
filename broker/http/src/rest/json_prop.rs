//! Compares the cursor and `compact` with serde_json's trees.

use super::*;
use proptest::prelude::*;
use serde_json::Value;

fn value() -> impl Strategy<Value = Value> {
    let text = || "[a \"\\\\/{}\\[\\],:\n\u{e9}\u{1f600}]{0,6}";
    let leaf =
        prop_oneof![Just(Value::Null), any::<i64>().prop_map(Value::from), text().prop_map(Value::from)];
    leaf.prop_recursive(3, 16, 4, move |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
            prop::collection::vec((text(), inner), 0..4).prop_map(|members| members.into_iter().collect()),
        ]
    })
}

/// Reads an object of arrays.
fn walk(text: &str) -> Result<Value, ApiError> {
    let (mut cursor, mut object) = (Cursor::new(text.as_bytes())?, serde_json::Map::new());
    assert!(cursor.enter(b'{')?);
    while let Some(name) = cursor.next_member()? {
        let mut elements = Vec::new();
        let is_array = cursor.enter(b'[')?;
        while is_array && cursor.next_element()? {
            elements.push(cursor.raw()?.map_or(Value::Null, |raw| serde_json::from_str(raw).unwrap()));
        }
        object.insert(name, if is_array { elements.into() } else { Value::Null });
    }
    cursor.finish().map(|()| object.into())
}

proptest! {
    #[test]
    fn compact_text_does_not_depend_on_formatting(value in value()) {
        let pretty = format!("{value:#}").replace('\u{e9}', "\\u00e9");
        prop_assert_eq!(compact(&pretty), value.to_string());
    }

    #[test]
    fn cursor_returns_each_element(elements in prop::collection::vec(value(), 0..4)) {
        let object = serde_json::json!({"a": elements, "b": [], "c": null});
        prop_assert_eq!(walk(&format!("{object:#}")), Ok(object));
    }

    #[test]
    fn cursor_accepts_only_valid_json(middle in r#"(\[|\]|,|:|1|"b"|null| |\{|\}){0,7}"#) {
        let text = format!(r#"{{"a":[{middle}]}}"#);
        if let Ok(walked) = walk(&text) {
            prop_assert_eq!(serde_json::from_str::<Value>(&text).ok(), Some(walked));
        }
    }
}

#[test]
fn compact_keeps_digits_and_lone_surrogates() {
    assert_eq!(
        compact(r#"[ 1.10, 123456789012345678901234, "\ud800" ]"#),
        r#"[1.10,123456789012345678901234,"\ud800"]"#
    );
}

#[test]
fn deeply_nested_value_uses_no_stack() {
    let text = "[".repeat(200_000) + &"]".repeat(200_000);
    assert_eq!(Cursor::new(text.as_bytes()).unwrap().raw(), Ok(Some(&*text)));
}
