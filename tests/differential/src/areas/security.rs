//! Requests about ACLs, SCRAM credentials and delegation tokens, and the ACLs of a secured case.

use super::Catalog;
use super::values::*;
use crate::case::Step;
use proptest::prelude::*;
use serde_json::{Value, json};

const HOUR_MS: i64 = 3_600_000;

/// An ACL on the names that the other areas use. Most apply to `alice`, who sends most requests.
fn acl() -> Json {
    let on = |resource_type: i8, literals: Json, operations: Json| {
        let pattern = weighted(vec![
            (3, object! {ResourceName: literals}),
            (1, object! {ResourceName: pick!["*"]}),
            (2, object! {ResourceName: pick!["~", "~", "~a", "~t"], ResourcePatternType: pick![4]}),
        ]);
        merged(vec![pattern, object! {ResourceType: pick![resource_type], Operation: operations}])
    };
    let cluster = object! {
        ResourceType: pick![4],
        ResourceName: pick!["kafka-cluster"],
        Operation: pick![2, 5, 7, 8, 9, 10, 11, 12],
    };
    let resource = weighted(vec![
        (8, on(2, pick!["~a", "~a", "~b"], pick![2, 3, 3, 4, 4, 5, 6, 7, 8, 8, 10, 11])),
        (3, on(3, pick!["~g"], pick![2, 3, 3, 6, 8, 10, 11])),
        (3, on(5, pick!["~txn0", "~txn1"], pick![2, 4, 4, 8])),
        (4, cluster),
        (1, object! {ResourceType: pick![6], ResourceName: pick!["*"], Operation: pick![2, 8]}),
        (
            1,
            object! {ResourceType: pick![7], ResourceName: pick!["User:bob", "*"], Operation: pick![2, 13, 14]},
        ),
    ]);
    let client = object! {
        Principal: mostly(pick!["User:alice", "User:alice", "User:*"], 10, pick!["User:bob", "Group:alice"]),
        Host: mostly(pick!["*", "*", "127.0.0.1"], 8, pick!["127.0.0.2", "localhost"]),
        PermissionType: mostly(pick![3], 20, pick![2]),
    };
    merged(vec![resource, client])
}

/// Runs a case under random ACLs. The super user creates them and the first topics, and sends some of the
/// other requests, so that `alice` also meets groups and transactions that she could not have created.
pub fn restricted(case: Steps) -> Steps {
    // Without broad permissions, few requests would get past the first of several checks.
    let everything_of = |resource_type: i8| {
        json!({
            "ResourceType": resource_type, "ResourceName": "*", "Principal": "User:alice", "Host": "*",
            "Operation": 2, "PermissionType": 3,
        })
    };
    let broad = proptest::sample::subsequence([2, 3, 5].map(everything_of).to_vec(), 0..=3);
    let acls =
        (broad, proptest::collection::vec(acl(), 0..16)).prop_map(|(broad, random)| [broad, random].concat());
    let users = proptest::sample::select([vec![Some("alice"); 7], vec![None, None, Some("bob")]].concat());
    (acls, case, proptest::collection::vec(users, 64))
        .prop_map(|(acls, mut steps, users): (Vec<Value>, Vec<Step>, Vec<Option<&str>>)| {
            // On a connection that has logged in, these would start a re-authentication.
            steps.retain(|step| !step.api.starts_with("Sasl"));
            let setup = usize::from(steps.first().is_some_and(|step| step.api == "CreateTopics"));
            for (step, user) in steps[setup..].iter_mut().zip(users.iter().cycle()) {
                // A fetch session belongs to one connection in Tidemark, and each user has its own.
                let in_session = step.api == "Fetch" && !step.body["SessionEpoch"].is_null();
                step.user = if in_session { Some("alice") } else { *user }.map(str::to_owned);
                // Kafka never responds if it denies this request and the list is null.
                if step.api == "DescribeUserScramCredentials"
                    && user.is_some()
                    && step.body["Users"].is_null()
                {
                    step.body["Users"] = json!([]);
                }
            }
            steps.insert(0, Step::new("CreateAcls", json!({"Creations": acls})));
            steps
        })
        .boxed()
}

