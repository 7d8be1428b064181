//! Failovers that a full or hung disk causes.

use super::*;

#[test]
fn controller_with_full_disk_resigns() {
    for seed in 0..6 {
        run(seed, DEFAULT_LAYOUT, move |fixture| async move {
            let ready = fixture.connect(0).await;
            assert_eq!(fixture.create(ready, "before".to_string()).await.0, ErrorCode::None);
            let (full, _) = fixture.active();
            fixture.nodes[full].disk().adjust(|params| params.capacity_bytes = 1);
            let other = (full + 1) % 3;
            // The controller notices only when it has to write, and one more request may reach it meanwhile.
            let mut rejected = Vec::new();
            loop {
                let name = format!("after-{}", rejected.len());
                let (code, _) = fixture.create(fixture.connect(other).await, name).await;
                if code == ErrorCode::None {
                    break;
                }
                rejected.push((code, fixture.active().0));
                assert!(
                    rejected.len() <= 2,
                    "seed {seed}: no controller with free space took over: {rejected:?}, node {full} \
                     is full"
                );
            }
            assert_ne!(fixture.active().0, full, "seed {seed}");
            // Later writes need two of the three nodes, and dead brokers are still detected.
            let dies = (0..3)
                .find(|node| *node != full && *node != fixture.active().0)
                .expect("there is a third node");
            fixture.nodes[dies].kill();
            fixture.boot(dies, DEFAULT_LAYOUT);
            let again = fixture.create(fixture.connect(dies).await, "again".to_string()).await;
            assert_eq!(again.0, ErrorCode::None, "seed {seed}");
        });
    }
}

#[test]
fn broker_without_space_for_metadata_is_fenced_until_space_is_free() {
    for seed in 0..4 {
        run(seed, ClusterLayout { controllers: 1, ..DEFAULT_LAYOUT }, move |fixture| async move {
            fixture.ready().await;
            assert_eq!(fixture.brokers().await, [1, 2, 3]);
            let disk = fixture.nodes[2].disk();
            disk.adjust(|params| params.capacity_bytes = 1);
            let (code, _) = fixture.create(fixture.connect(0).await, "unheard-of".to_string()).await;
            assert_eq!(code, ErrorCode::None);
            fixture.seconds(5).await;
            assert_eq!(fixture.brokers().await, [1, 2], "seed {seed}");
            disk.adjust(|params| params.capacity_bytes = u64::MAX);
            fixture.seconds(5).await;
            assert_eq!(fixture.brokers().await, [1, 2, 3], "seed {seed}");
        });
    }
}

#[test]
fn leadership_moves_away_from_full_disk() {
    for seed in 0..8 {
        run(seed, DEFAULT_LAYOUT, move |fixture| async move {
            fixture.ready().await;
            fixture.create_replicated("t").await;
            fixture.seconds(3).await;
            let full = fixture.leader_of(0, "t").await;
            let disk = fixture.nodes[full].disk();
            // In half of the seeds there is still space for metadata records.
            let left = seed % 2 * 10_000;
            disk.adjust(|params| params.capacity_bytes = disk.used_bytes() + left);
            let mut at = full;
            let mut rejected = None;
            let after_ms = loop {
                let code = fixture.produce(&mut fixture.connect(at).await, "t").await;
                let now = fixture.world.now_nanos();
                let since = *rejected.get_or_insert(now);
                match code {
                    ErrorCode::None if at != full => break (now - since) / 1_000_000,
                    // The disk still has some space.
                    ErrorCode::None => rejected = None,
                    ErrorCode::KafkaStorageError | ErrorCode::NotLeaderOrFollower => {}
                    other => panic!("seed {seed}: {other:?}"),
                }
                at = fixture.leader_of((full + 1) % 3, "t").await;
            };
            assert!(after_ms < FAILOVER_WITHIN_MS, "seed {seed}: after {after_ms} ms");
            // A fenced broker stays in metadata responses for a short time.
            fixture.seconds(3).await;
            let (_, shown) =
                fixture.leader_and_brokers(&mut fixture.connect((full + 1) % 3).await, "t").await;
            assert!(!shown.contains(&(full as i32 + 1)), "seed {seed}: the broker should be fenced");
            disk.adjust(|params| params.capacity_bytes = 0);
            fixture.seconds(3).await;
            assert_eq!(fixture.brokers().await, [1, 2, 3], "seed {seed}");
        });
    }
}

