//! Issues certificates for tests, valid or not.

use super::{Host, Rejection, Role, Trust};
use crate::der::{self, BIT_STRING, INTEGER, OCTET_STRING, SEQUENCE, SET, encode};
use crate::fixtures::{NOW_MS, clock, text};
use openssl::bn::{BigNum, BigNumContext};
use openssl::ec::{EcGroup, EcKey, EcPoint};
use openssl::hash::MessageDigest;
use openssl::nid::Nid;
use openssl::pkey::{Id, PKey, Private};
use openssl::sign::Signer;
use ring::digest::{self, digest};
use rustls::pki_types::{CertificateDer, UnixTime};
use std::net::IpAddr;

pub const ANY_POLICY: &str = "2.5.29.32.0";
pub const SERVER_AUTH: &str = "1.3.6.1.5.5.7.3.1";
pub const CLIENT_AUTH: &str = "1.3.6.1.5.5.7.3.2";

/// Years. Today, which is Java's time, and `NOW_MS` are on the same side of each.
pub const VALID: (u32, u32) = (2020, 2099);
pub const EXPIRED: (u32, u32) = (2020, 2021);
pub const FUTURE: (u32, u32) = (2098, 2099);

pub fn sequence(parts: &[Vec<u8>]) -> Vec<u8> {
    encode(SEQUENCE, &[&parts.concat()])
}

pub fn oid(dotted: &str) -> Vec<u8> {
    let arcs: Vec<u64> = dotted.split('.').map(|arc| arc.parse().unwrap()).collect();
    let digits = |arc: u64| {
        let groups = (0..10).rev().filter(move |at| *at == 0 || arc >> (7 * at) != 0);
        groups.map(move |at| (arc >> (7 * at)) as u8 & 0x7f | u8::from(at > 0) << 7)
    };
    let arcs = [arcs[0] * 40 + arcs[1]].into_iter().chain(arcs[2..].iter().copied());
    encode(der::OID, &[&arcs.flat_map(digits).collect::<Vec<_>>()])
}

/// A name such as `O=Acme/CN=a+OU=b`. A value is a UTF8String unless it begins with another type.
pub fn name(text: &str) -> Vec<u8> {
    let attribute = |pair: &str| {
        let (kind, value) = pair.split_once('=').unwrap();
        let types = [("CN", "2.5.4.3"), ("O", "2.5.4.10"), ("OU", "2.5.4.11"), ("title", "2.5.4.12")];
        let id = types.iter().find(|(keyword, _)| *keyword == kind).map_or("1.2.840.113549.1.9.1", |it| it.1);
        let wide =
            |text: &str, zeros| text.bytes().flat_map(|b| [vec![0; zeros], vec![b]].concat()).collect();
        let (tag, bytes): (u8, Vec<u8>) = match value.split_once('~') {
            Some(("printable", text)) => (0x13, text.into()),
            Some(("t61", text)) => (0x14, text.into()),
            Some(("ia5", text)) => (0x16, text.into()),
            Some(("universal", text)) => (0x1c, wide(text, 3)),
            Some(("bmp", text)) => (0x1e, wide(text, 1)),
            _ => (0x0c, value.into()),
        };
        sequence(&[oid(id), encode(tag, &[&bytes])])
    };
    let rdn = |rdn: &str| encode(SET, &[&rdn.split('+').flat_map(attribute).collect::<Vec<_>>()]);
    sequence(&text.split('/').filter(|rdn| !rdn.is_empty()).map(rdn).collect::<Vec<_>>())
}

/// A name such as `DNS:a.example` or `IP:10.0.0.0/255.0.0.0`.
fn general_name(text: &str) -> Vec<u8> {
    let octets = |address: &str| match address.parse().unwrap() {
        IpAddr::V4(address) => address.octets().to_vec(),
        IpAddr::V6(address) => address.octets().to_vec(),
    };
    match text.split_once(':').unwrap() {
        ("other", value) => {
            encode(0xa0, &[&oid("1.2.3"), &encode(0xa0, &[&encode(0x0c, &[value.as_bytes()])])])
        }
        ("email", value) => encode(0x81, &[value.as_bytes()]),
        ("DNS", value) => encode(0x82, &[value.as_bytes()]),
        ("dir", value) => encode(0xa4, &[&name(value)]),
        ("URI", value) => encode(0x86, &[value.as_bytes()]),
        ("IP", value) => encode(0x87, &[&value.split('/').flat_map(octets).collect::<Vec<_>>()]),
        (form, _) => panic!("{form}"),
    }
}

/// A key. The number selects one of its type.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Key {
    Ed25519(u8),
    P256(u8),
    P384(u8),
    P521(u8),
    Rsa,
}

