//! Tests settings and defaults that do not fit tiered storage.

use super::fixture::run;
use crate::kafka_files;

#[test]
fn directory_with_an_escape_or_an_option_stops_the_start() {
    kafka_files::run(0, |fixture| async move {
        let url = "tidemark.remote.storage.url";
        for (settings, expected) in [
            (&[(url, "file:///my%20archive")][..], "not percent-decoded"),
            (&[(url, "file:///archive"), ("tidemark.remote.storage.region", "r")], "no option region"),
        ] {
            let error = fixture.start(settings).await.unwrap().unwrap_err();
            fixture.node.ended().await;
            assert!(error.contains(expected), "{error}");
        }
    });
}

/// The records have no keys, which a compacted topic would reject.
#[test]
fn default_of_compaction_does_not_apply_to_a_tiered_topic() {
    run(90, |mut tiered| async move {
        tiered.write(6).await;
        tiered.cluster.configure(&[("log.cleanup.policy", "compact")]).await;
        tiered.write(20).await;
        tiered.offloaded().await;
        tiered.check_all().await;
    });
}
