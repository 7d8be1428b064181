//! Tests simulated TCP: handshakes, windows, closes, resets and partitions.

use super::*;
use crate::runtime::{NodeHandle, SimRuntime, World, WorldParams, run_seed};
use ::runtime::{Listener, Runtime, Stream};
use model::time::Duration;
use std::future::poll_fn;
use std::io::{ErrorKind, IoSlice};
use std::net::SocketAddr;
use std::pin::pin;
use std::task::Poll;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const MS: u64 = 1_000_000;
const SECOND: u64 = 1000 * MS;
/// The latency of every link here, one way.
const TRIP_MS: u64 = 10;

/// Two machines with an idle process on each. The test drives both ends of a connection.
struct Pair {
    world: World,
    a: NodeHandle,
    b: NodeHandle,
    at_a: SimRuntime,
    at_b: SimRuntime,
}

fn with_pair<F, Fut>(change: impl FnOnce(&mut NetParams), test: F)
where
    F: FnOnce(Pair) -> Fut + Send + 'static,
    Fut: Future<Output = ()>,
{
    let mut params = WorldParams::default();
    params.net.link.latency = Latency::fixed(TRIP_MS * 1000);
    params.net.short_ppm = 0;
    change(&mut params.net);
    let finished = run_seed(1, params, |world| async move {
        let (a, b) = (world.node("a"), world.node("b"));
        let (at_a, at_b) = (a.boot_idle(), b.boot_idle());
        test(Pair { world: world.clone(), a, b, at_a, at_b }).await;
    });
    finished.unwrap_or_else(|failure| panic!("{failure}"));
}

impl Pair {
    async fn connected(&self) -> (SimStream, SimStream) {
        let mut listener = self.at_b.listen(SocketAddr::new(self.b.ip(), 0)).await.unwrap();
        let addr = listener.local_addr().unwrap();
        let near = self.at_a.connect(addr).await.unwrap();
        let (far, peer) = listener.accept().await.unwrap();
        assert_eq!(peer.ip(), self.a.ip());
        assert_eq!((near.peer_addr().unwrap(), far.peer_addr().unwrap()), (addr, peer));
        (near, far)
    }

    /// Milliseconds since `since`, a time of `now`.
    fn ms_since(&self, since: u64) -> u64 {
        (self.world.now_nanos() - since) / MS
    }

    fn now(&self) -> u64 {
        self.world.now_nanos()
    }

    async fn within<T>(&self, seconds: u64, future: impl Future<Output = T>) -> Option<T> {
        let (mut future, mut late) = (pin!(future), pin!(self.world.sleep(Duration::from_secs(seconds))));
        poll_fn(|cx| match future.as_mut().poll(cx) {
            Poll::Ready(value) => Poll::Ready(Some(value)),
            Poll::Pending => late.as_mut().poll(cx).map(|()| None),
        })
        .await
    }

    async fn connect(&self, port: u16) -> Result<SimStream, ErrorKind> {
        self.at_a.connect(SocketAddr::new(self.b.ip(), port)).await.map_err(|error| error.kind())
    }

    fn partition(&self) {
        self.world.net().partition(&[self.a.id()], &[self.b.id()]);
    }
}

async fn read(stream: &mut SimStream) -> Result<Vec<u8>, ErrorKind> {
    let mut buf = [0; 1000];
    stream.read(&mut buf).await.map(|n| buf[..n].to_vec()).map_err(|error| error.kind())
}

async fn write(stream: &mut SimStream, data: &[u8]) -> Result<(), ErrorKind> {
    stream.write_all(data).await.map_err(|error| error.kind())
}

#[test]
fn connecting_takes_a_round_trip() {
    with_pair(
        |_| {},
        |pair| async move {
            let start = pair.now();
            let (mut near, mut far) = pair.connected().await;
            // SYN, SYN-ACK, and the ACK that fills the accept queue.
            assert_eq!(pair.ms_since(start), 3 * TRIP_MS);
            let start = pair.now();
            write(&mut near, b"hello").await.unwrap();
            assert_eq!(read(&mut far).await.unwrap(), b"hello");
            assert_eq!(pair.ms_since(start), TRIP_MS);
        },
    );
}

