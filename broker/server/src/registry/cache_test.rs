//! Tests the cache's size limit, and that it serves no entry from before a delete.

use super::*;

const FIRST: Generation = Generation { load: 7, changes: 0 };
const SECOND: Generation = Generation { load: 7, changes: 1 };

fn at(ms: u64) -> Instant {
    Instant(0) + Duration::from_millis(ms)
}

fn key(id: i32) -> CacheKey {
    CacheKey::Schema(SchemaKey::Id(id))
}

fn insert(cache: &mut Cache, generation: Generation, id: i32, text: &str) -> Arc<CachedSchema> {
    let resolved = Resolved {
        id,
        guid: String::new(),
        version: None,
        schema_type: "AVRO".to_owned(),
        text: text.to_owned(),
        dependencies: Vec::new(),
        subjects: Vec::new(),
        live_subjects: Vec::new(),
    };
    cache.insert_schema(generation, key(id), resolved, Vec::new())
}

fn cache_with_one_entry() -> Cache {
    let mut cache = Cache::default();
    cache.observe(FIRST, at(0), at(1));
    insert(&mut cache, FIRST, 1, "a");
    cache
}

#[test]
fn entry_needs_a_recent_confirmation() {
    let mut cache = cache_with_one_entry();
    assert!(matches!(cache.get(&key(1), at(1000)), Lookup::Hit(_)));
    assert!(matches!(cache.get(&key(1), at(1001)), Lookup::Unconfirmed));
    cache.observe(FIRST, at(1002), at(1003));
    assert!(matches!(cache.get(&key(1), at(1001)), Lookup::Hit(_)));
}

#[test]
fn late_response_from_before_a_delete_is_not_stored() {
    let mut cache = cache_with_one_entry();
    cache.observe(SECOND, at(10), at(20));
    assert!(matches!(cache.get(&key(1), at(21)), Lookup::Miss));
    cache.observe(FIRST, at(5), at(30));
    insert(&mut cache, FIRST, 1, "a");
    assert!(matches!(cache.get(&key(1), at(31)), Lookup::Miss));
}

#[test]
fn parsed_form_is_kept_only_for_an_equal_schema() {
    let mut cache = cache_with_one_entry();
    let [first, same, other] = ["a", "a", "b"].map(|text| insert(&mut cache, FIRST, 1, text));
    assert!(Arc::ptr_eq(&first.parsed, &same.parsed));
    assert!(!Arc::ptr_eq(&first.parsed, &other.parsed));
}

#[test]
fn full_cache_keeps_the_entry_that_is_in_use() {
    let (mut cache, text) = (cache_with_one_entry(), "x".repeat(100_000));
    for id in 2..200 {
        insert(&mut cache, FIRST, id, &text);
        assert!(matches!(cache.get(&key(1), at(2)), Lookup::Hit(_)));
        assert!(cache.bytes() <= CACHE_BYTES_MAX);
    }
    assert!(matches!(cache.get(&key(2), at(2)), Lookup::Miss));
}
