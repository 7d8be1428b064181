//! Tests what the active controller does with a broker that is silent although its process has not ended.

use super::*;
use crate::net::{Latency, LinkParams};

/// A way for a broker to become silent.
#[derive(Clone, Copy, Debug)]
enum Silence {
    Pause,
    Isolation,
    PowerLoss,
}

impl Fixture {
    /// Creates the topic `t` with one record on these brokers, of which the first leads.
    async fn create_on(&self, replicas: Vec<i32>, min_isr: &str) {
        self.ready().await;
        let leader = replicas[0] as usize - 1;
        let mut request = admin_requests::create_on("t", replicas);
        let configured = admin_requests::create("t", 1, 1, &[("min.insync.replicas", min_isr)]);
        request.topics[0].configs.clone_from(&configured.topics[0].configs);
        let soon = self.client.now() + Duration::from_secs(10);
        let response = self.connect(0).await.call(CREATE, &request, soon).await.unwrap();
        assert_eq!(response.topics[0].error_code, 0);
        self.seconds(3).await;
        assert_eq!(self.produce(&mut self.connect(leader).await, "t").await, ErrorCode::None);
    }

    fn silence(&self, node: usize, silence: Silence) {
        match silence {
            Silence::Pause => self.nodes[node].pause(),
            Silence::PowerLoss => self.nodes[node].power_loss(),
            Silence::Isolation => {
                let others: Vec<_> = others(node).map(|other| self.nodes[other].id()).collect();
                self.world.net().partition(&[self.nodes[node].id()], &others);
            }
        }
    }

    /// The ISR of `t` in ascending order, according to `node`.
    async fn isr(&self, node: usize) -> Vec<i32> {
        let soon = self.client.now() + Duration::from_secs(10);
        let response = self.connect(node).await.call(METADATA, &single::one_topic("t"), soon).await.unwrap();
        let mut isr = response.topics[0].partitions[0].isr_nodes.clone();
        isr.sort_unstable();
        isr
    }
}

#[test]
fn silent_leader_keeps_its_partition_until_its_session_expires() {
    let silences = [Silence::Pause, Silence::Isolation, Silence::PowerLoss];
    let cases = silences.into_iter().flat_map(|silence| [(silence, false), (silence, true)]);
    for (seed, (silence, unreachable)) in (0..).zip(cases) {
        run(seed, ClusterLayout { unreachable, ..ONE_CONTROLLER }, move |fixture| async move {
            // No follower can fetch from an unreachable leader.
            fixture.create_on(if unreachable { vec![2] } else { vec![2, 3] }, "1").await;
            fixture.silence(1, silence);
            // The last heartbeat is at most 2 s old.
            fixture.seconds(6).await;
            assert_eq!((fixture.fenced(), fixture.leader_of(0, "t").await), (Vec::new(), 1), "{silence:?}");
            fixture.seconds(4).await;
            let fenced = fixture.fenced();
            assert!(matches!(fenced[..], [(1, FencingReason::Silent, _)]), "{silence:?}: {fenced:?}");
            assert!(unreachable || fixture.leader_of(0, "t").await == 2, "{silence:?}");
        });
    }
}

#[test]
fn leader_that_is_isolated_within_its_session_loses_no_acks_1_record() {
    run(0, ONE_CONTROLLER, move |fixture| async move {
        fixture.create_on(vec![2, 3], "1").await;
        let mut connection = fixture.connect(1).await;
        fixture.silence(1, Silence::Isolation);
        for _ in 0..4 {
            assert_eq!(fixture.produce_with(1, &mut connection, "t").await, ErrorCode::None);
            fixture.seconds(1).await;
        }
        fixture.world.net().heal();
        fixture.seconds(10).await;
        assert_eq!(fixture.fetch(1, "t", 0, NO_EPOCH).await, Ok(5));
    });
}

#[test]
fn paused_follower_leaves_the_isr_without_being_fenced_and_rejoins() {
    for (seed, is_idle) in [(0, false), (1, true)] {
        run(seed, ONE_CONTROLLER, move |fixture| async move {
            fixture.create_on(vec![2, 3, 1], "2").await;
            let began = fixture.world.now_nanos();
            fixture.pause_for([2].into_iter(), 5);
            if !is_idle {
                assert_eq!(fixture.produce(&mut fixture.connect(1).await, "t").await, ErrorCode::None);
                assert!(fixture.ms_since(began) < 1_500, "{} ms", fixture.ms_since(began));
            }
            fixture.seconds(2).await;
            assert_eq!(fixture.isr(0).await, [1, 2]);
            fixture.seconds(6).await;
            assert_eq!((fixture.isr(0).await, fixture.fenced()), (vec![1, 2, 3], Vec::new()));
        });
    }
}

