//! Tests the rate limits.

use super::fixture::run;
use ::runtime::Runtime;
use model::time::Duration;

pub(super) const COPY_RATE: &str = "remote.log.manager.copy.max.bytes.per.second";
const FETCH_RATE: &str = "remote.log.manager.fetch.max.bytes.per.second";

/// A segment has almost 5,000 bytes.
#[test]
fn copies_keep_to_their_rate_and_reach_it() {
    run(30, |mut tiered| async move {
        let copied = |tiered: &super::Tiered| tiered.objects(".rsm-manifest").len();
        tiered.cluster.configure(&[(COPY_RATE, "1")]).await;
        tiered.write(251).await;
        tiered.copied(1).await;
        for (rate, seconds, expected) in [("1000", 20, 4..=5), ("15000", 10, 28..=32)] {
            tiered.cluster.configure(&[(COPY_RATE, rate)]).await;
            tiered.cluster.seconds(1).await;
            let before = copied(&tiered);
            tiered.cluster.seconds(seconds).await;
            let count = copied(&tiered) - before;
            assert!(expected.contains(&count), "{count} segments in {seconds} s at {rate} bytes per second");
        }
        tiered.offloaded().await;
        tiered.check_all().await;
    });
}

/// The store has almost 40,000 bytes.
#[test]
fn remote_fetches_keep_to_their_rate_and_local_ones_have_none() {
    run(31, |mut tiered| async move {
        tiered.write(42).await;
        tiered.copied(8).await;
        tiered.cluster.configure(&[(FETCH_RATE, "2000")]).await;
        tiered.cluster.seconds(2).await;
        let (leader, client) = (tiered.cluster.leader().await.0, &tiered.cluster.client);
        for (from, seconds) in [(0, 17..22), (40, 0..1)] {
            let began = client.now();
            assert_eq!(tiered.read(leader, from).await, tiered.committed[from as usize..]);
            let took = client.now().since(began);
            assert!(seconds.contains(&took.as_secs()), "{took:?} from offset {from}");
        }
        tiered.cluster.configure(&[(FETCH_RATE, "1000000")]).await;
        tiered.cluster.seconds(2).await;
        let began = client.now();
        tiered.read(leader, 0).await;
        assert!(client.now().since(began) < Duration::from_secs(2));
    });
}
