//! Tests of the audit log's rate limit and of its escaping.

use super::*;
use std::sync::Arc;

fn action<'a>(principal: &'a str, resource_name: &'a str) -> Action<'a> {
    Action {
        principal,
        address: IpAddr::from([10, 0, 0, 7]),
        api: ApiKey::Fetch,
        operation: AclOperation::Read,
        resource_type: ResourceType::Topic,
        resource_name,
        rule: &"no ACL allows it",
    }
}

#[test]
fn flood_is_cut_off_and_the_next_window_reports_the_suppressed_lines() {
    let (limit, start) = (RateLimit::default(), Instant(5));
    let admitted: Vec<u64> = (0..1000).filter_map(|_| limit.admit(start)).collect();
    assert_eq!(admitted, [0; LINES_MAX as usize]);
    assert_eq!(limit.admit(start + WINDOW), Some(1000 - LINES_MAX));
    assert_eq!(limit.admit(start + WINDOW), Some(0));
    assert_eq!(limit.admit(start + WINDOW + WINDOW), Some(0));
}

#[test]
fn flood_of_one_principal_is_counted_and_does_not_suppress_another() {
    let events = Arc::new(Counter::default());
    let counted = events.clone();
    let audit = Audit::new(|| Instant(5), move |_| counted.add(1));
    (0..1000).for_each(|_| audit.denied(&action("User:mallory", "a")));
    assert_eq!(events.get(), 1000);
    assert_eq!(limit_of(&audit.denials, b"User:mallory").admit(Instant(5)), None);
    assert_eq!(limit_of(&audit.denials, b"User:alice").admit(Instant(5)), Some(0));
}

#[test]
fn line_names_the_client_the_resource_and_the_rule_with_escapes() {
    assert_eq!(
        action("User:a\"b", "x\ny").to_string(),
        r#"principal="User:a\"b" address=10.0.0.7 api=Fetch operation=READ resource=TOPIC:"x\ny" rule="no ACL allows it""#
    );
}

#[test]
fn long_text_is_truncated() {
    let shown = Quoted(&"é".repeat(30_000)).to_string();
    assert_eq!(shown, format!("\"{}\"...", "é".repeat(FIELD_CHARS_MAX)));
}
