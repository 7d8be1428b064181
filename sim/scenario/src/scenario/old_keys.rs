//! Reads the `simulator.*` keys that the scenario files of older releases have among the broker configs.

use super::administrators::PER_MINUTE;
use super::settings::{RunSettings, check_range};
use super::{Action, AdminTask, ClientSpec, DiskFault, Fault, Scenario, Trigger};
use std::collections::BTreeMap;
use std::error::Error;

/// The start of every key. The key of a setting continues with its name, with dots for underscores.
pub(super) const PREFIX: &str = "simulator.";
/// The key that says whether the fault `rots` corrupts `segments` or the `journal`.
const CORRUPTED_FILES: &str = "rot.files";
/// With an index, the key of the JSON of a client.
const CLIENT: &str = "client.";
/// The same for a fault.
const FAULT: &str = "fault.";

/// The parsed keys.
#[derive(Default)]
pub(super) struct OldKeys {
    pub(super) settings: RunSettings,
    administrators: BTreeMap<AdminTask, u64>,
    corrupts_journal: bool,
    clients: BTreeMap<usize, ClientSpec>,
    faults: BTreeMap<usize, Fault>,
}

impl OldKeys {
    /// Removes the keys from `configs`. They override `settings`.
    pub(super) fn take(
        configs: &mut BTreeMap<String, String>,
        settings: RunSettings,
    ) -> Result<Self, String> {
        let mut keys = OldKeys { settings, ..OldKeys::default() };
        for (key, value) in configs.extract_if(.., |key, _| key.starts_with(PREFIX)) {
            keys.read(&key[PREFIX.len()..], &value).map_err(|why| format!("{key}={value}: {why}"))?;
        }
        keys.settings.validate().map(|()| keys)
    }

    fn read(&mut self, key: &str, value: &str) -> Result<(), Box<dyn Error>> {
        let name = key.replace('.', "_");
        if let Some(task) = name.strip_prefix("admin_") {
            let per_minute = value.parse()?;
            check_range(task, per_minute, PER_MINUTE)?;
            self.administrators.insert(serde_json::from_value(task.into())?, per_minute);
        } else if let Some(index) = key.strip_prefix(CLIENT) {
            self.clients.insert(index.parse()?, serde_json::from_str(value)?);
        } else if let Some(index) = key.strip_prefix(FAULT) {
            self.faults.insert(index.parse()?, serde_json::from_str(value)?);
        } else if key == CORRUPTED_FILES {
            self.corrupts_journal = match value {
                "segments" => false,
                "journal" => true,
                _ => return Err("expected segments or journal".into()),
            };
        } else {
            let parsed = value.parse::<u64>().map(Into::into).or_else(|_| serde_json::from_str(value));
            self.settings = self.settings.with(&name, parsed.unwrap_or_else(|_| value.into()))?;
        }
        Ok(())
    }

    /// Adds the clients and faults of the keys.
    pub(super) fn add_to(self, scenario: &mut Scenario) {
        for (index, client) in self.clients {
            scenario.clients.insert(index.min(scenario.clients.len()), client);
        }
        for (task, per_minute) in self.administrators {
            scenario.clients.retain(|client| client.admin_task() != Some(task));
            scenario.clients.push(task.client(per_minute));
        }
        for (index, fault) in self.faults {
            scenario.faults.insert(index.min(scenario.faults.len()), fault);
        }
        if self.corrupts_journal {
            corrupt_journal_instead(scenario);
        }
    }
}

fn corrupt_journal_instead(scenario: &mut Scenario) {
    for fault in &mut scenario.faults {
        if let Action::Disk { fault: kind @ DiskFault::Rots, .. } = &mut fault.action {
            *kind = DiskFault::CorruptJournal;
        }
    }
    if std::mem::take(&mut scenario.disk.rots) {
        scenario.faults.extend(scenario.topology.brokers.iter().map(|&broker| Fault {
            disk: Default::default(),
            name: format!("corrupt-journal-{broker}"),
            broker,
            trigger: Trigger::At(0),
            action: Action::Disk { fault: DiskFault::CorruptJournal, for_ms: scenario.duration_ms },
        }));
    }
}

impl Scenario {
    /// Converts the keys to settings, clients and faults.
    pub(super) fn without_old_keys(mut self) -> Result<Scenario, String> {
        let keys = OldKeys::take(&mut self.brokers.configs, self.settings)?;
        self.settings = keys.settings;
        keys.add_to(&mut self);
        Ok(self)
    }
}
