//! Tests when the metrics report that tiered storage fails, since operators alert on them.

use super::delete_topic;
use super::fixture::{Tiered, run, run_with};
use ::runtime::store::ObjectKey;

const FAILING: &str = "tidemark_remote_store_failing";

async fn total(tiered: &Tiered, series: &str) -> u64 {
    tiered.cluster.sum(&[0, 1, 2], series).await.unwrap()
}

#[test]
fn restart_with_a_working_store_counts_no_failed_job() {
    run(100, |mut tiered| async move {
        tiered.write(21).await;
        tiered.offloaded().await;
        tiered.restart(2, false);
        tiered.all_in_sync().await;
        assert_eq!(tiered.cluster.sum(&[2], "tidemark_remote_failed_jobs_total").await, Some(0));
    });
}

#[test]
fn failure_ends_when_its_topic_is_deleted() {
    run_with(101, &[], &[("local.retention.bytes", "-1")], |mut tiered| async move {
        tiered.write(11).await;
        tiered.copied(2).await;
        // Without this limit, the leader would replace the lost copy.
        tiered.cluster.configure(&[(super::limits::COPY_RATE, "1")]).await;
        tiered.write(5).await;
        tiered.copied(3).await;
        tiered.bucket.set_object(&ObjectKey::new(&tiered.objects(".log")[0]).unwrap(), None);
        tiered.configure(&[("local.retention.bytes", "1")]).await;
        tiered.cluster.seconds(30).await;
        assert!(total(&tiered, FAILING).await > 0);
        delete_topic(&tiered).await;
        tiered.cluster.seconds(10).await;
        assert_eq!(total(&tiered, FAILING).await, 0);
    });
}

#[test]
fn leader_reports_offsets_in_neither_tier_without_a_consumer() {
    run(102, |mut tiered| async move {
        tiered.write(21).await;
        tiered.offloaded().await;
        assert_eq!(total(&tiered, FAILING).await, 0);
        tiered.restart_without(|_, path| path.to_string_lossy().starts_with("__remote_log_metadata-")).await;
        tiered.cluster.seconds(60).await;
        assert_eq!(tiered.cluster.sum(&[tiered.cluster.leader().await.0], FAILING).await, Some(1));
    });
}
