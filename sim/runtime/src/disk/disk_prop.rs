//! Property test of the crash contract: after any sequence of operations, a kill loses nothing, and a power
//! loss leaves every byte, length and name at a version that the contract allows. Fsynced state has exactly
//! one allowed version.

use super::*;
use crate::runtime::{NodeHandle, SimRuntime, World, WorldParams, run_seed};
use ::runtime::{Disk, EntryKind, File, OpenMode, Runtime};
use bytes::Bytes;
use proptest::prelude::*;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// Length of the header that identifies a file. Tests write only after it.
const HEADER: u64 = 8;

#[derive(Clone, Debug)]
enum Step {
    Create { name: u8 },
    Write { name: u8, offset: u64, len: usize, fill: u8 },
    SetLen { name: u8, len: u64 },
    Sync { name: u8 },
    FailSync { name: u8 },
    SyncAll,
    Rename { from: u8, to: u8 },
    Remove { name: u8 },
    SyncDir,
    Kill,
    PowerLoss,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let name = || 0..4u8;
    let step = prop_oneof![
        3 => name().prop_map(|name| Step::Create { name }),
        8 => (name(), HEADER..3000, 1..2500usize, 1..=255u8)
            .prop_map(|(name, offset, len, fill)| Step::Write { name, offset, len, fill }),
        2 => (name(), HEADER..3000).prop_map(|(name, len)| Step::SetLen { name, len }),
        4 => name().prop_map(|name| Step::Sync { name }),
        1 => name().prop_map(|name| Step::FailSync { name }),
        1 => Just(Step::SyncAll),
        3 => (name(), name()).prop_map(|(from, to)| Step::Rename { from, to }),
        2 => name().prop_map(|name| Step::Remove { name }),
        3 => Just(Step::SyncDir),
        1 => Just(Step::Kill),
        2 => Just(Step::PowerLoss),
    ];
    prop::collection::vec(step, 1..60)
}

/// A file's versions since its last successful fsync, oldest first. Readers see the last.
type Versions = Vec<Vec<u8>>;

#[derive(Clone, Debug, Default)]
struct Model {
    /// The files, by the ID in their header.
    files: BTreeMap<u64, Versions>,
    tainted: BTreeSet<u64>,
    /// The directory's versions since its last successful fsync, oldest first.
    names: Vec<BTreeMap<String, u64>>,
    created: u64,
}

impl Model {
    fn live(&self) -> &BTreeMap<String, u64> {
        self.names.last().unwrap()
    }

    fn content(&mut self, id: u64, change: impl FnOnce(&mut Vec<u8>)) {
        let versions = self.files.get_mut(&id).unwrap();
        let mut next = versions.last().unwrap().clone();
        change(&mut next);
        versions.push(next);
    }

    fn rename(&mut self, change: impl FnOnce(&mut BTreeMap<String, u64>)) {
        let mut next = self.live().clone();
        change(&mut next);
        self.names.push(next);
    }

    fn synced(&mut self, id: u64) {
        if !self.tainted.contains(&id) {
            let versions = self.files.get_mut(&id).unwrap();
            *versions = vec![versions.pop().unwrap()];
        }
    }

    /// Resets the model to the files found after a power loss.
    fn restart(&mut self, found: &BTreeMap<String, Vec<u8>>) {
        let header = |content: &Vec<u8>| u64::from_le_bytes(content[..8].try_into().unwrap());
        self.files = found.values().map(|content| (header(content), vec![content.clone()])).collect();
        self.names = vec![found.iter().map(|(name, content)| (name.clone(), header(content))).collect()];
        self.tainted.clear();
    }

    /// Panics if the contract does not allow this state after a power loss.
    fn check(&self, found: &BTreeMap<String, Vec<u8>>) {
        let mut seen = BTreeSet::new();
        for (name, content) in found {
            let id = u64::from_le_bytes(content[..8].try_into().unwrap());
            assert!(seen.insert(id), "{id} has two names");
            assert!(
                self.names.iter().any(|names| names.get(name) == Some(&id)),
                "{name} never referred to file {id}"
            );
            self.check_content(id, content);
        }
        // A name that existed in every version must exist, and a file that always had a name must have one.
        for name in self.names[0].keys() {
            let always = self.names.iter().all(|names| names.contains_key(name));
            assert!(!always || found.contains_key(name), "name {name} was lost");
        }
        for id in self.names[0].values() {
            let always = self.names.iter().all(|names| names.values().any(|other| other == id));
            assert!(!always || seen.contains(id), "file {id} was lost");
        }
    }

    fn check_content(&self, id: u64, content: &[u8]) {
        let versions = &self.files[&id];
        let lens: Vec<usize> = versions.iter().map(Vec::len).collect();
        assert!(
            lens.contains(&content.len()),
            "file {id} has {} bytes; allowed lengths are {lens:?}",
            content.len()
        );
        for (at, byte) in content.iter().enumerate() {
            let allowed = versions.iter().map(|version| version.get(at).copied().unwrap_or(0));
            assert!(allowed.clone().any(|one| one == *byte), "byte {at} of {id} was never {byte}");
        }
    }
}

/// The machine under test, its current process and the model.
struct Fixture {
    node: NodeHandle,
    rt: SimRuntime,
    model: Model,
}

impl Fixture {
    async fn new(world: &World) -> Fixture {
        let node = world.node("b1");
        let rt = node.boot_idle();
        rt.disk().create_dir(Path::new("d")).await.unwrap();
        rt.disk().sync_dir(Path::new("")).await.unwrap();
        let model = Model { names: vec![BTreeMap::new()], ..Model::default() };
        Fixture { node, rt, model }
    }

