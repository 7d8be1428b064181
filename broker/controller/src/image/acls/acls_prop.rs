//! Compares the indexed decisions with a model that scans a list, over random creations and removals.

use super::*;
use AclOperation::{All, Alter, AlterConfigs, Delete, Describe, DescribeConfigs, Read, Write};
use proptest::prelude::*;
use proptest::sample::select;
use std::collections::BTreeMap;

const NAMES: &[&str] = &["*", "a", "ab", "abc", "b", "é", "éa", "hard", "*a"];
const TYPES: &[ResourceType] = &[ResourceType::Topic, ResourceType::Group];
const OPERATIONS: &[AclOperation] = &[Read, Write, Describe, AlterConfigs, DescribeConfigs];
/// Each client address, with the hosts that match it.
const CLIENTS: &[(&str, &[&str])] = &[
    ("10.0.0.1", &["*", "10.0.0.1", "10.0.0.0/8"]),
    ("10.0.0.2", &["*", "10.0.0.0/8"]),
    ("::1", &["*", "0:0:0:0:0:0:0:1", "::1"]),
];

fn any_acl() -> impl Strategy<Value = AclBinding> {
    let hosts = select(&["*", "*", "*", "10.0.0.1", "10.0.0.0/8", "0:0:0:0:0:0:0:1", "::1", "name"][..]);
    let principals = select(&["User:a", "User:a", "User:*", "User:b", "Group:a"][..]);
    let operations = prop_oneof![Just(All), select(OPERATIONS)];
    (
        select(TYPES),
        select(NAMES),
        select(PatternType::ALL),
        principals,
        hosts,
        operations,
        select(Permission::ALL),
    )
        .prop_map(|(resource_type, name, pattern_type, principal, host, operation, permission)| {
            AclBinding {
                resource_type,
                resource_name: name.to_owned(),
                pattern_type,
                principal: principal.to_owned(),
                host: host.to_owned(),
                operation,
                permission,
            }
        })
}

/// The ACLs of one resource type, as `User:a` meets them from one address.
struct Model<'a> {
    acls: Vec<&'a AclBinding>,
    hosts: &'a [&'a str],
}

impl Model<'_> {
    fn applying(&self, permission: Permission, operations: &[AclOperation]) -> Vec<&AclBinding> {
        let applies = |acl: &&AclBinding| {
            ["User:a", "User:*"].contains(&acl.principal.as_str())
                && self.hosts.contains(&acl.host.as_str())
                && acl.permission == permission
                && (acl.operation == All || operations.contains(&acl.operation))
        };
        self.acls.iter().copied().filter(applies).collect()
    }

    /// The verdicts that are correct. Several ACLs can justify the same outcome.
    fn verdicts(&self, operation: AclOperation, name: &str) -> Vec<AclVerdict<'_>> {
        let matches = |acl: &&AclBinding| match acl.pattern_type {
            PatternType::Literal => acl.resource_name == name || acl.resource_name == "*",
            PatternType::Prefixed => name.starts_with(&acl.resource_name),
        };
        let sufficient = match operation {
            Describe => vec![Describe, Read, Write, Delete, Alter],
            DescribeConfigs => vec![DescribeConfigs, AlterConfigs],
            other => vec![other],
        };
        let denials = self.applying(Permission::Deny, &[operation]).into_iter().filter(matches);
        let permissions = self.applying(Permission::Allow, &sufficient).into_iter().filter(matches);
        let by_precedence: [Vec<AclVerdict<'_>>; 4] = [
            denials.map(AclVerdict::Denied).collect(),
            permissions.map(AclVerdict::Allowed).collect(),
            self.acls.iter().copied().filter(matches).map(|_| AclVerdict::NoMatch).collect(),
            vec![AclVerdict::NoAclsForResource],
        ];
        by_precedence.into_iter().find(|verdicts| !verdicts.is_empty()).unwrap()
    }

    /// Whether some name is allowed. `z` is in no pattern, so it stands for all other continuations.
    fn allows_any(&self, operation: AclOperation) -> bool {
        let allows = |name: &str| matches!(self.verdicts(operation, name)[0], AclVerdict::Allowed(_));
        allows("z") || NAMES.iter().any(|name| allows(name) || allows(&format!("{name}z")))
    }
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn decisions_equal_those_of_a_scan(
        changes in prop::collection::vec((1..24u64, prop::option::weighted(0.75, any_acl())), 0..40),
    ) {
        let (mut acls, mut list) = (Acls::default(), BTreeMap::new());
        for (id, acl) in &changes {
            let id = Uuid::from_random_bits(id << 16, 7);
            match acl {
                Some(acl) => {
                    acls.replay(&record(id, acl)).unwrap();
                    list.insert(id, acl.clone());
                }
                None => prop_assert_eq!(acls.remove(id).map(Arc::unwrap_or_clone), list.remove(&id)),
            }
        }
        for acl in changes.iter().filter_map(|(_, acl)| acl.as_ref()) {
            prop_assert_eq!(acls.contains(acl), list.values().any(|other| other == acl));
        }
        let mut rebuilt = Acls::default();
        list.iter().for_each(|(id, acl)| rebuilt.replay(&record(*id, acl)).unwrap());
        prop_assert_eq!(&rebuilt, &acls, "the indexes do not depend on the history");

        for (&resource_type, &(client, hosts)) in TYPES.iter().flat_map(|ty| CLIENTS.iter().map(move |c| (ty, c))) {
            let client: IpAddr = client.parse().unwrap();
            let model = Model { acls: list.values().filter(|acl| acl.resource_type == resource_type).collect(), hosts };
            for (&operation, name) in OPERATIONS.iter().flat_map(|op| NAMES.iter().map(move |name| (op, name))) {
                let verdict = acls.decide("User:a", client, operation, resource_type, name);
                prop_assert!(model.verdicts(operation, name).contains(&verdict), "{operation} on {name}: {verdict:?}");
            }
            prop_assert_eq!(acls.allows_any("User:a", client, Write, resource_type), model.allows_any(Write));
        }
    }
}
