//! Reads the extensions that decide whether a chain is valid.
//!
//! Java ignores a malformed extension unless it is critical. Here that holds only for those that restrict
//! nothing, because Java may be able to read what this file cannot.

use super::general_name::GeneralName;
use super::rejection::Defect;
use crate::der::{self, BIT_STRING, BOOLEAN, Element, INTEGER, OCTET_STRING, SEQUENCE};
use std::collections::BTreeSet;

/// Bits in the first byte of keyUsage.
pub(super) const DIGITAL_SIGNATURE: u8 = 0x80;
pub(super) const KEY_CERT_SIGN: u8 = 0x04;

/// 2.16.840.1.113730.1.1
const NETSCAPE_TYPE: &[u8] = &[0x60, 0x86, 0x48, 1, 0x86, 0xf8, 0x42, 1, 1];

/// The contents of an OBJECT IDENTIFIER.
pub(super) type Oid = Vec<u8>;

#[derive(Debug, Default)]
pub(super) struct Extensions {
    /// The number of CAs that may follow. `None` if the certificate is not a CA.
    pub path_length: Option<usize>,
    /// The first byte of the bits.
    pub key_usage: Option<u8>,
    /// The first byte of the bits.
    pub netscape_type: Option<u8>,
    pub purposes: Option<Vec<Oid>>,
    pub alternative_names: AlternativeNames,
    pub name_constraints: Option<NameConstraints>,
    pub key_id: Option<Vec<u8>>,
    pub issuer_key_id: Option<Vec<u8>>,
    pub issuer_serial: Option<Vec<u8>>,
    pub policies: Vec<Policy>,
    pub policies_are_critical: bool,
    /// Pairs of the issuer's policy and the subject's.
    pub policy_mappings: Vec<(Oid, Oid)>,
    pub require_explicit_policy: Option<usize>,
    pub inhibit_policy_mapping: Option<usize>,
    pub inhibit_any_policy: Option<usize>,
    /// A critical extension that Java's path validation does not process.
    pub unknown_critical: Option<Oid>,
    /// The name of a malformed extension that is critical or restricts the certificate.
    pub malformed: Option<&'static str>,
    /// The name of a malformed critical extension, with which Java cannot parse the certificate.
    pub malformed_critical: Option<&'static str>,
}

#[derive(Debug, Default)]
pub(super) struct AlternativeNames {
    pub encoded: Option<Vec<u8>>,
    pub names: Vec<GeneralName>,
    /// Whether the extension is present and all its names are valid. Java ignores it otherwise.
    pub is_valid: bool,
    pub is_critical: bool,
}

#[derive(Debug, Default)]
pub(super) struct NameConstraints {
    pub permitted: Option<Vec<GeneralName>>,
    pub excluded: Option<Vec<GeneralName>>,
    /// Whether a subtree has a minimum or a maximum, which RFC 5280 forbids.
    pub has_distance: bool,
    /// Whether all its names are valid. Java ignores the extension otherwise.
    pub is_valid: bool,
}

#[derive(Debug)]
pub(super) struct Policy {
    pub id: Oid,
    pub has_qualifiers: bool,
}

impl Extensions {
    /// Reads the encoded list of extensions.
    pub fn parse(list: &[u8]) -> Result<Extensions, Defect> {
        const ENCODING: Defect = Defect::Malformed("its extensions are not in DER");
        let (mut extensions, mut seen) = (Extensions::default(), BTreeSet::new());
        for extension in sequence(list).ok_or(ENCODING)? {
            let fields = extension.of(SEQUENCE).and_then(der::children).ok_or(ENCODING)?;
            let (id, is_critical, value) = match fields[..] {
                [id, value] => (id, false, value),
                [id, critical, value] => (id, boolean(critical).ok_or(ENCODING)?, value),
                _ => return Err(ENCODING),
            };
            let (id, value) = id.oid().zip(value.of(OCTET_STRING)).ok_or(ENCODING)?;
            if !seen.insert(id) {
                return Err(Defect::Malformed("it has an extension twice"));
            }
            extensions.add(id, is_critical, value);
        }
        Ok(extensions)
    }

