//! A certificate with everything that path validation reads, of any X.509 version.

use super::extensions::{Extensions, KEY_CERT_SIGN};
use super::rejection::{Defect, quote};
use crate::certificate::Certificate;
use crate::clock::unix_time;
use crate::der::{self, BIT_STRING, EXPLICIT_0, INTEGER, SEQUENCE};
use crate::name::{self, CanonicalName};
use rustls::pki_types::UnixTime;

/// Parsing verifies nothing. It fails for the certificates that Java cannot parse.
#[derive(Debug)]
pub(super) struct Parsed {
    pub der: Vec<u8>,
    /// The encoded TBSCertificate.
    pub signed: Vec<u8>,
    /// The contents of the signature's AlgorithmIdentifier.
    pub algorithm: Vec<u8>,
    pub signature: Vec<u8>,
    /// Earlier versions have no extensions. `openssl x509 -req` made v1 by default before OpenSSL 3.2.
    pub is_v3: bool,
    pub serial: Vec<u8>,
    pub issuer: CanonicalName,
    pub issuer_der: Vec<u8>,
    pub subject: CanonicalName,
    pub subject_der: Vec<u8>,
    pub not_before: UnixTime,
    pub not_after: UnixTime,
    /// The contents of the SubjectPublicKeyInfo.
    pub key: Vec<u8>,
    pub extensions: Extensions,
}

impl Parsed {
    pub fn new(bytes: &[u8]) -> Result<Parsed, Defect> {
        const ENCODING: Defect = Defect::Malformed("it is not X.509 in DER");
        let validity = Certificate::parse(bytes).map_err(|_| ENCODING)?.x509.validity().clone();
        let outer = der::only(bytes, SEQUENCE).and_then(der::children).ok_or(ENCODING)?;
        let [signed, outer_algorithm, signature] = outer[..] else { return Err(ENCODING) };
        let (BIT_STRING, [0, signature @ ..]) = (signature.tag, signature.contents) else {
            return Err(ENCODING);
        };
        let fields = signed.of(SEQUENCE).and_then(der::children).ok_or(ENCODING)?;
        let (version, fields) = match &fields[..] {
            [first, rest @ ..] if first.tag == EXPLICIT_0 => match first.contents {
                [INTEGER, 1, version @ 0..=2] => (version + 1, rest),
                _ => return Err(Defect::Malformed("its version is unknown")),
            },
            all => (1, all),
        };
        let [serial, algorithm, issuer, period, subject, key, optional @ ..] = fields else {
            return Err(ENCODING);
        };
        let has_tags = [algorithm, period, key].iter().all(|field| field.tag == SEQUENCE);
        let has_times = der::children(period.contents).is_some_and(|times| {
            times.len() == 2 && times.iter().all(|time| is_time(time.tag, time.contents))
        });
        if !has_tags || !has_times || serial.of(INTEGER).is_none_or(<[u8]>::is_empty) {
            return Err(ENCODING);
        }
        if outer_algorithm.of(SEQUENCE).map(without_null) != Some(without_null(algorithm.contents)) {
            return Err(Defect::Malformed("it names two different signature algorithms"));
        }
        // The unique identifiers of the issuer and the subject have no effect.
        let mut optional = optional;
        for tag in [0x81, 0x82] {
            if version > 1 && optional.first().is_some_and(|field| field.tag == tag) {
                optional = &optional[1..];
            }
        }
        let extensions = match optional {
            [] => Extensions::default(),
            [list] if list.tag == 0xa3 && version == 3 => Extensions::parse(list.contents)?,
            _ => return Err(Defect::Malformed("it has fields that its version lacks")),
        };
        let parsed = Parsed {
            der: bytes.to_vec(),
            signed: signed.encoded.to_vec(),
            algorithm: algorithm.contents.to_vec(),
            signature: signature.to_vec(),
            is_v3: version == 3,
            serial: serial.contents.to_vec(),
            issuer: name::canonical(issuer.encoded).ok_or(ENCODING)?,
            issuer_der: issuer.encoded.to_vec(),
            subject: name::canonical(subject.encoded).ok_or(ENCODING)?,
            subject_der: subject.encoded.to_vec(),
            not_before: unix_time(validity.not_before.timestamp()),
            not_after: unix_time(validity.not_after.timestamp()),
            key: key.contents.to_vec(),
            extensions,
        };
        if parsed.issuer.is_empty() {
            return Err(Defect::Malformed("its issuer is empty"));
        }
        let may_be_unnamed = version > 1 && optional.is_empty();
        if parsed.subject.is_empty() && !may_be_unnamed && !parsed.extensions.alternative_names.is_critical {
            return Err(Defect::Malformed("its subject is empty, and it has no critical subjectAltName"));
        }
        Ok(parsed)
    }

    pub fn quoted_subject(&self) -> String {
        quote(&name::rfc2253(&self.subject_der).unwrap_or_default())
    }

    pub fn quoted_issuer(&self) -> String {
        quote(&name::rfc2253(&self.issuer_der).unwrap_or_default())
    }

    pub fn is_self_issued(&self) -> bool {
        self.subject == self.issuer
    }

    pub fn check_validity(&self, time: UnixTime) -> Result<(), Defect> {
        if time < self.not_before {
            return Err(Defect::NotYetValid(self.not_before));
        }
        if time > self.not_after {
            return Err(Defect::Expired(self.not_after));
        }
        Ok(())
    }

    /// Checks that it may issue certificates, and returns how many CAs it allows below itself.
    pub fn check_ca(&self) -> Result<usize, Defect> {
        if !self.is_v3 {
            return Err(Defect::V1Issuer);
        }
        let path_length = self.extensions.path_length.ok_or(Defect::NotCa)?;
        match self.extensions.key_usage {
            Some(usage) if usage & KEY_CERT_SIGN == 0 => Err(Defect::NoCertSign),
            _ => Ok(path_length),
        }
    }

    /// Checks that all extensions which restrict the certificate are readable.
    pub fn check_readable(&self) -> Result<(), Defect> {
        self.extensions.malformed.map_or(Ok(()), |name| Err(Defect::MalformedExtension(name)))
    }
}

/// An AlgorithmIdentifier's parameters may be absent or NULL.
fn without_null(identifier: &[u8]) -> &[u8] {
    match der::children(identifier).as_deref() {
        Some([id, parameters]) if parameters.encoded == [5, 0] => id.encoded,
        _ => identifier,
    }
}

/// Whether it is a UTCTime or GeneralizedTime in UTC. x509-parser reads more forms than Java.
fn is_time(tag: u8, text: &[u8]) -> bool {
    let [digits @ .., b'Z'] = text else { return false };
    matches!((tag, digits.len()), (0x17, 10 | 12) | (0x18, 14)) && digits.iter().all(u8::is_ascii_digit)
}
