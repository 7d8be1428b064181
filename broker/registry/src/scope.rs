//! The configs and modes of scopes. A scope is a subject, a context, or the global context.
//!
//! The default context has the empty name. Its settings are those of `/config` and `/mode`.

use crate::access::require_in_scope;
use crate::handle::Decision;
use crate::limits::{MAX_CONFIG_BYTES, MAX_CONFIGS};
use crate::record::{KeyType, subject_key, subject_record};
use crate::register::limit;
use crate::state::Found;
use crate::subject::{self, GLOBAL, context_of};
use crate::{Action, Authorize, Config, ConfigUpdate, Error, Mode, Record, Registry, Response};
use serde_json::{Map, json};

/// The scopes whose settings apply to `scope`, the nearest first.
fn enclosing(scope: &str) -> [String; 3] {
    [scope.to_owned(), subject::join(context_of(scope), ""), GLOBAL.to_owned()]
}

/// Whether the scope has the defaults while nothing is set.
fn is_top_level(scope: &str) -> bool {
    scope.is_empty() || scope == GLOBAL
}

impl Registry {
    /// The scope's own config. As in Confluent's registry, one without a level has the default level, and
    /// not that of its context.
    pub(crate) fn config(&self, scope: &str) -> Option<Config> {
        let stored = self.configs.get(scope).map(|stored| stored.config.clone());
        let mut config = stored.or_else(|| is_top_level(scope).then(Config::default))?;
        config.compatibility_level.get_or_insert(self.settings.default_level);
        Some(config)
    }

    /// The config that applies to the scope.
    pub(crate) fn config_in_scope(&self, scope: &str) -> Config {
        let nearest = enclosing(scope).into_iter().find(|scope| self.configs.contains_key(scope));
        let mut config = self.config(nearest.as_deref().unwrap_or(GLOBAL)).unwrap_or_default();
        if nearest.as_deref() == Some(scope)
            && let Some(top) = self.configs.get("").map(|stored| &stored.config)
        {
            config.normalize = config.normalize.or(top.normalize);
            config.validate_fields = config.validate_fields.or(top.validate_fields);
            config.validate_new_schemas = config.validate_new_schemas.or(top.validate_new_schemas);
            config.validate_rules = config.validate_rules.or(top.validate_rules);
            config.compatibility_policy = config.compatibility_policy.or(top.compatibility_policy.clone());
            config.compatibility_group = config.compatibility_group.or(top.compatibility_group.clone());
        }
        config
    }

    /// The scope's own mode.
    pub(crate) fn mode(&self, scope: &str) -> Option<Mode> {
        self.modes.get(scope).copied().or(is_top_level(scope).then_some(Mode::ReadWrite))
    }

    /// The mode that applies to the scope.
    pub(crate) fn mode_in_scope(&self, scope: &str) -> Mode {
        enclosing(scope).iter().find_map(|scope| self.modes.get(scope).copied()).unwrap_or_default()
    }

    pub(crate) fn require_writable(&self, scope: &str) -> Result<(), Error> {
        if matches!(self.mode_in_scope(scope), Mode::ReadOnly | Mode::ReadOnlyOverride) {
            let name = if scope.is_empty() { "The registry".to_owned() } else { format!("Subject {scope}") };
            return Err(Error::NotPermitted(format!("{name} is in read-only mode")));
        }
        Ok(())
    }

    pub(crate) fn set_config(&self, scope: &str, update: &ConfigUpdate) -> Result<Decision, Error> {
        let stored = self.configs.get(scope);
        let mut fields =
            stored.and_then(|stored| serde_json::from_slice(&stored.value).ok()).unwrap_or_default();
        let config = update.apply(&mut fields)?;
        subject::validate_scope(scope)?;
        self.require_writable(scope)?;
        if stored.is_none() && self.configs.len() >= MAX_CONFIGS {
            return Err(limit("configs", MAX_CONFIGS));
        }
        let record = subject_record(KeyType::Config, scope, fields);
        if record.1.as_ref().is_some_and(|value| value.len() > MAX_CONFIG_BYTES) {
            return Err(Error::TooLarge(format!("The config exceeds the limit of {MAX_CONFIG_BYTES} bytes")));
        }
        Ok(Decision::Done(vec![record], Response::Config(Box::new(config))))
    }

    pub(crate) fn delete_config(&self, scope: &str) -> Result<Decision, Error> {
        let config = self.config(scope).ok_or_else(|| Error::SubjectNotFound(scope.to_owned()))?;
        self.require_writable(scope)?;
        Ok(Decision::Done(
            self.tombstones(subject_key(KeyType::Config, scope)),
            Response::Config(Box::new(config)),
        ))
    }

    pub(crate) fn set_mode(
        &self,
        scope: &str,
        mode: Option<Mode>,
        force: bool,
        authorize: Authorize,
    ) -> Result<Decision, Error> {
        subject::validate_scope(scope)?;
        let Some(mode) = mode else {
            return Ok(Decision::Done(
                self.tombstones(subject_key(KeyType::Mode, scope)),
                Response::Mode(None),
            ));
        };
        if mode == Mode::Forward && scope != GLOBAL {
            return Err(Error::InvalidMode("Forward mode only supported on global level".to_owned()));
        }
        if !self.modes.contains_key(scope) && self.modes.len() >= MAX_CONFIGS {
            return Err(limit("modes", MAX_CONFIGS));
        }
        let mut records = Vec::new();
        if mode == Mode::Import && self.mode_in_scope(scope) != Mode::Import && !force {
            records = self.clear_for_import(scope, authorize)?;
        }
        records.push(subject_record(
            KeyType::Mode,
            scope,
            Map::from_iter([("mode".to_owned(), json!(mode))]),
        ));
        Ok(Decision::Done(records, Response::Mode(Some(mode))))
    }

    /// An import starts with an empty scope, so its soft-deleted versions are deleted permanently.
    fn clear_for_import(&self, scope: &str, authorize: Authorize) -> Result<Vec<Record>, Error> {
        if self.covered(scope).any(|found| !found.entry.deleted) {
            return Err(Error::NotPermitted("Cannot import since found existing subjects".to_owned()));
        }
        let versions: Vec<Found> = self.covered(scope).collect();
        for found in &versions {
            require_in_scope(authorize, found.subject, Action::Delete)?;
            if self.referrers(*found, true).next().is_some() {
                return Err(Error::Referenced(found.subject.to_owned(), found.version));
            }
        }
        Ok(versions.into_iter().flat_map(|found| self.hard_delete_records(found)).collect())
    }

    /// With `recursive`, a context's subjects lose their modes too.
    pub(crate) fn delete_mode(
        &self,
        scope: &str,
        recursive: bool,
        authorize: Authorize,
    ) -> Result<Decision, Error> {
        let mode = self.mode(scope);
        if mode.is_none() && !recursive {
            return Err(Error::SubjectNotFound(scope.to_owned()));
        }
        let is_below =
            |name: &str| recursive && subject::is_context(scope) && context_of(name) == context_of(scope);
        let names = self.modes.keys().filter(|name| *name == scope || is_below(name));
        let mut records = Vec::new();
        for name in names {
            if name != scope {
                require_in_scope(authorize, name, Action::Configure)?;
            }
            records.extend(self.tombstones(subject_key(KeyType::Mode, name)));
        }
        Ok(Decision::Done(records, Response::Mode(mode)))
    }
}

#[cfg(test)]
#[path = "scope_test.rs"]
mod tests;
