//! The names in subjectAltName and nameConstraints, and which names a constraint covers.

use super::rejection::quote;
use crate::der::{self, Element};
use crate::name::{self, CanonicalName};
use std::net::{IpAddr, Ipv4Addr};

const EMAIL: u8 = 0x81;
const DNS: u8 = 0x82;
const DIRECTORY: u8 = 0xa4;
const URI: u8 = 0x86;
const IP: u8 = 0x87;

/// Text is in lower case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum GeneralName {
    Email(String),
    Dns(String),
    /// The name, and its RFC 2253 form for messages.
    Directory(CanonicalName, String),
    /// The host of a URI, if it has one.
    Uri(Option<String>),
    /// An address, or an address and a mask.
    Ip(Vec<u8>),
    /// A name with this tag, whose form has no rule for comparisons.
    Other(u8),
    /// A name that Java cannot parse, with its tag if that is known.
    Invalid(Option<u8>),
}

impl GeneralName {
    pub fn parse(element: Element) -> GeneralName {
        let Element { tag, contents, .. } = element;
        let name = match tag {
            EMAIL => GeneralName::email(&text(contents)),
            DNS => Some(GeneralName::Dns(text(contents))),
            DIRECTORY => GeneralName::directory(contents),
            URI => uri_host(&text(contents)).map(GeneralName::Uri),
            IP => matches!(contents.len(), 4 | 8 | 16 | 32).then(|| GeneralName::Ip(contents.to_vec())),
            // otherName
            0xa0 => der::children(contents)
                .filter(|fields| matches!(fields[..], [id, _] if id.oid().is_some()))
                .map(|_| GeneralName::Other(tag)),
            // x400Address and ediPartyName
            0xa3 | 0xa5 => der::children(contents).map(|_| GeneralName::Other(tag)),
            // registeredID
            0x88 => Element { tag: der::OID, ..element }.oid().map(|_| GeneralName::Other(tag)),
            _ => return GeneralName::Invalid(None),
        };
        name.unwrap_or(GeneralName::Invalid(Some(tag)))
    }

    /// A constraint on URIs is only a host or, with a leading dot, a domain.
    pub fn parse_constraint(element: Element) -> GeneralName {
        if element.tag != URI {
            return GeneralName::parse(element);
        }
        let host = text(element.contents);
        if is_dns_name(host.strip_prefix('.').unwrap_or(&host), b"") {
            GeneralName::Uri(Some(host))
        } else {
            GeneralName::Invalid(Some(URI))
        }
    }

    pub fn email(address: &str) -> Option<GeneralName> {
        let domain = address.split_once('@').map_or(address, |(_, domain)| domain);
        (!matches!(domain, "" | ".")).then(|| GeneralName::Email(address.to_lowercase()))
    }

    pub fn directory(encoded: &[u8]) -> Option<GeneralName> {
        Some(GeneralName::Directory(name::canonical(encoded)?, name::rfc2253(encoded)?))
    }

    /// The address or DNS name that a common name is, if it is one.
    pub fn of_common_name(common_name: &str) -> Option<GeneralName> {
        let without_zone = common_name.split_once('%').map_or(common_name, |(address, _)| address);
        match (short_ipv4(common_name), without_zone.parse()) {
            (Some(_), _) if !common_name.contains('.') => None,
            (Some(address), _) => Some(GeneralName::ip(address.into())),
            (None, Ok(address @ IpAddr::V6(_))) => Some(GeneralName::ip(address.to_canonical())),
            _ => is_dns_name(common_name, b"*").then(|| GeneralName::Dns(common_name.to_ascii_lowercase())),
        }
    }

    pub fn ip(address: IpAddr) -> GeneralName {
        GeneralName::Ip(match address {
            IpAddr::V4(address) => address.octets().to_vec(),
            IpAddr::V6(address) => address.octets().to_vec(),
        })
    }

    pub fn address(&self) -> Option<IpAddr> {
        let GeneralName::Ip(bytes) = self else { return None };
        let v4 = <[u8; 4]>::try_from(&bytes[..]).map(IpAddr::from);
        v4.or_else(|_| <[u8; 16]>::try_from(&bytes[..]).map(IpAddr::from)).ok()
    }

