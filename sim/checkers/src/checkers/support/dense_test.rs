//! Tests inserts and lookups in the paged maps.

use super::*;

#[test]
fn each_key_has_its_own_entry() {
    let mut dense: Dense<u64> = Dense::default();
    let numbers = [0, 1, 63, 64, 1000, u64::MAX];
    for number in numbers {
        assert_eq!(dense.get(number), None);
        dense.insert(number, number);
    }
    for number in numbers {
        assert_eq!(dense.get(number), Some(&number));
        dense.insert(number, 0);
        assert_eq!(dense.get(number), Some(&0));
    }
    assert_eq!(dense.get(2), None);
    assert_eq!(dense.get(65), None);
}

#[test]
fn producers_have_separate_entries() {
    let mut map = ByValue::default();
    map.insert(Value { client: 1, counter: 7 }, "one");
    map.insert(Value { client: 2, counter: 7 }, "two");
    map.insert(Value { client: 1, counter: 7 }, "another");
    assert_eq!(map.get(Value { client: 1, counter: 7 }), Some(&"another"));
    assert_eq!(map.get(Value { client: 2, counter: 7 }), Some(&"two"));
    assert_eq!(map.get(Value { client: 2, counter: 8 }), None);
    assert_eq!(map.get(Value { client: 3, counter: 7 }), None);
}
