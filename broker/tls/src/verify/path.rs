//! Finds the path from a peer's certificate to a trusted one, and validates it.
//!
//! As in Java, a chain that is in order and reaches the truststore is the only path that is tried. For any
//! other chain there is a search.

use super::name_constraints::{Comparisons, Constraints, check_below_trusted};
use super::parsed::Parsed;
use super::policy::Policies;
use super::rejection::{Defect, Rejection};
use super::signature::{Algorithm, Key};
use crate::der;
use rustls::pki_types::UnixTime;
use std::ptr;

/// The limit on the signature checks for one chain. Each pair of certificates is checked once.
const SIGNATURES_MAX: usize = 64;

/// The limit on the issuers that a search tries.
const CANDIDATES_MAX: usize = 256;

/// Java's limit on the CAs of a path that it searches for, without the self-issued ones.
const SEARCH_DEPTH_MAX: usize = 5;

/// A valid path.
pub(super) struct Path {
    pub has_name_constraints: bool,
}

/// The validation of one chain.
pub(super) struct Validation<'a> {
    trusted: &'a [Parsed],
    /// Not empty. The first is the peer's own certificate.
    chain: &'a [Parsed],
    now: UnixTime,
    /// Whether the peer's common name may be compared with a host name.
    verifies_host: bool,
    /// A certificate, a possible issuer, and whether the signature is valid.
    signatures: Vec<(&'a Parsed, &'a Parsed, bool)>,
    comparisons: Comparisons,
    candidates: usize,
    /// The rejection to report if no path is valid.
    rejection: Option<Rejection>,
}

impl<'a> Validation<'a> {
    pub fn run(
        trusted: &'a [Parsed],
        chain: &'a [Parsed],
        now: UnixTime,
        verifies_host: bool,
    ) -> Result<Path, Rejection> {
        let (signatures, comparisons) = (Vec::new(), Comparisons::default());
        let mut validation = Validation {
            trusted,
            chain,
            now,
            verifies_host,
            signatures,
            comparisons,
            candidates: 0,
            rejection: None,
        };
        let found = match validation.ordered_path() {
            Some(path) => validation.try_anchors(&path.iter().collect::<Vec<_>>()),
            None => {
                validation.check_trusted_signers()?;
                validation.search(&mut vec![&chain[0]])?
            }
        };
        found.ok_or_else(|| {
            validation.rejection.unwrap_or_else(|| Defect::UnknownIssuer(chain[0].quoted_issuer()).into())
        })
    }

    fn reject(&self, certificate: &Parsed, defect: Defect) -> Rejection {
        let other = (!ptr::eq(certificate, &self.chain[0])).then(|| certificate.quoted_subject());
        Rejection { peer: None, other, defect }
    }

    /// Keeps the most useful rejection: that of a path which Java may admit, then that of a path which fits
    /// together, and last a missing issuer.
    fn remember(&mut self, rejection: Rejection) {
        let usefulness = |rejection: &Rejection| match rejection.defect {
            Defect::UnknownIssuer(_) => 0,
            Defect::BadSignature(_) | Defect::OtherIssuer(_) => 1,
            ref defect => 2 + u8::from(defect.is_stricter_than_java()),
        };
        if self.rejection.as_ref().is_none_or(|earlier| usefulness(earlier) < usefulness(&rejection)) {
            self.rejection = Some(rejection);
        }
    }

    fn trusted_issuers(&self, certificate: &'a Parsed) -> impl Iterator<Item = &'a Parsed> + use<'a> {
        self.trusted.iter().filter(move |anchor| anchor.subject == certificate.issuer)
    }