#[test]
fn acks_all_waits_for_a_paused_follower_that_the_minimum_needs() {
    run(0, ONE_CONTROLLER, move |fixture| async move {
        fixture.create_on(vec![2, 3], "2").await;
        fixture.pause_for([2].into_iter(), 5);
        fixture.seconds(3).await;
        assert_eq!(fixture.produce(&mut fixture.connect(1).await, "t").await, ErrorCode::None);
    });
}

#[test]
fn follower_that_reaches_only_its_leader_leaves_the_isr_once() {
    run(0, ONE_CONTROLLER, move |fixture| async move {
        fixture.create_on(vec![2, 3], "1").await;
        let sizes = Arc::new(Mutex::new(Vec::new()));
        let written = sizes.clone();
        fixture.world.subscribe(move |record| {
            if let RecordKind::Event(Event::IsrWritten { members, .. }) = &record.what {
                written.lock().unwrap().push(members.len());
            }
        });
        fixture.world.net().partition(&[fixture.nodes[2].id()], &[fixture.nodes[0].id()]);
        fixture.seconds(6).await;
        assert_eq!(*sizes.lock().unwrap(), [1, 2]);
    });
}

#[test]
fn paused_controller_leaves_its_isrs_at_once_and_is_fenced_after_a_session() {
    for seed in 0..6 {
        run(seed, DEFAULT_LAYOUT, move |fixture| async move {
            fixture.seconds(5).await;
            let (paused, _) = fixture.active();
            let live: Vec<i32> = others(paused).map(|node| node as i32 + 1).collect();
            fixture.create_on(vec![live[0], live[1], paused as i32 + 1], "2").await;
            let leader = live[0] as usize - 1;
            let began = fixture.world.now_nanos();
            fixture.nodes[paused].pause();
            assert_eq!(fixture.produce(&mut fixture.connect(leader).await, "t").await, ErrorCode::None);
            assert!(fixture.ms_since(began) < 2_000, "seed {seed}: {} ms", fixture.ms_since(began));
            assert_eq!(fixture.isr(leader).await, live);
            fixture.seconds(11).await;
            let (fenced, (next, elected)) = (fixture.fenced(), fixture.active());
            let [(id, FencingReason::Silent, at)] = fenced[..] else { panic!("seed {seed}: {fenced:?}") };
            let after_ms = (at - elected) / 1_000_000;
            assert!(id == paused && next != paused, "seed {seed}: {id}");
            assert!((8_900..9_500).contains(&after_ms), "seed {seed}: {after_ms} ms after the election");
        });
    }
}

#[test]
fn leader_whose_connections_are_reset_keeps_its_partition() {
    run(0, ONE_CONTROLLER, move |fixture| async move {
        fixture.create_on(vec![2, 3], "1").await;
        let (net, controller, leader) = (fixture.world.net(), fixture.nodes[0].id(), fixture.nodes[1].id());
        // No response arrives before the next reset.
        let slow = LinkParams { latency: Latency::fixed(5_000), ..net.params().link };
        net.set_link(controller, leader, Some(slow));
        net.set_link(leader, controller, Some(slow));
        let began = fixture.world.now_nanos();
        while fixture.ms_since(began) < 6_000 {
            net.reset(controller, leader);
            fixture.world.sleep(Duration::from_millis(2)).await;
        }
        assert_eq!(fixture.fenced(), []);
    });
}

#[test]
fn controller_that_is_silent_together_with_a_leader_stays_in_its_isr() {
    for seed in 0..3 {
        run(seed, DEFAULT_LAYOUT, move |mut fixture| async move {
            fixture.nodes.push(fixture.world.node("b4"));
            fixture.boot(3, DEFAULT_LAYOUT);
            fixture.seconds(5).await;
            let (paused, _) = fixture.active();
            fixture.create_on(vec![4, paused as i32 + 1], "1").await;
            fixture.nodes[3].power_loss();
            fixture.pause_for([paused].into_iter(), 5);
            fixture.seconds(15).await;
            assert_eq!(fixture.isr(paused).await, [paused as i32 + 1], "seed {seed}");
        });
    }
}

#[test]
fn two_of_three_nodes_that_were_killed_together_elect_a_leader_within_a_session() {
    for seed in 0..6 {
        run(seed, DEFAULT_LAYOUT, move |fixture| async move {
            fixture.create_on(vec![1, 2, 3], "1").await;
            let absent = seed as usize % 3;
            fixture.nodes.iter().for_each(|node| node.kill());
            if seed >= 3 {
                // The machine refuses no connection, so only its session's end fences it.
                fixture.silence(absent, Silence::Isolation);
            }
            others(absent).for_each(|node| fixture.boot(node, DEFAULT_LAYOUT));
            fixture.seconds(14).await;
            let returned = Vec::from_iter(others(absent).map(|node| node as i32 + 1));
            let node = returned[0] as usize - 1;
            assert_eq!(fixture.isr(node).await, returned, "seed {seed}");
            assert_eq!(fixture.fetch(fixture.leader_of(node, "t").await, "t", 0, NO_EPOCH).await, Ok(1));
        });
    }
}
