//! Generates `docs/reference/configs.md` from the config tables, and tests that the page is current.

use super::*;

const INTRODUCTION: &str = "\
# Configuration reference

<!-- Generated from broker/model/src/config by `cargo xtask docs`. -->

This page lists every config that Tidemark knows. [Settings](../operate/settings-files.md) describes how to set them, which
defaults differ from Kafka's, and what happens to other names.

| update mode | how the value changes |
|---|---|
| static | with a restart |
| dynamic | also with `tidemark configs`, for one broker or for all brokers |

*max* is the largest value of the type, and – means that the config is unset by default.
";

const TOPIC_INTRODUCTION: &str = "
## Topic configs

Tidemark obeys these configs. All of them are dynamic.

| name | type | default | description |
|---|---|---|---|
";

const BROKER_INTRODUCTION: &str = "
## Broker configs

Tidemark obeys these configs.

| name | type | default | update mode | description |
|---|---|---|---|---|
";

const DEFAULTS_INTRODUCTION: &str = "
## Broker configs that set topic defaults

Tidemark obeys these configs for topics that do not set the topic config. If several of them supply the same
topic config, the first one that is set applies.

| name | type | default | update mode | topic config |
|---|---|---|---|---|
";

const GROUP_INTRODUCTION: &str = "
## Group configs

Tidemark obeys these configs of a group. Broker configs set their defaults and bounds.

| name | type | default | description |
|---|---|---|---|
";

const SUBSCRIPTION_INTRODUCTION: &str = "
## Client metrics configs

These configs form a [subscription](../operate/clients.md#metrics-that-clients-push).

| name | type | default | description |
|---|---|---|---|
";

const IGNORED_INTRODUCTION: &str = "
## Ignored configs

Tidemark validates, stores and describes these configs, but they have no effect. It lacks the feature or has
nothing to tune. The type and the default are in parentheses.

";

fn entries(scope: Scope, effect: Effect) -> impl Iterator<Item = &'static Entry> {
    table(scope).iter().filter(move |entry| entry.effect == effect)
}

fn kind(entry: &Entry) -> String {
    entry.kind.name().to_lowercase()
}

fn default(entry: &Entry) -> String {
    match (entry.kind, entry.default) {
        (_, None) => "–".to_owned(),
        (_, Some("")) => "empty".to_owned(),
        (Kind::Int, Some(text)) if text.parse() == Ok(i32::MAX) => "max".to_owned(),
        (Kind::Long, Some(text)) if text.parse() == Ok(i64::MAX) => "max".to_owned(),
        (Kind::Double, Some(text)) if text.parse() == Ok(f64::MAX) => "max".to_owned(),
        // Separate code spans let a long list wrap.
        (_, Some(text)) => format!("`{}`", text.replace(',', "`, `")),
    }
}

fn update_mode(entry: &Entry) -> &'static str {
    match entry.change {
        Change::Restart => "static",
        Change::PerBroker => "dynamic, for one broker only",
        Change::ClusterWide | Change::Own => "dynamic",
    }
}

/// The limits on the value. Rules on its syntax are part of the description.
fn valid_values(entry: &Entry) -> String {
    match entry.check {
        Check::AtLeast(min) => format!(" At least {min}."),
        Check::Between(min, max) => format!(" From {min} to {max}."),
        Check::Within(min, max) => format!(" From {min} to {max}."),
        Check::GzipLevel => " From 1 to 9, or -1.".to_owned(),
        Check::Limit => " Not 0.".to_owned(),
        Check::OneOf(values) => format!(" One of `{}`.", values.join("`, `")),
        Check::ListOf { of: values @ [_, ..], .. } => format!(" Any of `{}`.", values.join("`, `")),
        Check::Any
        | Check::ListOf { .. }
        | Check::ThrottledReplicas
        | Check::ClientMatch
        | Check::OffsetReset
        | Check::HostCounts => String::new(),
    }
}

/// The first three cells of a table row.
fn row_start(entry: &Entry) -> String {
    format!("| `{}` | {} | {} |", entry.name, kind(entry), default(entry))
}

fn page() -> String {
    let mut page = format!("{INTRODUCTION}{BROKER_INTRODUCTION}");
    let topic_defaults: Vec<(&Entry, &Synonym)> = entries(Scope::Topic, Effect::Obeyed)
        .flat_map(|topic| topic.synonyms.iter().map(move |synonym| (topic, synonym)))
        .collect();
    for entry in entries(Scope::Broker, Effect::Obeyed) {
        if topic_defaults.iter().all(|(_, synonym)| synonym.name != entry.name) {
            let (start, mode) = (row_start(entry), update_mode(entry));
            page += &format!("{start} {mode} | {}{} |\n", documentation(entry), valid_values(entry));
        }
    }
    page += TOPIC_INTRODUCTION;
    for entry in entries(Scope::Topic, Effect::Obeyed) {
        page += &format!("{} {}{} |\n", row_start(entry), documentation(entry), valid_values(entry));
    }
    page += DEFAULTS_INTRODUCTION;
    for (topic, synonym) in topic_defaults {
        let entry = entry::row(Scope::Broker, synonym.name);
        assert_eq!(entry.effect, Effect::Obeyed, "{}", entry.name);
        let unit = match synonym.unit {
            Unit::Same => "",
            Unit::Minutes => ", in minutes",
            Unit::Hours => ", in hours",
        };
        page += &format!("{} {} | `{}`{unit} |\n", row_start(entry), update_mode(entry), topic.name);
    }
    let others = [(GROUP_INTRODUCTION, Scope::Group), (SUBSCRIPTION_INTRODUCTION, Scope::ClientMetrics)];
    for (introduction, scope) in others {
        page += introduction;
        for entry in entries(scope, Effect::Obeyed) {
            page += &format!("{} {} |\n", row_start(entry), documentation(entry));
        }
    }
    page + IGNORED_INTRODUCTION + &ignored_configs()
}

fn ignored_configs() -> String {
    let groups = [
        ("Broker, static", Scope::Broker, false),
        ("Broker, dynamic", Scope::Broker, true),
        ("Topic", Scope::Topic, true),
        ("Group", Scope::Group, true),
    ];
    let mut text = String::new();
    for (title, scope, is_dynamic) in groups {
        let names: Vec<String> = entries(scope, Effect::AcceptedWithoutEffect)
            .filter(|entry| (entry.change != Change::Restart) == is_dynamic)
            .map(|entry| format!("`{}` ({}, {})", entry.name, kind(entry), default(entry)))
            .collect();
        text += &format!("- **{title}:** {}.\n", names.join(", "));
    }
    text
}

#[test]
fn page_lists_every_config() {
    let page = page();
    for scope in [Scope::Broker, Scope::Topic, Scope::Group, Scope::ClientMetrics] {
        for entry in table(scope) {
            let listed = match entry.effect {
                Effect::Obeyed => row_start(entry),
                Effect::AcceptedWithoutEffect => format!(" `{}` (", entry.name),
            };
            assert!(page.contains(&listed), "{scope:?} config {} is not on the page", entry.name);
        }
    }
}

#[test]
#[allow(clippy::disallowed_methods, reason = "reads and writes a page of the manual")]
fn generated_page_of_configs_is_current() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/configs.md");
    if std::env::var_os("TIDEMARK_UPDATE_DOCS").is_some() {
        std::fs::write(path, page()).unwrap();
    }
    assert!(
        std::fs::read_to_string(path).unwrap() == page(),
        "docs/reference/configs.md is stale: run `cargo xtask docs`"
    );
}
