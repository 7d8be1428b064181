//! Generates chains that mix the features of X.509, for the comparison with Java.
//!
//! It leaves out the names on which updates of Java 17 disagree, which `rules_test.rs` has, and the names
//! and extensions that `docs/operate/tls.md` lists because OpenSSL reads them differently.

use super::Role;
use super::issuer::*;

type Feature = (&'static str, fn(&mut Plan));

/// Each changes a valid chain, which may or may not make it invalid.
pub const FEATURES: &[Feature] = &[
    ("DNS constraints", |plan| plan.constrain(&[DNS], 1)),
    ("directory constraints", |plan| plan.constrain(&[DIRECTORY], 1)),
    ("IP constraints", |plan| plan.constrain(&[IP], 1)),
    ("email constraints", |plan| plan.constrain(&[EMAIL], 1)),
    ("URI constraints", |plan| plan.constrain(&[URI], 1)),
    ("mixed constraints", |plan| plan.constrain(&[DNS, DIRECTORY, IP, EMAIL, URI, OTHER], 1)),
    ("nested constraints", Plan::nest_constraints),
    ("constrained subject", Plan::constrain_subject),
    ("trusted CA", Plan::change_root),
    ("keyUsage", |plan| plan.change_any(|r, it| it.key_usage(r.pick(&KEY_USAGES)).critical(r.one_in(2)))),
    ("extendedKeyUsage", |plan| {
        plan.change_any(|r, it| it.purposes(&r.some(&PURPOSES, 2)).critical(r.one_in(3)))
    }),
    ("nsCertType", |plan| plan.change_any(|r, it| it.netscape_type(r.next() as u8))),
    ("basicConstraints", |plan| {
        plan.change_any(|r, it| it.basic_constraints(r.one_in(2), None).critical(r.one_in(2)))
    }),
    ("path length", Plan::limit_path_length),
    ("policies", Plan::add_policies),
    ("critical extension", Plan::add_extension),
    ("validity", |plan| {
        plan.change_any(|r, it| Draft { years: r.pick(&[EXPIRED, FUTURE, (2019, 2097)]), ..it })
    }),
    ("algorithms", Plan::change_algorithm),
    ("v1", |plan| plan.change_any(|_, it| Draft { is_v1: true, ..it })),
    ("key identifiers", Plan::add_key_ids),
    ("self-issued", Plan::roll_key),
    ("name comparison", Plan::respell_issuer),
    ("host name", Plan::name_host),
    ("corruption", |plan| plan.corruptions += 1),
    ("cross-signed", |plan| plan.steps.push(Plan::cross_sign)),
    ("extra certificates", |plan| plan.steps.push(Plan::add_extra)),
    ("order", |plan| plan.steps.push(Plan::reorder)),
    ("truststore", |plan| plan.steps.push(Plan::change_truststore)),
];

/// Constraints of one form, and names to check against them.
type Form = (&'static [&'static str], &'static [&'static str]);

