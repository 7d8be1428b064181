//! Tests transfers on the simulator's bucket and disk, with their faults.

use crate::segments_test::{Sample, open, partition, round_trip};
use model::limits::limits;
use remote::{RemoteError, RemoteStore, connect};
use runtime::conformance;
use runtime::store::ObjectKey;
use sim_runtime::bucket::BucketParams;
use sim_runtime::runtime::{SimRuntime, World, WorldParams, run_seed};
use std::time::Duration;
use tiering::TopicPartition;

const BUCKET: &str = "s3://b/p";
const DIRECTORY: &str = "file:///archive";

fn run<Fut: Future<Output = ()>>(seed: u64, test: impl FnOnce(World, SimRuntime) -> Fut + Send + 'static) {
    let main = move |world: World| async move {
        world.bucket("b");
        world.node("n").add_disk("/archive");
        let rt = world.node("n").boot_idle();
        test(world, rt).await;
    };
    run_seed(seed, WorldParams::default(), main).unwrap_or_else(|failure| panic!("seed {seed}: {failure}"));
}

#[test]
fn directory_passes_the_conformance_suite() {
    run(1, |_, rt| async move {
        conformance::store::all(&*connect(&rt, &DIRECTORY.parse().unwrap(), &[]).await.unwrap()).await;
    });
}

#[test]
fn segments_make_a_round_trip_and_the_first_cluster_owns_the_store() {
    for url in [BUCKET, DIRECTORY] {
        run(1, move |_, rt| async move {
            round_trip(&open(&rt, (url, &[]), "first").await.unwrap()).await;
            assert!(open(&rt, (url, &[]), "first").await.is_ok());
            let refused = open(&rt, (url, &[]), "second").await.err().unwrap();
            assert_eq!(refused, RemoteError::OtherCluster { url: url.to_owned(), owner: "first".to_owned() });
        });
    }
}

#[test]
fn upload_to_a_directory_survives_a_power_loss() {
    for seed in 0..10 {
        run(seed, |world, rt| async move {
            let mut sample = Sample::new(2);
            sample.upload(&open(&rt, (DIRECTORY, &[]), "c").await.unwrap()).await.unwrap();
            world.node("n").power_loss();
            let store = open(&world.node("n").boot_idle(), (DIRECTORY, &[]), "c").await.unwrap();
            sample.read_back(&store).await.unwrap();
        });
    }
}

#[test]
fn faults_of_the_bucket_never_give_wrong_bytes() {
    for seed in 0..6 {
        run(seed, |world, rt| async move {
            let (store, mut sample, ppm) =
                (open(&rt, (BUCKET, &[]), "c").await.unwrap(), Sample::new(90), 150_000);
            world.bucket("b").set_params(BucketParams {
                slow_ppm: ppm,
                unavailable_ppm: ppm,
                lost_response_ppm: ppm,
                late_ppm: ppm,
                short_read_ppm: ppm,
                corrupt_read_ppm: 3 * ppm,
                ..BucketParams::default()
            });
            while sample.upload(&store).await.is_err() {}
            world.sleep(Duration::from_secs(200)).await;
            while sample.read_back(&store).await.is_err() {}
            assert!(!world.bucket("b").faults().is_empty());
        });
    }
}

#[test]
fn corrupt_local_segment_leaves_nothing_in_the_store() {
    run(1, |world, rt| async move {
        let store = open(&rt, (BUCKET, &[]), "c").await.unwrap();
        for mut sample in [Sample::new(3), Sample::new(90)] {
            let mut batches = sample.batches.to_vec();
            *batches.last_mut().unwrap() ^= 1;
            sample.batches = batches.into();
            assert!(matches!(sample.upload(&store).await, Err(RemoteError::LocalCorrupt(_))));
            assert_eq!((world.bucket("b").objects().len(), world.bucket("b").open_uploads()), (1, 0));
        }
    });
}

#[test]
fn damage_of_any_object_is_an_error_with_its_name() {
    run(1, |world, rt| async move {
        let (mut sample, bucket) = (Sample::new(3), world.bucket("b"));
        sample.upload(&open(&rt, (BUCKET, &[]), "c").await.unwrap()).await.unwrap();
        for (name, intact) in bucket.objects().into_iter().filter(|(name, _)| name.starts_with("p/t-")) {
            let (key, mut flipped) = (ObjectKey::new(&name).unwrap(), intact.to_vec());
            flipped[3] ^= 1;
            for content in [None, Some(flipped.into()), Some(intact.slice(..5))] {
                bucket.set_object(&key, content);
                let store = open(&rt, (BUCKET, &[]), "c").await.unwrap();
                let error = store
                    .read(&partition(), sample.piece(sample.segment.start.plus(1)), 1, true)
                    .await
                    .unwrap_err();
                assert!(error.to_string().contains(&name), "{name}: {error}");
            }
            bucket.set_object(&key, Some(intact));
        }
    });
}

