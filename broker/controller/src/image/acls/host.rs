//! The host of an ACL: the wildcard, one address, or a network in CIDR notation (KIP-1276).
//!
//! Kafka compares an ACL's host with the text that Java prints for the client's address, so `::1` matches no
//! client there. Here an address matches in any spelling. A host name matches no client.

use model::security::WILDCARD;
use std::net::IpAddr;

/// The clients that an ACL's host matches. The index relies on the order of the variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum HostPattern {
    Any,
    /// The addresses of the same family that share the first `bits` bits with `base`.
    Network {
        base: IpAddr,
        bits: u8,
    },
    Address(IpAddr),
    /// Text that matches no client.
    Unmatched,
}

impl HostPattern {
    pub(crate) fn parse(text: &str) -> HostPattern {
        if text == WILDCARD {
            return HostPattern::Any;
        }
        let pattern = match text.split_once('/') {
            Some((base, bits)) => network(base, bits),
            None => address(text).map(HostPattern::Address),
        };
        pattern.unwrap_or(HostPattern::Unmatched)
    }

    /// Whether two hosts are the same text, or spellings of one address.
    pub(super) fn are_same(one: &str, other: &str) -> bool {
        one == other || address(one).is_some_and(|one| Some(one) == address(other))
    }

    /// Whether the pattern can match several addresses.
    pub(super) fn is_range(self) -> bool {
        matches!(self, HostPattern::Any | HostPattern::Network { .. })
    }

    pub(super) fn matches(self, host: IpAddr) -> bool {
        match (self, host.to_canonical()) {
            (HostPattern::Any, _) => true,
            (HostPattern::Address(address), host) => address == host,
            (HostPattern::Network { base: IpAddr::V4(base), bits }, IpAddr::V4(host)) => {
                (base.to_bits() ^ host.to_bits()).leading_zeros() >= bits.into()
            }
            (HostPattern::Network { base: IpAddr::V6(base), bits }, IpAddr::V6(host)) => {
                (base.to_bits() ^ host.to_bits()).leading_zeros() >= bits.into()
            }
            (HostPattern::Network { .. } | HostPattern::Unmatched, _) => false,
        }
    }
}

fn address(text: &str) -> Option<IpAddr> {
    let bare = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(text);
    Some(bare.parse::<IpAddr>().ok()?.to_canonical())
}

fn network(base: &str, bits: &str) -> Option<HostPattern> {
    // A client with an IPv4-mapped address counts as an IPv4 client, so such a network would match none.
    let base = base.parse::<IpAddr>().ok().filter(|base| base.to_canonical() == *base)?;
    let bits = bits.parse::<u8>().ok().filter(|_| !bits.starts_with('+'))?;
    (bits <= if base.is_ipv4() { 32 } else { 128 }).then_some(HostPattern::Network { base, bits })
}
