//! A certificate authority for local clusters and tests. Its keys are ECDSA P-256, which every client
//! supports.

use model::security::Secret;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer,
    KeyPair, KeyUsagePurpose, PKCS_ECDSA_P256_SHA256,
};
use std::ops::Range;
use std::time::Duration;

const DAY_SECONDS: u64 = 24 * 60 * 60;

/// The last second of the year 9999, the latest time in a certificate.
const SECONDS_MAX: u64 = 253_402_300_799;

/// A self-signed CA with its key.
pub struct Authority {
    issuer: Issuer<'static, KeyPair>,
    certificate_pem: String,
    /// In seconds since the Unix epoch.
    validity: Range<u64>,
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
pub struct IssueError(#[from] rcgen::Error);

impl Authority {
    /// Makes a CA that is valid for `days`, and from one day before `wall_ms` in case a peer's clock is
    /// behind.
    pub fn generate(name: &str, wall_ms: i64, days: u32) -> Result<Authority, IssueError> {
        let now = wall_ms.max(0) as u64 / 1000;
        let validity = now.saturating_sub(DAY_SECONDS)..now + u64::from(days) * DAY_SECONDS;
        let mut params = params(name, &[], &validity)?;
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        let certificate_pem = params.self_signed(&key)?.pem();
        Ok(Authority { issuer: Issuer::new(params, key), certificate_pem, validity })
    }

    /// The CA's certificate, which is a PEM truststore.
    pub fn certificate_pem(&self) -> &str {
        &self.certificate_pem
    }

    /// The CA's unencrypted PKCS#8 key.
    pub fn key_pem(&self) -> Secret {
        Secret::new(self.issuer.key().serialize_pem())
    }

    /// Issues a certificate for the subject `CN=common_name` that is valid as long as the CA. It is for a
    /// client, and also for a server with the names or addresses in `hosts`, if there are any.
    pub fn issue(&self, common_name: &str, hosts: &[&str]) -> Result<Issued, IssueError> {
        let mut params = params(common_name, hosts, &self.validity)?;
        params.is_ca = IsCa::ExplicitNoCa;
        params.use_authority_key_identifier_extension = true;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        if !hosts.is_empty() {
            params.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth);
        }
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        let certificate_pem = params.signed_by(&key, &self.issuer)?.pem();
        Ok(Issued { certificate_pem, key_pem: Secret::new(key.serialize_pem()) })
    }
}

impl Issued {
    /// The key and the certificate, which together are a PEM keystore.
    pub fn keystore_pem(&self) -> Secret {
        Secret::new(format!("{}{}", self.key_pem.expose(), self.certificate_pem))
    }
}

fn params(
    common_name: &str,
    hosts: &[&str],
    validity: &Range<u64>,
) -> Result<CertificateParams, rcgen::Error> {
    let time =
        |seconds: u64| rcgen::date_time_ymd(1970, 1, 1) + Duration::from_secs(seconds.min(SECONDS_MAX));
    let mut params = CertificateParams::new(hosts.iter().map(|&host| host.to_owned()).collect::<Vec<_>>())?;
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, common_name);
    (params.not_before, params.not_after) = (time(validity.start), time(validity.end));
    Ok(params)
}