#[rustfmt::skip]
const DNS: Form = (
    &["DNS:example", "DNS:team.example", "DNS:TEAM.example", "DNS:a.team.example", "DNS:prod.example", "DNS:test"],
    &["DNS:team.example", "DNS:a.Team.example", "DNS:b.a.team.example", "DNS:myteam.example", "DNS:prod.example",
      "DNS:*.prod.example", "DNS:a.test", "DNS:a_b.team.example", "DNS:team.example."],
);
#[rustfmt::skip]
const DIRECTORY: Form = (
    &["dir:O=Acme", "dir:O=printable~ACME", "dir:O=Acme/OU=Team", "dir:O=Other", "dir:"],
    &["dir:O=Acme/CN=a", "dir:O=acme/OU=team/CN=a", "dir:O=Other", "dir:CN=a/O=Acme"],
);
#[rustfmt::skip]
const IP: Form = (
    &["IP:10.0.0.0/255.0.0.0", "IP:10.1.0.0/255.255.0.0", "IP:0.0.0.0/128.0.0.0",
      "IP:192.168.0.0/255.255.0.0", "IP:fd00::/ff00::"],
    &["IP:10.1.2.3", "IP:10.2.0.1", "IP:192.168.0.1", "IP:fd00::1", "IP:fe80::1"],
);
#[rustfmt::skip]
const EMAIL: Form = (
    &["email:team.example", "email:.team.example", "email:.example", "email:a@team.example", "email:prod.example"],
    &["email:a@team.example", "email:a@TEAM.example", "email:ba@team.example", "email:a@x.team.example",
      "email:a@prod.example", "email:a@myteam.example"],
);
#[rustfmt::skip]
const URI: Form = (
    &["URI:team.example", "URI:.team.example", "URI:.example", "URI:prod.example"],
    &["URI:spiffe://team.example/a", "URI:https://a.TEAM.example:1/?q#f", "URI:spiffe://prod.example"],
);
const OTHER: Form = (&["other:a"], &["other:a", "other:b"]);

#[rustfmt::skip]
const SUBJECTS: [&str; 17] = [
    "O=Acme/CN=a.team.example", "O=Acme/OU=Team/CN=prod.example", "O=Other/CN=app", "O=Acme/CN=An App",
    "O=Acme/CN=a_b.prod.example", "CN=bmp~prod.example", "CN=t61~prod.example", "CN=universal~prod.example",
    "CN=prod.example/CN=team.example", "CN=team.example/CN=prod.example", "CN=team.example+CN=prod.example",
    "CN=prod.example.", "CN=1a.prod.example", "CN=1234",
    "O=Acme/E=ia5~a@team.example", "CN=A b/E=ia5~a@prod.example", "O= acme /OU=TEAM",
];
const KEY_USAGES: [u8; 8] = [0x80, 0xa0, 0x20, 0x08, 0x06, 0x86, 0x82, 0x40];
const PURPOSES: [&str; 6] = [
    SERVER_AUTH,
    CLIENT_AUTH,
    "2.5.29.37.0",
    "1.3.6.1.5.5.7.3.4",
    "1.3.6.1.4.1.311.10.3.3",
    "2.16.840.1.113730.4.1",
];
const POLICIES: [&str; 4] = ["1.2.1", "1.2.2", "1.2.1", ANY_POLICY];

/// SplitMix64.
struct Random(u64);

impl Random {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ self.0 >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ mixed >> 31
    }

    fn below(&mut self, bound: usize) -> usize {
        (self.next() % bound as u64) as usize
    }

    fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }

    fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())]
    }

    /// From one to `most` items.
    fn some<T: Copy>(&mut self, items: &[T], most: usize) -> Vec<T> {
        (0..=self.below(most)).map(|_| self.pick(items)).collect()
    }

    fn small(&mut self) -> Option<u8> {
        self.pick(&[None, Some(0), Some(0), Some(1), Some(2)])
    }
}

pub struct Plan {
    random: Random,
    /// The root first. Each issues the next.
    drafts: Vec<Draft>,
    host: Option<&'static str>,
    corruptions: usize,
    /// Changes after the certificates are signed.
    steps: Vec<fn(&mut Plan, &mut Case)>,
}