    /// The model describes the kernel, whose fsync succeeds again after a failure.
    async fn open(&self, name: &str) -> SimFile {
        self.rt.disk().open(&Path::new("d").join(name), OpenMode::Write).await.unwrap().in_next_process()
    }

    async fn step(&mut self, step: &Step) {
        let name = |number: &u8| format!("n{number}");
        let known = |number: &u8| self.model.live().get(&name(number)).copied();
        match step {
            Step::Create { name: n } if known(n).is_none() => self.create(&name(n)).await,
            Step::Write { name: n, offset, len, fill } => {
                let Some(id) = known(n) else { return };
                let data = vec![*fill; *len];
                let (left, right) = data.split_at(len / 2);
                let parts = vec![Bytes::copy_from_slice(left), Bytes::copy_from_slice(right)];
                self.open(&name(n)).await.write_at(*offset, parts).await.unwrap();
                let (from, to) = (*offset as usize, *offset as usize + len);
                self.model.content(id, |content| {
                    content.resize(content.len().max(to), 0);
                    content[from..to].copy_from_slice(&data);
                });
            }
            Step::SetLen { name: n, len } => {
                let Some(id) = known(n) else { return };
                self.open(&name(n)).await.set_len(*len).await.unwrap();
                self.model.content(id, |content| content.resize(*len as usize, 0));
            }
            Step::Sync { name: n } => {
                let Some(id) = known(n) else { return };
                self.open(&name(n)).await.sync().await.unwrap();
                self.model.synced(id);
            }
            Step::FailSync { name: n } => {
                let Some(id) = known(n) else { return };
                let failure = NextFailure { op: DiskOp::Sync, path_contains: name(n) };
                self.node.disk().fail_next(failure);
                self.open(&name(n)).await.sync().await.unwrap_err();
                self.model.tainted.insert(id);
            }
            Step::SyncAll => {
                let mut files = Vec::new();
                for name in self.model.live().keys() {
                    files.push(self.open(name).await);
                }
                self.rt.disk().sync_many(files).await.unwrap();
                let all: Vec<u64> = self.model.live().values().copied().collect();
                all.into_iter().for_each(|id| self.model.synced(id));
            }
            Step::Rename { from, to } if from != to => {
                let Some(id) = known(from) else { return };
                let (from, to) = (name(from), name(to));
                let dir = Path::new("d");
                self.rt.disk().rename(&dir.join(&from), &dir.join(&to)).await.unwrap();
                self.model.rename(|names| {
                    names.remove(&from);
                    names.insert(to, id);
                });
            }
            Step::Remove { name: n } if known(n).is_some() => {
                self.rt.disk().remove_file(&Path::new("d").join(name(n))).await.unwrap();
                self.model.rename(|names| {
                    names.remove(&name(n));
                });
            }
            Step::SyncDir => {
                self.rt.disk().sync_dir(Path::new("d")).await.unwrap();
                self.model.names.drain(..self.model.names.len() - 1);
            }
            Step::Kill => {
                self.node.kill();
                self.rt = self.node.boot_idle();
            }
            Step::PowerLoss => {
                self.node.power_loss();
                let found = self.contents(&self.node.disk().durable());
                assert_eq!(
                    found,
                    self.contents(&self.node.disk().live()),
                    "all data is durable after a power loss"
                );
                self.model.check(&found);
                self.model.restart(&found);
                self.rt = self.node.boot_idle();
            }
            _ => {}
        }
    }

    async fn create(&mut self, name: &str) {
        self.model.created += 1;
        let id = self.model.created;
        let file = self.rt.disk().open(&Path::new("d").join(name), OpenMode::CreateNew).await.unwrap();
        let header = id.to_le_bytes().to_vec();
        file.write_at(0, vec![Bytes::from(header.clone())]).await.unwrap();
        file.sync().await.unwrap();
        self.model.files.insert(id, vec![header]);
        self.model.rename(|names| {
            names.insert(name.to_owned(), id);
        });
    }

    /// Checks that readers see everything that was written.
    async fn check_live(&self) {
        let mut found = BTreeMap::new();
        for entry in self.rt.disk().list(Path::new("d")).await.unwrap() {
            let file = self.open(&entry.name).await;
            let len = file.len().await.unwrap();
            assert_eq!(entry.kind, EntryKind::File { len });
            let content = file.read_at(0, len as usize + 10).await.unwrap().to_vec();
            found.insert(entry.name, content);
        }
        assert_eq!(found, self.contents(&self.node.disk().live()));
        let expected = self.model.live().iter();
        let last = |id: &u64| self.model.files[id].last().unwrap().clone();
        assert_eq!(found, expected.map(|(name, id)| (name.clone(), last(id))).collect());
    }

    fn contents(&self, snapshot: &Snapshot) -> BTreeMap<String, Vec<u8>> {
        let name = |path: &Path| path.file_name().unwrap().to_str().unwrap().to_owned();
        snapshot.files().map(|(path, _)| (name(path), snapshot.read(path).unwrap().to_vec())).collect()
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 200, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn crash_leaves_only_states_allowed_by_contract(seed in any::<u64>(), steps in steps()) {
        let mut params = WorldParams::default();
        // Small enough that the kernel sometimes writes back on its own.
        params.disk.dirty_bytes = 5000;
        let finished = run_seed(seed, params, move |world| async move {
            let mut fixture = Fixture::new(&world).await;
            for step in &steps {
                fixture.step(step).await;
                fixture.check_live().await;
            }
            fixture.step(&Step::PowerLoss).await;
        });
        prop_assert!(finished.is_ok(), "{}", finished.unwrap_err());
    }
}
