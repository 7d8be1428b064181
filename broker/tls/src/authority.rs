//! A certificate authority for local clusters and tests. Its keys are ECDSA P-256, which every client
//! supports.

use crate::libcrypto;
use model::security::Secret;
use openssl::asn1::Asn1Time;
use openssl::bn::{BigNum, MsbOption};
use openssl::error::ErrorStack;
use openssl::hash::MessageDigest;
use openssl::nid::Nid;
use openssl::pkey::{PKey, Private};
use openssl::x509::extension::{
    AuthorityKeyIdentifier, BasicConstraints, ExtendedKeyUsage, KeyUsage, SubjectAlternativeName,
    SubjectKeyIdentifier,
};
use openssl::x509::{X509, X509Builder, X509Name};
use std::net::IpAddr;

const DAY_SECONDS: u64 = 24 * 60 * 60;

/// The last second of the year 9999, the latest time in a certificate.
const SECONDS_MAX: u64 = 253_402_300_799;

/// A self-signed CA with its key.
pub struct Authority {
    key: PKey<Private>,
    certificate: X509,
    pem: Issued,
}

/// A new key and its certificate.
#[derive(Clone, Debug)]
pub struct Issued {
    /// The certificate.
    pub certificate_pem: String,
    /// The unencrypted PKCS#8 key.
    pub key_pem: Secret,
}

/// A certificate that cannot be made, for example because a host name is not ASCII.
#[derive(Debug, thiserror::Error)]
#[error("cannot make a certificate: {0}")]
pub struct IssueError(String);

impl From<ErrorStack> for IssueError {
    fn from(error: ErrorStack) -> IssueError {
        IssueError(error.to_string())
    }
}

impl Authority {
    /// Makes a CA that is valid for `days`, and from one day before `wall_ms` in case a peer's clock is
    /// behind.
    pub fn generate(name: &str, wall_ms: i64, days: u32) -> Result<Authority, IssueError> {
        libcrypto::init();
        let now = wall_ms.max(0) as u64 / 1000;
        let time = |seconds: u64| Asn1Time::from_unix(seconds.min(SECONDS_MAX) as _);
        let (key, mut draft) = draft(name, None)?;
        draft.set_not_before(&*time(now.saturating_sub(DAY_SECONDS))?)?;
        draft.set_not_after(&*time(now + u64::from(days) * DAY_SECONDS)?)?;
        draft.append_extension(BasicConstraints::new().critical().ca().pathlen(0).build()?)?;
        draft.append_extension(KeyUsage::new().critical().key_cert_sign().crl_sign().build()?)?;
        draft.sign(&key, MessageDigest::sha256())?;
        let certificate = draft.build();
        Ok(Authority { pem: Issued::of(&certificate, &key)?, key, certificate })
    }

    /// The CA's certificate, which is a PEM truststore.
    pub fn certificate_pem(&self) -> &str {
        &self.pem.certificate_pem
    }

    /// The CA's unencrypted PKCS#8 key.
    pub fn key_pem(&self) -> Secret {
        self.pem.key_pem.clone()
    }

    /// Issues a certificate for the subject `CN=common_name` that is valid as long as the CA. It is for a
    /// client, and also for a server with the names or addresses in `hosts`, if there are any.
    pub fn issue(&self, common_name: &str, hosts: &[&str]) -> Result<Issued, IssueError> {
        let (key, mut draft) = draft(common_name, Some(&self.certificate))?;
        draft.set_not_before(self.certificate.not_before())?;
        draft.set_not_after(self.certificate.not_after())?;
        let (mut names, mut purposes) = (SubjectAlternativeName::new(), ExtendedKeyUsage::new());
        for host in hosts {
            match host.parse::<IpAddr>() {
                Ok(_) => names.ip(host),
                Err(_) if host.is_ascii() => names.dns(host),
                Err(_) => return Err(IssueError(format!("the host name {host:?} is not ASCII"))),
            };
        }
        if !hosts.is_empty() {
            purposes.server_auth();
            draft.append_extension(names.build(&draft.x509v3_context(None, None))?)?;
        }
        let context = draft.x509v3_context(Some(&self.certificate), None);
        draft.append_extension(AuthorityKeyIdentifier::new().keyid(true).build(&context)?)?;
        draft.append_extension(BasicConstraints::new().critical().build()?)?;
        draft.append_extension(KeyUsage::new().critical().digital_signature().build()?)?;
        draft.append_extension(purposes.client_auth().build()?)?;
        draft.sign(&self.key, MessageDigest::sha256())?;
        Ok(Issued::of(&draft.build(), &key)?)
    }
}

impl Issued {
    fn of(certificate: &X509, key: &PKey<Private>) -> Result<Issued, ErrorStack> {
        let text = |pem| String::from_utf8(pem).expect("PEM is ASCII");
        let key_pem = Secret::new(text(key.private_key_to_pem_pkcs8()?));
        Ok(Issued { certificate_pem: text(certificate.to_pem()?), key_pem })
    }

    /// The key and the certificate, which together are a PEM keystore.
    pub fn keystore_pem(&self) -> Secret {
        Secret::new(format!("{}{}", self.key_pem.expose(), self.certificate_pem))
    }
}

/// A new key and the start of its certificate, which is self-issued if there is no `issuer`.
fn draft(common_name: &str, issuer: Option<&X509>) -> Result<(PKey<Private>, X509Builder), ErrorStack> {
    let (key, mut serial, mut subject) = (PKey::ec_gen("P-256")?, BigNum::new()?, X509Name::builder()?);
    serial.rand(127, MsbOption::ONE, false)?;
    subject.append_entry_by_nid(Nid::COMMONNAME, common_name)?;
    let (subject, mut draft) = (subject.build(), X509::builder()?);
    draft.set_version(2)?;
    draft.set_serial_number(&*serial.to_asn1_integer()?)?;
    draft.set_subject_name(&subject)?;
    draft.set_issuer_name(issuer.map_or(&*subject, |issuer| issuer.subject_name()))?;
    draft.set_pubkey(&key)?;
    draft.append_extension(SubjectKeyIdentifier::new().build(&draft.x509v3_context(None, None))?)?;
    Ok((key, draft))
}