#[test]
fn connect_to_closed_port_is_refused_after_round_trip() {
    with_pair(
        |_| {},
        |pair| async move {
            let start = pair.now();
            assert_eq!(pair.connect(9092).await.err(), Some(ErrorKind::ConnectionRefused));
            assert_eq!(pair.ms_since(start), 2 * TRIP_MS);
            pair.b.kill();
            assert_eq!(pair.connect(9092).await.err(), Some(ErrorKind::ConnectionRefused));
            let nowhere = SocketAddr::new([10, 9, 9, 9].into(), 1);
            let error = pair.at_a.connect(nowhere).await.err().unwrap();
            assert_eq!(error.kind(), ErrorKind::HostUnreachable);
            assert_eq!(pair.world.net().connections(), 0);
        },
    );
}

#[test]
fn connect_to_unreachable_host_times_out_after_127_seconds() {
    with_pair(
        |_| {},
        |pair| async move {
            let _listener = pair.at_b.listen(SocketAddr::new(pair.b.ip(), 9092)).await.unwrap();
            for one_way in [false, true] {
                pair.world.net().heal();
                match one_way {
                    false => pair.partition(),
                    true => pair.world.net().block(pair.b.id(), pair.a.id()),
                }
                let start = pair.now();
                assert_eq!(pair.connect(9092).await.err(), Some(ErrorKind::TimedOut));
                assert_eq!(pair.ms_since(start), 127_000);
            }
            pair.world.net().heal();
            pair.b.power_loss();
            let start = pair.now();
            assert_eq!(pair.connect(9092).await.err(), Some(ErrorKind::TimedOut));
            assert_eq!(pair.ms_since(start), 127_000);
            assert_eq!(pair.world.net().connections(), 0);
        },
    );
}

#[test]
fn blocked_connect_succeeds_on_first_syn_after_healing() {
    with_pair(
        |_| {},
        |pair| async move {
            let _listener = pair.at_b.listen(SocketAddr::new(pair.b.ip(), 9092)).await.unwrap();
            pair.partition();
            let start = pair.now();
            let (world, healed) = (pair.world.clone(), start + 4 * SECOND);
            pair.world.spawn(async move {
                world.sleep_until(healed).await;
                world.net().heal();
            });
            pair.connect(9092).await.unwrap();
            // SYNs go out at 0, 1, 3 and 7 seconds.
            assert_eq!(pair.ms_since(start), 7000 + 2 * TRIP_MS);
        },
    );
}

#[test]
fn a_full_backlog_makes_connects_wait() {
    with_pair(
        |params| params.backlog = 1,
        |pair| async move {
            let mut listener = pair.at_b.listen(SocketAddr::new([0, 0, 0, 0].into(), 9092)).await.unwrap();
            let _first = pair.connect(9092).await.unwrap();
            pair.world.sleep(Duration::from_millis(100)).await;
            assert!(pair.within(20, pair.connect(9092)).await.is_none());
            listener.accept().await.unwrap();
            assert!(pair.within(20, pair.connect(9092)).await.is_some());
        },
    );
}

#[test]
fn listener_binds_only_local_addresses() {
    with_pair(
        |_| {},
        |pair| async move {
            let other = pair.at_a.listen(SocketAddr::new(pair.b.ip(), 1)).await.err().unwrap();
            assert_eq!(other.kind(), ErrorKind::AddrNotAvailable);
            let _inside = pair.at_b.listen(SocketAddr::new([127, 0, 0, 1].into(), 7)).await.unwrap();
            assert_eq!(pair.connect(7).await.err(), Some(ErrorKind::ConnectionRefused));
            assert!(pair.at_b.connect(SocketAddr::new([127, 0, 0, 1].into(), 7)).await.is_ok());
        },
    );
}

