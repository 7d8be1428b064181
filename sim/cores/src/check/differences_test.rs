//! Tests the description of the differences between two values.

use super::*;

#[derive(Debug, PartialEq)]
struct Group {
    name: &'static str,
    epochs: Option<(i32, i32)>,
    members: Vec<u8>,
}

#[test]
fn failed_check_shows_only_the_fields_that_differ() {
    let state = |epoch, members| {
        BTreeMap::from([("g: 1", Group { name: "a\", {é", epochs: Some((0, epoch)), members })])
    };
    let check = || {
        ensure_eq!(state(1, vec![1, 2, 3, 4]), state(2, vec![1, 3, 4]), "the replay differs");
        Ok(())
    };
    let expected = r#"the replay differs
  value["g: 1"].epochs.1: 1 != 2
  value["g: 1"].members[1]: 2 != (absent)"#;
    assert_eq!(check().unwrap_err().message, expected);
}

#[test]
fn sets_variants_ranges_and_long_values_are_described() {
    assert_eq!(describe(&BTreeSet::from([2]), &BTreeSet::from([1, 2])), "  value[1]: (absent) != (present)");
    assert_eq!(describe(&Some(1), &None::<u8>), "  value: Some(1) != None");
    assert_eq!(describe(&((1,)..(2,)), &((1,)..(3,))), "  value: (1,)..(2,) != (1,)..(3,)");
    assert!(describe(&[0; 10], &[1; 10]).ends_with("value[7]: 0 != 1\n  and 2 more"));
    assert!(describe(&"é".repeat(500), &"").ends_with("é… != \"\""));
    assert!(describe(&f64::NAN, &f64::NAN).ends_with("hides"));
}
