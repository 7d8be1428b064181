//! The configs with a listener's prefix in a DescribeConfigs response. Passwords are null.

use model::config::{Change, Kind, Layers, ListenerConfig, Source, documentation};
use protocol::messages::describe_configs::{DescribeConfigsResourceResult, DescribeConfigsSynonym};

/// The prefixed configs that `layers` set. The synonyms of each continue with the config without the prefix.
pub(super) fn results(
    layers: &Layers<'_>,
    with_synonyms: bool,
    with_documentation: bool,
) -> impl Iterator<Item = DescribeConfigsResourceResult> {
    layers.listener_entries().into_iter().map(move |ListenerConfig { name, entry, values }| {
        let is_sensitive = entry.kind == Kind::Password;
        let synonym = |name: &str, value: Option<String>, source: Source| DescribeConfigsSynonym {
            name: name.to_owned(),
            value: value.filter(|_| !is_sensitive),
            source: source.code(),
        };
        let own = values.iter().map(|(value, source)| synonym(&name, value.clone(), *source));
        let general =
            layers.synonyms(entry).into_iter().map(|it| synonym(it.name, Some(it.value), it.source));
        let (value, source) = &values[0];
        DescribeConfigsResourceResult {
            name: name.to_string(),
            value: value.as_deref().map(|text| entry.described(text)),
            read_only: entry.change == Change::Restart,
            config_source: source.code(),
            is_sensitive,
            synonyms: own.chain(general).filter(|_| with_synonyms).collect(),
            config_type: entry.kind.code(),
            documentation: with_documentation.then(|| documentation(entry)),
        }
    })
}
