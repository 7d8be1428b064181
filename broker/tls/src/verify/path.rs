//! Has OpenSSL find and validate the path from a peer's certificate to a trusted one.

use super::host::NAME_CONSTRAINTS;
use super::public_key;
use super::rejection::{Defect, Rejection, quote};
use crate::certificate::Certificate;
use crate::der::{self, BOOLEAN, SEQUENCE};
use crate::libcrypto;
use crate::signature::KeyType;
use openssl::error::ErrorStack;
use openssl::nid::Nid;
use openssl::stack::Stack;
use openssl::x509::store::X509StoreBuilder;
use openssl::x509::verify::{X509CheckFlags, X509VerifyFlags, X509VerifyParam};
use openssl::x509::{X509KeyUsage, X509Ref, X509StoreContext, X509VerifyResult};
use openssl_sys as sys;
use rustls::pki_types::UnixTime;
use std::cmp::Ordering;
use std::{iter, ptr};

const BASIC_CONSTRAINTS: &str = "2.5.29.19";

/// OpenSSL's level for 112 bits of security, which excludes signatures with MD5 and SHA-1.
const AUTHENTICATION_LEVEL: i32 = 2;

/// OpenSSL's error for a signature below that level.
const DIGEST_TOO_WEAK: i32 = 68;

/// The CAs of a valid path, from the issuer of `leaf` to a trusted one.
///
/// OpenSSL tries only one trusted certificate of each name, so it gets one at a time. A CA that replaces
/// another often keeps the name, and an X.509 v1 certificate does not say which of the two has issued it.
/// The same holds for the certificates that the peer sends, such as a CA and its cross-signed twin, so each
/// of those is left out once.
pub(super) fn validate<'a>(
    trusted: &'a [Certificate],
    leaf: &'a Certificate,
    others: &'a [Certificate],
    now: UnixTime,
) -> Result<Vec<&'a Certificate>, Rejection> {
    let sent = || iter::once(leaf).chain(others);
    let mut rejections = Vec::new();
    let has_twin = |ca: &&Certificate| {
        others
            .iter()
            .filter(|it| it.x509.subject_name().try_cmp(ca.x509.subject_name()).is_ok_and(Ordering::is_eq))
            .count()
            > 1
    };
    for left_out in iter::once(None).chain(others.iter().filter(has_twin).map(Some)) {
        let others: Vec<_> =
            others.iter().filter(|it| left_out.is_none_or(|out| !ptr::eq(*it, out))).collect();
        for anchor in trusted.iter().filter(|anchor| sent().any(|it| it.names_as_issuer(anchor))) {
            match validate_below(anchor, leaf, &others, now) {
                Ok(cas) => return Ok(cas),
                Err(rejection) => rejections.push(rejection),
            }
        }
    }
    // OpenSSL does not link such a certificate to its issuer, and reports that it has no key usage.
    if let Some(malformed) = sent().find(|it| it.x509.key_usage().is_some_and(|usage| usage.is_empty())) {
        return Err(reject(leaf, malformed, Defect::MalformedExtension));
    }
    let most_useful = rejections.into_iter().min_by_key(|rejection| match rejection.defect {
        Defect::UnknownIssuer(_) => 2,
        Defect::BadSignature(_) | Defect::OtherIssuer(_) => 1,
        _ => 0,
    });
    let top = sent().find(|it| !others.iter().any(|ca| !ptr::eq(*it, ca) && it.names_as_issuer(ca)));
    Err(most_useful.unwrap_or_else(|| Defect::UnknownIssuer(quote(&top.unwrap_or(leaf).issuer())).into()))
}

fn validate_below<'a>(
    anchor: &'a Certificate,
    leaf: &'a Certificate,
    others: &[&'a Certificate],
    now: UnixTime,
) -> Result<Vec<&'a Certificate>, Rejection> {
    let is_namesake = is_namesake_of_issuer(leaf, anchor);
    let (path, failure) = run(if is_namesake { leaf } else { anchor }, leaf, others, now)
        .map_err(|error| Defect::Invalid(quote(&error.to_string())))?;
    if let Some((error, depth)) = failure {
        let certificate = path.get(depth).unwrap_or(&leaf);
        return Err(match explain(error, certificate, anchor) {
            defect @ Defect::UnknownIssuer(_) => defect.into(),
            defect => reject(leaf, certificate, defect),
        });
    }
    let cas = if is_namesake { vec![anchor] } else { path[1..].to_vec() };
    for ca in &cas {
        public_key(ca).map_err(|defect| reject(leaf, ca, defect))?;
    }
    // A v1 root cannot say that it is a CA. OpenSSL also accepts other roots without basicConstraints.
    if anchor.x509.version() > 0 || !anchor.is_self_issued() {
        check_ca(anchor).map_err(|defect| reject(leaf, anchor, defect))?;
    }
    Ok(cas)
}

