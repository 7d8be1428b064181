//! Tests the estimate of a device's latency.

use super::*;

#[test]
fn latency_falls_at_once_and_a_queue_hardly_raises_it() {
    let (mut device, ms) = (DeviceLoad::default(), Duration::from_millis);
    device.written(4096, ms(9));
    device.written(4096, ms(4));
    assert_eq!(device.latency(), ms(4));
    (0..50).for_each(|_| device.written(1 << 20, ms(400)));
    assert!(device.latency() < ms(4) + ms(4) / 100 && device.lacks_bandwidth());
    assert!(device.is_delayed(ms(7)) && !device.is_delayed(ms(6)));
    assert!(device.idle().latency() == device.latency() && !device.idle().lacks_bandwidth());
}
