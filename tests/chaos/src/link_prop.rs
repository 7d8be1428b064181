//! Property test of a link: it keeps packet order, delivers nothing while cut or early, and bounds and
//! accounts for the bytes in flight.

use super::*;
use proptest::prelude::*;

#[derive(Clone, Debug)]
enum Step {
    Offer { bytes: usize, loss: u32, jitter: u32 },
    Set { cut: bool, delay_ms: u64, jitter_ms: u64, rate: u32, loss_ppm: u32 },
    Wait { us: u64 },
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        6 => (4usize..200_000, 0..MILLION, 0..MILLION)
            .prop_map(|(bytes, loss, jitter)| Step::Offer { bytes, loss, jitter }),
        1 => (any::<bool>(), 0u64..200, 0u64..50, 0u32..10_000_000, 0u32..500_000)
            .prop_map(|(cut, delay_ms, jitter_ms, rate, loss_ppm)| Step::Set { cut, delay_ms, jitter_ms, rate, loss_ppm }),
        3 => (0u64..100_000).prop_map(|us| Step::Wait { us }),
    ];
    prop::collection::vec(step, 1..200)
}

proptest! {
    #[test]
    fn link_keeps_order_and_delivers_nothing_while_cut(steps in steps()) {
        let mut link = Link::default();
        let mut condition = Condition::default();
        let mut now = Duration::ZERO;
        // The number, size and earliest delivery time of each expected packet, in order.
        let mut expected: VecDeque<(u32, usize, Duration)> = VecDeque::new();
        for (number, step) in (0u32..).zip(steps) {
            match step {
                Step::Offer { bytes, loss, jitter } => {
                    let mut packet = vec![0; bytes];
                    packet[..4].copy_from_slice(&number.to_be_bytes());
                    let in_flight: usize = expected.iter().map(|(_, bytes, _)| bytes).sum();
                    let offered = link.offer(now, &packet, PacketSample { loss, jitter });
                    let due = match (condition.cut, loss < condition.loss_ppm) {
                        (true, _) => OfferResult::Cut,
                        (_, true) => OfferResult::Lost,
                        _ if in_flight + bytes > QUEUE_BYTES_MAX => OfferResult::Full,
                        _ => OfferResult::Accepted,
                    };
                    prop_assert_eq!(offered, due);
                    if offered == OfferResult::Accepted {
                        expected.push_back((number, bytes, now + condition.delay));
                    }
                }
                Step::Set { cut, delay_ms, jitter_ms, rate, loss_ppm } => {
                    let rate = NonZeroU32::new(rate);
                    let (delay, jitter) = (Duration::from_millis(delay_ms), Duration::from_millis(jitter_ms));
                    condition = Condition { cut, delay, jitter, rate, loss_ppm };
                    link.set(now, condition);
                    if cut {
                        expected.clear();
                    }
                    // A new condition also applies to packets in flight.
                    expected.iter_mut().for_each(|(_, _, earliest)| *earliest = now.min(*earliest));
                }
                Step::Wait { us } => now += Duration::from_micros(us),
            }
            while let Some(packet) = link.due(now) {
                prop_assert!(!condition.cut);
                let number = u32::from_be_bytes(packet[..4].try_into().expect("four bytes"));
                let (first, bytes, earliest) = expected.pop_front().expect("a delivered packet was accepted earlier");
                prop_assert_eq!((number, packet.len()), (first, bytes));
                prop_assert!(earliest <= now);
            }
        }
        // A healed link delivers all remaining packets.
        link.set(now, Condition::default());
        let left = std::iter::from_fn(|| link.due(now)).count();
        prop_assert_eq!(left, expected.len());
    }
}
