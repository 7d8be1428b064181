//! Tests of principal mapping rules.

use super::*;

/// Each line has rules, a distinguished name, and the result of Kafka 4.3.0's `SslPrincipalMapper`.
const KAFKA: &str = include_str!("../testdata/mapping.tsv");

#[test]
fn results_are_kafkas() {
    for line in KAFKA.lines() {
        let [rules, name, expected] = line.split('\t').collect::<Vec<_>>()[..] else { panic!("{line}") };
        let result = PrincipalMapper::parse(rules).map(|mapper| mapper.map(name));
        let text = result.as_ref().map_or("(invalid)", |user| user.as_deref().unwrap_or("(no rule)"));
        assert_eq!(text, expected, "{rules}: {result:?}");
    }
}

#[test]
fn syntax_that_would_match_differently_is_rejected() {
    for (pattern, problem) in [
        ("CN=(?!admin).*", "look-around"),
        (r"(a)\1", "backreferences"),
        (r"\p{L}+", "Unicode"),
        ("[a-z&&[^x]]", "nested"),
        ("[[:alpha:]]", "nested"),
        ("a*+a", "possessive"),
        ("a{1,2}+a", "possessive"),
        ("(?U).*", "flag"),
        ("(?iu).*", "flag"),
        (r"\bx", r"\b"),
        (r"\Qa\E", "escape"),
        ("(a{1000}){1000}", "size limit"),
    ] {
        let error = PrincipalMapper::parse(&format!("DEFAULT,RULE:{pattern}/x/")).unwrap_err().to_string();
        assert!(error.starts_with("rule 2 of") && error.contains(problem), "{pattern}: {error}");
    }
}

#[test]
fn dot_does_not_match_a_line_terminator() {
    let mapper = PrincipalMapper::parse("RULE:^CN=(.*)$/$1/").unwrap();
    for name in ["CN=admin\n", "CN=a\rb", "CN=a\u{2028}"] {
        assert_eq!(mapper.map(name), None);
    }
}

#[test]
fn limits_reject() {
    assert_eq!(PrincipalMapper::default().map(&"a".repeat(NAME_BYTES_MAX + 1)), None);
    assert_eq!(PrincipalMapper::parse(&"DEFAULT,".repeat(RULES_MAX + 1)).unwrap_err().number, RULES_MAX + 1);
}
