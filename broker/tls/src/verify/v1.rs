//! Verifies the chain of an X.509 v1 certificate, which webpki does not parse.
//!
//! Only the leaf may be v1. A chain with a constraint that this file cannot check is rejected.

use super::{Role, Trust, check_purpose, defect};
use crate::certificate::Certificate;
use crate::der;
use rustls::CertificateError;
use rustls::pki_types::{CertificateDer, SignatureVerificationAlgorithm, UnixTime};
use x509_parser::prelude::ParsedExtension;

/// The limit on candidate issuers for one chain. It bounds the signature checks and the length of the path.
const CANDIDATES_MAX: usize = 12;

const CONSTRAINED: &str = "it is X.509 v1, and its CA has name constraints or an unknown critical extension; \
                           reissue it with a subjectAltName";

pub(super) fn verify(
    trust: &Trust,
    role: Role,
    leaf: &Certificate,
    intermediates: &[CertificateDer],
    now: UnixTime,
) -> Result<(), CertificateError> {
    leaf.check_validity(now)?;
    if intermediates.len() > CANDIDATES_MAX {
        return Err(defect("its chain is too long"));
    }
    let intermediates: Vec<_> =
        intermediates.iter().map(|der| Certificate::parse(der)).collect::<Result<_, _>>()?;
    Search { trust, role, now, intermediates: &intermediates, candidates: 0 }.find_path(leaf, 0)
}

struct Search<'a> {
    trust: &'a Trust,
    role: Role,
    now: UnixTime,
    intermediates: &'a [Certificate<'a>],
    candidates: usize,
}

impl Search<'_> {
    /// Finds a path from `certificate` to a root. `depth` counts the intermediates on the path so far.
    fn find_path(&mut self, certificate: &Certificate, depth: u32) -> Result<(), CertificateError> {
        let (trust, intermediates, issuer) =
            (self.trust, self.intermediates, certificate.x509.issuer().as_raw());
        let mut error = CertificateError::UnknownIssuer;
        // A root's name and key are stored without their outer SEQUENCE.
        for root in trust.roots.roots.iter().filter(|root| Some(root.subject.as_ref()) == der::nth(issuer, 0))
        {
            match self.check_signature(certificate, root.subject_public_key_info.as_ref()) {
                Ok(()) if root.name_constraints.is_none() => return Ok(()),
                Ok(()) => error = defect(CONSTRAINED),
                Err(cause) => error = cause,
            }
        }
        // A keystore's chain often ends with its root, which counts only if it is in the truststore.
        for ca in
            intermediates.iter().filter(|ca| ca.x509.subject().as_raw() == issuer && !ca.is_self_issued())
        {
            match self.find_path_through(ca, certificate, depth) {
                Ok(()) => return Ok(()),
                Err(cause) => error = cause,
            }
        }
        Err(error)
    }

    fn find_path_through(
        &mut self,
        ca: &Certificate,
        issued: &Certificate,
        depth: u32,
    ) -> Result<(), CertificateError> {
        let key = der::nth(ca.x509.public_key().raw, 0).ok_or(CertificateError::BadEncoding)?;
        self.check_signature(issued, key)?;
        ca.check_validity(self.now)?;
        if !ca.may_issue() {
            return Err(defect("its issuer is not a CA; reissue that with basicConstraints=CA:TRUE"));
        }
        let depth_max = ca.x509.basic_constraints().ok().flatten().and_then(|c| c.value.path_len_constraint);
        if depth_max.is_some_and(|depth_max| depth > depth_max) {
            return Err(defect("its chain is longer than a CA allows"));
        }
        let has_unchecked_extension = ca.x509.extensions().iter().any(|extension| {
            use ParsedExtension::{BasicConstraints, ExtendedKeyUsage, KeyUsage};
            extension.critical
                && !matches!(
                    extension.parsed_extension(),
                    BasicConstraints(_) | KeyUsage(_) | ExtendedKeyUsage(_)
                )
        });
        if has_unchecked_extension || ca.constrains_names() {
            return Err(defect(CONSTRAINED));
        }
        check_purpose(ca, self.role)?;
        self.find_path(ca, depth + 1)
    }

    /// Checks that `certificate` is signed by `key`, the contents of a SubjectPublicKeyInfo.
    fn check_signature(&mut self, certificate: &Certificate, key: &[u8]) -> Result<(), CertificateError> {
        self.candidates += 1;
        if self.candidates > CANDIDATES_MAX {
            return Err(defect("its chain is too long"));
        }
        let x509 = &certificate.x509;
        let named = der::nth(certificate.der, 0).and_then(|fields| der::nth(fields, 1));
        let named = named.filter(|_| x509.signature_algorithm == x509.tbs_certificate.signature);
        let named = named.ok_or(CertificateError::BadEncoding)?;
        let mut algorithms = self.trust.algorithms.all.to_vec();
        algorithms.retain(|algorithm| algorithm.signature_alg_id().as_ref() == named);
        if algorithms.is_empty() {
            return Err(CertificateError::UnsupportedSignatureAlgorithmContext {
                signature_algorithm_id: named.to_vec(),
                supported_algorithms: Vec::new(),
            });
        }
        verify_signature(&algorithms, key, x509.tbs_certificate.as_ref(), &x509.signature_value.data)
    }
}

/// Verifies `signature` with the one of `algorithms` that suits `key`, the contents of a
/// SubjectPublicKeyInfo.
pub(super) fn verify_signature(
    algorithms: &[&dyn SignatureVerificationAlgorithm],
    key: &[u8],
    message: &[u8],
    signature: &[u8],
) -> Result<(), CertificateError> {
    // The first byte of a BIT STRING counts its unused bits.
    let (Some(key_type), Some([0, key @ ..])) = (der::nth(key, 0), der::nth(key, 1)) else {
        return Err(CertificateError::BadEncoding);
    };
    let algorithm = algorithms.iter().find(|algorithm| algorithm.public_key_alg_id().as_ref() == key_type);
    let algorithm = algorithm.ok_or(CertificateError::BadSignature)?;
    algorithm.verify_signature(key, message, signature).map_err(|_| CertificateError::BadSignature)
}
