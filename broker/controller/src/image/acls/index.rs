//! Finds the ACLs of one resource and one client without visiting others.
//!
//! ```text
//!   literal name ─────────────┐
//!   prefix length ─► prefix ──┴─► principal ─► ACLs, sorted by host
//! ```
//!
//! A name takes two lookups of literals, and one for each prefix length in use that does not exceed its own
//! length. Lookups are exact, because a range over a persistent map allocates. No level keeps an empty entry,
//! so the indexes of equal ACL sets are equal.

use super::host::HostPattern;
use imbl::OrdMap;
use model::Uuid;
use model::security::{AclBinding, PatternType, WILDCARD, WILDCARD_PRINCIPAL};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

type ByName = OrdMap<Arc<str>, PatternAcls>;

/// The ACLs of one resource type.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Patterns {
    literals: ByName,
    /// The prefixed patterns, by their length in bytes.
    prefixes: Arc<BTreeMap<usize, ByName>>,
}

/// The ACLs of one resource pattern, by principal. Each list is sorted.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct PatternAcls(OrdMap<Arc<str>, Arc<Vec<Entry>>>);

/// One ACL. Logs of older Kafka versions can hold equal ACLs with different ids.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Entry {
    host: HostPattern,
    acl: Arc<AclBinding>,
    id: Uuid,
}

impl Patterns {
    pub(super) fn is_empty(&self) -> bool {
        self.literals.is_empty() && self.prefixes.is_empty()
    }

    /// The literal pattern with exactly this name.
    pub(super) fn literal(&self, name: &str) -> Option<&PatternAcls> {
        self.literals.get(name)
    }

    /// The prefixed patterns that `name` starts with, longest first.
    pub(super) fn prefixes_of<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a PatternAcls> {
        let lengths = self.prefixes.range(..=name.len()).rev();
        lengths.filter_map(move |(length, prefixes)| prefixes.get(name.get(..*length)?))
    }

    /// The patterns that match a resource name, the most specific first.
    pub(super) fn matching<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a PatternAcls> {
        self.literal(name).into_iter().chain(self.prefixes_of(name)).chain(self.literal(WILDCARD))
    }

    pub(super) fn contains(&self, acl: &AclBinding) -> bool {
        let names = match acl.pattern_type {
            PatternType::Literal => Some(&self.literals),
            PatternType::Prefixed => self.prefixes.get(&acl.resource_name.len()),
        };
        let pattern = names.and_then(|names| names.get(acl.resource_name.as_str()));
        let entries = pattern.and_then(|pattern| pattern.0.get(acl.principal.as_str()));
        let key = (HostPattern::parse(&acl.host), acl);
        entries.is_some_and(|entries| {
            entries.binary_search_by(|entry| (entry.host, &*entry.acl).cmp(&key)).is_ok()
        })
    }

    pub(super) fn insert(&mut self, id: Uuid, acl: &Arc<AclBinding>) {
        self.update(id, acl, |entries, entry| {
            let at = entries.binary_search(&entry).expect_err("the id is not in use");
            entries.insert(at, entry);
        });
    }

    pub(super) fn remove(&mut self, id: Uuid, acl: &Arc<AclBinding>) {
        self.update(id, acl, |entries, entry| {
            let at = entries.binary_search(&entry).expect("the ACL is indexed");
            entries.remove(at);
        });
    }

    /// Changes the list that the ACL belongs to, and then removes the levels that are empty.
    fn update(&mut self, id: Uuid, acl: &Arc<AclBinding>, change: impl FnOnce(&mut Vec<Entry>, Entry)) {
        let (name, principal) = (acl.resource_name.as_str(), acl.principal.as_str());
        let names = match acl.pattern_type {
            PatternType::Literal => &mut self.literals,
            PatternType::Prefixed => Arc::make_mut(&mut self.prefixes).entry(name.len()).or_default(),
        };
        let PatternAcls(principals) = names.entry(Arc::from(name)).or_default();
        let entries = Arc::make_mut(principals.entry(Arc::from(principal)).or_default());
        change(entries, Entry { host: HostPattern::parse(&acl.host), acl: acl.clone(), id });
        if entries.is_empty() {
            principals.remove(principal);
        }
        if principals.is_empty() {
            names.remove(name);
        }
        if names.is_empty() && acl.pattern_type == PatternType::Prefixed {
            Arc::make_mut(&mut self.prefixes).remove(&name.len());
        }
    }
}

impl PatternAcls {
    /// The ACLs whose principal and host match a client.
    pub(super) fn of_client<'a>(
        &'a self,
        principal: &str,
        host: IpAddr,
    ) -> impl Iterator<Item = &'a AclBinding> {
        let lists = [self.0.get(principal), self.0.get(WILDCARD_PRINCIPAL)];
        lists.into_iter().flatten().flat_map(move |entries| of_host(entries, host))
    }
}

/// The ACLs of a sorted list that match `host`: the wildcards and networks come first, and a binary search
/// finds the single address.
fn of_host(entries: &[Entry], host: IpAddr) -> impl Iterator<Item = &AclBinding> {
    let address = HostPattern::Address(host.to_canonical());
    let ranges = entries.iter().take_while(|entry| entry.host.is_range());
    let from_address = &entries[entries.partition_point(|entry| entry.host < address)..];
    let exact = from_address.iter().take_while(move |entry| entry.host == address);
    ranges.filter(move |entry| entry.host.matches(host)).chain(exact).map(|entry| &*entry.acl)
}
