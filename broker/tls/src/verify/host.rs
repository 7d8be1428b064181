//! Checks that a server's certificate names the host, with Java's rule for the common name: it counts only
//! for a DNS name, and only if the certificate has no DNS name among its subject alternative names.

use super::rejection::{Defect, quote};
use crate::certificate::Certificate;
use crate::der::{self, SEQUENCE};
use crate::name;
use std::net::IpAddr;

pub(super) const NAME_CONSTRAINTS: &str = "2.5.29.30";

/// The limit on the names of a certificate that a message quotes.
const NAMES_MAX: usize = 8;

/// The host to which a client connects.
#[derive(Clone, Debug)]
pub(crate) enum Host {
    Address(IpAddr),
    /// In lower case, without a final dot. Its last label may be a number, as in `kafka.0`.
    Name(String),
}

impl Host {
    pub fn parse(host: &str) -> Option<Host> {
        let host = host.trim_matches(['[', ']']);
        if let Ok(address) = host.parse::<IpAddr>() {
            return Some(Host::Address(address.to_canonical()));
        }
        let name = host.strip_suffix('.').unwrap_or(host).to_ascii_lowercase();
        (name.len() <= 253 && is_dns_name(&name, b'_')).then_some(Host::Name(name))
    }
}

pub(super) fn verify(leaf: &Certificate, host: &Host) -> Result<(), Defect> {
    let (names, common_name) = (leaf.alternative_names().unwrap_or_default(), common_name(leaf));
    let (is_named, host) = match host {
        Host::Address(address) => (names.contains(&format!("IP:{address}")), address.to_string()),
        Host::Name(host) => {
            let mut patterns =
                names.iter().filter_map(|name| name.strip_prefix("DNS:")).chain(common_name.as_deref());
            (patterns.any(|pattern| matches(pattern, host)), host.clone())
        }
    };
    if is_named {
        return Ok(());
    }
    // An address in the common name does not make the certificate valid for it.
    let common_name = common_name.filter(|name| name.parse::<IpAddr>().is_err());
    let presented = names.into_iter().chain(common_name.map(|text| format!("CN={text}")));
    Err(Defect::Host { host, presented: presented.take(NAMES_MAX).map(|name| quote(&name)).collect() })
}

/// Applies the DNS constraints of `cas` to the common name and to the host, which a wildcard may match.
/// OpenSSL would overlook a common name such as `kafka` or `*.example.com`.
pub(super) fn check_constraints(
    leaf: &Certificate,
    cas: &[&Certificate],
    host: Option<&Host>,
) -> Result<(), Defect> {
    let common_name = common_name(leaf).filter(|name| is_dns_name(name, b'*'));
    let host = if let Some(Host::Name(name)) = host { Some(name) } else { None };
    for (at, ca) in cas.iter().enumerate() {
        let Some(constraints) = ca.extensions.get(NAME_CONSTRAINTS) else { continue };
        // A client's common name is usually a user's name, which a root's DNS constraint does not mean.
        let is_root = at + 1 == cas.len() && ca.is_self_issued();
        let mut names = common_name.iter().filter(|_| !is_root).chain(host);
        if let Some(name) = names.find(|name| allows(constraints, name) != Some(true)) {
            let (name, ca) = (quote(&format!("DNS:{name}")), quote(&ca.subject));
            return Err(Defect::NameOutsideConstraints { name, ca });
        }
    }
    Ok(())
}

/// `None` if the constraints are malformed.
fn allows(constraints: &[u8], name: &str) -> Option<bool> {
    let mut is_allowed = true;
    for list in der::children(der::only(constraints, SEQUENCE)?)? {
        let mut covers = Vec::new();
        for subtree in der::children(list.contents)? {
            let Some(base) = der::elements(subtree.contents).next()?.of(0x82) else { continue };
            let base = str::from_utf8(base).ok()?.to_ascii_lowercase();
            covers.push(name.strip_suffix(&base).is_some_and(|start| {
                start.is_empty() || base.is_empty() || start.ends_with('.') || base.starts_with('.')
            }));
        }
        let is_permitted_list = list.tag == 0xa0;
        is_allowed &= covers.is_empty() || covers.contains(&true) == is_permitted_list;
    }
    Some(is_allowed)
}

/// In lower case, if it counts.
fn common_name(leaf: &Certificate) -> Option<String> {
    let has_dns_name = leaf.alternative_names()?.iter().any(|name| name.starts_with("DNS:"));
    Some(name::common_name(&leaf.encoded_subject()).filter(|_| !has_dns_name)?.to_ascii_lowercase())
}

/// Whether all labels consist of letters, digits, hyphens and `also`, and begin with no hyphen. A resolver
/// reads a name without letters, such as `127.1`, as an address.
fn is_dns_name(name: &str, also: u8) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-' || byte == also;
    name.split('.').all(|label| !label.is_empty() && !label.starts_with('-') && label.bytes().all(is_allowed))
        && !name.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.')
}

/// A wildcard is in the first label, and needs two more labels.
fn matches(pattern: &str, host: &str) -> bool {
    let by_wildcard = || {
        let ((pattern, domain), (label, host_domain)) = (pattern.split_once('.')?, host.split_once('.')?);
        let (start, end) = pattern.split_once('*')?;
        Some(domain == host_domain && domain.contains('.') && label.strip_prefix(start)?.ends_with(end))
    };
    pattern == host || by_wildcard() == Some(true)
}
