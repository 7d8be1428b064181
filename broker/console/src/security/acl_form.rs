//! Converts between ACLs and the fields of the console's forms, filters and links.

use super::{Fields, field};
use model::security::{
    AclBinding, AclOperation, CLUSTER_NAME, KafkaPrincipal, PatternType, Permission, ResourceType, WILDCARD,
    WILDCARD_PRINCIPAL, acl_host,
};
use std::fmt::Display;
use std::net::IpAddr;

/// ACLs that differ only in their operation, as the user has entered them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct AclForm {
    pub principal: String,
    pub host: String,
    pub permission: Permission,
    pub resource_type: ResourceType,
    pub pattern_type: PatternType,
    pub name: String,
    pub operations: Vec<AclOperation>,
}

/// Selects the ACLs that apply to a principal and a resource. An empty field matches everything.
pub(super) struct Filter {
    pub principal: String,
    pub resource_type: Option<ResourceType>,
    pub name: String,
}

impl AclForm {
    /// Reads the fields. One that is absent gets the value that an empty form shows.
    pub fn parse(fields: &Fields) -> Result<AclForm, String> {
        let text = |name: &str, default: &str| field(fields, name).unwrap_or(default).to_owned();
        let operations = fields.iter().filter(|(name, _)| name == "operation");
        Ok(AclForm {
            principal: text("principal", ""),
            host: text("host", WILDCARD),
            permission: named(Permission::ALL, &text("permission", "ALLOW"))?,
            resource_type: named(ResourceType::ALL, &text("resource", "TOPIC"))?,
            pattern_type: named(PatternType::ALL, &text("pattern", "LITERAL"))?,
            name: text("name", ""),
            operations: operations
                .map(|(_, name)| named(AclOperation::ALL, name))
                .collect::<Result<_, _>>()?,
        })
    }

    /// The fields from which [`AclForm::parse`] and [`AclForm::bindings`] restore `acl`.
    pub fn fields_of(acl: &AclBinding) -> [(&'static str, &str); 7] {
        [
            ("principal", &acl.principal),
            ("host", &acl.host),
            ("permission", acl.permission.name()),
            ("resource", acl.resource_type.name()),
            ("pattern", acl.pattern_type.name()),
            ("name", &acl.resource_name),
            ("operation", acl.operation.name()),
        ]
    }

    /// One ACL for each operation, with exactly the values of the form.
    pub fn bindings(&self) -> Vec<AclBinding> {
        let binding = |operation: &AclOperation| AclBinding {
            resource_type: self.resource_type,
            resource_name: self.name.clone(),
            pattern_type: self.pattern_type,
            principal: self.principal.clone(),
            host: self.host.clone(),
            operation: *operation,
            permission: self.permission,
        };
        self.operations.iter().map(binding).collect()
    }

    /// Completes a form for new ACLs. Rejects values that a broker accepts, but that never match a request.
    pub fn checked(mut self) -> Result<AclForm, String> {
        let principal = principal(self.principal.trim());
        let principal_type = principal.principal_type();
        if principal.name().is_empty() {
            return Err("Enter a user's name, or * for all users.".to_owned());
        }
        if principal_type != KafkaPrincipal::USER && principal_type.eq_ignore_ascii_case(KafkaPrincipal::USER)
        {
            return Err(format!("Principals are case-sensitive: enter User:{}.", principal.name()));
        }
        self.principal = principal.to_string();
        self.host = match self.host.trim() {
            "" | WILDCARD => WILDCARD.to_owned(),
            host if host.parse::<IpAddr>().is_ok() => acl_host(host),
            _ => return Err("Enter an IP address or * as the host. Brokers do not resolve names.".to_owned()),
        };
        self.name = self.name.trim().to_owned();
        if self.resource_type == ResourceType::Cluster {
            (self.name, self.pattern_type) = (CLUSTER_NAME.to_owned(), PatternType::Literal);
        }
        if self.name.is_empty() {
            return Err("Enter the resource's name, or * for all.".to_owned());
        }
        if self.name.ends_with('*') && (self.pattern_type == PatternType::Prefixed || self.name != WILDCARD) {
            return Err(
                "A name is not a pattern. Enter * alone for all names, or a prefix without *.".to_owned()
            );
        }
        match self.operations.iter().find(|it| !self.resource_type.operations().contains(it)) {
            Some(operation) => Err(format!("{} does not apply to this type of resource.", label(operation))),
            None if self.operations.is_empty() => Err("Choose at least one operation.".to_owned()),
            None => Ok(self),
        }
    }
}

impl Filter {
    pub fn parse(fields: &Fields) -> Result<Filter, String> {
        let text = |name: &str| field(fields, name).unwrap_or_default().trim().to_owned();
        let resource_type = Some(text("resource")).filter(|name| !name.is_empty());
        let resource_type = resource_type.map(|name| named(ResourceType::ALL, &name)).transpose()?;
        Ok(Filter { principal: text("principal"), resource_type, name: text("name") })
    }

    pub fn is_empty(&self) -> bool {
        self.principal.is_empty() && self.resource_type.is_none() && self.name.is_empty()
    }

    /// Whether `acl` applies, also by a prefix or a wildcard.
    pub fn matches(&self, acl: &AclBinding) -> bool {
        let name_matches = match acl.pattern_type {
            PatternType::Literal => acl.resource_name == self.name || acl.resource_name == WILDCARD,
            PatternType::Prefixed => self.name.starts_with(&acl.resource_name),
        };
        (self.name.is_empty() || name_matches)
            && self.resource_type.is_none_or(|it| it == acl.resource_type)
            && (self.principal.is_empty()
                || acl.principal == WILDCARD_PRINCIPAL
                || acl.principal == principal(&self.principal).as_str())
    }
}

/// Reads `NAME` as `User:NAME`.
fn principal(text: &str) -> KafkaPrincipal {
    KafkaPrincipal::parse(text).unwrap_or_else(|| KafkaPrincipal::user(text))
}

fn named<T: Copy + Display>(values: &[T], name: &str) -> Result<T, String> {
    let value = values.iter().copied().find(|value| value.to_string() == name);
    value.ok_or_else(|| format!("\"{name}\" is not a value that an ACL can have."))
}

/// Kafka's name of a value as words: `DESCRIBE_CONFIGS` becomes "Describe configs".
pub(super) fn label(value: impl Display) -> String {
    let name = value.to_string();
    let (first, rest) = name.split_at(1);
    format!("{first}{}", rest.to_ascii_lowercase().replace("_id", " ID").replace('_', " "))
}

#[cfg(test)]
#[path = "acl_form_test.rs"]
mod tests;
