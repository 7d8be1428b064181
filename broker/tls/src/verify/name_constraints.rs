//! Applies the name constraints of the CAs on a path to the certificates below them.
//!
//! A name has to pass two checks. The first is that of RFC 5280: each CA's constraints on their own. The
//! second uses the one list of permitted names into which Java combines the constraints of all CAs. That list
//! can be narrower or wider than their intersection, so neither check implies the other.

use super::extensions::NameConstraints;
use super::general_name::{GeneralName, wildcard_matches};
use super::parsed::Parsed;
use super::rejection::Defect;
use crate::name;

/// The limit on the comparisons of two names, for all paths of one chain.
const COMPARISONS_MAX: usize = 1_000_000;

/// Counts the comparisons of names.
#[derive(Default)]
pub(super) struct Comparisons(usize);

impl Comparisons {
    fn charge(&mut self, count: usize) -> Result<(), Defect> {
        self.0 = self.0.saturating_add(count);
        if self.0 > COMPARISONS_MAX { Err(Defect::TooMuchWork("comparisons of names")) } else { Ok(()) }
    }
}

/// The constraints of the CAs so far, from the top of a path.
#[derive(Default)]
pub(super) struct Constraints<'a> {
    each: Vec<(&'a Parsed, &'a NameConstraints)>,
    combined: Option<Combined<'a>>,
}

impl<'a> Constraints<'a> {
    pub fn is_empty(&self) -> bool {
        self.each.is_empty()
    }

    /// The CA whose constraints cannot be applied, if any.
    pub fn unsupported(&self) -> Option<&'a Parsed> {
        self.each.iter().find(|(_, constraints)| constraints.has_distance).map(|(ca, _)| *ca)
    }

    /// Adds the constraints of the next certificate.
    pub fn add(&mut self, ca: &'a Parsed, comparisons: &mut Comparisons) -> Result<(), Defect> {
        let Some(constraints) = &ca.extensions.name_constraints else { return Ok(()) };
        self.each.push((ca, constraints));
        if !constraints.is_valid {
            return Ok(());
        }
        let list = |bases: &'a Option<Vec<GeneralName>>| bases.as_ref().map(|bases| bases.iter().collect());
        let next =
            Combined { permitted: list(&constraints.permitted), excluded: list(&constraints.excluded) };
        self.combined = Some(match self.combined.take() {
            None => next,
            Some(combined) => {
                comparisons.charge((combined.len() + next.len()).pow(2))?;
                combined.and(next).ok_or(Defect::NestedConstraints)?
            }
        });
        Ok(())
    }

    /// Checks all names of `certificate`.
    pub fn check(&self, certificate: &Parsed, comparisons: &mut Comparisons) -> Result<(), Defect> {
        if self.is_empty() {
            return Ok(());
        }
        let (names, ignored_by_java) = (names_of(certificate, true), ignored_names_of(certificate));
        let sizes = self.each.iter().flat_map(|(_, each)| [&each.permitted, &each.excluded]).flatten();
        comparisons.charge(2 * (names.len() + ignored_by_java.len()) * sizes.map(Vec::len).sum::<usize>())?;
        let java_admits = self.combined.as_ref().is_none_or(|Combined { permitted, excluded }| {
            let (permitted, excluded) = (permitted.iter().flatten(), excluded.iter().flatten());
            names.iter().all(|name| allows(permitted.clone().copied(), excluded.clone().copied(), name))
        });
        for (ca, NameConstraints { permitted, excluded, .. }) in &self.each {
            let mut names = names.iter().chain(ignored_by_java);
            if let Some(name) =
                names.find(|name| !allows(permitted.iter().flatten(), excluded.iter().flatten(), name))
            {
                let (name, ca) = (name.quoted(), ca.quoted_subject());
                return Err(Defect::NameOutsideConstraints { name, ca, java_admits });
            }
        }
        if java_admits { Ok(()) } else { Err(Defect::NestedConstraints) }
    }
}

/// Checks the names of `certificate` against the constraints of the trusted CA above it. Java ignores those,
/// but an operator who trusts a limited CA relies on them.
pub(super) fn check_below_trusted(
    ca: &Parsed,
    certificate: &Parsed,
    with_common_name: bool,
    comparisons: &mut Comparisons,
) -> Result<(), Defect> {
    let Some(NameConstraints { permitted, excluded, .. }) = &ca.extensions.name_constraints else {
        return Ok(());
    };
    let (permitted, excluded) = (permitted.iter().flatten(), excluded.iter().flatten());
    let names = [&names_of(certificate, with_common_name), ignored_names_of(certificate)].concat();
    comparisons.charge(names.len() * (permitted.clone().count() + excluded.clone().count()))?;
    match names.iter().find(|name| !allows(permitted.clone(), excluded.clone(), name)) {
        Some(name) => Err(Defect::NameOutsideConstraints {
            name: name.quoted(),
            ca: ca.quoted_subject(),
            java_admits: true,
        }),
        None => Ok(()),
    }
}

