//! The invariants of the members that are too costly to assert after each request.

use super::Members;
use std::collections::BTreeMap;

impl Members {
    /// Checks the counters and indexes against the members.
    pub(crate) fn audit(&self) {
        let joining = self.by_id.values().filter(|member| member.joining.is_some()).count();
        assert_eq!(joining, self.joining);
        let instances =
            self.by_id.iter().filter_map(|(id, member)| Some((member.instance.clone()?, id.clone())));
        assert_eq!(instances.collect::<BTreeMap<_, _>>(), self.instances);
        let mut known: BTreeMap<String, usize> = BTreeMap::new();
        for (name, _) in self.by_id.values().flat_map(|member| &member.parameters.protocols) {
            *known.entry(name.clone()).or_default() += 1;
        }
        assert_eq!(known, self.supporters);
    }
}