/// A case, and its features. Every other seed has only one, so that its effect on the result can be counted.
pub fn generate(seed: u64) -> (Case, Vec<&'static str>) {
    let mut random = Random(seed);
    let mut features = vec![FEATURES[(seed / 2) as usize % FEATURES.len()]];
    if seed % 2 == 1 {
        features.extend(random.some(FEATURES, 3));
    }
    let depth = if random.one_in(30) { 5 + random.below(2) } else { random.pick(&[0, 1, 1, 1, 2, 2, 3]) };
    let mut drafts = vec![ca("CN=root")];
    drafts.extend((0..depth).map(|level| ca(&format!("O=Acme/OU=Team/CN=CA {level}"))));
    drafts.push(leaf("O=Acme/OU=Team/CN=An App"));
    let mut plan = Plan { random, drafts, host: None, corruptions: 0, steps: Vec::new() };
    features.iter().for_each(|(_, apply)| apply(&mut plan));
    plan.drafts.iter_mut().zip(1..).for_each(|(draft, serial)| draft.serial = serial);
    // A truststore with a corrupt certificate does not load.
    for _ in 0..plan.corruptions {
        let at = 1 + plan.random.below(plan.drafts.len() - 1);
        plan.drafts[at].corruption = Some((plan.random.below(1 << 16), 1 << plan.random.below(8)));
    }
    let is_server = plan.host.is_some() || plan.random.one_in(2);
    let role = if is_server { Role::Server } else { Role::Client };
    let mut case = Case { role, host: plan.host, ..Case::new(&plan.drafts) };
    for step in plan.steps.clone() {
        step(&mut plan, &mut case);
    }
    case.chain.truncate(10);
    (case, features.iter().map(|(name, _)| *name).collect())
}

impl Plan {
    fn change(&mut self, at: usize, change: impl FnOnce(&mut Random, Draft) -> Draft) {
        self.drafts[at] = change(&mut self.random, self.drafts[at].clone());
    }

    fn change_leaf(&mut self, change: impl FnOnce(&mut Random, Draft) -> Draft) {
        self.change(self.drafts.len() - 1, change);
    }

    fn change_any(&mut self, change: impl FnOnce(&mut Random, Draft) -> Draft) {
        let at =
            if self.random.one_in(3) { self.drafts.len() - 1 } else { self.random.below(self.drafts.len()) };
        self.change(at, change);
    }

    /// Makes sure that there are `count` intermediate CAs, and returns the position of the first of so many.
    fn intermediates(&mut self, count: usize) -> usize {
        while self.drafts.len() < count + 2 {
            self.drafts.insert(1, ca(&format!("O=Acme/OU=Team/CN=Added {}", self.drafts.len())));
        }
        1 + self.random.below(self.drafts.len() - 1 - count)
    }

    fn constrain(&mut self, forms: &[Form], cas: usize) {
        let bases: Vec<_> = forms.iter().flat_map(|form| form.0).copied().collect();
        let names: Vec<_> = forms.iter().flat_map(|form| form.1).copied().collect();
        let first = self.intermediates(cas);
        for at in first..first + cas {
            self.change(at, |random, ca| {
                let (permitted, excluded) = (random.some(&bases, 3), random.some(&bases, 2));
                let ca = match random.below(5) {
                    0 => ca.constraints(&[], &excluded),
                    1 => ca.constraints(&permitted, &excluded),
                    _ => ca.constraints(&permitted, &[]),
                };
                ca.critical(!random.one_in(4))
            });
        }
        let named = if self.random.one_in(8) { first + 1 } else { self.drafts.len() - 1 };
        self.change(named, |random, it| it.names(&random.some(&names, 2)).critical(random.one_in(6)));
    }

    fn nest_constraints(&mut self) {
        let (forms, cas) =
            (self.random.some(&[DNS, DNS, DIRECTORY, IP, EMAIL, URI], 2), 2 + self.random.below(2));
        self.constrain(&forms, cas);
    }

    fn constrain_subject(&mut self) {
        let forms = self.random.some(&[DNS, DNS, DIRECTORY, IP, EMAIL], 2);
        self.constrain(&forms, 1);
        self.change_leaf(|random, mut leaf| {
            if !random.one_in(3) {
                leaf.extensions.retain(|(id, ..)| id != "2.5.29.17");
            }
            Draft { subject: random.pick(&SUBJECTS).to_owned(), is_v1: random.one_in(4), ..leaf }
        });
    }

