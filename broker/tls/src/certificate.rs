//! The facts about one X.509 certificate that loading and verification need.

use crate::clock::unix_time;
use crate::name;
use rustls::CertificateError;
use rustls::pki_types::UnixTime;
use std::collections::BTreeSet;
use std::net::IpAddr;
use x509_parser::prelude::{GeneralName, X509Certificate, X509Version};

/// A parsed certificate. Parsing verifies nothing.
pub(crate) struct Certificate<'a> {
    pub x509: X509Certificate<'a>,
    pub der: &'a [u8],
}

impl<'a> Certificate<'a> {
    pub fn parse(der: &'a [u8]) -> Result<Certificate<'a>, CertificateError> {
        match x509_parser::parse_x509_certificate(der) {
            Ok(([], x509)) => Ok(Certificate { x509, der }),
            _ => Err(CertificateError::BadEncoding),
        }
    }

    /// Whether it is X.509 v1, which `openssl x509 -req` made by default before OpenSSL 3.2.
    pub fn is_v1(&self) -> bool {
        self.x509.version() == X509Version::V1 && self.x509.extensions().is_empty()
    }

    pub fn is_self_issued(&self) -> bool {
        self.x509.subject().as_raw() == self.x509.issuer().as_raw()
    }

    /// Whether its basic constraints say that it is a CA.
    pub fn is_ca(&self) -> bool {
        matches!(self.x509.basic_constraints(), Ok(Some(constraints)) if constraints.value.ca)
    }

    /// Whether it is a CA whose key usage, if it has one, includes signing certificates.
    pub fn may_issue(&self) -> bool {
        self.is_ca() && self.x509.key_usage().is_ok_and(|usage| usage.is_none_or(|u| u.value.key_cert_sign()))
    }

    /// Whether it has name constraints, readable or not.
    pub fn constrains_names(&self) -> bool {
        !matches!(self.x509.name_constraints(), Ok(None))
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

    pub fn check_validity(&self, time: UnixTime) -> Result<(), CertificateError> {
        let (not_before, not_after) =
            (unix_time(self.x509.validity().not_before.timestamp()), self.not_after());
        if time < not_before {
            return Err(CertificateError::NotValidYetContext { time, not_before });
        }
        if time > not_after {
            return Err(CertificateError::ExpiredContext { time, not_after });
        }
        Ok(())
    }
}
