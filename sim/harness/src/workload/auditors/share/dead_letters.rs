//! Creates and reads the share group's dead-letter topic.

use super::super::{Client, Session, call};
use super::{GROUP, admin, topics};
use crate::workload::topic_admin;
use protocol::messages::update_features::{FeatureUpdateKey, UpdateFeaturesRequest};
use records::batch::records;
use sim_checkers::checkers::share::{DEAD_LETTER_PARTITIONS, Observed};
use sim_scenario::scenario::TopicSpec;
use sim_scenario::scenario::settings::DeadLetters;

pub(crate) const DEAD_LETTER_TOPIC: &str = "dlq.share-workers";

/// A batch has room for only a few dead letters. No clock jump rejects or deletes one.
const TOPIC_CONFIGS: [(&str, &str); 5] = [
    ("errors.deadletterqueue.group.enable", "true"),
    ("max.message.bytes", "4000"),
    ("message.timestamp.after.max.ms", "9223372036854775807"),
    ("retention.ms", "-1"),
    ("retention.bytes", "-1"),
];

/// Gives the group its dead-letter topic, if the run has one. Returns `None` on any error.
pub(super) async fn configure(client: &mut Client, session: &mut Session) -> Option<()> {
    let mode = client.settings().share_dead_letters;
    if mode == DeadLetters::None {
        return Some(());
    }
    let update =
        FeatureUpdateKey { feature: "share.version".into(), max_version_level: 2, ..Default::default() };
    let request = UpdateFeaturesRequest { feature_updates: vec![update], ..Default::default() };
    let response = call(client, session, 0, &request).await?;
    (response.error_code == 0 && response.results.iter().all(|it| it.error_code == 0)).then_some(())?;
    let configs = [
        ("errors.deadletterqueue.topic.name", DEAD_LETTER_TOPIC),
        ("errors.deadletterqueue.copy.record.enable", &(mode == DeadLetters::Copies).to_string()),
    ];
    admin::alter_configs(client, session, GROUP.id(), configs).await?;
    let spec = TopicSpec {
        name: DEAD_LETTER_TOPIC.into(),
        partitions: DEAD_LETTER_PARTITIONS,
        configs: TOPIC_CONFIGS.map(|(name, value)| (name.into(), value.into())).into(),
        ..GROUP.topic_specs(client.brokers()).pop()?
    };
    topic_admin::ensure_created(client, &spec).await
}

/// Reads the whole topic. Returns `None` on any error.
pub(super) async fn read(client: &mut Client, mode: DeadLetters) -> Option<Observed> {
    let mut letters = Vec::new();
    for index in 0..DEAD_LETTER_PARTITIONS {
        let (batches, _) = topics::read_batches(client, &(DEAD_LETTER_TOPIC.into(), index)).await?;
        for record in batches.iter().flat_map(records) {
            letters.push((index, record.ok()?));
        }
    }
    Some(Observed::DeadLetters { have_copies: mode == DeadLetters::Copies, letters })
}