fn acls(catalog: &Catalog) -> Steps {
    let filter = object! {
        ResourceTypeFilter: mostly(pick![1, 1, 2, 2, 3, 4], 3, pick![99]),
        ResourceNameFilter: sometimes(50, pick!["~a", "~a", "~ab", "~", "*", ""]),
        PatternTypeFilter: mostly(pick![1, 2, 2, 3, 4], 3, pick![99]),
        PrincipalFilter: sometimes(25, pick!["User:alice", "User:*"]),
        HostFilter: sometimes(20, pick!["*", "127.0.0.1"]),
        Operation: mostly(pick![1], 30, pick![2, 3, 4, 8, 99]),
        PermissionType: mostly(pick![1], 30, pick![2, 3, 3, 99]),
    };
    let defect = weighted(vec![
        (1, object! {ResourceName: pick!["", "~a"]}),
        (1, object! {Principal: pick!["alice", "", ":"]}),
        (1, object! {ResourceType: pick![4, 99]}),
        (1, object! {ResourcePatternType: pick![99]}),
        (1, object! {Operation: pick![15, 99]}),
        (1, object! {PermissionType: pick![99]}),
    ]);
    let creation = mostly(acl(), 25, merged(vec![acl(), defect]));
    weighted(vec![
        (3, catalog.request("DescribeAcls", filter.clone())),
        (2, catalog.request("CreateAcls", object! {Creations: few(creation)})),
        (1, catalog.request("DeleteAcls", object! {Filters: few(filter)})),
    ])
}

fn credentials(catalog: &Catalog) -> Steps {
    let name = || mostly(pick!["~u", "~u", "~v", "~w"], 5, pick![""]);
    let credential = object! {Name: name(), Mechanism: mostly(pick![1, 2], 8, pick![0, 3])};
    let password = object! {
        Iterations: mostly(pick![4096, 8192, 16384], 15, pick![4095, 16385, -1]),
        Salt: pick!["salt", ""],
        SaltedPassword: pick!["salted password"],
    };
    let alter = object! {
        Deletions: sometimes(35, few(credential.clone())),
        Upsertions: sometimes(80, few(merged(vec![credential, password]))),
    };
    let users = sometimes(70, few(object! {Name: name()}));
    weighted(vec![
        (1, catalog.request("AlterUserScramCredentials", alter)),
        (1, catalog.request("DescribeUserScramCredentials", object! {Users: users})),
    ])
}

/// The periods are whole hours, because the test compares expiry times only to ten minutes.
fn tokens(catalog: &Catalog) -> Steps {
    let user = || pick!["alice", "bob", "admin"];
    let principal = object! {PrincipalType: mostly(pick!["User"], 8, pick!["Group"]), PrincipalName: user()};
    let period = || pick![-1, HOUR_MS, 48 * HOUR_MS, 1000 * HOUR_MS];
    let hmac = || mostly(pick!["$hmac"], 10, pick!["", "unknown"]);
    let create = object! {
        OwnerPrincipalType: pick!["User"],
        OwnerPrincipalName: sometimes(40, mostly(user(), 10, pick![""])),
        Renewers: list(principal.clone(), 0..3),
        MaxLifetimeMs: mostly(period(), 15, pick![0, i64::MAX]),
    };
    let renew = object! {Hmac: hmac(), RenewPeriodMs: mostly(period(), 15, pick![0, i64::MAX])};
    weighted(vec![
        (3, catalog.request("CreateDelegationToken", create)),
        (2, catalog.request("RenewDelegationToken", renew)),
        (2, catalog.request("ExpireDelegationToken", object! {Hmac: hmac(), ExpiryTimePeriodMs: period()})),
        (3, catalog.request("DescribeDelegationToken", object! {Owners: sometimes(50, few(principal))})),
    ])
}

/// One request of any security API.
pub fn request(catalog: &Catalog) -> Steps {
    weighted(vec![
        (6, acls(catalog)),
        (3, credentials(catalog)),
        (6, tokens(catalog)),
        (1, catalog.request("SaslHandshake", object! {Mechanism: pick!["PLAIN", ""]})),
        (1, catalog.request("SaslAuthenticate", object! {AuthBytes: pick!["", "token"]})),
    ])
}

/// Requests of the security APIs.
pub fn case(catalog: &Catalog) -> Steps {
    repeated(request(catalog), 20..30)
}