    pub fn is_valid(&self) -> bool {
        !matches!(self, GeneralName::Invalid(_))
    }

    fn tag(&self) -> Option<u8> {
        match self {
            GeneralName::Email(_) => Some(EMAIL),
            GeneralName::Dns(_) => Some(DNS),
            GeneralName::Directory(..) => Some(DIRECTORY),
            GeneralName::Uri(_) => Some(URI),
            GeneralName::Ip(_) => Some(IP),
            GeneralName::Other(tag) => Some(*tag),
            GeneralName::Invalid(tag) => *tag,
        }
    }

    /// Whether both have the same form. A name of an unknown form may have any.
    pub fn has_form_of(&self, other: &GeneralName) -> bool {
        self.tag().zip(other.tag()).is_none_or(|(own, other)| own == other)
    }

    /// Whether this constraint covers `name`, which may be another constraint. `None` if the two cannot be
    /// compared.
    pub fn covers(&self, name: &GeneralName) -> Option<bool> {
        use GeneralName::{Directory, Dns, Email, Ip, Uri};
        Some(match (self, name) {
            _ if !self.has_form_of(name) => false,
            (Dns(base), Dns(name)) if base.is_empty() != name.is_empty() => return None,
            (Dns(base), Dns(name)) => name
                .strip_suffix(base)
                .is_some_and(|start| start.is_empty() || start.ends_with('.') != base.starts_with('.')),
            (Email(base), Email(name)) => name.strip_suffix(base).is_some_and(|start| {
                start.is_empty() || (!base.contains('@') && (base.starts_with('.') || start.ends_with('@')))
            }),
            (Directory(base, _), Directory(name, _)) => name.starts_with(base),
            (Uri(Some(base)), Uri(Some(host))) => host.strip_suffix(base).is_some_and(|start| {
                start.is_empty() || base.starts_with('.') || (host.starts_with('.') && start.ends_with('.'))
            }),
            (Ip(base), Ip(name)) => subnet_covers(base, name),
            _ => return None,
        })
    }

    /// The name for a message.
    pub fn quoted(&self) -> String {
        quote(&match self {
            GeneralName::Email(address) => format!("email:{address}"),
            GeneralName::Dns(host) => format!("DNS:{host}"),
            GeneralName::Directory(_, name) => name.clone(),
            GeneralName::Uri(Some(host)) => format!("URI on {host}"),
            GeneralName::Uri(None) => "URI without a host".to_owned(),
            GeneralName::Ip(bytes) => self.address().map_or(format!("IP:{bytes:?}"), |ip| format!("IP:{ip}")),
            GeneralName::Other(0xa0) => "otherName".to_owned(),
            GeneralName::Other(tag) => format!("subjectAltName of form {}", tag & 0x1f),
            GeneralName::Invalid(_) => "malformed subjectAltName".to_owned(),
        })
    }
}

fn text(ia5: &[u8]) -> String {
    let character =
        |byte: &u8| if byte.is_ascii() { char::from(byte.to_ascii_lowercase()) } else { '\u{fffd}' };
    ia5.iter().map(character).collect()
}

/// Whether all labels consist of letters, digits, hyphens and `also`, and begin with no hyphen.
pub(super) fn is_dns_name(name: &str, also: &[u8]) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-' || also.contains(&byte);
    name.split('.').all(|label| !label.is_empty() && !label.starts_with('-') && label.bytes().all(is_allowed))
}

/// Reads an IPv4 address as Java does: it may have fewer than four numbers, and the last fills the rest.
pub(super) fn short_ipv4(text: &str) -> Option<Ipv4Addr> {
    if text.len() > 15 || !text.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.') {
        return None;
    }
    let numbers: Vec<u64> = text.split('.').map(|number| number.parse().ok()).collect::<Option<_>>()?;
    let (last, leading) = numbers.split_last()?;
    let last_bits = 8 * (4usize.checked_sub(leading.len()).filter(|bytes| *bytes > 0)?);
    let is_valid = leading.iter().all(|number| *number < 256) && last >> last_bits == 0;
    let address = || leading.iter().fold(0, |address, number| address << 8 | number) << last_bits | last;
    is_valid.then(|| Ipv4Addr::from(address() as u32))
}