    /// The start of the chain, if it is in order up to a trusted name and key, or if all of it is in order
    /// and its last issuer has a trusted name.
    fn ordered_path(&self) -> Option<&'a [Parsed]> {
        for (at, pair) in self.chain.windows(2).enumerate() {
            if pair[0].issuer != pair[1].subject {
                return None;
            }
            if self.trusted_issuers(&pair[0]).any(|anchor| anchor.key == pair[1].key) {
                return Some(&self.chain[..=at]);
            }
        }
        self.trusted_issuers(self.chain.last()?).next().map(|_| self.chain)
    }

    /// Validates `path` with each trusted certificate that its last certificate may name as its issuer.
    fn try_anchors(&mut self, path: &[&'a Parsed]) -> Option<Path> {
        let top = *path.last()?;
        let differ = |a: Option<&Vec<u8>>, b: Option<&Vec<u8>>| a.zip(b).is_some_and(|(a, b)| a != b);
        for anchor in self.trusted_issuers(top) {
            let is_other = differ(top.extensions.issuer_key_id.as_ref(), anchor.extensions.key_id.as_ref())
                || differ(top.extensions.issuer_serial.as_ref(), anchor.is_v3.then_some(&anchor.serial));
            let result = match is_other {
                true => Err(self.reject(top, Defect::OtherIssuer(anchor.quoted_subject()))),
                false => {
                    self.validate(path, anchor).and_then(|path| self.check_anchor(anchor).map(|()| path))
                }
            };
            match result {
                Ok(path) => return Some(path),
                Err(rejection) => self.remember(rejection),
            }
        }
        None
    }

    /// The validity and the path length of a trusted CA are not checked. A v1 root cannot say that it is a
    /// CA. Any other trusted v1 certificate is a peer's own, and must not issue more.
    fn check_anchor(&self, anchor: &Parsed) -> Result<(), Rejection> {
        if !anchor.is_v3 && anchor.is_self_issued() {
            return Ok(());
        }
        anchor.check_ca().map(drop).map_err(|defect| self.reject(anchor, defect))
    }

    /// Java's search fails if its first path ends at a certificate that is not a CA, and the order of its
    /// paths is not defined. So there must be no such path.
    fn check_trusted_signers(&mut self) -> Result<(), Rejection> {
        for certificate in self.chain {
            for anchor in self.trusted_issuers(certificate).filter(|anchor| anchor.is_v3) {
                if let Err(defect) = anchor.check_ca()
                    && self.check_signature(certificate, anchor).is_ok()
                {
                    return Err(self.reject(anchor, Defect::TrustedNonCa(Box::new(defect))));
                }
            }
        }
        Ok(())
    }

    /// Extends `path` until it is valid. An error ends the whole search.
    fn search(&mut self, path: &mut Vec<&'a Parsed>) -> Result<Option<Path>, Rejection> {
        let top = path[path.len() - 1];
        let issuers = self.issuers(path)?;
        if issuers.is_empty() {
            let unknown = if top.is_self_issued() { path[path.len().saturating_sub(2)] } else { top };
            self.remember(self.reject(unknown, Defect::UnknownIssuer(top.quoted_issuer())));
        }
        for (issuer, is_trusted) in issuers {
            if is_trusted {
                match self.validate(path, issuer).and_then(|path| self.check_anchor(issuer).map(|()| path)) {
                    Ok(path) => return Ok(Some(path)),
                    Err(rejection) => self.remember(rejection),
                }
            } else if top.is_self_issued() && issuer.is_self_issued() {
                // Java then also skips the remaining issuers.
                self.remember(self.reject(top, Defect::Unordered("two in a row are self-issued")));
                break;
            } else {
                path.push(issuer);
                if let Some(found) = self.search(path)? {
                    return Ok(Some(found));
                }
                path.pop();
            }
        }
        Ok(None)
    }

    /// The certificates that may extend `path`, each with whether it is trusted, in the order in which Java
    /// tries them. Where that order is not defined, a certificate that ends the search comes first.
    fn issuers(&mut self, path: &[&'a Parsed]) -> Result<Vec<(&'a Parsed, bool)>, Rejection> {
        let top = path[path.len() - 1];
        let is_sent_only =
            |ca: &&Parsed| ca.subject == top.issuer && !self.trusted.iter().any(|t| t.der == ca.der);
        let sent = self.chain.iter().filter(is_sent_only).map(|ca| (ca, false));
        let named: Vec<_> = sent.chain(self.trusted_issuers(top).map(|anchor| (anchor, true))).collect();
        let mut issuers = Vec::new();
        for (ca, is_trusted) in named {
            let names = &ca.extensions.alternative_names.encoded;
            let repeats = |earlier: &&Parsed| {
                (&earlier.subject, &earlier.key, &earlier.extensions.alternative_names.encoded)
                    == (&ca.subject, &ca.key, names)
            };
            if path.iter().any(repeats) {
                continue;
            }
            self.candidates += 1;
            if self.candidates > CANDIDATES_MAX {
                return Err(Defect::TooMuchWork("attempts").into());
            }
            match if is_trusted {
                self.check_searched_anchor(ca, path)
            } else {
                self.check_searched(ca, path)
            } {
                Ok(()) => issuers.push((ca, is_trusted)),
                // A keystore's chain often ends with its root, which counts only if it is in the truststore.
                Err(_) if !is_trusted && ca.is_self_issued() => {}
                Err(defect) => self.remember(self.reject(ca, defect)),
            }
        }
        issuers.sort_by_cached_key(|(ca, is_trusted)| {
            let is_named =
                ca.extensions.key_id.is_some() && ca.extensions.key_id == top.extensions.issuer_key_id;
            let is_near = is_named || self.trusted_issuers(ca).next().is_some();
            let ends_search = !is_trusted && ca.is_self_issued();
            (!is_named, !is_near, !ends_search)
        });
        Ok(issuers)
    }

    fn check_searched(&self, ca: &Parsed, path: &[&Parsed]) -> Result<(), Defect> {
        let below = path[1..].iter().filter(|ca| !ca.is_self_issued()).count();
        ca.check_validity(self.now)?;
        if below > ca.check_ca()? {
            return Err(Defect::PathLength);
        }
        if below >= SEARCH_DEPTH_MAX {
            return Err(Defect::Unordered("it has more than five CAs"));
        }
        check_critical(ca)
    }

    /// In a search, Java does check the validity of a trusted CA in two cases.
    fn check_searched_anchor(&self, anchor: &Parsed, path: &[&Parsed]) -> Result<(), Defect> {
        let top = path[path.len() - 1];
        if !anchor.is_v3
            && [top.not_before, top.not_after].iter().any(|at| anchor.check_validity(*at).is_err())
        {
            return Err(Defect::Unordered(
                "it is X.509 v1, and has issued a certificate beyond its own validity",
            ));
        }
        if path.len() > 1 { anchor.check_validity(self.now) } else { Ok(()) }
    }

    /// Validates `path`, whose last certificate names `anchor` as its issuer. The signatures come first, from
    /// the top, so the other checks and all keys are those of certificates that a trusted CA has issued.
    fn validate(&mut self, path: &[&'a Parsed], anchor: &'a Parsed) -> Result<Path, Rejection> {
        let mut issuer = anchor;
        for &certificate in path.iter().rev() {
            self.check_signature(certificate, issuer)?;
            issuer = certificate;
        }
        let (mut constraints, mut policies) = (Constraints::default(), Policies::new());
        let mut has_name_constraints = false;
        for (at, &certificate) in path.iter().enumerate().rev() {
            let is_named = at == 0 || !certificate.is_self_issued();
            if let Some(ca) = constraints.unsupported().filter(|_| is_named) {
                return Err(self.reject(ca, Defect::ConstraintDistance));
            }
            has_name_constraints = !constraints.is_empty();
            let mut check = || {
                certificate.check_validity(self.now)?;
                certificate.check_readable()?;
                check_critical(certificate)?;
                if at > 0
                    && certificate.check_ca()? < path[1..at].iter().filter(|ca| !ca.is_self_issued()).count()
                {
                    return Err(Defect::PathLength);
                }
                if is_named {
                    constraints.check(certificate, &mut self.comparisons)?;
                }
                constraints.add(certificate, &mut self.comparisons)?;
                policies.add(certificate, at == 0)
            };
            check().map_err(|defect| self.reject(certificate, defect))?;
        }
        for (at, &certificate) in path.iter().enumerate().filter(|(at, it)| *at == 0 || !it.is_self_issued())
        {
            // A client's common name is usually a user's name, which a root's DNS constraint does not mean.
            check_below_trusted(
                anchor,
                certificate,
                at == 0 && (self.verifies_host || !anchor.is_self_issued()),
                &mut self.comparisons,
            )
            .map_err(|defect| self.reject(certificate, defect))?;
        }
        has_name_constraints |= anchor.extensions.name_constraints.is_some();
        Ok(Path { has_name_constraints })
    }

    fn check_signature(&mut self, certificate: &'a Parsed, issuer: &'a Parsed) -> Result<(), Rejection> {
        let known = self.signatures.iter().find(|(a, b, _)| ptr::eq(*a, certificate) && ptr::eq(*b, issuer));
        let is_valid = match known {
            Some((.., is_valid)) => *is_valid,
            None if self.signatures.len() >= SIGNATURES_MAX => {
                return Err(Defect::TooMuchWork("signature checks").into());
            }
            None => {
                let key = Key::parse(&issuer.key).map_err(|defect| self.reject(issuer, defect))?;
                let algorithm = Algorithm::parse(&certificate.algorithm);
                let algorithm = algorithm.map_err(|defect| self.reject(certificate, defect))?;
                let is_valid = key.verifies(algorithm, &certificate.signed, &certificate.signature);
                self.signatures.push((certificate, issuer, is_valid));
                is_valid
            }
        };
        if is_valid {
            Ok(())
        } else {
            Err(self.reject(certificate, Defect::BadSignature(issuer.quoted_subject())))
        }
    }
}

fn check_critical(certificate: &Parsed) -> Result<(), Defect> {
    let unknown = certificate.extensions.unknown_critical.as_ref();
    unknown.map_or(Ok(()), |id| Err(Defect::CriticalExtension(der::dotted(id))))
}