    fn change_root(&mut self) {
        self.change(0, |random, root| match random.below(8) {
            0 => root.constraints(&["dir:O=Other"], &["DNS:example"]),
            1 => root.basic_constraints(true, Some(0)),
            2 => root.policy_constraints(Some(0), None),
            3 => root.with("1.2.3.4", true, vec![5, 0]),
            4 => Draft { years: EXPIRED, is_v1: random.one_in(2), ..root },
            5 => root.key_usage(0x80),
            6 => root.basic_constraints(false, None),
            _ => Draft { extensions: Vec::new(), ..root },
        });
    }

    fn limit_path_length(&mut self) {
        let at = self.intermediates(2);
        self.change(at, |random, ca| ca.basic_constraints(true, random.small()));
    }

    fn add_policies(&mut self) {
        self.intermediates(1);
        for at in 1..self.drafts.len() {
            let is_ca = at + 1 < self.drafts.len();
            self.change(at, |random, mut it| {
                if !random.one_in(8) {
                    let mut policies = random.some(&POLICIES, 2);
                    policies.dedup();
                    it = it.policies(&policies, random.one_in(8)).critical(random.one_in(2));
                }
                let limits = (random.small(), random.small());
                if random.one_in(2) && limits != (None, None) {
                    it = it.policy_constraints(limits.0, limits.1);
                }
                if random.one_in(3) && is_ca {
                    let policies = &POLICIES[..if random.one_in(8) { 4 } else { 2 }];
                    let pairs: Vec<_> =
                        (0..2).map(|_| (random.pick(policies), random.pick(policies))).collect();
                    it = it.policy_mappings(&pairs[random.below(2)..]);
                }
                if random.one_in(3) { it.inhibit_any_policy(random.below(3) as u8) } else { it }
            });
        }
    }

    fn add_extension(&mut self) {
        self.change_any(|random, it| it.with("1.3.6.1.4.1.99999.1", !random.one_in(3), vec![5, 0]));
    }

    /// The slow keys are rare.
    fn change_algorithm(&mut self) {
        let at = self.random.below(self.drafts.len() - 1);
        let number = at as u8;
        let keys =
            [Key::P256(number), Key::P256(number), Key::Rsa, Key::Rsa, Key::P384(number), Key::P521(number)];
        self.drafts[at].key = self.random.pick(&keys);
        self.drafts[at + 1].hash_bits = self.random.pick(&[160, 256, 384, 512, 512]);
        if self.random.one_in(4) {
            self.steps.push(|plan, case| {
                let at = plan.random.below(case.chain.len());
                *case.chain[at].last_mut().unwrap() ^= 1;
            });
        }
    }

    fn add_key_ids(&mut self) {
        for at in 0..self.drafts.len() {
            self.change(at, |random, it| {
                let issuer = if random.one_in(4) { 99 } else { (at as u8).saturating_sub(1) };
                let it = it.issuer_id(issuer, random.pick(&[None, None, Some(1), Some(2)]));
                if random.one_in(5) { it } else { it.key_id(at as u8) }
            });
        }
    }

    /// A CA certifies its new key with its old one.
    fn roll_key(&mut self) {
        let at = self.random.below(self.drafts.len() - 1);
        for _ in 0..=self.random.below(2) {
            let new = Draft { key: Key::P256(100 + self.drafts.len() as u8), ..ca(&self.drafts[at].subject) };
            self.drafts.insert(at + 1, if self.random.one_in(5) { new.key_usage(0x80) } else { new });
        }
        for at in 0..self.drafts.len() as u8 {
            self.change(at.into(), |_, it| it.key_id(at).issuer_id(at.saturating_sub(1), None));
        }
        if self.random.one_in(2) {
            self.change(at, |random, ca| ca.basic_constraints(true, random.small()));
        }
    }