/// Whether `pattern` has the labels of `host`. Each `*` in its first label stands for any characters of that
/// label.
pub(super) fn wildcard_matches(pattern: &str, host: &str) -> bool {
    let (Some((pattern, domain)), Some((label, host_domain))) =
        (pattern.split_once('.'), host.split_once('.'))
    else {
        return false;
    };
    let Some((start, pattern)) = pattern.split_once('*').filter(|_| domain == host_domain) else {
        return false;
    };
    let (middle, end) = pattern.rsplit_once('*').unwrap_or(("", pattern));
    let rest = label.strip_prefix(start).filter(|_| !label.is_empty());
    let rest =
        rest.and_then(|rest| middle.split('*').try_fold(rest, |rest, part| Some(rest.split_once(part)?.1)));
    rest.is_some_and(|rest| rest.ends_with(end))
}

/// `base` and `name` are each an address, or an address and a mask.
fn subnet_covers(base: &[u8], name: &[u8]) -> bool {
    if !matches!(base.len(), 8 | 32) {
        return base == name;
    }
    let masked = |bytes: &[u8], mask: &[u8]| bytes.iter().zip(mask).map(|(a, b)| a & b).collect::<Vec<u8>>();
    let (network, mask) = base.split_at(base.len() / 2);
    if name.len() != base.len() {
        return name.len() == network.len() && masked(name, mask) == network;
    }
    // A subnet whose address has bits outside its mask is empty.
    let (inner, inner_mask) = name.split_at(name.len() / 2);
    masked(inner, inner_mask) != inner || (masked(inner_mask, mask) == mask && masked(inner, mask) == network)
}

/// The host of an absolute URI, or `None` if `java.net.URI` rejects it. A URI such as `urn:a`, or one whose
/// authority is not a host name, has no host.
fn uri_host(uri: &str) -> Option<Option<String>> {
    let (scheme, rest) = uri.split_once(':')?;
    let is_scheme = scheme.starts_with(|first: char| first.is_ascii_alphabetic())
        && scheme.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+-.".contains(&byte));
    let is_escape =
        |after: &str| after.get(..2).is_some_and(|hex| hex.bytes().all(|b| b.is_ascii_hexdigit()));
    let (body, fragment) = rest.split_once('#').unwrap_or((rest, ""));
    if !is_scheme
        || matches!(rest, "//")
        || body.is_empty()
        || fragment.contains('#')
        || rest.contains(|character: char| character.is_ascii_control() || " \"<>\\^`{|}".contains(character))
        || !rest.split('%').skip(1).all(is_escape)
    {
        return None;
    }
    if !body.starts_with('/') {
        return Some(None);
    }
    let before_query = body.split_once('?').map_or(body, |(before, _)| before);
    let (authority, path) = match before_query.strip_prefix("//") {
        Some(rest) => rest.split_once('/').unwrap_or((rest, "")),
        None => ("", before_query),
    };
    let (user, server) = authority.split_once('@').unwrap_or(("", authority));
    let is_port =
        |port: &str| port.is_empty() || (port.parse::<i32>().is_ok() && !port.starts_with(['+', '-']));
    if path.contains(['[', ']']) || user.contains(['[', ']']) {
        return None;
    }
    if server.contains(['[', ']']) {
        let (address, rest) = server.strip_prefix('[')?.split_once(']')?;
        let is_valid = address.parse::<std::net::Ipv6Addr>().is_ok()
            && (rest.is_empty() || rest.strip_prefix(':').is_some_and(is_port));
        return is_valid.then(|| Some(format!("[{address}]")));
    }
    let (host, port) = server.split_once(':').unwrap_or((server, ""));
    let name = host.strip_suffix('.').unwrap_or(host);
    let is_name = is_dns_name(name, b"")
        && !name.split('.').any(|label| label.ends_with('-'))
        && name.rsplit_once('.').is_none_or(|(_, last)| last.starts_with(|c: char| c.is_ascii_alphabetic()));
    let is_address = host.matches('.').count() == 3 && short_ipv4(host).is_some();
    match is_port(port) && (is_name || is_address) {
        true if host.ends_with('.') => None,
        is_host => Some(is_host.then(|| host.to_owned())),
    }
}
