//! Checks that a server's certificate names the host, with Java's rule for the common name: it counts only
//! for a DNS name, and only if the certificate has no DNS name among its subject alternative names.

use super::Trust;
use crate::certificate::Certificate;
use crate::{der, name};
use rustls::client::verify_server_name;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, Error};

pub(super) fn verify(
    trust: &Trust,
    leaf: &CertificateDer,
    intermediates: &[CertificateDer],
    host: &ServerName,
) -> Result<(), Error> {
    let certificate = Certificate::parse(leaf)?;
    if !certificate.is_v1() && verify_server_name(&ParsedCertificate::try_from(leaf)?, host).is_ok() {
        return Ok(());
    }
    let mut presented = Vec::from_iter(certificate.alternative_names()?);
    if !presented.iter().any(|name| name.starts_with("DNS:"))
        && let Some(common_name) = name::common_name(certificate.x509.subject().as_raw())
    {
        if let ServerName::DnsName(host) = host
            && matches(&common_name, host.as_ref())
            && !has_name_constraints(trust, leaf, intermediates)
        {
            return Ok(());
        }
        presented.push(format!("CN={common_name}"));
    }
    Err(CertificateError::NotValidForNameContext { expected: host.to_owned(), presented }.into())
}

/// A wildcard stands for exactly the first label, and needs two more labels.
fn matches(pattern: &str, host: &str) -> bool {
    let host = host.strip_suffix('.').unwrap_or(host);
    match (pattern.strip_prefix("*."), host.split_once('.')) {
        (Some(domain), Some((_, rest))) => domain.contains('.') && domain.eq_ignore_ascii_case(rest),
        _ => pattern.eq_ignore_ascii_case(host),
    }
}

/// Whether any CA that may be on the path limits names. webpki does not apply such limits to a common name.
fn has_name_constraints(trust: &Trust, leaf: &CertificateDer, intermediates: &[CertificateDer]) -> bool {
    intermediates.iter().map(AsRef::as_ref).chain([leaf.as_ref()]).any(|bytes: &[u8]| {
        let Ok(certificate) = Certificate::parse(bytes) else { return true };
        let issuer = der::nth(certificate.x509.issuer().as_raw(), 0);
        let mut roots = trust.roots.roots.iter().filter(|root| Some(root.subject.as_ref()) == issuer);
        certificate.constrains_names() || roots.any(|root| root.name_constraints.is_some())
    })
}
