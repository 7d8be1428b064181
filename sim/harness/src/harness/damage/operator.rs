//! The steps of `docs/operate/recovery.md` that the operator takes if the cluster does not heal by itself.

use super::{DamagePhase, files};
use crate::harness::{Broker, LogCommand};
use crate::workload::replica_reader;
use model::time::Duration;
use sim_checkers::oracle::metadata;
use std::cmp::Reverse;
use std::ops::Range;
use std::path::Path;

/// The checkpoints that keep a node from starting while they are unreadable.
const NEEDED_CHECKPOINTS: [&str; 2] = ["recovery-point-offset-checkpoint", "log-start-offset-checkpoint"];

/// A log whose replicas all lack the same batch.
pub(super) struct LastCopies {
    dir: String,
    /// The index of each replica's node, and its damaged offsets.
    damaged: Vec<(usize, Range<i64>)>,
}

impl LastCopies {
    /// `None` if a replica is intact, because the cluster must then heal without a salvage.
    pub(super) fn of(dir: &str, damaged: Vec<(usize, Range<i64>)>, nodes: &[Broker]) -> Option<LastCopies> {
        let has_log = |broker: &&Broker| broker.roots().iter().any(|root| root.dirs.contains(dir));
        (damaged.len() == nodes.iter().filter(has_log).count())
            .then(|| LastCopies { dir: dir.into(), damaged })
    }
}

impl DamagePhase<'_> {
    /// `leaderless` is a partition that has no leader although all brokers run.
    pub(super) async fn take_next_step(&mut self, leaderless: Option<(String, i32)>) {
        let run = self.run;
        if let Some(dir) = self.last_copies.as_ref().map(|it| it.dir.clone())
            && (leaderless.is_some()
                || run.as_client("operator", move |it| replica_reader::needs_salvage(it, dir)).await)
        {
            self.salvage().await;
        } else if let Some((topic, index)) = leaderless {
            run.world.note(format!("the operator requests an unclean election for {topic}-{index}"));
            run.as_client("operator", move |it| replica_reader::elect_uncleanly(it, topic, index)).await;
        }
    }

    /// Follows the manual's "Salvage".
    async fn salvage(&mut self) {
        let run = self.run;
        let LastCopies { dir, mut damaged } = self.last_copies.take().expect("all copies are damaged");
        for (node, _) in &damaged {
            run.brokers[*node].stopped().await;
        }
        // A replica that has left the ISR since the damage lacks later records too.
        damaged.sort_by_cached_key(|(node, offsets)| {
            (Reverse(files::log_end(&run.brokers[*node].disks, &dir)), offsets.end - offsets.start)
        });
        self.logs.get_mut(&dir).expect("the log was read").accept_loss(damaged[0].1.clone());
        for (rank, (node, _)) in damaged.iter().enumerate() {
            let command = if rank == 0 { LogCommand::Salvage } else { LogCommand::Discard };
            run.brokers[*node].run_before_start(command(dir.clone()));
        }
        self.note(format!("{dir} was salvaged on b{}", run.brokers[damaged[0].0].id));
        while !damaged.is_empty() {
            let (node, _) = damaged.swap_remove(self.stream.index(damaged.len()));
            run.brokers[node].start();
            run.world.sleep(Duration::from_millis(self.pause_ms())).await;
        }
    }

    /// Does what the error of a node with such a file says.
    pub(super) async fn remove_unreadable_checkpoint(&mut self, broker: &Broker) {
        let is_needed = |path: &Path| NEEDED_CHECKPOINTS.iter().any(|name| path == Path::new(name));
        let Some((_, disk, path)) =
            self.unreadable.take_if(|(id, _, path)| *id == broker.id && is_needed(path))
        else {
            return;
        };
        self.run.world.note(format!("the operator removes {} on b{}", path.display(), broker.id));
        broker.stopped().await;
        broker.take_failure();
        broker.disks[disk].delete(&path);
        broker.start();
    }

    /// Follows the manual's "The metadata log", for a node that does not start.
    pub(super) async fn replace_metadata(&self, broker: &Broker) {
        if self.run.voters().contains(&broker.id) {
            self.run.world.note(format!("the operator replaces the disk of b{}", broker.id));
            return broker.replace_disk();
        }
        broker.stopped().await;
        broker.take_failure();
        broker.run_before_start(LogCommand::Discard(format!("{}0", metadata::DIR)));
        broker.start();
    }
}