    fn add(&mut self, id: &[u8], is_critical: bool, value: &[u8]) {
        // The last arc of 2.5.29.x.
        let arc = if let [0x55, 0x1d, arc] = id { *arc } else { 0 };
        if is_critical && !matches!(arc, 15 | 17 | 19 | 30 | 32 | 33 | 36 | 37 | 54) {
            self.unknown_critical = Some(id.to_vec());
        }
        let (name, restricts, read) = match arc {
            14 => ("subjectKeyIdentifier", false, self.read_key_id(value)),
            15 => ("keyUsage", true, read_bits(&mut self.key_usage, value)),
            17 => ("subjectAltName", false, self.read_alternative_names(value, is_critical)),
            19 => ("basicConstraints", false, self.read_basic_constraints(value)),
            30 => ("nameConstraints", true, self.read_name_constraints(value, is_critical)),
            32 => ("certificatePolicies", false, self.read_policies(value, is_critical)),
            33 => ("policyMappings", true, self.read_policy_mappings(value)),
            35 => ("authorityKeyIdentifier", false, self.read_issuer_id(value)),
            36 => ("policyConstraints", true, self.read_policy_constraints(value)),
            37 => ("extendedKeyUsage", true, self.read_purposes(value)),
            54 => ("inhibitAnyPolicy", true, self.read_inhibit_any_policy(value)),
            _ if id == NETSCAPE_TYPE => ("nsCertType", true, read_bits(&mut self.netscape_type, value)),
            _ => return,
        };
        if read.is_none() && (restricts || is_critical) {
            self.malformed = Some(name);
            self.malformed_critical = self.malformed_critical.or(is_critical.then_some(name));
        }
    }

    fn read_key_id(&mut self, value: &[u8]) -> Option<()> {
        self.key_id = Some(der::only(value, OCTET_STRING)?.to_vec());
        Some(())
    }

    fn read_issuer_id(&mut self, value: &[u8]) -> Option<()> {
        let fields = sequence(value)?;
        let is_valid = |field: &Element| match field.tag {
            0x80 => true,
            0xa1 => der::children(field.contents).is_some_and(|names| {
                !names.is_empty() && names.into_iter().all(|name| GeneralName::parse(name).is_valid())
            }),
            tag => tag == 0x82 && !field.contents.is_empty(),
        };
        fields.iter().all(is_valid).then_some(())?;
        let field = |tag| fields.iter().find_map(|field| field.of(tag)).map(<[u8]>::to_vec);
        (self.issuer_key_id, self.issuer_serial) = (field(0x80), field(0x82));
        Some(())
    }

    fn read_basic_constraints(&mut self, value: &[u8]) -> Option<()> {
        self.path_length = match sequence(value)?[..] {
            [] => None,
            [length] if length.tag == INTEGER => None,
            [is_ca] => boolean(is_ca)?.then_some(usize::MAX),
            [is_ca, length] => boolean(is_ca)?.then_some(count(length.of(INTEGER)?)?),
            _ => return None,
        };
        Some(())
    }

    fn read_purposes(&mut self, value: &[u8]) -> Option<()> {
        self.purposes = Some(sequence(value)?.iter().map(oid).collect::<Option<_>>()?);
        Some(())
    }

    fn read_alternative_names(&mut self, value: &[u8], is_critical: bool) -> Option<()> {
        let names: Vec<_> = match sequence(value) {
            Some(names) => names.into_iter().map(GeneralName::parse).collect(),
            None => vec![GeneralName::Invalid(None)],
        };
        let is_valid = !names.is_empty() && names.iter().all(GeneralName::is_valid);
        self.alternative_names =
            AlternativeNames { encoded: Some(value.to_vec()), names, is_valid, is_critical };
        is_valid.then_some(())
    }

