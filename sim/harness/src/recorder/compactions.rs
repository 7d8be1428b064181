//! Reports how far the brokers have compacted their logs.

use super::Recorder;
use model::{BrokerId, Offset, PartitionKey};

impl Recorder {
    /// The offset up to which a broker last compacted a log; 0 if it never did.
    pub(crate) fn cleaned(&self, broker: BrokerId, partition: PartitionKey) -> Offset {
        self.lock().cleaned.get(&(broker, partition)).copied().unwrap_or_default()
    }

    /// The offsets up to which a broker has compacted its other logs.
    pub(crate) fn cleaned_except(&self, broker: BrokerId, partition: PartitionKey) -> Vec<Offset> {
        let is_other = |(id, key): &(BrokerId, PartitionKey)| *id == broker && *key != partition;
        self.lock().cleaned.iter().filter_map(|(log, to)| is_other(log).then_some(*to)).collect()
    }

    /// The new segment files that compactions on the machine at `ip` have not put in place yet.
    pub(crate) fn compaction_files(&self, ip: std::net::IpAddr) -> Vec<std::path::PathBuf> {
        let node = self.world.nodes().into_iter().find(|node| node.ip() == ip);
        let disks =
            Vec::from_iter(node.expect("a machine has the address").disks().iter().map(|it| it.live()));
        let paths = disks.iter().flat_map(|disk| disk.files()).map(|(path, _)| path.to_owned());
        paths.filter(|path| path.extension().is_some_and(|it| it == "cleaned" || it == "swap")).collect()
    }
}
