//! The controller's requests for ACLs, SCRAM credentials, delegation tokens and quotas. Each check computes
//! the new contents of the image from the previous ones.

use super::Node;
use crate::check::{Checked, Required};
use crate::driver::Kinds;
use crate::log::wall;
use controller::*;
use model::security::*;
use proptest::prelude::*;
use proptest::sample::select;
use std::collections::{BTreeMap, BTreeSet};

const USERS: &[&str] = &["alice", "bob"];
const NAMES: &[&str] = &["a", "ab", "b"];
const QUOTAS: &[&str] = &["producer_byte_rate", "consumer_byte_rate"];

#[derive(Clone, Copy, Debug)]
pub(crate) enum Change {
    CreateAcl {
        name: &'static str,
        is_prefix: bool,
        allows: bool,
    },
    /// Deletes the user's ACLs that apply to this topic.
    DeleteAcls(&'static str),
    /// Too few iterations delete the credential.
    Credential {
        mechanism: ScramMechanism,
        iterations: u32,
    },
    CreateToken {
        id: &'static str,
        renewer: &'static str,
        lifetime_s: i64,
        period_s: i64,
    },
    ExpireToken {
        id: &'static str,
        period_s: i64,
    },
    RemoveExpiredTokens,
    /// A rate of 0 removes the quota.
    Quota {
        key: &'static str,
        rate: u8,
        validate_only: bool,
    },
}

/// Each change with the user that it applies to.
pub(super) fn changes() -> Kinds<super::Step> {
    let (name, flag) = (|| select(NAMES), any::<bool>());
    let kinds = kinds![
        2 => fields!(Change::CreateAcl { name: name(), is_prefix: flag, allows: flag }),
        1 => name().prop_map(Change::DeleteAcls),
        1 => (select(&ScramMechanism::ALL[..]), 4094..4099u32)
            .prop_map(|(mechanism, iterations)| Change::Credential { mechanism, iterations }),
        1 => fields!(Change::CreateToken {
            id: name(), renewer: select(USERS), lifetime_s: 1..60i64, period_s: 1..30i64
        }),
        1 => fields!(Change::ExpireToken { id: name(), period_s: -5..30i64 }),
        1 => Just(Change::RemoveExpiredTokens),
        1 => (select(QUOTAS), 0..3u8, prop::bool::weighted(0.2))
            .prop_map(|(key, rate, validate_only)| Change::Quota { key, rate, validate_only }),
    ];
    let for_user = |it| (select(USERS), it).prop_map(|(user, change)| super::Step::Security(user, change));
    kinds.into_iter().map(|(weight, it)| (weight, for_user(it).boxed())).collect()
}

#[derive(Debug, PartialEq)]
pub(super) struct Contents {
    acls: BTreeSet<AclBinding>,
    /// The iterations of each user and mechanism.
    credentials: BTreeMap<(String, i8), u32>,
    tokens: BTreeMap<String, DelegationToken>,
    quotas: BTreeMap<(&'static str, &'static str), f64>,
}

impl Contents {
    fn of(image: &ClusterImage) -> Contents {
        let quotas = USERS.iter().flat_map(|user| QUOTAS.iter().map(|key| (*user, *key)));
        Contents {
            acls: image.acls().iter().map(|(_, acl)| acl.clone()).collect(),
            credentials: image
                .scram_credentials()
                .map(|(user, mechanism, it)| ((user.into(), mechanism.id()), it.iterations))
                .collect(),
            tokens: image.delegation_tokens().map(|it| (it.id.clone(), it.clone())).collect(),
            quotas: quotas
                .filter_map(|it| Some((it, image.allowance(it.0, "client", it.1)?.per_second)))
                .collect(),
        }
    }

    fn delete_acls(&mut self, node: &mut Node, user: &str, name: &str) -> Checked {
        let principal = KafkaPrincipal::user(user);
        let filter = AclFilter {
            resource_name: Some(name.into()),
            pattern: PatternFilter::Match,
            principal: Some(principal.as_str().into()),
            ..AclFilter::default()
        };
        node.append(node.controller.delete_acls(&[filter]).required()?)?;
        self.acls.retain(|acl| {
            let is_prefix = acl.pattern_type == PatternType::Prefixed && name.starts_with(&acl.resource_name);
            acl.principal != principal.as_str() || !(is_prefix || acl.resource_name == name)
        });
        Ok(())
    }

    /// `None` deletes the credential. A user's tokens go with its last one.
    fn set_credential(&mut self, user: &str, mechanism: ScramMechanism, iterations: Option<u32>) {
        let key = (user.to_owned(), mechanism.id());
        let existed = self.credentials.remove(&key).is_some();
        self.credentials.extend(iterations.map(|iterations| (key, iterations)));
        if existed && self.credentials.keys().all(|(name, _)| name != user) {
            self.tokens.retain(|_, token| token.owner.name() != user && token.requester.name() != user);
        }
    }