impl Key {
    pub fn private(self) -> PKey<Private> {
        crate::libcrypto::init();
        let (curve, number) = match self {
            Key::Ed25519(number) => {
                return PKey::private_key_from_raw_bytes(&[number; 32], Id::ED25519).unwrap();
            }
            Key::Rsa => return PKey::private_key_from_pem(text("pkcs8.key").as_bytes()).unwrap(),
            Key::P256(number) => (Nid::X9_62_PRIME256V1, number),
            Key::P384(number) => (Nid::SECP384R1, number),
            Key::P521(number) => (Nid::SECP521R1, number),
        };
        let (group, scalar) =
            (EcGroup::from_curve_name(curve).unwrap(), BigNum::from_slice(&[1, number]).unwrap());
        let mut point = EcPoint::new(&group).unwrap();
        point.mul_generator2(&group, &scalar, &mut BigNumContext::new().unwrap()).unwrap();
        EcKey::from_private_components(&group, &scalar, &point).unwrap().try_into().unwrap()
    }

    fn algorithm(self, hash_bits: u32) -> Vec<u8> {
        let step = (hash_bits - 128) / 128;
        sequence(&match self {
            Key::Ed25519(_) => vec![oid("1.3.101.112")],
            Key::Rsa => {
                vec![oid(&format!("1.2.840.113549.1.1.{}", [5, 11, 12, 13][step as usize])), vec![5, 0]]
            }
            _ if step == 0 => vec![oid("1.2.840.10045.4.1")],
            _ => vec![oid(&format!("1.2.840.10045.4.3.{}", 1 + step))],
        })
    }

    fn sign(self, hash_bits: u32, message: &[u8]) -> Vec<u8> {
        let key = self.private();
        let signer = match (self, hash_bits) {
            (Key::Ed25519(_), _) => Signer::new_without_digest(&key),
            (_, 160) => Signer::new(MessageDigest::sha1(), &key),
            _ => Signer::new(MessageDigest::from_name(&format!("sha{hash_bits}")).unwrap(), &key),
        };
        signer.unwrap().sign_oneshot_to_vec(message).unwrap()
    }
}

/// A certificate before it is signed.
#[derive(Clone, Debug)]
pub struct Draft {
    pub subject: String,
    /// Replaces the subject of the issuer.
    pub issuer: Option<String>,
    pub key: Key,
    pub hash_bits: u32,
    pub is_v1: bool,
    pub serial: u8,
    pub years: (u32, u32),
    /// The OID, whether it is critical, and the value.
    pub extensions: Vec<(String, bool, Vec<u8>)>,
    /// A position in the signed bytes, and the bits to flip there before they are signed.
    pub corruption: Option<(usize, u8)>,
}

/// A certificate without extensions, whose key depends on its subject.
pub fn leaf(subject: &str) -> Draft {
    Draft {
        subject: subject.to_owned(),
        issuer: None,
        key: Key::Ed25519(digest(&digest::SHA256, subject.as_bytes()).as_ref()[0]),
        hash_bits: 256,
        is_v1: false,
        serial: 1,
        years: VALID,
        extensions: Vec::new(),
        corruption: None,
    }
}

pub fn ca(subject: &str) -> Draft {
    leaf(subject).basic_constraints(true, None)
}

impl Draft {
    /// Adds or replaces an extension.
    pub fn with(mut self, id: &str, is_critical: bool, value: Vec<u8>) -> Draft {
        self.extensions.retain(|(other, ..)| other != id);
        self.extensions.push((id.to_owned(), is_critical, value));
        self
    }

    /// Sets whether the last extension is critical.
    pub fn critical(mut self, is_critical: bool) -> Draft {
        self.extensions.last_mut().unwrap().1 = is_critical;
        self
    }

    pub fn basic_constraints(self, is_ca: bool, path_length: Option<u8>) -> Draft {
        let fields = [is_ca.then(|| vec![1, 1, 0xff]), path_length.map(|length| vec![INTEGER, 1, length])];
        self.with("2.5.29.19", true, sequence(&fields.map(Option::unwrap_or_default)))
    }

    pub fn key_usage(self, bits: u8) -> Draft {
        self.with("2.5.29.15", true, vec![BIT_STRING, 2, bits.trailing_zeros().min(7) as u8, bits])
    }

    pub fn netscape_type(self, bits: u8) -> Draft {
        self.with("2.16.840.1.113730.1.1", false, vec![BIT_STRING, 2, 0, bits])
    }

    pub fn purposes(self, ids: &[&str]) -> Draft {
        self.with("2.5.29.37", false, sequence(&ids.iter().map(|id| oid(id)).collect::<Vec<_>>()))
    }

    pub fn names(self, names: &[&str]) -> Draft {
        self.with(
            "2.5.29.17",
            false,
            sequence(&names.iter().map(|name| general_name(name)).collect::<Vec<_>>()),
        )
    }

    pub fn constraints(self, permitted: &[&str], excluded: &[&str]) -> Draft {
        let list = |tag, bases: &[&str]| {
            let subtrees: Vec<_> = bases.iter().flat_map(|base| sequence(&[general_name(base)])).collect();
            if bases.is_empty() { Vec::new() } else { encode(tag, &[&subtrees]) }
        };
        self.with("2.5.29.30", true, sequence(&[list(0xa0, permitted), list(0xa1, excluded)]))
    }

