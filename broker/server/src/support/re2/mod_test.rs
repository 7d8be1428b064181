//! Tests the forms in which RE2/J differs from regex-lite. The expected results are those of RE2/J 1.8.

use super::*;

#[test]
fn expressions_have_the_meaning_that_re2_gives_them() {
    for (regex, matched, unmatched) in [
        (r"orders[\w-.]+", "orders.eu-1", "orders"),
        (r"[\d-z]", "-", "a"),
        (r"[a-c-e]", "-", "d"),
        (r"[--0]", ".", "a"),
        (r"[a&&b]", "b", "c"),
        (r"[a~~b]", "a", "c"),
        (r"[[a]b]?", "ab", "b"),
        (r"[]a]", "a", "b"),
        (r"[^\W_]", "a", "_"),
        (r"[[:^alpha:]x]", "1", "a"),
        (r"[^\s\S]|a", "a", "b"),
        (r"a|{b}|c{,2}|d{01}|e{1", "a", "d"),
        (r"a\b{2}", "a", "aa"),
        (r"\<a\>|\_", "_", "a"),
        (r"\141\55\x2e\x{30}", "a-.0", "a"),
        (r"[\x{d800}-\x{dfff}a]", "a", "b"),
        (r"a(?i)*b", "aaB", "Ab"),
        (r"(a(?i)b|c)d", "Cd", "cD"),
        (r"(?ii)(?)[^a]", "b", "A"),
        (r"(?P<1st>a)(?<b>b)", "ab", "a"),
        (r"\Qab\E*", "abb", "abab"),
        (r"\pL\p{Nd}\P{Lu}\p{^Greek}[\p{Pd}]", "a1bc-", "a1Bc-"),
    ] {
        let compiled = compile(regex, Subject::TopicName, 1 << 20).unwrap();
        assert!(compiled.is_match(matched) && !compiled.is_match(unmatched), "{regex}");
    }
}

#[test]
fn expressions_that_re2_rejects_are_rejected() {
    let regexes = r"a** a++ a{2}{3} *a (|+) a{1001} a{2,1} (?x)a (?i-) (?<a>)(?<a>) \u0061 \8 \1 \x+1 \C [\b]
        [a-\d] [b-a] [[:foo:]] \p{Foo} \p (a [a";
    for regex in regexes.split_whitespace() {
        assert!(compile(regex, Subject::TopicName, 1 << 20).is_err(), "{regex}");
    }
}

#[test]
fn unicode_class_is_rejected_unless_the_subject_is_a_topic_name() {
    assert!(compile(r"\pL", Subject::Text, 1 << 20).is_err());
    assert!(compile(r"[ä-ü]\W.", Subject::Text, 1 << 20).unwrap().is_match("öß€"));
}

#[test]
fn translation_stops_at_the_size_limit() {
    let result = compile(&r"\W".repeat(1 << 19), Subject::Text, 1 << 20);
    assert_eq!(result.unwrap_err(), "it is too large");
}
