//! Tests that `TIDEMARK_LOG` changes only the targets it names, and that levels can be changed at run time.

use super::*;

#[test]
fn filter_defaults_to_info() {
    let parsed = |wanted| levels(wanted).to_string();
    assert_eq!(parsed(""), "info");
    assert_eq!(parsed("debug"), "debug");
    assert_eq!(parsed("off"), "off");
    assert_eq!(parsed("tidemark_server=trace"), "tidemark_server=trace,info");
    assert_eq!(parsed("warn, tidemark_server=trace"), "tidemark_server=trace,warn");
    // An unknown crate, and an unknown level.
    assert_eq!(parsed("server=trace"), "server=trace,info");
    assert_eq!(parsed("tidemark_server=tarce"), "info");
}

#[test]
fn ineffective_directives_are_detected() {
    for wanted in ["", "OFF", "warn, tidemark_server::shard=trace", "tidemark_server", "tidemark=5"] {
        assert_eq!(ineffective_directives(wanted), [""; 0], "{wanted}");
    }
    let mistyped = ["debgu", "tidemark_server=tarce", "server=trace", "6"];
    assert_eq!(ineffective_directives(&format!("info,{}", mistyped.join(", "))), mistyped);
}

#[test]
fn logger_has_the_level_of_its_longest_matching_prefix() {
    let shard = "tidemark_server::shard";
    let before = levels("tidemark_server=warn");
    assert_eq!(["", shard].map(|name| level(&before, name)), [LogLevel::Info, LogLevel::Warn]);
    let more = changed(&before, &[(shard, Some(LogLevel::Trace)), ("", Some(LogLevel::Fatal))]);
    let loggers = ["", "tidemark_server::metadata", "tidemark_server::shard::open"];
    assert_eq!(loggers.map(|name| level(&more, name)), [LogLevel::Fatal, LogLevel::Warn, LogLevel::Trace]);
    let less = changed(&more, &[(shard, None), ("tidemark_server", None), ("", None)]);
    assert_eq!(
        loggers.map(|name| level(&less, name)),
        [LogLevel::Fatal; 3],
        "the root logger always has a level"
    );
    assert_eq!(less.to_string(), "off");
}

#[test]
fn client_text_in_a_message_or_a_field_stays_on_one_line() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let format = tracing_subscriber::fmt().fmt_fields(escaped_fields()).with_ansi(false);
    let subscriber = format.with_writer(file.reopen().unwrap()).finish();
    let group = "g\n\x1b[2J";
    tracing::subscriber::with_default(subscriber, || tracing::warn!(%group, id = group, "lost {group}"));
    let log = std::fs::read_to_string(file).unwrap();
    let expected = r#"lost g\n\u{1b}[2J group=g\n\u{1b}[2J id="g\n\u{1b}[2J""#;
    assert!(log.trim_end().ends_with(expected) && log.lines().count() == 1, "{log}");
}