    pub fn policies(self, ids: &[&str], has_qualifiers: bool) -> Draft {
        let statement = sequence(&[oid("1.3.6.1.5.5.7.2.1"), encode(0x16, &[b"https://ca.example"])]);
        let qualifiers = if has_qualifiers { sequence(&[statement]) } else { Vec::new() };
        let policies: Vec<_> = ids.iter().map(|id| sequence(&[oid(id), qualifiers.clone()])).collect();
        self.with("2.5.29.32", true, sequence(&policies))
    }

    pub fn policy_mappings(self, pairs: &[(&str, &str)]) -> Draft {
        let pairs: Vec<_> = pairs.iter().map(|(from, to)| sequence(&[oid(from), oid(to)])).collect();
        self.with("2.5.29.33", true, sequence(&pairs))
    }

    pub fn policy_constraints(self, require: Option<u8>, inhibit_mapping: Option<u8>) -> Draft {
        let fields =
            [require.map(|skip| vec![0x80, 1, skip]), inhibit_mapping.map(|skip| vec![0x81, 1, skip])];
        self.with("2.5.29.36", true, sequence(&fields.map(Option::unwrap_or_default)))
    }

    pub fn inhibit_any_policy(self, skip: u8) -> Draft {
        self.with("2.5.29.54", true, vec![INTEGER, 1, skip])
    }

    pub fn key_id(self, id: u8) -> Draft {
        self.with("2.5.29.14", false, vec![OCTET_STRING, 1, id])
    }

    pub fn issuer_id(self, key_id: u8, serial: Option<u8>) -> Draft {
        let by_name =
            |serial| [encode(0xa1, &[&general_name("dir:CN=root")]), vec![0x82, 1, serial]].concat();
        self.with(
            "2.5.29.35",
            false,
            sequence(&[vec![0x80, 1, key_id], serial.map(by_name).unwrap_or_default()]),
        )
    }

    pub fn signed_by(&self, issuer: &Draft) -> Vec<u8> {
        let time = |year: u32| match year {
            ..2050 => encode(0x17, &[format!("{:02}0101000000Z", year % 100).as_bytes()]),
            _ => encode(0x18, &[format!("{year}0101000000Z").as_bytes()]),
        };
        let extension = |(id, is_critical, value): &(String, bool, Vec<u8>)| {
            let critical = if *is_critical { vec![1, 1, 0xff] } else { Vec::new() };
            sequence(&[oid(id), critical, encode(OCTET_STRING, &[value])])
        };
        let extensions: Vec<_> = self.extensions.iter().map(extension).collect();
        let algorithm = issuer.key.algorithm(self.hash_bits);
        let mut signed = sequence(&[
            if self.is_v1 { Vec::new() } else { vec![0xa0, 3, INTEGER, 1, 2] },
            vec![INTEGER, 1, self.serial],
            algorithm.clone(),
            name(self.issuer.as_ref().unwrap_or(&issuer.subject)),
            sequence(&[time(self.years.0), time(self.years.1)]),
            name(&self.subject),
            self.key.private().public_key_to_der().unwrap(),
            if self.is_v1 || extensions.is_empty() {
                Vec::new()
            } else {
                encode(0xa3, &[&sequence(&extensions)])
            },
        ]);
        if let Some((position, bits)) = self.corruption {
            let at = position % signed.len();
            signed[at] ^= bits;
        }
        let signature = encode(BIT_STRING, &[&[0], &issuer.key.sign(self.hash_bits, &signed)]);
        sequence(&[signed, algorithm, signature])
    }
}

/// A peer's chain, and what it is verified against.
#[derive(Clone)]
pub struct Case {
    pub truststore: Vec<Vec<u8>>,
    pub chain: Vec<Vec<u8>>,
    pub role: Role,
    pub host: Option<&'static str>,
}

impl Case {
    /// A client's chain in order. Each draft issues the next, and the first is trusted.
    pub fn new(drafts: &[Draft]) -> Case {
        let chain = drafts.windows(2).rev().map(|pair| pair[1].signed_by(&pair[0])).collect();
        Case { truststore: vec![drafts[0].signed_by(&drafts[0])], chain, role: Role::Client, host: None }
    }

    pub fn server(self, host: &'static str) -> Case {
        Case { role: Role::Server, host: Some(host), ..self }
    }

    pub fn verify(&self) -> Result<(), Rejection> {
        self.verify_at(clock(NOW_MS).now())
    }

    pub fn verify_at(&self, now: UnixTime) -> Result<(), Rejection> {
        let wrap = |all: &[Vec<u8>]| all.iter().cloned().map(CertificateDer::from).collect::<Vec<_>>();
        let (trust, host) =
            (Trust::new(wrap(&self.truststore)).unwrap(), self.host.map(|host| Host::parse(host).unwrap()));
        trust.verify(self.role, &self.chain[0], &wrap(&self.chain[1..]), host.as_ref(), now)
    }
}
