//! Tests a file system without inodes, without space for names, or that is read-only.

use crate::disk::Restriction;
use crate::one_broker::{Fixture, run};
use model::time::Duration;
use protocol::ErrorCode;
use std::path::Path;

/// The number of batches in the first segment of `topic`.
fn stored_batches(fixture: &Fixture) -> usize {
    let segment = fixture.broker.disk().durable().read(Path::new("topic-0/00000000000000000000.log"));
    records::batch::split(segment.unwrap()).count()
}

#[test]
fn broker_that_cannot_create_names_keeps_running_and_resumes() {
    for (seed, restriction) in [(1, Restriction::NoInodes), (2, Restriction::NoNewNames)] {
        run(seed, move |fixture| async move {
            let mut connection = fixture.connect().await;
            assert_eq!(fixture.create(&mut connection, "topic", 1).await, ErrorCode::None);
            assert_eq!(fixture.produce(&mut connection, "topic").await, ErrorCode::None);
            fixture.broker.disk().restrict(Some(restriction));
            assert_eq!(fixture.create(&mut connection, "new", 1).await, ErrorCode::None);
            assert_ne!(fixture.produce(&mut connection, "new").await, ErrorCode::None);
            // The checkpoints are written once a minute.
            fixture.world.sleep(Duration::from_secs(70)).await;
            fixture.broker.disk().restrict(None);
            fixture.world.sleep(Duration::from_secs(10)).await;
            assert_eq!((fixture.broker.is_up(), fixture.broker.incarnation()), (true, 1), "{restriction:?}");
            for topic in ["topic", "new"] {
                assert_eq!(fixture.produce(&mut connection, topic).await, ErrorCode::None, "{restriction:?}");
            }
        });
    }
}

#[test]
fn read_only_file_system_stops_broker_and_loses_no_acknowledged_record() {
    for seed in 0..4 {
        run(seed, |fixture| async move {
            let mut connection = fixture.connect().await;
            assert_eq!(fixture.create(&mut connection, "topic", 1).await, ErrorCode::None);
            for _ in 0..3 {
                assert_eq!(fixture.produce(&mut connection, "topic").await, ErrorCode::None);
            }
            fixture.broker.disk().restrict(Some(Restriction::ReadOnly));
            fixture.world.sleep(Duration::from_secs(70)).await;
            assert!(!fixture.broker.is_up());
            assert!(!fixture.starts().await);
            fixture.broker.power_loss();
            fixture.broker.disk().restrict(None);
            assert!(fixture.starts().await);
            assert_eq!(stored_batches(&fixture), 3);
        });
    }
}
