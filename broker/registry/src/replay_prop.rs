//! No content of the topic makes the registry panic, or lose track of its versions.

use crate::fixture::*;
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::json;

fn foreign_record() -> impl Strategy<Value = (String, String)> {
    let keytype = select(
        &[
            "SCHEMA",
            "SCHEMA",
            "SCHEMA",
            "CONFIG",
            "MODE",
            "DELETE_SUBJECT",
            "CLEAR_SUBJECT",
            "NOOP",
            "CONTEXT",
        ][..],
    );
    let subject = || select(&["s", "t", ":.c:s", ":.:s", "", ":.", ":*:"][..]);
    let number = || select(&[1, 1, 2, 2, 0, -1, i32::MAX, i32::MIN][..]);
    let key = (keytype, subject(), number(), prop::option::weighted(0.1, 0..30i64), number()).prop_map(
        |(keytype, subject, version, seq, id)| {
            json!({"keytype": keytype, "subject": subject, "version": version, "seq": seq, "reservedId": id})
                .to_string()
        },
    );
    let value = (number(), number(), subject(), any::<bool>(), any::<bool>()).prop_map(|(id, version, subject, deleted, refers)| {
        let schema = if refers { using("U", "R", subject, version) } else { record("A") };
        with(schema, json!({"id": id, "version": version, "deleted": deleted, "mode": "READWRITE", "alias": subject})).to_string()
    });
    let cut = (value.clone(), 0..100usize).prop_map(|(value, length)| value[..length].to_owned());
    (key, prop_oneof![6 => value, 2 => Just("null".to_owned()), 1 => cut])
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn requests_work_after_any_records(records in prop::collection::vec(foreign_record(), 1..20)) {
        let mut f = Fixture::default();
        for (key, value) in &records {
            let _ = f.adopt(key, value);
        }
        for subject in ["s", "t", ":.c:s"] {
            if let Ok((id, _)) = f.register(subject, record("Ab")) {
                prop_assert_eq!(&f.by_id(id, Some(subject)).unwrap().schema, &record("Ab")["schema"]);
            }
            let _ = f.send(crate::Request::Resolve(crate::Selector::Id { id: 1, subject: Some(subject.into()) }));
            let _ = (f.delete_version(subject, 1, false), f.delete(subject, false), f.delete(subject, true));
        }
        let count = f.registry.covered("").count();
        prop_assert_eq!((f.registry.schema_count(), f.load().schema_count()), (count, count));
    }
}
