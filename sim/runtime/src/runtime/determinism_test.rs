//! Tests that a seed always gives the same run, on any thread and after any earlier run.

use super::*;
use crate::net::{LinkParams, NetParams};
use crate::trace::TraceHash;
use ::runtime::{Disk, Event, File, Listener, OpenMode, Runtime, Stream};
use bytes::Bytes;
use model::time::Duration;
use model::{BrokerEpoch, BrokerId};
use std::collections::HashMap;
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const NODES: [&str; 3] = ["b1", "b2", "b3"];
const PORT: u16 = 9092;

/// Runs an echo server that logs each connection to disk, and repeatedly calls every other node.
async fn chatter(rt: SimRuntime, peers: Vec<SocketAddr>) {
    rt.report(Event::Started { broker: BrokerId(rt.node().0 as i32), epoch: BrokerEpoch(0) });
    let mut listener = rt.listen(SocketAddr::new([0, 0, 0, 0].into(), PORT)).await.unwrap();
    for peer in peers {
        let own = rt.clone();
        rt.spawn_detached("caller", async move {
            loop {
                let _ = call(&own, peer).await;
                own.sleep_until(own.now() + Duration::from_millis(own.draw() % 100)).await;
            }
        });
    }
    let path = Path::new("log");
    let file = match rt.disk().open(path, OpenMode::Write).await {
        Ok(file) => file,
        Err(_) => rt.disk().open(path, OpenMode::CreateNew).await.unwrap(),
    };
    let mut at = file.len().await.unwrap();
    loop {
        let (stream, _) = listener.accept().await.unwrap();
        file.write_at(at, vec![Bytes::from(rt.draw().to_string())]).await.unwrap();
        at = file.len().await.unwrap();
        if rt.draw().is_multiple_of(2) {
            file.sync().await.unwrap();
            rt.disk().sync_dir(Path::new("")).await.unwrap();
        }
        rt.spawn_detached("echo", async move {
            let (mut reader, mut writer) = stream.into_split();
            let mut buf = [0; 100];
            while let Ok(n @ 1..) = reader.read(&mut buf).await {
                if writer.write_all(&buf[..n]).await.is_err() {
                    return;
                }
            }
        });
    }
}

async fn call(rt: &SimRuntime, peer: SocketAddr) -> io::Result<()> {
    let mut stream = rt.connect(peer).await?;
    rt.report(Event::Connected);
    for _ in 0..rt.draw() % 20 {
        let hello = rt.draw().to_le_bytes();
        stream.write_all(&hello).await?;
        let mut echo = [0; 8];
        stream.read_exact(&mut echo).await?;
        assert_eq!(echo, hello);
        rt.report(Event::Disconnected);
    }
    Ok(())
}

async fn chat(world: World) {
    let nodes = NODES.map(|name| world.node(name));
    let boot = |at: usize| {
        let others = nodes.iter().enumerate().filter(|(other, _)| *other != at);
        let peers = others.map(|(_, node)| SocketAddr::new(node.ip(), PORT)).collect();
        nodes[at].boot(|rt| chatter(rt, peers));
    };
    (0..3).for_each(boot);
    let mut rng = world.stream("nemesis");
    for _ in 0..20 {
        world.sleep(Duration::from_millis(500)).await;
        let at = rng.index(3);
        match rng.index(6) {
            0 => {
                nodes[at].kill();
                boot(at);
            }
            1 => {
                nodes[at].power_loss();
                boot(at);
            }
            2 => world.net().block(nodes[at].id(), nodes[(at + 1) % 3].id()),
            3 => world.net().heal(),
            4 => nodes[at].pause(),
            _ => nodes.iter().for_each(NodeHandle::resume),
        }
    }
}

fn hash_of(seed: u64) -> TraceHash {
    let default = NetParams::default();
    let link = LinkParams { loss_ppm: 20_000, ..default.link };
    let params = WorldParams { net: NetParams { link, ..default }, ..WorldParams::default() };
    run_seed(seed, params, chat).unwrap_or_else(|failure| panic!("{failure}")).hash
}