#[test]
fn loss_delays_and_leaves_no_gap() {
    with_pair(
        |params| params.link.loss_ppm = 300_000,
        |pair| async move {
            let (mut near, mut far) = pair.connected().await;
            let start = pair.now();
            let mut slowest = 0;
            for number in 0..300u32 {
                let sent = pair.now();
                write(&mut near, &number.to_le_bytes()).await.unwrap();
                assert_eq!(far.read_u32_le().await.unwrap(), number);
                slowest = slowest.max(pair.ms_since(sent));
            }
            assert!(slowest > 500, "{slowest}");
            assert!(pair.ms_since(start) > 300 * TRIP_MS);
        },
    );
}

#[test]
fn stream_keeps_order_under_variable_latency() {
    with_pair(
        |params| params.link.latency = Latency::uniform(1, 50_000),
        |pair| async move {
            let (mut near, mut far) = pair.connected().await;
            for number in 0..1000u32 {
                write(&mut near, &number.to_le_bytes()).await.unwrap();
            }
            for number in 0..1000u32 {
                assert_eq!(far.read_u32_le().await.unwrap(), number);
            }
        },
    );
}

#[test]
fn bandwidth_is_shared_by_a_link() {
    with_pair(
        |params| params.link.bandwidth = 1_000_000,
        |pair| async move {
            let (near, mut far) = pair.connected().await;
            let (_reader, mut writer) = near.into_split();
            let start = pair.now();
            pair.world.spawn(async move {
                writer.write_all(&vec![7; 1_000_000]).await.unwrap();
            });
            let mut all = Vec::new();
            far.read_to_end(&mut all).await.unwrap();
            assert_eq!(all.len(), 1_000_000);
            assert!((1000..1500).contains(&pair.ms_since(start)), "{}", pair.ms_since(start));
        },
    );
}

#[test]
fn writer_blocks_when_window_is_full() {
    with_pair(
        |_| {},
        |pair| async move {
            let (mut near, mut far) = pair.connected().await;
            let mut sent = 0;
            for _ in 0..100 {
                sent += pair.within(60, near.write(&[1; 10_000])).await.unwrap_or(Ok(0)).unwrap();
            }
            assert_eq!(sent, 256 * 1024);
            far.read_exact(&mut vec![0; 1000]).await.unwrap();
            // The window opens when the acknowledgement is back.
            let start = pair.now();
            assert_eq!(near.write(&[1; 10_000]).await.unwrap(), 1000);
            assert_eq!(pair.ms_since(start), TRIP_MS);
        },
    );
}

#[test]
fn reads_and_writes_may_be_partial() {
    with_pair(
        |params| params.short_ppm = 1_000_000,
        |pair| async move {
            let (mut near, mut far) = pair.connected().await;
            let parts = [IoSlice::new(&[1; 500]), IoSlice::new(&[2; 500])];
            let (mut written, mut got, mut calls) = (0, 0, 0);
            for _ in 0..50 {
                written += near.write_vectored(&parts).await.unwrap();
            }
            assert!((1000..49_000).contains(&written), "{written}");
            while got < written {
                got += far.read(&mut [0; 1000]).await.unwrap();
                calls += 1;
            }
            assert!(calls > written / 1000 + 5, "{calls}");
        },
    );
}

#[test]
fn dropped_stream_delivers_data_then_eof() {
    with_pair(
        |_| {},
        |pair| async move {
            let (mut near, mut far) = pair.connected().await;
            write(&mut near, b"bye").await.unwrap();
            drop(near);
            assert_eq!(read(&mut far).await.unwrap(), b"bye");
            assert_eq!(read(&mut far).await.unwrap(), b"");
            // The peer has closed its socket, so a write causes a reset.
            write(&mut far, b"late").await.unwrap();
            pair.world.sleep(Duration::from_millis(100)).await;
            assert_eq!(write(&mut far, b"later").await, Err(ErrorKind::ConnectionReset));
            drop(far);
            assert_eq!(pair.world.net().connections(), 0);
        },
    );
}

#[test]
fn shutdown_leaves_other_direction_open() {
    with_pair(
        |_| {},
        |pair| async move {
            let (mut near, mut far) = pair.connected().await;
            near.shutdown().await.unwrap();
            assert_eq!(read(&mut far).await.unwrap(), b"");
            assert_eq!(write(&mut near, b"x").await, Err(ErrorKind::BrokenPipe));
            write(&mut far, b"still here").await.unwrap();
            assert_eq!(read(&mut near).await.unwrap(), b"still here");
            drop((near, far));
            pair.world.sleep(Duration::from_secs(1)).await;
            assert_eq!(pair.world.net().connections(), 0);
        },
    );
}

