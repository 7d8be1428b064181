//! A lease that stalls while another thread needs its bytes.

use super::*;

#[test]
fn a_stall_and_a_charge_evict_in_either_order() {
    loom::model(|| {
        let (pool, holder) = (Pool::new("pool", 10), Holder::default());
        let mut lease = pool.charge(10);
        let other = pool.clone();
        let charging = loom::thread::spawn(move || other.charge(5));
        lease.stall(&holder, Duration::ZERO);
        let charged = charging.join().unwrap();
        assert_eq!(holder.lock().by, Some("pool"));
        drop(lease);
        assert_eq!(pool.usage().used, charged.bytes());
    });
}