    fn create_token(&mut self, node: &mut Node, request: NewToken) -> Checked {
        let now = wall(node.now).0;
        self.tokens.entry(request.id.clone()).or_insert_with(|| DelegationToken {
            id: request.id.clone(),
            owner: request.owner.clone(),
            requester: request.requester.clone(),
            renewers: request.renewers.clone(),
            issued_ms: now,
            expires_ms: now + request.lifetime_ms.min(request.period_ms),
            expires_ms_max: now + request.lifetime_ms,
        });
        if let Ok(decision) = node.controller.create_token(request, now) {
            node.append(decision)?;
        }
        Ok(())
    }

    fn expire_token(&mut self, node: &mut Node, request: TokenExpiry) -> Checked {
        let (TokenExpiry { id, requester, period_ms }, now) = (&request, wall(node.now).0);
        match self.tokens.get_mut(id).filter(|it| it.owner == *requester || it.renewers.contains(requester)) {
            Some(_) if *period_ms < 0 => _ = self.tokens.remove(id),
            Some(it) if now <= it.expires_ms => it.expires_ms = it.expires_ms_max.min(now + period_ms),
            _ => {}
        }
        if let Ok(decision) = node.controller.expire_token(&request, now) {
            node.append(decision)?;
        }
        Ok(())
    }
}

pub(super) fn apply(node: &mut Node, user: &'static str, change: Change) -> Checked {
    let mut expected = node.security.take().unwrap_or_else(|| Contents::of(node.image()));
    let (principal, now) = (KafkaPrincipal::user(user), wall(node.now).0);
    match change {
        Change::CreateAcl { name, is_prefix, allows } => {
            let acl = AclBinding {
                resource_type: ResourceType::Topic,
                resource_name: name.into(),
                pattern_type: if is_prefix { PatternType::Prefixed } else { PatternType::Literal },
                principal: principal.as_str().into(),
                host: "*".into(),
                operation: AclOperation::Read,
                permission: if allows { Permission::Allow } else { Permission::Deny },
            };
            let random = node.unique();
            expected.acls.insert(acl.clone());
            node.append(node.controller.create_acls(&[acl], &mut || random).required()?)?;
        }
        Change::DeleteAcls(name) => expected.delete_acls(node, user, name)?,
        Change::Credential { mechanism, iterations } => {
            let key = || Secret::new(vec![1; 32 * mechanism.id() as usize]);
            let credential = ScramMechanism::ITERATIONS.contains(&iterations).then(|| ScramCredential {
                salt: vec![2],
                stored_key: key(),
                server_key: key(),
                iterations,
            });
            expected.set_credential(user, mechanism, credential.is_some().then_some(iterations));
            let change = AlteredCredential { user: user.into(), mechanism: Some(mechanism), credential };
            node.append(node.controller.alter_scram_credentials(&[change]).required()?)?;
        }
        Change::CreateToken { id, renewer, lifetime_s, period_s } => {
            let (requester, renewers) = (KafkaPrincipal::user("admin"), vec![KafkaPrincipal::user(renewer)]);
            let (id, lifetime_ms, period_ms) = (id.into(), lifetime_s * 1000, period_s * 1000);
            let request = NewToken { id, owner: principal, requester, renewers, lifetime_ms, period_ms };
            expected.create_token(node, request)?;
        }
        Change::ExpireToken { id, period_s } => {
            let request = TokenExpiry { id: id.into(), requester: principal, period_ms: period_s * 1000 };
            expected.expire_token(node, request)?;
        }
        Change::RemoveExpiredTokens => {
            expected.tokens.retain(|_, token| now <= token.expires_ms);
            node.append(node.controller.remove_expired_tokens(now).required()?)?;
        }
        Change::Quota { key, rate, validate_only } => {
            let rate = (rate > 0).then_some(f64::from(rate));
            if !validate_only {
                expected.quotas.remove(&(user, key));
                expected.quotas.extend(rate.map(|rate| ((user, key), rate)));
            }
            let entries = vec![AlteredQuotas {
                entity: vec![("user".into(), Some(user.into()))],
                quotas: vec![(key.into(), rate)],
            }];
            node.append(node.controller.alter_quotas(&AlterQuotas { entries, validate_only }).required()?)?;
        }
    }
    ensure_eq!(Contents::of(node.image()), expected);
    ensure_eq!(node.image().acls().len(), expected.acls.len(), "an ACL is stored twice");
    node.security = Some(expected);
    Ok(())
}
