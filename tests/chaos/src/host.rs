//! A host: a network namespace with its own address, connected only through a TUN device that this program
//! reads and writes.

use crate::fabric::HostId;
use crate::resources::RunResources;
use crate::tools::{command, run};
use std::net::Ipv4Addr;
use std::path::Path;
use std::process::Command;
use tun_rs::{DeviceBuilder, SyncDevice};

/// The MTU in bytes, as on Ethernet.
pub const PACKET_BYTES_MAX: u16 = 1500;

/// A host. It is removed when the run's resources are cleaned up.
#[derive(Clone, Debug)]
pub struct Host {
    /// The last byte of its address.
    pub id: HostId,
    /// Its address.
    pub address: Ipv4Addr,
    namespace: String,
}

impl Host {
    /// Creates the namespace and the TUN device that connects it to the switch.
    pub fn new(resources: &RunResources, network: [u8; 3], id: HostId) -> Result<(Host, SyncDevice), String> {
        let [a, b, c] = network;
        let host = Host { id, address: Ipv4Addr::new(a, b, c, id), namespace: resources.namespace(id) };
        let (name, namespace) = (resources.device(id), &host.namespace);
        let device = DeviceBuilder::new().name(&name).mtu(PACKET_BYTES_MAX).enable(false).build_sync();
        let device = device.map_err(|why| format!("cannot create a TUN device: {why}"))?;
        run(&mut command("ip", &["netns", "add", namespace]))?;
        run(&mut command("ip", &["link", "set", &name, "netns", namespace]))?;
        let address = format!("{}/24", host.address);
        run(&mut command("ip", &["-n", namespace, "address", "add", &address, "dev", &name]))?;
        for device in [&name, "lo"] {
            run(&mut command("ip", &["-n", namespace, "link", "set", device, "up"]))?;
        }
        Ok((host, device))
    }

    /// A command that runs on this host. `nsenter` execs the program, so the child process is the program
    /// itself.
    pub fn command(&self, program: &Path) -> Command {
        let [nsenter, arguments @ ..] = self.wrapper();
        let mut command = Command::new(nsenter);
        command.args(arguments).arg(program);
        command
    }

    /// The words that precede the program in such a command.
    pub fn wrapper(&self) -> [String; 3] {
        ["nsenter".to_owned(), format!("--net=/run/netns/{}", self.namespace), "--".to_owned()]
    }
}