/// The subject and the alternative names. If requested, the common name counts as an address or a DNS name if
/// there is no alternative name of that form. The subject's email addresses count if there is no alternative
/// name at all.
fn names_of(certificate: &Parsed, with_common_name: bool) -> Vec<GeneralName> {
    let (subject, alternative) = (&certificate.subject_der, &certificate.extensions.alternative_names);
    let mut names = match alternative.is_valid {
        true => alternative.names.clone(),
        false => name::email_addresses(subject).iter().filter_map(|text| GeneralName::email(text)).collect(),
    };
    // An IPv4-mapped address must pass in both its forms.
    let addresses = names.iter().filter_map(GeneralName::address);
    let mapped: Vec<_> =
        addresses.filter(|ip| *ip != ip.to_canonical()).map(|ip| ip.to_canonical()).collect();
    names.extend(mapped.into_iter().map(GeneralName::ip));
    if let Some(common) = name::common_name(subject).and_then(|text| GeneralName::of_common_name(&text))
        && with_common_name
        && !names.iter().any(|name| name.has_form_of(&common))
    {
        names.push(common);
    }
    names.extend(GeneralName::directory(subject).filter(|_| !certificate.subject.is_empty()));
    names
}

/// The alternative names, if one of them is malformed.
fn ignored_names_of(certificate: &Parsed) -> &[GeneralName] {
    let alternative = &certificate.extensions.alternative_names;
    if alternative.is_valid { &[] } else { &alternative.names }
}

/// Whether no excluded subtree covers `name`, and a permitted one does if there is one of its form. A
/// comparison that is not possible rejects the name.
fn allows<'a>(
    permitted: impl Iterator<Item = &'a GeneralName>,
    mut excluded: impl Iterator<Item = &'a GeneralName>,
    name: &GeneralName,
) -> bool {
    let excludes = |base: &GeneralName| match (base, name) {
        (GeneralName::Dns(base), GeneralName::Dns(pattern)) if wildcard_matches(pattern, base) => true,
        _ => base.covers(name) != Some(false),
    };
    let mut permitted =
        permitted.filter(|base| base.has_form_of(name)).map(|base| base.covers(name)).peekable();
    !excluded.any(excludes)
        && (permitted.peek().is_none() || permitted.find(|covers| *covers != Some(false)) == Some(Some(true)))
}

type Bases<'a> = Vec<&'a GeneralName>;

/// The constraints of one or more CAs, as Java combines them.
struct Combined<'a> {
    permitted: Option<Bases<'a>>,
    excluded: Option<Bases<'a>>,
}

impl<'a> Combined<'a> {
    fn len(&self) -> usize {
        [&self.permitted, &self.excluded].into_iter().flatten().map(Vec::len).sum()
    }

    /// Adds the constraints of the next CA. `None` if Java fails.
    fn and(self, next: Combined<'a>) -> Option<Combined<'a>> {
        let excluded = match (self.excluded, next.excluded) {
            (Some(upper), Some(lower)) => Some(widest([upper, lower].concat())?),
            (upper, lower) => upper.or(lower),
        };
        let mut permitted = match (self.permitted, next.permitted) {
            (Some(upper), Some(lower)) => Some(intersection(widest(upper)?, widest(lower)?)?),
            (upper, lower) => upper.or(lower),
        };
        if let Some(permitted) = &mut permitted {
            for base in excluded.iter().flatten() {
                *permitted = without_covered(permitted, base)?;
            }
        }
        Some(Combined { permitted, excluded })
    }
}

fn without_covered<'a>(bases: &[&'a GeneralName], by: &GeneralName) -> Option<Bases<'a>> {
    let mut kept = Vec::new();
    for &base in bases {
        if !by.covers(base)? {
            kept.push(base);
        }
    }
    Some(kept)
}

/// The subtrees that no other one covers. Of equal ones, the last remains.
fn widest(bases: Bases<'_>) -> Option<Bases<'_>> {
    let mut kept = Vec::new();
    for base in bases {
        kept = without_covered(&kept, base)?;
        if !kept.iter().any(|other| other.covers(base) == Some(true)) {
            kept.push(base);
        }
    }
    Some(kept)
}

/// Java pairs each upper subtree with only the first lower one that overlaps it, and keeps only the first
/// lower subtree of a form that the result lacks. It fails on an upper subtree that overlaps no lower one,
/// unless another of its form does and has not yet been narrowed.
fn intersection<'a>(upper: Bases<'a>, lower: Bases<'a>) -> Option<Bases<'a>> {
    if upper.is_empty() {
        return Some(lower);
    }
    let overlap = |base: &GeneralName| -> Option<Option<&'a GeneralName>> {
        for other in &lower {
            if base.covers(other)? || other.covers(base)? {
                return Some(Some(other));
            }
        }
        Some(None)
    };
    let pairs: Vec<_> = upper.iter().map(|base| Some((*base, overlap(base)?))).collect::<Option<_>>()?;
    let (mut kept, mut narrowed): (Bases, Bases) = (Vec::new(), Vec::new());
    for (at, &(base, overlapping)) in pairs.iter().enumerate() {
        match overlapping {
            Some(other) if other.covers(base)? => kept.push(base),
            Some(other) => narrowed.push(other),
            None if !lower.iter().any(|other| other.has_form_of(base)) => kept.push(base),
            None => {
                let later = pairs[at..].iter().filter(|(_, other)| other.is_some()).map(|(base, _)| base);
                kept.iter().chain(later).find(|other| other.has_form_of(base))?;
            }
        }
    }
    if !narrowed.is_empty() {
        kept = widest([kept, narrowed].concat())?;
    }
    for base in lower {
        if !kept.is_empty() && !kept.iter().any(|other| other.has_form_of(base)) {
            kept.push(base);
        }
    }
    Some(kept)
}
