//! Starts the brokers, and follows their processes and disks.

use super::Cluster;
use super::configs::RECOVERY_MS;
use crate::bridge::{Output, Service};
use crate::setup::{BROKERS, Setup};
use model::Uuid;
use runtime::{Event, Runtime};
use sim_harness::harness::{Main, PORT, SharedMain};
use sim_runtime::net::SimStream;
use sim_runtime::trace::{ProcessEvent, Record, RecordKind};
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::sync::{Notify, mpsc};

/// The simulated port of the listener that advertises the real port.
const APPLICATION_PORT: u16 = 9094;
const DESCRIPTORS_MAX: u64 = 65_536;
/// The interval between two measurements of the disks.
const DISK_CHECK_MS: u64 = 200;

/// A broker with a second listener, and the first error with which one exits.
pub(super) fn main(broker: Main, setup: &Setup) -> (SharedMain, mpsc::Receiver<String>) {
    let ((errors, first_error), ports, security) =
        (mpsc::channel(1), setup.ports, super::security::configs(setup));
    let main: SharedMain = Arc::new(move |runtime, mut spec, stop| {
        let (ip, port) = (spec.listen.ip(), ports.brokers[spec.id as usize - 1]);
        spec.extra_listener = Some(format!("APP://{ip}:{APPLICATION_PORT}"));
        spec.descriptors_max = DESCRIPTORS_MAX;
        let advertised = format!("PLAINTEXT://{ip}:{PORT},APP://127.0.0.1:{port}");
        spec.configs.extend(security.iter().cloned().chain([("advertised.listeners".into(), advertised)]));
        let (running, errors) = (broker(runtime, spec, stop), errors.clone());
        Box::pin(async move { running.await.inspect_err(|why| drop(errors.try_send(why.clone()))) })
    });
    (main, first_error)
}

impl Cluster {
    /// Returns once the first topics have leaders.
    pub(super) async fn start(
        self: &Arc<Self>,
        mut exit_error: mpsc::Receiver<String>,
    ) -> Result<(), String> {
        let new_topic = Arc::new(Notify::new());
        let (cluster, notify) = (self.clone(), new_topic.clone());
        self.world.subscribe(move |record| cluster.follow(record, &notify));
        self.spawn(|cluster| async move { cluster.learn_topics(&new_topic).await });
        self.spawn(|cluster| async move { cluster.watch_disks().await });
        self.nodes.start();
        let ready = async {
            self.recovered().await?;
            self.create_topics().await?;
            self.create_users().await.ok_or("cannot create the SASL users")?;
            self.recovered().await
        };
        tokio::select! {
            biased;
            Some(why) = exit_error.recv() => return Err(format!("a broker cannot start: {why}")),
            ready = ready => ready?,
        }
        // No fault of an application makes a broker exit with an error.
        self.spawn(|cluster| async move {
            if let Some(why) = exit_error.recv().await {
                cluster.fail(format!("a broker exited, which is no fault of the application: {why}"));
            }
        });
        Ok(())
    }

    /// Waits until each broker sees the others, and sees all replicas in sync.
    pub(super) async fn recovered(&self) -> Result<(), String> {
        let recovered = self.operator.retry(RECOVERY_MS, || async {
            for broker in BROKERS {
                let metadata = self.operator.metadata_of(broker).await?;
                let mut partitions = metadata.topics.iter().flat_map(|topic| &topic.partitions);
                let in_sync =
                    partitions.all(|it| it.leader_id >= 0 && it.isr_nodes.len() == it.replica_nodes.len());
                (in_sync && metadata.brokers.len() == BROKERS.len()).then_some(())?;
            }
            Some(())
        });
        let late = || format!("a broker is down or out of sync after {} s", RECOVERY_MS / 1000);
        recovered.await.ok_or_else(late)
    }

    /// Connects to a broker on the application's listener.
    pub(super) async fn connect(&self, broker: i32) -> Option<SimStream> {
        let node = self.nodes.broker(broker).filter(|node| node.is_up())?;
        self.application.connect(SocketAddr::new(node.ip(), APPLICATION_PORT)).await.ok()
    }

    /// Beside Apache Kafka the registry is a service of its own, so it needs no login where the brokers do.
    pub(super) async fn connect_to_registry(&self, broker: i32) -> Option<SimStream> {
        let node = self.nodes.broker(broker).filter(|node| node.is_up())?;
        let port = if self.setup.users.is_empty() { APPLICATION_PORT } else { PORT };
        self.operator.runtime.connect(SocketAddr::new(node.ip(), port)).await.ok()
    }

    fn follow(&self, record: &Record, new_topic: &Notify) {
        use ProcessEvent::{Exited, Killed, PowerLost};
        let is_source = |id: &i32| self.nodes.broker(*id).is_some_and(|node| node.id() == record.node);
        let Some(broker) = BROKERS.into_iter().find(is_source) else { return };
        match &record.what {
            RecordKind::Event(Event::Started { .. }) => {
                self.state().listening.insert(broker);
                self.output(Output::Listening(broker, true));
            }
            RecordKind::Event(Event::BecameLeader { partition, .. })
                if partition.topic.0 != Uuid::METADATA_TOPIC
                    && !self.state().topics.contains_key(&partition.topic.0) =>
            {
                new_topic.notify_one();
            }
            RecordKind::Process(Exited | Killed | PowerLost) => {
                self.state().listening.remove(&broker);
                self.output(Output::Listening(broker, false));
                self.state().connections.reset(|service| service == Service::Broker(broker));
            }
            _ => {}
        }
    }

    /// Ends the run at a full disk. Retriable errors would only look like a hang of the application.
    async fn watch_disks(&self) {
        let mb = self.setup.disk_mb;
        let is_full =
            |id: &i32| self.nodes.broker(*id).is_some_and(|node| node.disk().used_bytes() >> 20 >= mb);
        let full = loop {
            self.sleep_ms(DISK_CHECK_MS).await;
            if let Some(broker) = BROKERS.into_iter().find(is_full) {
                break broker;
            }
        };
        self.fail(format!(
            "the simulated disk of broker {full} is full: it holds {mb} MiB in memory. Write less, or raise \
             --disk-mb"
        ));
        self.state().outcome.is_disk_full = true;
        self.state().is_over = true;
    }
}