#[test]
fn closing_with_unread_data_resets() {
    with_pair(
        |_| {},
        |pair| async move {
            let (mut near, mut far) = pair.connected().await;
            write(&mut near, b"unread").await.unwrap();
            pair.world.sleep(Duration::from_secs(1)).await;
            write(&mut far, b"first").await.unwrap();
            drop(far);
            assert_eq!(read(&mut near).await.unwrap(), b"first");
            assert_eq!(read(&mut near).await, Err(ErrorKind::ConnectionReset));
        },
    );
}

#[test]
fn dropped_listener_resets_unaccepted_connections() {
    with_pair(
        |_| {},
        |pair| async move {
            let listener = pair.at_b.listen(SocketAddr::new(pair.b.ip(), 9092)).await.unwrap();
            let mut near = pair.connect(9092).await.unwrap();
            pair.world.sleep(Duration::from_secs(1)).await;
            drop(listener);
            assert_eq!(read(&mut near).await, Err(ErrorKind::ConnectionReset));
            assert_eq!(pair.connect(9092).await.err(), Some(ErrorKind::ConnectionRefused));
        },
    );
}

#[test]
fn killed_peer_resets_after_sent_data_arrives() {
    with_pair(
        |_| {},
        |pair| async move {
            let (mut near, mut far) = pair.connected().await;
            write(&mut far, b"last words").await.unwrap();
            let start = pair.now();
            pair.b.kill();
            assert_eq!(read(&mut near).await.unwrap(), b"last words");
            assert_eq!(read(&mut near).await, Err(ErrorKind::ConnectionReset));
            assert_eq!(pair.ms_since(start), TRIP_MS);
            assert_eq!(write(&mut near, b"x").await, Err(ErrorKind::ConnectionReset));
            drop((near, far));
            assert_eq!(pair.world.net().connections(), 0);
        },
    );
}

#[test]
fn exited_peer_closes_gracefully() {
    with_pair(
        |_| {},
        |pair| async move {
            let c = pair.world.node("c");
            let mut listener = pair.at_a.listen(SocketAddr::new(pair.a.ip(), 9092)).await.unwrap();
            let addr = listener.local_addr().unwrap();
            c.boot(move |rt| async move {
                let mut stream = rt.connect(addr).await.unwrap();
                write(&mut stream, b"done").await.unwrap();
                // The stream is still open when the process exits.
                rt.spawn_detached("holder", async move {
                    let _held = stream;
                    std::future::pending().await
                });
                rt.sleep_until(rt.now() + Duration::from_secs(1)).await;
            });
            let (mut far, _) = listener.accept().await.unwrap();
            assert_eq!(read(&mut far).await.unwrap(), b"done");
            assert_eq!(read(&mut far).await.unwrap(), b"");
            assert!(!c.is_up());
        },
    );
}

#[test]
fn peer_without_power_is_silent_until_reboot() {
    with_pair(
        |_| {},
        |pair| async move {
            let (mut near, _far) = pair.connected().await;
            pair.b.power_loss();
            assert_eq!(pair.within(600, read(&mut near)).await, None);
            write(&mut near, b"is it up").await.unwrap();
            assert_eq!(pair.within(10, read(&mut near)).await, None);
            pair.b.boot_idle();
            // The rebooted kernel does not know the connection and resets it at the next retransmission.
            assert_eq!(pair.within(60, read(&mut near)).await, Some(Err(ErrorKind::ConnectionReset)));
            drop(near);
            assert_eq!(pair.world.net().connections(), 0);
        },
    );
}

#[test]
fn write_to_unreachable_peer_times_out() {
    with_pair(
        |_| {},
        |pair| async move {
            let (mut near, _far) = pair.connected().await;
            pair.b.power_loss();
            let start = pair.now();
            write(&mut near, b"is it up").await.unwrap();
            assert_eq!(read(&mut near).await, Err(ErrorKind::TimedOut));
            // Linux's tcp_retries2 of 15: some 15 minutes.
            assert!((800..950).contains(&(pair.ms_since(start) / 1000)), "{}", pair.ms_since(start));
        },
    );
}

