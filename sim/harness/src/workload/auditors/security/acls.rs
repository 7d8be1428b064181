//! Random ACLs and filters, and the requests that create, delete and list ACLs.

use super::{one_of, percent};
use crate::workload::auditors::{Client, Session, call};
use model::security::{AclBinding, AclOperation, CLUSTER_NAME, PatternType, Permission, ResourceType};
use protocol::messages::create_acls::{AclCreation, CreateAclsRequest};
use protocol::messages::delete_acls::{DeleteAclsFilter, DeleteAclsRequest};
use protocol::messages::describe_acls::DescribeAclsRequest;
use sim_checkers::checkers::security::rules::{Filter, PatternFilter};
use sim_runtime::random::Stream;
use sim_scenario::scenario::security::RESOURCES;

/// The IDs of the values that only filters have.
const ANY: i8 = 1;
const MATCH: i8 = 2;
/// Prefixes of none, one or two of the [`RESOURCES`].
const PREFIXES: [&str; 5] = ["sec", "secured", "secured-", "o", "secured-bc"];

/// An ACL for a restricted user or for all users. `users` has their names and addresses.
pub(super) fn random_acl(stream: &mut Stream, users: &[(String, String)]) -> AclBinding {
    use AclOperation::*;
    use ResourceType::*;
    let resource_type =
        one_of(stream, &[Topic, Topic, Topic, Group, Group, TransactionalId, Cluster, Cluster]);
    let operations: &[AclOperation] = match resource_type {
        Topic => {
            &[All, All, Read, Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs]
        }
        Group => &[All, Read, Read, Describe, Delete],
        TransactionalId => &[All, Write, Describe],
        _ => &[All, Create, Alter, Describe, ClusterAction, IdempotentWrite],
    };
    let (name, pattern_type) = match stream.below(10) {
        _ if resource_type == Cluster => (CLUSTER_NAME, PatternType::Literal),
        0..2 => ("*", PatternType::Literal),
        2..5 => (one_of(stream, &PREFIXES), PatternType::Prefixed),
        _ => (one_of(stream, &RESOURCES), PatternType::Literal),
    };
    let user = stream.pick(users).filter(|_| percent(stream, 60));
    let host = stream.pick(users).filter(|_| percent(stream, 25));
    AclBinding {
        resource_type,
        resource_name: name.into(),
        pattern_type,
        principal: format!("User:{}", user.map_or("*", |(name, _)| name)),
        host: host.map_or("*", |(_, address)| address).into(),
        operation: one_of(stream, operations),
        permission: if percent(stream, 20) { Permission::Deny } else { Permission::Allow },
    }
}

/// A filter for this ACL alone, or a wider one.
pub(super) fn random_filter(stream: &mut Stream, acl: &AclBinding) -> Filter {
    let exact = Filter::exactly(acl);
    weighted!(stream, {
        6 => exact,
        1 => Filter {
            resource_type: exact.resource_type,
            name: Some(one_of(stream, &RESOURCES).into()),
            pattern: PatternFilter::Match,
            ..Filter::default()
        },
        3 => Filter {
            resource_type: exact.resource_type.filter(|_| percent(stream, 60)),
            name: exact.name.filter(|_| percent(stream, 60)),
            pattern: if percent(stream, 50) { exact.pattern } else { PatternFilter::Any },
            principal: exact.principal.filter(|_| percent(stream, 60)),
            host: exact.host.filter(|_| percent(stream, 40)),
            operation: exact.operation.filter(|_| percent(stream, 40)),
            permission: exact.permission.filter(|_| percent(stream, 40)),
        },
    })
}

pub(crate) fn create_request(acls: &[AclBinding]) -> CreateAclsRequest {
    let creation = |acl: &AclBinding| AclCreation {
        resource_type: acl.resource_type.id(),
        resource_name: acl.resource_name.clone(),
        resource_pattern_type: acl.pattern_type.id(),
        principal: acl.principal.clone(),
        host: acl.host.clone(),
        operation: acl.operation.id(),
        permission_type: acl.permission.id(),
    };
    CreateAclsRequest { creations: acls.iter().map(creation).collect() }
}

pub(crate) fn delete_request(filter: &Filter) -> DeleteAclsRequest {
    let filter = DeleteAclsFilter {
        resource_type_filter: filter.resource_type.map_or(ANY, ResourceType::id),
        resource_name_filter: filter.name.clone(),
        pattern_type_filter: match filter.pattern {
            PatternFilter::Any => ANY,
            PatternFilter::Match => MATCH,
            PatternFilter::Only(pattern_type) => pattern_type.id(),
        },
        principal_filter: filter.principal.clone(),
        host_filter: filter.host.clone(),
        operation: filter.operation.map_or(ANY, AclOperation::id),
        permission_type: filter.permission.map_or(ANY, Permission::id),
    };
    DeleteAclsRequest { filters: vec![filter] }
}

/// The request for all ACLs.
pub(super) fn describe_request() -> DescribeAclsRequest {
    DescribeAclsRequest {
        resource_type_filter: ANY,
        resource_name_filter: None,
        pattern_type_filter: ANY,
        principal_filter: None,
        host_filter: None,
        operation: ANY,
        permission_type: ANY,
    }
}

/// All ACLs that the session's broker has, sorted. Returns `None` on any error.
pub(crate) async fn list(client: &Client, session: &mut Session) -> Option<Vec<AclBinding>> {
    let response = call(client, session, 0, &describe_request()).await.filter(|all| all.error_code == 0)?;
    let mut acls = Vec::new();
    for resource in response.resources {
        for acl in resource.acls {
            acls.push(AclBinding {
                resource_type: ResourceType::from_id(resource.resource_type)?,
                resource_name: resource.resource_name.clone(),
                pattern_type: PatternType::from_id(resource.pattern_type)?,
                principal: acl.principal,
                host: acl.host,
                operation: AclOperation::from_id(acl.operation)?,
                permission: Permission::from_id(acl.permission_type)?,
            });
        }
    }
    acls.sort();
    Some(acls)
}
