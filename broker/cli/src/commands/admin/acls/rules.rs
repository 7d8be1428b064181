//! The options of `tidemark acls add` and `remove`, and the ACLs that they stand for.

use clap::builder::NonEmptyStringValueParser;
use clap::{ArgGroup, Args};
use model::security::AclOperation::{self, *};
use model::security::{
    AclBinding, CLUSTER_NAME, KafkaPrincipal, PatternType, Permission, ResourceType, WILDCARD, acl_host,
};
use std::collections::BTreeSet;
use std::net::IpAddr;

/// Options of `tidemark acls add` and `remove`.
#[derive(Debug, Args)]
#[command(group = ArgGroup::new("operations").required(true).multiple(true))]
#[command(group = ArgGroup::new("resources").required(true).multiple(true))]
pub struct Rules {
    /// A user's name, a principal such as User:alice, or '*' for all users.
    #[arg(value_parser = parse_principal)]
    pub principal: String,

    /// What a producer needs: write, describe and create on the topics, and write and describe on the
    /// transactional IDs.
    #[arg(long, group = "operations", requires = "topic")]
    pub producer: bool,

    /// What a consumer needs: read and describe on the topics, and read on the groups.
    #[arg(long, group = "operations", requires = "topic")]
    pub consumer: bool,

    /// An operation on each resource, such as read, write, create, delete, alter, describe, describe-configs,
    /// alter-configs or all. May be repeated.
    #[arg(long, value_name = "NAME", group = "operations", value_delimiter = ',', value_parser = parse_operation)]
    pub operation: Vec<AclOperation>,

    /// A topic, or '*' for all. May be repeated.
    #[arg(long, value_name = "NAME", group = "resources", value_parser = NonEmptyStringValueParser::new())]
    pub topic: Vec<String>,

    /// A consumer group, or '*' for all. May be repeated.
    #[arg(long, value_name = "NAME", group = "resources", value_parser = NonEmptyStringValueParser::new())]
    pub group: Vec<String>,

    /// A transactional ID, or '*' for all. May be repeated.
    #[arg(long, value_name = "ID", group = "resources", value_parser = NonEmptyStringValueParser::new())]
    pub transactional_id: Vec<String>,

    /// The cluster.
    #[arg(long, group = "resources")]
    pub cluster: bool,

    /// Apply to all resources whose names start with the given names.
    #[arg(long)]
    pub prefixed: bool,

    /// Deny instead of allowing. A denial overrides every ACL that allows. With --producer or --consumer, it
    /// leaves out describe, which both need.
    #[arg(long)]
    pub deny: bool,

    /// Apply only to clients with this IP address. May be repeated.
    #[arg(long, value_name = "ADDRESS", default_value = WILDCARD)]
    pub host: Vec<String>,
}

impl Rules {
    /// The ACLs, sorted. Fails if a resource gets no operation, or one that does not apply to it.
    pub fn bindings(&self) -> Result<Vec<AclBinding>, String> {
        let cluster = Vec::from_iter(self.cluster.then(|| CLUSTER_NAME.to_owned()));
        let resources = [
            ("--topic", ResourceType::Topic, &self.topic),
            ("--group", ResourceType::Group, &self.group),
            ("--transactional-id", ResourceType::TransactionalId, &self.transactional_id),
            ("--cluster", ResourceType::Cluster, &cluster),
        ];
        let mut bindings = BTreeSet::new();
        for (option, resource_type, names) in resources.into_iter().filter(|(.., names)| !names.is_empty()) {
            if let Some(wrong) = self.operation.iter().find(|it| !resource_type.operations().contains(it)) {
                let valid: Vec<String> =
                    resource_type.operations().iter().map(|it| option_name(*it)).collect();
                return Err(format!(
                    "{} does not apply to {option}: use {}",
                    option_name(*wrong),
                    valid.join(", ")
                ));
            }
            let operations = self.operations(resource_type);
            if operations.is_empty() {
                return Err(format!("{option} needs --operation"));
            }
            let is_prefixed = self.prefixed && resource_type != ResourceType::Cluster;
            for (name, host) in names.iter().flat_map(|name| self.host.iter().map(move |host| (name, host))) {
                bindings.extend(operations.iter().map(|operation| AclBinding {
                    resource_type,
                    resource_name: name.clone(),
                    pattern_type: if is_prefixed { PatternType::Prefixed } else { PatternType::Literal },
                    principal: self.principal.clone(),
                    host: acl_host(host),
                    operation: *operation,
                    permission: if self.deny { Permission::Deny } else { Permission::Allow },
                }));
            }
        }
        Ok(bindings.into_iter().collect())
    }

    /// Rejects options that a broker accepts, but that do not match what the user expects.
    pub fn check_can_match(&self) -> Result<(), String> {
        if let Some(host) = self.host.iter().find(|host| *host != WILDCARD && host.parse::<IpAddr>().is_err())
        {
            return Err(format!(
                "--host {host}: expected an IP address, because brokers do not resolve names"
            ));
        }
        let mut names = self.topic.iter().chain(&self.group).chain(&self.transactional_id);
        match names.find(|name| name.ends_with('*') && (self.prefixed || *name != WILDCARD)) {
            Some(name) => Err(format!(
                "{name} is not a pattern: use '*' alone for all names, or a prefix without * and --prefixed"
            )),
            None => Ok(()),
        }
    }

    fn operations(&self, resource_type: ResourceType) -> Vec<AclOperation> {
        let (producer, consumer): (&[AclOperation], &[AclOperation]) = match resource_type {
            ResourceType::Topic => (&[Write, Describe, Create], &[Read, Describe]),
            ResourceType::Group => (&[], &[Read]),
            ResourceType::TransactionalId => (&[Write, Describe], &[]),
            _ => (&[], &[]),
        };
        let shortcuts =
            producer.iter().filter(|_| self.producer).chain(consumer.iter().filter(|_| self.consumer));
        shortcuts
            .filter(|operation| !self.deny || **operation != Describe)
            .chain(&self.operation)
            .copied()
            .collect()
    }
}

fn option_name(operation: AclOperation) -> String {
    operation.name().to_ascii_lowercase().replace('_', "-")
}

/// Accepts `describe-configs`, and Kafka's `DescribeConfigs` and `DESCRIBE_CONFIGS`.
fn parse_operation(text: &str) -> Result<AclOperation, String> {
    let letters = |name: &str| name.trim().replace(['-', '_'], "").to_ascii_lowercase();
    AclOperation::ALL.iter().copied().find(|operation| letters(operation.name()) == letters(text)).ok_or_else(
        || {
            format!(
                "expected one of {}",
                AclOperation::ALL.iter().map(|it| option_name(*it)).collect::<Vec<_>>().join(", ")
            )
        },
    )
}

/// Parses `NAME` as `User:NAME`, and keeps `TYPE:NAME`.
pub fn parse_principal(text: &str) -> Result<String, String> {
    let principal = KafkaPrincipal::parse(text).unwrap_or_else(|| KafkaPrincipal::user(text));
    match principal.principal_type() {
        _ if principal.name().is_empty() => Err("expected a user's name".to_owned()),
        other if other != KafkaPrincipal::USER && other.eq_ignore_ascii_case(KafkaPrincipal::USER) => {
            Err(format!("principals are case-sensitive: use User:{}", principal.name()))
        }
        _ => Ok(principal.to_string()),
    }
}

#[cfg(test)]
#[path = "rules_test.rs"]
mod tests;