/// Whether `ca` has signed `leaf`, which has the CA's own subject. Java admits that, but OpenSSL takes `leaf`
/// for a self-signed certificate. It then validates only `leaf`, without the CA's constraints and the digest.
fn is_namesake_of_issuer(leaf: &Certificate, ca: &Certificate) -> bool {
    let algorithms = leaf.x509.signature_algorithm().object().nid().signature_algorithms();
    let is_sha2 = algorithms.is_some_and(|it| [Nid::SHA256, Nid::SHA384, Nid::SHA512].contains(&it.digest));
    leaf.is_self_issued()
        && leaf.names_as_issuer(ca)
        && !ca.extensions.contains_key(NAME_CONSTRAINTS)
        && public_key(ca).is_ok_and(|(key, key_type)| {
            (is_sha2 || key_type == KeyType::Ed25519) && leaf.x509.verify(&key).unwrap_or(false)
        })
}

/// An error, and the position in the path of the certificate that has it.
type Failure = (X509VerifyResult, usize);

/// The path that OpenSSL has built, which begins with `leaf`.
fn run<'a>(
    anchor: &'a Certificate,
    leaf: &'a Certificate,
    others: &[&'a Certificate],
    now: UnixTime,
) -> Result<(Vec<&'a Certificate>, Option<Failure>), ErrorStack> {
    let mut parameters = X509VerifyParam::new()?;
    parameters.set_flags(X509VerifyFlags::PARTIAL_CHAIN | X509VerifyFlags::POLICY_CHECK)?;
    parameters.set_time(now.as_secs() as _);
    parameters.set_auth_level(AUTHENTICATION_LEVEL);
    // `host::check_constraints` has Java's rule for the common name.
    parameters.set_hostflags(X509CheckFlags::NEVER_CHECK_SUBJECT);
    libcrypto::accept_any_policy(&mut parameters)?;
    let mut store = X509StoreBuilder::new()?;
    store.set_param(&parameters)?;
    store.add_cert(anchor.x509.clone())?;
    libcrypto::exempt_trusted_cas(&mut store);
    let mut untrusted = Stack::new()?;
    others.iter().try_for_each(|other| untrusted.push(other.x509.clone()))?;
    X509StoreContext::new()?.init(&store.build(), &leaf.x509, &untrusted, |context| {
        let failure = (!context.verify_cert()?).then(|| (context.error(), context.error_depth() as usize));
        let given = |x509: &X509Ref| {
            let mut all = [leaf, anchor].into_iter().chain(others.iter().copied());
            all.find(|it| ptr::eq(&*it.x509, x509)).expect("OpenSSL has no other certificates")
        };
        Ok((context.chain().into_iter().flatten().map(given).collect(), failure))
    })
}

fn explain(error: X509VerifyResult, certificate: &Certificate, anchor: &Certificate) -> Defect {
    let issuer = quote(&certificate.issuer());
    match error.as_raw() {
        sys::X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT
        | sys::X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT..=sys::X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE => {
            match certificate.names_as_issuer(anchor) {
                true => Defect::OtherIssuer(issuer),
                false => Defect::UnknownIssuer(issuer),
            }
        }
        sys::X509_V_ERR_CERT_SIGNATURE_FAILURE => Defect::BadSignature(issuer),
        sys::X509_V_ERR_CERT_NOT_YET_VALID => Defect::NotYetValid(certificate.not_before),
        sys::X509_V_ERR_CERT_HAS_EXPIRED => Defect::Expired(certificate.not_after),
        sys::X509_V_ERR_INVALID_CA | sys::X509_V_ERR_KEYUSAGE_NO_CERTSIGN => {
            check_ca(certificate).err().unwrap_or(Defect::NotCa)
        }
        sys::X509_V_ERR_PATH_LENGTH_EXCEEDED => Defect::PathLength,
        sys::X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION => Defect::CriticalExtension,
        sys::X509_V_ERR_PERMITTED_VIOLATION..=sys::X509_V_ERR_SUBTREE_MINMAX
        | sys::X509_V_ERR_UNSUPPORTED_CONSTRAINT_TYPE..=sys::X509_V_ERR_UNSUPPORTED_NAME_SYNTAX => {
            Defect::NameConstraints(error.error_string())
        }
        sys::X509_V_ERR_NO_EXPLICIT_POLICY => Defect::Policy,
        DIGEST_TOO_WEAK => {
            Defect::UnsupportedSignature(certificate.x509.signature_algorithm().object().to_string())
        }
        _ => public_key(certificate).err().unwrap_or_else(|| Defect::Invalid(error.to_string())),
    }
}

fn check_ca(certificate: &Certificate) -> Result<(), Defect> {
    let constraints = certificate.extensions.get(BASIC_CONSTRAINTS).and_then(|it| der::only(it, SEQUENCE));
    if certificate.x509.version() < 2 {
        return Err(Defect::V1Issuer);
    }
    if !matches!(constraints, Some([BOOLEAN, 1, 1..=0xff, ..])) {
        return Err(Defect::NotCa);
    }
    match certificate.x509.key_usage() {
        Some(usage) if !usage.contains(X509KeyUsage::KEY_CERT_SIGN) => Err(Defect::NoCertSign),
        _ => Ok(()),
    }
}

fn reject(leaf: &Certificate, certificate: &Certificate, defect: Defect) -> Rejection {
    Rejection { other: (!ptr::eq(certificate, leaf)).then(|| quote(&certificate.subject)), ..defect.into() }
}
