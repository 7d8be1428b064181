//! An X.509 certificate, with the facts about it that the openssl crate does not expose.

use crate::clock::unix_time;
use crate::der::{self, OCTET_STRING, SEQUENCE};
use crate::{libcrypto, name};
use openssl::asn1::{Asn1Time, Asn1TimeRef};
use openssl::x509::{X509, X509NameRef};
use rustls::pki_types::UnixTime;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

const SUBJECT_ALT_NAME: &str = "2.5.29.17";

/// A parsed certificate. Parsing verifies nothing.
#[derive(Clone, Debug)]
pub(crate) struct Certificate {
    pub x509: X509,
    /// In RFC 2253 form.
    pub subject: String,
    pub not_before: UnixTime,
    pub not_after: UnixTime,
    /// The encoded value of each extension, by its OID.
    pub extensions: BTreeMap<String, Vec<u8>>,
}

impl Certificate {
    pub fn parse(bytes: &[u8]) -> Option<Certificate> {
        libcrypto::init();
        let x509 = X509::from_der(bytes).ok()?;
        let fields = der::children(der::nth(der::only(bytes, SEQUENCE)?, 0)?)?;
        let mut extensions = BTreeMap::new();
        if let Some(list) = fields.last()?.of(0xa3) {
            for extension in der::children(der::only(list, SEQUENCE)?)? {
                let [id, .., value] = der::children(extension.contents)?[..] else { return None };
                if extensions.insert(id.oid()?, value.of(OCTET_STRING)?.to_vec()).is_some() {
                    return None;
                }
            }
        }
        let subject = name::rfc2253(&x509.subject_name().to_der().ok()?)?;
        let (not_before, not_after) = (time(x509.not_before())?, time(x509.not_after())?);
        Some(Certificate { x509, subject, not_before, not_after, extensions })
    }

    /// Whether its issuer is the subject of `ca`.
    pub fn names_as_issuer(&self, ca: &Certificate) -> bool {
        self.x509.issuer_name().try_cmp(ca.x509.subject_name()).is_ok_and(|order| order.is_eq())
    }

    pub fn is_self_issued(&self) -> bool {
        self.names_as_issuer(self)
    }

    /// The issuer in RFC 2253 form.
    pub fn issuer(&self) -> String {
        name::rfc2253(&encoded(self.x509.issuer_name())).unwrap_or_default()
    }

    pub fn encoded_subject(&self) -> Vec<u8> {
        encoded(self.x509.subject_name())
    }

    /// The subject alternative names, such as `DNS:localhost` and `IP:127.0.0.1`, unless they are malformed.
    pub fn alternative_names(&self) -> Option<BTreeSet<String>> {
        let Some(names) = self.extensions.get(SUBJECT_ALT_NAME) else { return Some(BTreeSet::new()) };
        let format = |name: &der::Element| {
            let text = String::from_utf8_lossy(name.contents);
            let v4 = <[u8; 4]>::try_from(name.contents).map(IpAddr::from);
            match (name.tag, v4.or_else(|_| <[u8; 16]>::try_from(name.contents).map(IpAddr::from))) {
                (0x81, _) => format!("email:{text}"),
                (0x82, _) => format!("DNS:{}", text.to_ascii_lowercase()),
                (0x86, _) => format!("URI:{text}"),
                (0x87, Ok(address)) => format!("IP:{address}"),
                _ => format!("#{}", der::hex(name.encoded)),
            }
        };
        Some(der::children(der::only(names, SEQUENCE)?)?.iter().map(format).collect())
    }
}

fn encoded(name: &X509NameRef) -> Vec<u8> {
    name.to_der().unwrap_or_default()
}

fn time(time: &Asn1TimeRef) -> Option<UnixTime> {
    let since_epoch = Asn1Time::from_unix(0).ok()?.diff(time).ok()?;
    Some(unix_time(i64::from(since_epoch.days) * 86_400 + i64::from(since_epoch.secs)))
}
