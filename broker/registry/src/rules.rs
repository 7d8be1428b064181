//! Rule sets. The registry validates, stores and returns them. Only serializers run the rules.

use crate::Error;
use crate::entities::{null_as_default, text_map};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

const MAX_NAME_CHARS: usize = 256;
const MIGRATION_MODES: [&str; 3] = ["UPGRADE", "DOWNGRADE", "UPDOWN"];
const RECORD_MODES: [&str; 3] = ["WRITE", "READ", "WRITEREAD"];

/// The rules of a schema. They are part of its identity.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct RuleSet {
    /// The rules that convert a value between versions.
    #[serde(deserialize_with = "null_as_default", skip_serializing_if = "Vec::is_empty")]
    pub migration_rules: Vec<Rule>,
    /// The rules on a value.
    #[serde(deserialize_with = "null_as_default", skip_serializing_if = "Vec::is_empty")]
    pub domain_rules: Vec<Rule>,
    /// The rules on the encoded bytes.
    #[serde(deserialize_with = "null_as_default", skip_serializing_if = "Vec::is_empty")]
    pub encoding_rules: Vec<Rule>,
    /// Where the rules run, such as `CLIENT`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub enable_at: Option<String>,
}

/// One rule. Its kind and mode are text, so that a load accepts those of newer registries.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Rule {
    /// The name, which is unique in the rule set.
    #[serde(deserialize_with = "null_as_default")]
    pub name: String,
    /// The description.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub doc: Option<String>,
    /// `TRANSFORM`, which is the default, or `CONDITION`.
    #[serde(deserialize_with = "null_as_default")]
    pub kind: String,
    /// When the rule runs. The default is `WRITEREAD`.
    #[serde(deserialize_with = "null_as_default")]
    pub mode: String,
    /// The executor, such as `CEL` or `ENCRYPT`.
    #[serde(rename = "type", deserialize_with = "null_as_default")]
    pub executor: String,
    /// The tags of the fields to which the rule applies.
    #[serde(deserialize_with = "null_as_default", skip_serializing_if = "BTreeSet::is_empty")]
    pub tags: BTreeSet<String>,
    /// The executor's parameters.
    #[serde(deserialize_with = "text_map", skip_serializing_if = "BTreeMap::is_empty")]
    pub params: BTreeMap<String, String>,
    /// The expression.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expr: Option<String>,
    /// The action after a success.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_success: Option<String>,
    /// The action after a failure.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on_failure: Option<String>,
    /// Whether serializers skip the rule.
    #[serde(deserialize_with = "null_as_default")]
    pub disabled: bool,
}

impl RuleSet {
    pub(crate) fn rules(&self) -> impl Iterator<Item = &Rule> {
        self.migration_rules.iter().chain(&self.domain_rules).chain(&self.encoding_rules)
    }

    /// Merges the layers: a later rule replaces an earlier one of its name. An empty result is `None`.
    pub(crate) fn merge(layers: [Option<&RuleSet>; 3]) -> Option<RuleSet> {
        let mut merged = RuleSet::default();
        for layer in layers.into_iter().flatten() {
            for (rules, later) in [
                (&mut merged.migration_rules, &layer.migration_rules),
                (&mut merged.domain_rules, &layer.domain_rules),
                (&mut merged.encoding_rules, &layer.encoding_rules),
            ] {
                let names: BTreeSet<&str> = later.iter().map(|rule| rule.name.as_str()).collect();
                rules.retain(|rule| !names.contains(rule.name.as_str()));
                rules.extend(later.iter().cloned());
            }
            merged.enable_at = layer.enable_at.clone().or(merged.enable_at);
        }
        merged.completed()
    }

    /// Fills in the default kinds and modes. An empty rule set is `None`.
    pub(crate) fn completed(mut self) -> Option<RuleSet> {
        for rule in
            self.migration_rules.iter_mut().chain(&mut self.domain_rules).chain(&mut self.encoding_rules)
        {
            for (field, default) in [(&mut rule.kind, "TRANSFORM"), (&mut rule.mode, "WRITEREAD")] {
                if field.is_empty() {
                    default.clone_into(field);
                }
            }
        }
        (self != RuleSet::default()).then_some(self)
    }

    pub(crate) fn validate(&self) -> Result<(), Error> {
        let Some(set) = self.clone().completed() else { return Ok(()) };
        let mut names = BTreeSet::new();
        for (index, rule) in set.rules().enumerate() {
            let modes = if index < set.migration_rules.len() { MIGRATION_MODES } else { RECORD_MODES };
            let problem = if names.insert(&rule.name) {
                rule.problem(modes)
            } else {
                Some("is a duplicate".to_owned())
            };
            if let Some(problem) = problem {
                let name: String = rule.name.chars().take(MAX_NAME_CHARS).collect();
                return Err(Error::InvalidRuleSet(format!("The rule '{name}' {problem}")));
            }
        }
        Ok(())
    }
}

impl Rule {
    fn problem(&self, modes: [&str; 3]) -> Option<String> {
        let has_valid_name = self.name.starts_with(|c: char| c.is_alphabetic() || c == '_')
            && self.name.chars().all(|c| c.is_alphanumeric() || c == '_' || c == '-')
            && self.name.chars().count() <= MAX_NAME_CHARS;
        let has_two_actions = self.on_success.iter().chain(&self.on_failure).any(|text| text.contains(','));
        Some(if !has_valid_name {
            format!(
                "needs a name of up to {MAX_NAME_CHARS} letters, digits, _ and -, with a letter or _ first"
            )
        } else if self.executor.is_empty() {
            "needs a type".to_owned()
        } else if !matches!(self.kind.as_str(), "TRANSFORM" | "CONDITION") {
            "needs the kind TRANSFORM or CONDITION".to_owned()
        } else if !modes.contains(&self.mode.as_str()) {
            format!("needs one of the modes {}", modes.join(", "))
        } else if has_two_actions && self.mode != modes[2] {
            format!("needs the mode {} to have two actions", modes[2])
        } else {
            return None;
        })
    }
}