#[test]
fn peer_death_during_partition_is_detected_by_write_after_healing() {
    with_pair(
        |_| {},
        |pair| async move {
            let (mut near, _far) = pair.connected().await;
            pair.partition();
            pair.b.kill();
            assert_eq!(pair.within(100, read(&mut near)).await, None);
            pair.world.net().heal();
            assert_eq!(pair.within(100, read(&mut near)).await, None);
            write(&mut near, b"ping").await.unwrap();
            assert_eq!(pair.within(1, read(&mut near)).await, Some(Err(ErrorKind::ConnectionReset)));
        },
    );
}

#[test]
fn unsent_data_of_dead_process_is_discarded() {
    for power in [false, true] {
        with_pair(
            |_| {},
            move |pair| async move {
                let (mut near, mut far) = pair.connected().await;
                pair.partition();
                write(&mut far, b"from the grave").await.unwrap();
                pair.world.sleep(Duration::from_millis(300)).await;
                if power {
                    pair.b.power_loss()
                } else {
                    pair.b.kill()
                }
                pair.world.net().heal();
                pair.b.boot_idle();
                assert_eq!(pair.within(300, read(&mut near)).await, None);
            },
        );
    }
}

#[test]
fn data_blocked_by_partition_arrives_after_healing() {
    with_pair(
        |_| {},
        |pair| async move {
            let (mut near, mut far) = pair.connected().await;
            write(&mut near, b"1").await.unwrap();
            // The block also applies to the segment in flight.
            pair.world.net().block(pair.a.id(), pair.b.id());
            write(&mut near, b"2").await.unwrap();
            near.shutdown().await.unwrap();
            write(&mut far, b"the other way").await.unwrap();
            assert_eq!(read(&mut near).await.unwrap(), b"the other way");
            assert_eq!(pair.within(20, read(&mut far)).await, None);
            pair.world.net().heal();
            let start = pair.now();
            assert_eq!(read(&mut far).await.unwrap(), b"12");
            // After 20 s the retransmission timeout is 12.8 s; the timer fires at 12.6 or 25.4 s.
            assert!((1..14_000).contains(&pair.ms_since(start)), "{}", pair.ms_since(start));
            assert_eq!(read(&mut far).await.unwrap(), b"");
        },
    );
}

#[test]
fn kernel_accepts_connections_and_data_while_process_is_paused() {
    with_pair(
        |_| {},
        |pair| async move {
            let _listener = pair.at_b.listen(SocketAddr::new(pair.b.ip(), 9092)).await.unwrap();
            pair.b.pause();
            let mut near = pair.connect(9092).await.unwrap();
            assert!(pair.within(10, near.write_all(&[0; 200_000])).await.is_some());
            assert!(pair.within(10, near.write_all(&[0; 200_000])).await.is_none());
        },
    );
}

#[test]
fn cancelled_connect_leaves_no_connection() {
    with_pair(
        |_| {},
        |pair| async move {
            let mut listener = pair.at_b.listen(SocketAddr::new(pair.b.ip(), 9092)).await.unwrap();
            pair.partition();
            assert!(pair.within(2, pair.connect(9092)).await.is_none());
            pair.world.net().heal();
            assert!(pair.within(10, listener.accept()).await.is_none());
            assert_eq!(pair.world.net().connections(), 0);
        },
    );
}

#[test]
fn failed_accept_loses_no_connection() {
    with_pair(
        |params| params.accept_error_ppm = 500_000,
        |pair| async move {
            let mut listener = pair.at_b.listen(SocketAddr::new(pair.b.ip(), 9092)).await.unwrap();
            let mut errors = 0;
            for _ in 0..20 {
                let _near = pair.connect(9092).await.unwrap();
                while listener.accept().await.is_err() {
                    errors += 1;
                }
            }
            assert!(errors > 0);
        },
    );
}

#[path = "middlebox_test.rs"]
mod middlebox;
#[path = "traffic_test.rs"]
mod traffic;
