//! The facts about one X.509 certificate that loading needs.

use crate::clock::unix_time;
use crate::name;
use rustls::CertificateError;
use rustls::pki_types::UnixTime;
use std::collections::BTreeSet;
use std::net::IpAddr;
use x509_parser::prelude::{GeneralName, X509Certificate};

/// A parsed certificate. Parsing verifies nothing.
pub(crate) struct Certificate<'a> {
    pub x509: X509Certificate<'a>,
}

impl<'a> Certificate<'a> {
    pub fn parse(der: &'a [u8]) -> Result<Certificate<'a>, CertificateError> {
        match x509_parser::parse_x509_certificate(der) {
            Ok(([], x509)) => Ok(Certificate { x509 }),
            _ => Err(CertificateError::BadEncoding),
        }
    }

    /// The subject in RFC 2253 form.
    pub fn subject(&self) -> Result<String, CertificateError> {
        name::rfc2253(self.x509.subject().as_raw()).ok_or(CertificateError::BadEncoding)
    }

    /// The subject alternative names, such as `DNS:localhost` and `IP:127.0.0.1`.
    pub fn alternative_names(&self) -> Result<BTreeSet<String>, CertificateError> {
        let extension = self.x509.subject_alternative_name().map_err(|_| CertificateError::BadEncoding)?;
        let format = |name: &GeneralName| match *name {
            GeneralName::DNSName(host) => Ok(format!("DNS:{}", host.to_ascii_lowercase())),
            GeneralName::IPAddress(bytes) => <[u8; 4]>::try_from(bytes)
                .map(IpAddr::from)
                .or_else(|_| <[u8; 16]>::try_from(bytes).map(IpAddr::from))
                .map(|address| format!("IP:{address}"))
                .map_err(|_| CertificateError::BadEncoding),
            GeneralName::Invalid(..) => Err(CertificateError::BadEncoding),
            _ => Ok(name.to_string()),
        };
        extension.iter().flat_map(|names| &names.value.general_names).map(format).collect()
    }

    pub fn not_after(&self) -> UnixTime {
        unix_time(self.x509.validity().not_after.timestamp())
    }
}