/// An idle journal removes its files, so the first fsync that hangs may be one for which no record waits.
#[test]
fn leadership_moves_away_from_hung_disk() {
    for (seed, is_idle) in (0..4).flat_map(|seed| [(seed, false), (seed, true)]) {
        run(seed, ClusterLayout { controllers: 1, ..DEFAULT_LAYOUT }, move |fixture| async move {
            fixture.ready().await;
            // Find a leader other than the controller, because a sole controller has no peer to detect that
            // it hangs.
            let (mut hangs, mut topic) = (0, String::new());
            for number in 0..50 {
                topic = format!("t{number}");
                fixture.create_replicated(&topic).await;
                hangs = fixture.leader_of(0, &topic).await;
                if hangs != 0 {
                    break;
                }
            }
            assert_ne!(hangs, 0, "seed {seed}");
            fixture.seconds(3).await;
            let disk = fixture.nodes[hangs].disk();
            if is_idle {
                assert_eq!(fixture.produce(&mut fixture.connect(hangs).await, &topic).await, ErrorCode::None);
                fixture.seconds(3).await;
            }
            disk.adjust(|params| params.hung_sync = true);
            if is_idle {
                fixture.seconds(15).await;
            }
            let code = fixture.produce(&mut fixture.connect(hangs).await, &topic).await;
            let has_resigned = is_idle && code == ErrorCode::NotLeaderOrFollower;
            assert!(code == ErrorCode::RequestTimedOut || has_resigned, "seed {seed}: {code:?}");
            fixture.seconds(5).await;
            let next = fixture.leader_of(0, &topic).await;
            assert_ne!(next, hangs, "seed {seed}");
            let code = fixture.produce(&mut fixture.connect(next).await, &topic).await;
            assert_eq!(code, ErrorCode::None, "seed {seed}");
            disk.adjust(|params| params.hung_sync = false);
            fixture.seconds(5).await;
            assert_eq!(fixture.brokers().await, [1, 2, 3], "seed {seed}");
        });
    }
}

#[test]
fn controller_with_full_disk_limits_probes_of_dead_broker() {
    run(1, ClusterLayout { controllers: 1, ..DEFAULT_LAYOUT }, |fixture| async move {
        fixture.settled().await;
        let (active, _) = fixture.active();
        let dead = active + 1;
        // There is no other controller to take over.
        let disk = fixture.nodes[active].disk();
        disk.adjust(|params| params.capacity_bytes = disk.used_bytes());
        // Every connection attempt gets an ID, even a refused one.
        let last = Arc::new(Mutex::new(0));
        let into = last.clone();
        fixture.world.subscribe(move |record| {
            if let RecordKind::Wire(wire) = &record.what {
                let mut last = into.lock().unwrap();
                *last = wire.connection.max(*last);
            }
        });
        fixture.world.watch_wire(true);
        drop(fixture.connect(active).await);
        let before = *last.lock().unwrap();
        fixture.nodes[dead].kill();
        // Stay within the session timeout, which would be a second reason to fence the broker.
        fixture.seconds(5).await;
        assert_eq!((fixture.fenced(), fixture.active().0), (Vec::new(), active));
        disk.adjust(|params| params.capacity_bytes = 0);
        fixture.seconds(2).await;
        assert!(
            matches!(fixture.fenced()[..], [(id, FencingReason::Refused, _)] if id == dead),
            "{:?}",
            fixture.fenced()
        );
        drop(fixture.connect(active).await);
        let opened = *last.lock().unwrap() - before;
        assert!((1..CONNECTIONS_MAX).contains(&opened), "{opened} connections");
    });
}
