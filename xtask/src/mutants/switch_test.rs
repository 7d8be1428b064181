//! Tests which edits a switch can hold. `shared_build_test.rs` compiles and runs the result.

use super::*;

const SOURCE: &str = r#"
//! Größe: a comment with multi-byte characters and a brace {
const LIMIT: u32 = 7;
struct A { call: fn(u32) -> u32 }
trait T { fn declared(&self); fn provided(&self) -> &str { "}" } }
impl A {
    pub const fn constant() -> u32 { 11 }
    fn first(&self, _: impl Copy) -> u32 { 12 }
    async fn second(&self) -> u32 { 13 }
    fn future(&self) -> impl Future<Output = u32> { let a = 14; async move { a + 15 } }
}
"#;

fn changed(find: &str, replace: &str) -> Result<Vec<(&'static str, String)>, String> {
    let bodies = changed_bodies(SOURCE, &SOURCE.replace(find, replace))?;
    Ok(bodies.into_iter().map(|(range, body)| (&SOURCE[range], body)).collect())
}

#[test]
fn edit_in_a_function_changes_its_body() {
    assert_eq!(changed("12", "0"), Ok(vec![("{ 12 }", "{ 0 }".to_string())]));
    assert_eq!(changed("\"}\"", "\"\""), Ok(vec![("{ \"}\" }", "{ \"\" }".to_string())]));
}

#[test]
fn edit_may_span_functions() {
    let changed =
        changed("12 }\n    async fn second(&self) -> u32 { 13", "1 } async fn second(&self) -> u32 { 2");
    assert_eq!(changed, Ok(vec![("{ 12 }", "{ 1 }".to_string()), ("{ 13 }", "{ 2 }".to_string())]));
}

#[test]
fn function_that_returns_impl_is_switched_in_its_async_block() {
    assert_eq!(changed("15", "0"), Ok(vec![("{ a + 15 }", "{ a + 0 }".to_string())]));
    assert!(changed("14", "0").is_err());
}

#[test]
fn other_edits_are_refused() {
    for (find, replace) in [("7", "8"), ("11", "0"), ("fn first", "fn third"), ("{ 12 }", "{ 12")] {
        assert!(changed(find, replace).is_err(), "{find}");
    }
}
