//! Converts between the released scenario and the inner one, without loss.
//!
//! This module writes the `simulator.*` keys. `old_keys` reads them, also for the simulator's commands.

use super::Scenario;
use crate::deprecated::{convert, to_json, try_convert};
use serde::Serialize;
use serde::de::DeserializeOwned;
use sim_scenario::scenario::administrators::{MINUTE_US, PER_MINUTE};
use sim_scenario::scenario::old_keys::{CLIENT, CORRUPTED_FILES, FAULT, PREFIX};
use sim_scenario::scenario::{self as inner, Action, ClientKind, DiskFault};
use std::collections::BTreeMap;

/// Values by key, without [`PREFIX`].
type Keys = BTreeMap<String, String>;

impl Scenario {
    /// Fails if a `simulator.*` key is invalid.
    pub(crate) fn try_to_inner(&self) -> Result<inner::Scenario, String> {
        convert::<inner::Scenario>(self).without_old_keys()
    }

    /// For the functions that accept an invalid scenario. Its keys then stay among the configs.
    pub(crate) fn to_inner(&self) -> inner::Scenario {
        self.try_to_inner().unwrap_or_else(|_| convert(self))
    }
}

#[doc(hidden)]
impl From<inner::Scenario> for Scenario {
    fn from(scenario: inner::Scenario) -> Scenario {
        let inner::Scenario {
            name,
            seed,
            topology,
            brokers: mut knobs,
            settings,
            net,
            disk,
            mut clients,
            mut faults,
            liveness,
            scheduler,
            duration_ms,
            quiesce_ms,
            budget,
            extremes,
            transactions,
            expected,
        } = scenario;
        let mut keys = Keys::new();
        for (name, value) in settings.changed() {
            keys.insert(
                name.replace('_', "."),
                value.as_str().map_or_else(|| value.to_string(), str::to_owned),
            );
        }
        move_administrators(&mut clients, &mut keys);
        if !disk.rots {
            move_journal_corruption(&mut faults, &mut keys);
        }
        let (clients, faults) = (released(&clients, CLIENT, &mut keys), released(&faults, FAULT, &mut keys));
        for (key, value) in keys {
            knobs.configs.entry(format!("{PREFIX}{key}")).or_insert(value);
        }
        Scenario {
            name,
            seed,
            topology,
            knobs,
            net,
            disk,
            clients,
            faults,
            liveness: convert(&liveness),
            scheduler,
            duration_ms,
            quiesce_ms,
            budget,
            extremes,
            transactions,
            expected,
        }
    }
}

/// Replaces the administrators that their keys restore exactly: the last clients, in the order of the tasks.
fn move_administrators(clients: &mut Vec<inner::ClientSpec>, keys: &mut Keys) {
    let mut next_task = None;
    while let Some(client) = clients.last()
        && let ClientKind::Administrator(task) = client.kind
        && next_task.is_none_or(|next| task < next)
        && let Some(per_minute) = MINUTE_US.checked_div(client.gap_us)
        && PER_MINUTE.contains(&per_minute)
        && *client == task.client(per_minute)
    {
        keys.insert(task.name(), per_minute.to_string());
        next_task = Some(task);
        clients.pop();
    }
}

/// Expresses journal corruption as `Rots` and a key, unless the run also corrupts segments.
fn move_journal_corruption(faults: &mut [inner::Fault], keys: &mut Keys) {
    if faults.iter().any(|it| matches!(it.action, Action::Disk { fault: DiskFault::Rots, .. })) {
        return;
    }
    for fault in faults {
        if let Action::Disk { fault: kind @ DiskFault::CorruptJournal, .. } = &mut fault.action {
            *kind = DiskFault::Rots;
            keys.insert(CORRUPTED_FILES.into(), "journal".into());
        }
    }
}

/// The items that have a released form. Each other item becomes a key with its index.
fn released<T: DeserializeOwned>(items: &[impl Serialize], prefix: &str, keys: &mut Keys) -> Vec<T> {
    let mut released = Vec::new();
    for (index, item) in items.iter().enumerate() {
        match try_convert(item) {
            Some(item) => released.push(item),
            None => _ = keys.insert(format!("{prefix}{index}"), to_json(item)),
        }
    }
    released
}