    fn respell_issuer(&mut self) {
        #[rustfmt::skip]
        const SPELLINGS: [&[&str]; 3] = [
            &["CN=Big CA", "CN=printable~BIG ca", "CN= Big  CA ", "CN=BigCA"],
            &["O=a+CN=b", "CN=B+O=A", "O=a/CN=b"],
            &["CN=Straße é", "CN=STRAßE é", "CN=Strase e"],
        ];
        let (at, spellings) = (self.random.below(self.drafts.len() - 1), self.random.pick(&SPELLINGS));
        self.drafts[at].subject = self.random.pick(spellings).to_owned();
        self.drafts[at + 1].issuer = Some(self.random.pick(spellings).to_owned());
    }

    fn name_host(&mut self) {
        const HOSTS: [&str; 6] =
            ["a.team.example", "A.team.example", "ab.team.example", "kafka.0", "10.1.2.3", "fd00::1"];
        #[rustfmt::skip]
        const NAMES: [&str; 8] = [
            "DNS:a.TEAM.example", "DNS:*.team.example", "DNS:a*.team.example", "DNS:*b.team.example", "DNS:kafka.0",
            "DNS:10.1.2.3", "IP:10.1.2.3", "IP:fd00::1",
        ];
        self.host = Some(self.random.pick(&HOSTS));
        self.change_leaf(|random, leaf| {
            let subject = format!("O=Acme/CN={}", random.pick(&HOSTS));
            let leaf = Draft { subject, ..leaf };
            if random.one_in(4) { leaf } else { leaf.names(&random.some(&NAMES, 3)) }
        });
    }

    /// Another root certifies a CA of the chain too.
    fn cross_sign(&mut self, case: &mut Case) {
        let (other, at) = (ca("CN=other root"), self.random.below(self.drafts.len() - 1));
        let years = self.random.pick(&[VALID, VALID, EXPIRED]);
        let cross = Draft { years, issuer: None, serial: 100, ..self.drafts[at].clone() }.signed_by(&other);
        case.chain.insert(1 + self.random.below(case.chain.len()), cross);
        match self.random.below(3) {
            0 => case.truststore = vec![other.signed_by(&other)],
            1 => case.truststore.push(other.signed_by(&other)),
            _ => {}
        }
    }

    fn add_extra(&mut self, case: &mut Case) {
        let at = self.random.below(self.drafts.len() - 1);
        let (copied, issuer) = (self.drafts[at].clone(), &self.drafts[at.saturating_sub(1)]);
        let extra = match self.random.below(5) {
            0 => case.truststore[0].clone(),
            1 => ca("CN=unrelated").signed_by(&ca("CN=unknown")),
            2 => Draft { years: EXPIRED, ..copied }.signed_by(issuer),
            3 => Draft { key: Key::Ed25519(1), serial: 103, ..copied }.signed_by(issuer),
            _ => case.chain[self.random.below(case.chain.len())].clone(),
        };
        let at =
            if self.random.one_in(2) { case.chain.len() } else { 1 + self.random.below(case.chain.len()) };
        case.chain.insert(at, extra);
    }

    fn reorder(&mut self, case: &mut Case) {
        if self.random.one_in(2) {
            case.chain.push(case.truststore[0].clone());
        }
        for at in 1..case.chain.len() {
            case.chain.swap(at, 1 + self.random.below(at));
        }
        if case.chain.len() > 1 && self.random.one_in(4) {
            case.chain.pop();
        }
    }

    fn change_truststore(&mut self, case: &mut Case) {
        let root = &self.drafts[0];
        let added = match self.random.below(4) {
            0 => Draft { key: Key::Ed25519(2), serial: 102, ..root.clone() }.signed_by(root),
            1 => Draft { serial: 101, ..root.clone() }.signed_by(root),
            _ => case.chain[self.random.below(case.chain.len())].clone(),
        };
        // Neither Java nor a node loads a truststore with a certificate that it cannot parse.
        if crate::certificate::Certificate::parse(&added).is_none() || self.corruptions > 0 {
            return;
        }
        if self.random.one_in(2) {
            case.truststore.clear();
        }
        case.truststore.push(added);
    }
}