#[test]
fn the_same_seed_gives_the_same_hash() {
    for seed in 0..10 {
        assert_eq!(hash_of(seed), hash_of(seed), "seed {seed}");
    }
    assert_ne!(hash_of(0), hash_of(1));
}

#[test]
fn concurrent_seeds_on_other_threads_do_not_change_hash() {
    let alone: Vec<TraceHash> = (0..8).map(hash_of).collect();
    let threads = (0..8).map(|seed| std::thread::spawn(move || hash_of(seed)));
    let together: Vec<TraceHash> =
        threads.collect::<Vec<_>>().into_iter().map(|t| t.join().unwrap()).collect();
    assert_eq!(alone, together);
}

/// Runs this test again in a child process, which prints its hash.
#[test]
fn the_same_seed_gives_the_same_hash_in_another_process() {
    const PRINT_HASH_VAR: &str = "TIDEMARK_SIM_PRINT_HASH";
    if std::env::var_os(PRINT_HASH_VAR).is_some() {
        println!("hash {}", hash_of(3));
        return;
    }
    let exe = std::env::current_exe().unwrap();
    let name = "the_same_seed_gives_the_same_hash_in_another_process";
    let other = std::process::Command::new(exe)
        .args([name, "--nocapture"])
        .env(PRINT_HASH_VAR, "1")
        .output()
        .unwrap();
    let stdout = String::from_utf8(other.stdout).unwrap();
    assert!(stdout.contains(&format!("hash {}", hash_of(3))), "{stdout}");
}

/// In a seed's fresh thread, even the standard library's hash keys derive from the seed. This test fails if a
/// new toolchain gets its keys from another source.
#[test]
fn hash_map_order_depends_only_on_seed() {
    let order = |seed| {
        let finished = run_seed(seed, WorldParams::default(), |_| async {
            (0..100).map(|i| (i, ())).collect::<HashMap<_, _>>().into_keys().collect::<Vec<i32>>()
        });
        finished.unwrap().value
    };
    assert_eq!(order(7), order(7));
    assert_ne!(order(7), order(8));
}

/// Negative test: the hash detects state that the seed does not control.
#[test]
fn state_outside_seed_changes_hash() {
    use std::sync::atomic::{AtomicI32, Ordering};
    static LEAK: AtomicI32 = AtomicI32::new(0);
    let leaky = || {
        run_seed(1, WorldParams::default(), |world| async move {
            let node = world.node("b1");
            let seen = LEAK.fetch_add(1, Ordering::Relaxed);
            node.boot(move |rt| async move {
                rt.report(Event::Started { broker: BrokerId(seen), epoch: BrokerEpoch(0) })
            });
            node.ended().await;
        })
        .unwrap()
        .hash
    };
    assert_ne!(leaky(), leaky());
}

#[test]
fn machines_have_independent_random_streams() {
    // An extra machine that uses its own disk does not change the other machines' random values.
    let rng = |more: bool| {
        let finished = run_seed(1, WorldParams::default(), move |world| async move {
            if more {
                world.node("z").boot(|rt| async move {
                    let file = rt.disk().open(Path::new("f"), OpenMode::CreateNew).await.unwrap();
                    for _ in 0..10 {
                        file.write_at(0, vec![Bytes::from_static(b"x")]).await.unwrap();
                        rt.draw();
                    }
                });
            }
            let drawn = std::sync::Arc::new(std::sync::Mutex::new(Vec::new()));
            let (node, out) = (world.node("b1"), drawn.clone());
            node.boot(move |rt| async move {
                let file = rt.disk().open(Path::new("f"), OpenMode::CreateNew).await.unwrap();
                for _ in 0..10 {
                    let before = rt.now();
                    file.sync().await.unwrap();
                    let took = rt.now().since(before).as_micros();
                    out.lock().unwrap().push((rt.draw(), took));
                }
            });
            node.ended().await;
            drawn.lock().unwrap().clone()
        });
        finished.unwrap().value
    };
    for ((a, took), (b, took_too)) in rng(false).into_iter().zip(rng(true)) {
        assert_eq!(a, b);
        assert!(took.abs_diff(took_too) <= 5, "{took} {took_too}");
    }
}
