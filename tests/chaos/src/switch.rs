//! The switch between the hosts: threads that move packets between devices through the links of a [`Fabric`].
//!
//! ```text
//! device a ─▶ reader a ─▶ fabric ─▶ device b                   packets due immediately
//!                           └─────▶ deliverer ─▶ device b      delayed packets
//! ```
//!
//! The threads exit with the process, or when their namespaces are removed.

use crate::fabric::{Fabric, HostId};
use crate::host::PACKET_BYTES_MAX;
use crate::link::Condition;
use std::collections::BTreeMap;
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::time::{Duration, Instant};
use tun_rs::SyncDevice;

/// How long the deliverer sleeps when no packet is in flight. A new packet wakes it.
const IDLE: Duration = Duration::from_secs(60);

/// A handle to the switch. Clones share it.
#[derive(Clone)]
pub struct Switch {
    shared: Arc<Shared>,
}

struct Shared {
    fabric: Mutex<Fabric>,
    /// Signalled when a packet is due before the deliverer's wake-up time.
    wake: Condvar,
    devices: BTreeMap<HostId, SyncDevice>,
    began: Instant,
}

impl Switch {
    /// Starts forwarding packets between these devices, with all links healthy.
    pub fn start(network: [u8; 3], devices: BTreeMap<HostId, SyncDevice>, seed: u64) -> Switch {
        let hosts: Vec<HostId> = devices.keys().copied().collect();
        let fabric = Mutex::new(Fabric::new(network, &hosts, seed));
        let shared = Arc::new(Shared { fabric, wake: Condvar::new(), devices, began: Instant::now() });
        for host in hosts {
            let shared = shared.clone();
            std::thread::spawn(move || shared.read(host));
        }
        let deliverer = shared.clone();
        std::thread::spawn(move || deliverer.deliver());
        Switch { shared }
    }

    /// Sets the condition of the link from one host to another.
    pub fn set(&self, from: HostId, to: HostId, condition: Condition) {
        let mut fabric = self.shared.fabric();
        fabric.set(self.shared.now(), from, to, condition);
        self.shared.wake.notify_one();
    }
}

impl Shared {
    fn now(&self) -> Duration {
        self.began.elapsed()
    }

    fn fabric(&self) -> MutexGuard<'_, Fabric> {
        self.fabric.lock().expect("a panic aborts the process")
    }

    /// Reads a host's packets until its device is removed.
    fn read(&self, from: HostId) {
        let device = &self.devices[&from];
        let mut packet = [0; PACKET_BYTES_MAX as usize];
        while let Ok(bytes) = device.recv(&mut packet) {
            let mut fabric = self.fabric();
            let before = fabric.next_due();
            fabric.offer(self.now(), from, &packet[..bytes]);
            self.deliver_due(&mut fabric);
            if fabric.next_due().is_some_and(|due| before.is_none_or(|before| due < before)) {
                self.wake.notify_one();
            }
        }
    }

    /// Delivers delayed packets when they are due.
    fn deliver(&self) {
        let mut fabric = self.fabric();
        loop {
            self.deliver_due(&mut fabric);
            let wait = fabric.next_due().map_or(IDLE, |due| due.saturating_sub(self.now()));
            fabric = self.wake.wait_timeout(fabric, wait).expect("a panic aborts the process").0;
        }
    }

    /// Delivers the packets that are due. The caller holds the lock, which prevents reordering.
    fn deliver_due(&self, fabric: &mut Fabric) {
        while let Some((to, packet)) = fabric.due(self.now()) {
            // If the device is down, the packet is lost.
            let _ = self.devices[&to].send(&packet);
        }
    }
}
