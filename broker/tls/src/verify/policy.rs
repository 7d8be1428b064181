//! Processes the policy extensions of a path (RFC 5280, section 6.1), with Java's default inputs: any policy
//! is acceptable, and qualifiers in a critical extension are not.
//!
//! With these inputs it only matters whether the policy tree becomes empty. So only its lowest level is kept,
//! as a set. The whole tree can grow exponentially.

use super::parsed::Parsed;
use super::rejection::Defect;
use std::collections::BTreeSet;

/// 2.5.29.32.0
const ANY_POLICY: &[u8] = &[0x55, 0x1d, 0x20, 0];

/// The state between two certificates, from the top of a path.
pub(super) struct Policies<'a> {
    /// The policies that the next certificate may continue.
    expected: BTreeSet<&'a [u8]>,
    /// The certificates that may still follow before a policy is required.
    until_required: usize,
    /// The same, before mappings are forbidden.
    until_no_mapping: usize,
    /// The same, before anyPolicy is forbidden.
    until_no_any: usize,
}

impl<'a> Policies<'a> {
    pub fn new() -> Policies<'a> {
        Policies {
            expected: BTreeSet::from([ANY_POLICY]),
            until_required: usize::MAX,
            until_no_mapping: usize::MAX,
            until_no_any: usize::MAX,
        }
    }

    /// Processes the next certificate.
    pub fn add(&mut self, certificate: &'a Parsed, is_last: bool) -> Result<(), Defect> {
        let (extensions, is_self_issued) = (&certificate.extensions, certificate.is_self_issued());
        let mut valid = BTreeSet::new();
        for policy in extensions.policies.iter().filter(|_| !self.expected.is_empty()) {
            if policy.id == ANY_POLICY {
                continue;
            }
            if policy.has_qualifiers && extensions.policies_are_critical {
                return Err(Defect::Policy("a critical certificatePolicies extension has qualifiers"));
            }
            if self.expected.contains(&policy.id[..]) || self.expected.contains(ANY_POLICY) {
                valid.insert(&policy.id[..]);
            }
        }
        let any_counts = self.until_no_any > 0 || (is_self_issued && !is_last);
        if any_counts && extensions.policies.iter().any(|policy| policy.id == ANY_POLICY) {
            valid.append(&mut self.expected);
        }
        self.expected = if is_last || valid.is_empty() { valid } else { self.map(valid, certificate)? };

        let next = |count: usize, limit: Option<usize>| {
            count.saturating_sub(usize::from(!is_self_issued)).min(limit.unwrap_or(usize::MAX))
        };
        let until_required = next(self.until_required, extensions.require_explicit_policy);
        if self.expected.is_empty() && (self.until_required == 0 || (is_last && until_required == 0)) {
            return Err(Defect::Policy("policyConstraints requires a policy that all its certificates have"));
        }
        self.until_required = until_required;
        self.until_no_mapping = next(self.until_no_mapping, extensions.inhibit_policy_mapping);
        self.until_no_any = next(self.until_no_any, extensions.inhibit_any_policy);
        Ok(())
    }

    /// Replaces the policies that `ca` maps to others, or removes them if mappings are forbidden.
    fn map(&self, valid: BTreeSet<&'a [u8]>, ca: &'a Parsed) -> Result<BTreeSet<&'a [u8]>, Defect> {
        let mappings = &ca.extensions.policy_mappings;
        if mappings.iter().any(|(from, to)| from == ANY_POLICY || to == ANY_POLICY) {
            return Err(Defect::Policy("policyMappings has anyPolicy"));
        }
        let mut mapped = valid.clone();
        for (from, _) in mappings {
            mapped.remove(&from[..]);
        }
        let applies =
            |from: &[u8]| self.until_no_mapping > 0 && (valid.contains(from) || valid.contains(ANY_POLICY));
        mapped.extend(mappings.iter().filter(|(from, _)| applies(from)).map(|(_, to)| &to[..]));
        Ok(mapped)
    }
}
