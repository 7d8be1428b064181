//! Finds a share group's dead-letter topic (KIP-1191), and the reasons why it would get no dead letters.
//!
//! As in Kafka, a broker accepts any topic in the group's config, and checks it only when it writes.

use super::{Admin, AdminError, ConfigEntry, ConfigResource};
use futures_util::future::BoxFuture;
use model::config::DeadLetterConfig;

/// The group config that names the dead-letter topic.
pub const DEAD_LETTER_TOPIC_CONFIG: &str = "errors.deadletterqueue.topic.name";
const PREFIX_CONFIG: &str = "errors.deadletterqueue.topic.name.prefix";
const AUTO_CREATE_CONFIG: &str = "errors.deadletterqueue.auto.create.topics.enable";
/// The first level of `share.version` with dead letters.
const SHARE_VERSION_MIN: i16 = 2;

impl Admin {
    /// The group's dead-letter topic, if it has one. Needs DescribeConfigs on the group.
    pub fn dead_letter_topic<'a>(
        &'a mut self,
        group: &'a str,
    ) -> BoxFuture<'a, Result<Option<String>, AdminError>> {
        Box::pin(async move {
            let configs = self.describe_configs(&ConfigResource::Group(group.to_owned())).await?;
            Ok(value(&configs, DEAD_LETTER_TOPIC_CONFIG).filter(|topic| !topic.is_empty()).map(str::to_owned))
        })
    }

    /// Each reason why `topic` would get no dead letters, with its remedy. A check is left out if a request
    /// for it fails, for example because the principal may not describe the configs of a broker.
    pub fn dead_letter_problems<'a>(&'a mut self, topic: &'a str) -> BoxFuture<'a, Vec<String>> {
        Box::pin(async move {
            let mut problems = Vec::new();
            let features = self.features().await.unwrap_or_default();
            let level = features.iter().find(|it| it.name == "share.version").map(|it| it.finalized_level);
            if let Some(level) = level.filter(|level| *level < SHARE_VERSION_MIN) {
                problems.push(format!(
                    "share.version is {level}: run `tidemark cluster set-feature share.version {SHARE_VERSION_MIN}`"
                ));
            }
            let broker = self.broker_configs().await.unwrap_or_default();
            if let Some(prefix) = value(&broker, PREFIX_CONFIG).filter(|prefix| !topic.starts_with(prefix)) {
                problems.push(format!("the topic's name does not start with {prefix:?} ({PREFIX_CONFIG})"));
            }
            let enable = DeadLetterConfig::TOPIC_ENABLE;
            match self.describe_configs(&ConfigResource::Topic(topic.to_owned())).await {
                Ok(configs) => {
                    if !is_true(&configs, enable) {
                        problems.push(format!(
                            "the topic is not enabled for them: run `tidemark configs set --topic {topic} {enable}=true`"
                        ));
                    }
                    if value(&configs, "cleanup.policy").is_some_and(|policy| policy.contains("compact")) {
                        problems.push("the topic is compacted, so it rejects those without a key".to_owned());
                    }
                }
                Err(error) if error.is_unknown_topic() && !is_true(&broker, AUTO_CREATE_CONFIG) => {
                    problems.push(format!(
                        "the topic does not exist: run `tidemark topics create {topic} --config {enable}=true`"
                    ))
                }
                Err(error) if error.code() == Some(protocol::ErrorCode::InvalidTopicException) => {
                    problems.push("the topic's name is not valid".to_owned());
                }
                Err(_) => {}
            }
            problems
        })
    }

    /// The configs of one broker that is not fenced.
    async fn broker_configs(&mut self) -> Option<Vec<ConfigEntry>> {
        let broker = self.brokers().await.ok()?.into_iter().find(|broker| !broker.is_fenced)?;
        self.describe_configs(&ConfigResource::Broker(broker.id)).await.ok()
    }
}

fn value<'a>(configs: &'a [ConfigEntry], name: &str) -> Option<&'a str> {
    Some(configs.iter().find(|config| config.name == name)?.value.as_deref()?.trim())
}

fn is_true(configs: &[ConfigEntry], name: &str) -> bool {
    value(configs, name).is_some_and(|text| text.eq_ignore_ascii_case("true"))
}
