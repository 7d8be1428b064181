//! Checks that a server's certificate names the host, with Java's rule for the common name: it counts only
//! for a DNS name, and only if the certificate has no DNS name among its subject alternative names.

use super::general_name::{GeneralName, is_dns_name, short_ipv4, wildcard_matches};
use super::parsed::Parsed;
use super::path::Path;
use super::rejection::{Defect, quote};
use crate::name;
use std::net::IpAddr;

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
        if let Ok(address) = host.parse() {
            return Some(Host::Address(address));
        }
        // A resolver reads a name such as `127.1` as an address.
        let name = host.strip_suffix('.').unwrap_or(host).to_ascii_lowercase();
        (name.len() <= 253 && is_dns_name(&name, b"_") && short_ipv4(&name).is_none())
            .then_some(Host::Name(name))
    }
}

pub(super) fn verify(leaf: &Parsed, path: &Path, host: &Host) -> Result<(), Defect> {
    let alternative = &leaf.extensions.alternative_names;
    let names = if alternative.is_valid { &alternative.names[..] } else { &[] };
    let has_dns_name = names.iter().any(|name| matches!(name, GeneralName::Dns(_)));
    let common_name = name::common_name(&leaf.subject_der).filter(|_| !has_dns_name);
    // Name constraints apply only to a common name that is a valid DNS name, which `a_b` is not.
    let is_checked = |text: &&String| {
        !path.has_name_constraints || matches!(GeneralName::of_common_name(text), Some(GeneralName::Dns(_)))
    };
    let (is_named, host) = match host {
        Host::Address(address) => {
            let mut addresses = names.iter().filter_map(GeneralName::address);
            (addresses.any(|named| named.to_canonical() == address.to_canonical()), address.to_string())
        }
        Host::Name(host) => {
            let by_common_name =
                common_name.as_ref().filter(is_checked).map(|text| text.to_ascii_lowercase());
            let is_named =
                names.iter().any(|name| matches!(name, GeneralName::Dns(name) if matches(name, host)))
                    || by_common_name.is_some_and(|name| matches(&name, host));
            (is_named, host.clone())
        }
    };
    if is_named {
        return Ok(());
    }
    let ignored = alternative.names.iter().find(|name| !name.is_valid());
    let presented = names.iter().chain(ignored).map(GeneralName::quoted);
    let presented = presented.chain(common_name.map(|text| quote(&format!("CN={text}"))));
    Err(Defect::Host { host, presented: presented.take(NAMES_MAX).collect() })
}

/// A wildcard is in the first label, and needs two more labels.
fn matches(pattern: &str, host: &str) -> bool {
    pattern == host || (pattern.matches('.').count() >= 2 && wildcard_matches(pattern, host))
}
