//! Tests the effect of each link condition on packets.

use super::*;

const ZERO_SAMPLE: PacketSample = PacketSample { loss: 0, jitter: 0 };
/// A sample that is lost only at 100% loss.
const NO_LOSS: PacketSample = PacketSample { loss: MILLION - 1, jitter: 0 };

fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

fn link(condition: Condition) -> Link {
    let mut link = Link::default();
    link.set(ms(0), condition);
    link
}

#[test]
fn healthy_link_delivers_immediately_in_order() {
    let mut link = link(Condition::default());
    assert_eq!(link.offer(ms(1), b"one", ZERO_SAMPLE), OfferResult::Accepted);
    assert_eq!(link.offer(ms(1), b"two", ZERO_SAMPLE), OfferResult::Accepted);
    assert_eq!(link.due(ms(1)).as_deref(), Some(&b"one"[..]));
    assert_eq!(link.due(ms(1)).as_deref(), Some(&b"two"[..]));
    assert_eq!(link.due(ms(1)), None);
    assert_eq!(link.next_due(), None);
}

#[test]
fn cut_drops_packets_in_flight() {
    let mut link = link(Condition { delay: ms(10), ..Condition::default() });
    assert_eq!(link.offer(ms(0), b"one", NO_LOSS), OfferResult::Accepted);
    link.set(ms(5), Condition::CUT);
    assert_eq!(link.offer(ms(6), b"two", NO_LOSS), OfferResult::Cut);
    link.set(ms(7), Condition::default());
    assert_eq!(link.due(ms(100)), None);
    assert_eq!(link.offer(ms(100), b"three", NO_LOSS), OfferResult::Accepted);
    assert_eq!(link.due(ms(100)).as_deref(), Some(&b"three"[..]));
}

#[test]
fn delay_and_jitter_add_up_without_reordering() {
    let mut link = link(Condition { delay: ms(10), jitter: ms(4), ..Condition::default() });
    link.offer(ms(0), b"slow", PacketSample { jitter: MILLION / 2, ..NO_LOSS });
    assert_eq!(link.next_due(), Some(ms(12)));
    link.offer(ms(1), b"quick", NO_LOSS);
    assert_eq!(link.due(ms(11)), None);
    assert_eq!(link.due(ms(12)).as_deref(), Some(&b"slow"[..]));
    assert_eq!(link.due(ms(12)).as_deref(), Some(&b"quick"[..]));
}

#[test]
fn consecutive_packets_share_the_bandwidth() {
    let mut link = link(Condition { rate: NonZeroU32::new(1000), ..Condition::default() });
    link.offer(ms(0), &[1; 100], NO_LOSS);
    link.offer(ms(0), &[2; 100], NO_LOSS);
    assert_eq!(link.next_due(), Some(ms(100)));
    assert!(link.due(ms(100)).is_some());
    assert_eq!(link.next_due(), Some(ms(200)));
}

#[test]
fn packet_is_lost_if_sample_is_below_loss_rate() {
    let mut link = link(Condition { loss_ppm: 20_000, ..Condition::default() });
    assert_eq!(link.offer(ms(0), b"x", PacketSample { loss: 19_999, jitter: 0 }), OfferResult::Lost);
    assert_eq!(link.offer(ms(0), b"x", PacketSample { loss: 20_000, jitter: 0 }), OfferResult::Accepted);
}

#[test]
fn full_queue_drops_packets() {
    let mut link = link(Condition { delay: ms(1000), ..Condition::default() });
    let packet = vec![0; QUEUE_BYTES_MAX / 4];
    for _ in 0..4 {
        assert_eq!(link.offer(ms(0), &packet, NO_LOSS), OfferResult::Accepted);
    }
    assert_eq!(link.offer(ms(0), b"x", NO_LOSS), OfferResult::Full);
    assert!(link.due(ms(1000)).is_some());
    assert_eq!(link.offer(ms(1000), b"x", NO_LOSS), OfferResult::Accepted);
}

#[test]
fn healing_releases_queued_packets() {
    let mut link = link(Condition { delay: ms(1000), rate: NonZeroU32::new(1), ..Condition::default() });
    link.offer(ms(0), b"one", NO_LOSS);
    link.set(ms(5), Condition::default());
    link.offer(ms(5), b"two", NO_LOSS);
    assert_eq!(link.due(ms(5)).as_deref(), Some(&b"one"[..]));
    assert_eq!(link.due(ms(5)).as_deref(), Some(&b"two"[..]));
}

#[test]
fn combined_condition_takes_worse_of_each_field() {
    let slow = Condition { delay: ms(10), rate: NonZeroU32::new(7), ..Condition::default() };
    let lossy = Condition { loss_ppm: 5, rate: NonZeroU32::new(9), ..Condition::default() };
    assert_eq!(slow.and(&lossy), Condition { loss_ppm: 5, ..slow });
    assert_eq!(slow.and(&Condition::default()), slow);
    assert!(slow.and(&Condition::CUT).cut && Condition::CUT.and(&slow).cut);
}