    fn read_name_constraints(&mut self, value: &[u8], is_critical: bool) -> Option<()> {
        let mut constraints = NameConstraints { is_valid: true, ..NameConstraints::default() };
        for list in sequence(value)? {
            let mut bases = Vec::new();
            for subtree in der::children(list.contents)? {
                let fields = der::children(subtree.of(SEQUENCE)?)?;
                let (base, distances) = fields.split_first()?;
                constraints.has_distance |= distances.iter().any(|field| field.encoded != [0x80, 1, 0]);
                bases.push(GeneralName::parse_constraint(*base));
            }
            constraints.is_valid &= bases.iter().all(GeneralName::is_valid);
            match list.tag {
                0xa0 if constraints.permitted.is_none() => constraints.permitted = Some(bases),
                0xa1 if constraints.excluded.is_none() => constraints.excluded = Some(bases),
                _ => return None,
            }
        }
        (self.name_constraints.insert(constraints).is_valid || !is_critical).then_some(())
    }

    fn read_policies(&mut self, value: &[u8], is_critical: bool) -> Option<()> {
        let is_qualifier = |qualifier: &Element| {
            qualifier.of(SEQUENCE).and_then(|fields| der::elements(fields).next()?.oid()).is_some()
        };
        let policy = |policy: &Element| match &der::children(policy.of(SEQUENCE)?)?[..] {
            [id] => Some(Policy { id: oid(id)?, has_qualifiers: false }),
            [id, qualifiers] => {
                let qualifiers = der::children(qualifiers.of(SEQUENCE)?)?;
                let is_valid = !qualifiers.is_empty() && qualifiers.iter().all(is_qualifier);
                is_valid.then_some(Policy { id: oid(id)?, has_qualifiers: true })
            }
            _ => None,
        };
        self.policies = sequence(value)?.iter().map(policy).collect::<Option<_>>()?;
        self.policies_are_critical = is_critical;
        Some(())
    }

    fn read_policy_mappings(&mut self, value: &[u8]) -> Option<()> {
        let pair = |pair: &Element| match &der::children(pair.of(SEQUENCE)?)?[..] {
            [issuer, subject] => oid(issuer).zip(oid(subject)),
            _ => None,
        };
        self.policy_mappings = sequence(value)?.iter().map(pair).collect::<Option<_>>()?;
        Some(())
    }

    fn read_policy_constraints(&mut self, value: &[u8]) -> Option<()> {
        for field in sequence(value)? {
            let limit = match field.tag {
                0x80 => &mut self.require_explicit_policy,
                0x81 => &mut self.inhibit_policy_mapping,
                _ => return None,
            };
            if limit.replace(count(field.contents)?).is_some() {
                return None;
            }
        }
        Some(())
    }

    fn read_inhibit_any_policy(&mut self, value: &[u8]) -> Option<()> {
        self.inhibit_any_policy = Some(count(der::only(value, INTEGER)?)?);
        Some(())
    }
}

/// Stores the first byte of a BIT STRING without its unused bits. A malformed one allows nothing.
fn read_bits(bits: &mut Option<u8>, value: &[u8]) -> Option<()> {
    *bits = Some(0);
    *bits = Some(match *der::only(value, BIT_STRING)? {
        [0] => 0,
        [unused @ 0..=7, only] => only & (0xff << unused),
        [0..=7, first, ..] => first,
        _ => return None,
    });
    Some(())
}

fn sequence(value: &[u8]) -> Option<Vec<Element<'_>>> {
    der::children(der::only(value, SEQUENCE)?)
}

fn oid(element: &Element) -> Option<Oid> {
    element.oid().map(<[u8]>::to_vec)
}

fn boolean(element: Element) -> Option<bool> {
    if let [value] = element.of(BOOLEAN)? { Some(*value != 0) } else { None }
}

/// An INTEGER that is not negative and fits Java's `int`.
fn count(digits: &[u8]) -> Option<usize> {
    let is_valid = matches!(digits, [0..=0x7f, ..]) && digits.len() <= 4;
    is_valid.then(|| digits.iter().fold(0, |number, &digit| number << 8 | usize::from(digit)))
}