#[test]
fn error_for_a_missing_segment_names_the_prefix_that_the_plugin_has_recorded() {
    run(1, |_, rt| async move {
        let (store, mut sample) = (open(&rt, (BUCKET, &[]), "c").await.unwrap(), Sample::new(1));
        sample.segment.custom = Some(b"\x01\x01\x05\x05old/"[..].into());
        let error = store.confirm(&partition(), &sample.segment).await.unwrap_err().to_string();
        assert!(error.contains(r#"below the prefix "old/""#), "{error}");
    });
}

#[test]
fn sequential_reader_needs_less_than_one_request_for_each_chunk() {
    run(1, |world, rt| async move {
        let (store, mut sample) = (open(&rt, (BUCKET, &[]), "c").await.unwrap(), Sample::new(200));
        sample.upload(&store).await.unwrap();
        assert_eq!(sample.batches.len().div_ceil(limits().remote_chunk_bytes), 5);
        let before = world.bucket("b").requests("get");
        for _ in 0..2 {
            sample.read_back(&store).await.unwrap();
            let requests = world.bucket("b").requests("get") - before;
            assert_eq!(requests, 4, "the manifest, the first chunk and two pairs");
        }
    });
}

/// Together, full prefetches would exceed the cache.
#[test]
fn readers_that_take_turns_load_no_chunk_twice() {
    run(1, |world, rt| async move {
        let (store, mut first) = (open(&rt, (BUCKET, &[]), "c").await.unwrap(), Sample::new(200));
        let mut readers = Vec::new();
        for index in 0..6 {
            let mut partition = partition();
            partition.key.index.0 = index;
            first.segment.id = model::Uuid::from_random_bits(2, index as u64);
            first.upload_to(&store, &partition).await.unwrap();
            readers.push((partition, first.clone(), first.segment.start));
        }
        let before = world.bucket("b").requests("get");
        while readers[0].2 < first.segment.end {
            for (partition, sample, from) in &mut readers {
                *from = store.read(partition, sample.piece(*from), 1 << 20, true).await.unwrap().next;
            }
        }
        let requests = world.bucket("b").requests("get") - before;
        assert!(requests <= 6 * (1 + 5), "{requests} requests");
    });
}

#[test]
fn repeated_or_partial_read_has_the_same_bytes_and_needs_no_index() {
    run(1, |world, rt| async move {
        let (store, mut sample) = (open(&rt, (BUCKET, &[]), "c").await.unwrap(), Sample::new(30));
        sample.upload(&store).await.unwrap();
        let (before, batch_bytes) = (world.bucket("b").requests("get"), sample.batches.len() / 30);
        let mut kept = Vec::new();
        // More responses than may refer to a chunk at a time.
        for at in [0, 3, 3, 4, 7, 7, 9, 12, 15, 18, 21, 24] {
            let piece = sample.piece(sample.segment.start.plus(at as i64));
            kept.push((at, store.read(&partition(), piece, 3 * batch_bytes, true).await.unwrap().batches));
        }
        for (at, parts) in kept {
            assert!(
                parts.concat() == sample.batches[at * batch_bytes..][..3 * batch_bytes],
                "from batch {at}"
            );
        }
        assert_eq!(world.bucket("b").requests("get") - before, 2);
    });
}

#[test]
fn read_refers_to_its_two_chunks_and_copies_more() {
    run(2, |_, rt| async move {
        let (store, mut sample) = (open(&rt, (BUCKET, &[]), "c").await.unwrap(), Sample::new(100));
        sample.upload(&store).await.unwrap();
        let batch_bytes = sample.batches.len() / 100;
        for (at, count, parts) in [(10, 3, 1), (40, 3, 2), (41, 1, 2), (40, 50, 1)] {
            let piece = sample.piece(sample.segment.start.plus(at as i64));
            let found = store.read(&partition(), piece, count * batch_bytes, true).await.unwrap().batches;
            assert!(found.concat() == sample.batches[at * batch_bytes..][..count * batch_bytes], "from {at}");
            assert_eq!(found.len(), parts, "from {at}");
        }
    });
}

/// Uploads the sample for several partitions. The cache has room for the chunks of seven readers.
async fn upload_many(
    store: &RemoteStore<SimRuntime>,
    sample: &Sample,
    count: i32,
) -> Vec<(TopicPartition, Sample)> {
    let mut all = Vec::new();
    for index in 1..=count {
        let (mut partition, mut sample) = (partition(), sample.clone());
        partition.key.index.0 = index;
        sample.segment.id = model::Uuid::from_random_bits(3, index as u64);
        sample.upload_to(store, &partition).await.unwrap();
        all.push((partition, sample));
    }
    all
}

#[test]
fn more_readers_than_the_cache_has_chunks_load_each_byte_once() {
    run(1, |world, rt| async move {
        let (store, sample) = (open(&rt, (BUCKET, &[]), "c").await.unwrap(), Sample::new(50));
        let readers = upload_many(&store, &sample, 24).await;
        let before = world.bucket("b").bytes_read();
        // Ten batches fit in a read.
        for first in (0..50).step_by(10) {
            for (partition, sample) in &readers {
                let piece = sample.piece(sample.segment.start.plus(first));
                let found = store.read(partition, piece, 1 << 20, true).await.unwrap();
                assert_eq!(found.next, piece.from.plus(10));
                assert!(found.batches.concat() == sample.batches[found.positions.clone()]);
                store.sent(sample.segment.id, found.positions);
            }
        }
        let (loaded, stored) = (world.bucket("b").bytes_read() - before, 24 * sample.batches.len());
        assert!(loaded < stored + stored / 20, "{loaded} bytes for {stored}");
    });
}

/// Opens the store with so many readers that a further one loads spans.
async fn open_crowded(rt: &SimRuntime) -> RemoteStore<SimRuntime> {
    let store = open(rt, (BUCKET, &[]), "c").await.unwrap();
    for (partition, sample) in upload_many(&store, &Sample::new(1), 7).await {
        store.read(&partition, sample.piece(sample.segment.start), 1, true).await.unwrap();
    }
    store
}

#[test]
fn oversized_batch_is_loaded_only_on_request() {
    run(1, |world, rt| async move {
        let (store, mut sample, bucket) = (open_crowded(&rt).await, Sample::new(9), world.bucket("b"));
        sample.upload(&store).await.unwrap();
        let (before, batch_bytes) = (bucket.bytes_read(), sample.batches.len() / 9);
        let piece = sample.piece(sample.segment.start);
        let found = store.read(&partition(), piece, 1000, false).await.unwrap();
        assert!(found.is_oversized && found.batches.is_empty());
        assert!(bucket.bytes_read() - before < batch_bytes);
        let found = store.read(&partition(), piece, 1000, true).await.unwrap();
        assert!(!found.is_oversized && found.batches.concat() == sample.batches[..batch_bytes]);
    });
}

/// The first 21 bytes of a batch are outside its CRC. The read has three batches.
#[test]
fn span_of_a_damaged_object_gives_no_wrong_bytes() {
    run(1, |world, rt| async move {
        let (mut sample, bucket) = (Sample::new(9), world.bucket("b"));
        sample.upload(&open(&rt, (BUCKET, &[]), "c").await.unwrap()).await.unwrap();
        let name = bucket.objects().into_keys().find(|name| name.ends_with(".log")).unwrap();
        let (intact, len) = (sample.batches.to_vec(), sample.batches.len() / 9);
        let changed = |at: usize, bytes: &[u8]| [&intact[..at], bytes, &intact[at + bytes.len()..]].concat();
        let in_header = (0..21).chain([5000]).flat_map(|at| [at, 2 * len + at]);
        let flipped = in_header.map(|at| changed(at, &[intact[at] ^ 1]));
        let unknown_epoch = changed(len + 12, &[0xff; 4]);
        let shifted = changed(0, &intact[len..]);
        let longer = Sample::new(10).batches.to_vec();
        for (case, content) in flipped.chain([unknown_epoch, shifted, longer, intact.clone()]).enumerate() {
            let (store, is_intact) = (open_crowded(&rt).await, content == intact);
            bucket.set_object(&ObjectKey::new(&name).unwrap(), Some(content.into()));
            let before = bucket.bytes_read();
            let found = store.read(&partition(), sample.piece(sample.segment.start), 350_000, true).await;
            match found.map(|found| found.batches.concat()) {
                Ok(bytes) if is_intact => {
                    assert!(bytes == intact[..3 * len]);
                    assert!(bucket.bytes_read() - before < 400_000, "the reads have loaded no spans");
                }
                // With a higher length, the third batch does not fit.
                Ok(bytes) => assert!(bytes == intact[..2 * len], "case {case}"),
                Err(error) => assert!(!is_intact && matches!(error, RemoteError::Corrupt { .. }), "{error}"),
            }
        }
    });
}
