//! The character classes of RE2: in brackets, Perl's, POSIX's and Unicode's.

use super::{Parsed, Parser, Subject};

const CODE_MAX: u32 = char::MAX as u32;
const WORD: &str = "09AZ__az";

/// The POSIX classes. Here and below, each pair of characters is a range.
const POSIX: [(&str, &str); 14] = [
    ("alnum", "09AZaz"),
    ("alpha", "AZaz"),
    ("ascii", "\0\x7f"),
    ("blank", "\t\t  "),
    ("cntrl", "\0\x1f\x7f\x7f"),
    ("digit", "09"),
    ("graph", "!~"),
    ("lower", "az"),
    ("print", " ~"),
    ("punct", "!/:@[`{~"),
    ("space", "\t\r  "),
    ("upper", "AZ"),
    ("word", WORD),
    ("xdigit", "09AFaf"),
];

/// The Unicode classes that contain characters of topic names, reduced to those characters.
const UNICODE: [(&str, &str); 12] = [
    ("Any", "-.09AZ__az"),
    ("Common", "-.09__"),
    ("Latin", "AZaz"),
    ("L", "AZaz"),
    ("Ll", "az"),
    ("Lu", "AZ"),
    ("N", "09"),
    ("Nd", "09"),
    ("P", "-.__"),
    ("Pc", "__"),
    ("Pd", "--"),
    ("Po", ".."),
];

/// The other categories and scripts that RE2/J 1.8 knows.
const OTHER_UNICODE: &str = "C Cc Cf Co Cs Lm Lo Lt M Mc Me Mn Nl No Pe Pf Pi Ps S Sc Sk Sm So Z Zl Zp Zs \
    Arabic Armenian Avestan Balinese Bamum Batak Bengali Bopomofo Brahmi Braille Buginese Buhid \
    Canadian_Aboriginal Carian Cham Cherokee Coptic Cuneiform Cypriot Cyrillic Deseret Devanagari \
    Egyptian_Hieroglyphs Ethiopic Georgian Glagolitic Gothic Greek Gujarati Gurmukhi Han Hangul Hanunoo \
    Hebrew Hiragana Imperial_Aramaic Inherited Inscriptional_Pahlavi Inscriptional_Parthian Javanese Kaithi \
    Kannada Katakana Kayah_Li Kharoshthi Khmer Lao Lepcha Limbu Linear_B Lisu Lycian Lydian Malayalam \
    Mandaic Meetei_Mayek Mongolian Myanmar New_Tai_Lue Nko Ogham Ol_Chiki Old_Italic Old_Persian \
    Old_South_Arabian Old_Turkic Oriya Osmanya Phags_Pa Phoenician Rejang Runic Samaritan Saurashtra Shavian \
    Sinhala Sundanese Syloti_Nagri Syriac Tagalog Tagbanwa Tai_Le Tai_Tham Tai_Viet Tamil Telugu Thaana Thai \
    Tibetan Tifinagh Ugaritic Unknown Vai Yi";

/// Inclusive ranges of code points, in any order. They may overlap.
#[derive(Default)]
pub(super) struct CharSet(Vec<(u32, u32)>);

impl CharSet {
    pub(super) fn range(first: u32, last: u32) -> CharSet {
        CharSet(vec![(first, last)])
    }

    fn of_pairs(pairs: &str) -> CharSet {
        CharSet(pairs.as_bytes().chunks(2).map(|pair| (pair[0].into(), pair[1].into())).collect())
    }

    /// Adds the other case of each ASCII letter.
    pub(super) fn folded_if(mut self, applies: bool) -> CharSet {
        for (first, last) in if applies { self.0.clone() } else { Vec::new() } {
            for (from, to) in [(b'a', b'A'), (b'A', b'a')].map(|(from, to)| (u32::from(from), u32::from(to)))
            {
                let (first, last) = (first.max(from), last.min(from + 25));
                self.0.extend((first <= last).then(|| (first - from + to, last - from + to)));
            }
        }
        self
    }

    /// The complement, whose ranges are sorted and do not overlap.
    fn negated_if(mut self, applies: bool) -> CharSet {
        if !applies {
            return self;
        }
        self.0.sort_unstable();
        let (mut gaps, mut next) = (Vec::new(), 0);
        for (first, last) in self.0.into_iter().chain([(CODE_MAX + 1, CODE_MAX + 1)]) {
            gaps.extend((next < first).then(|| (next, first - 1)));
            next = next.max(last + 1);
        }
        CharSet(gaps)
    }

    /// An operand in regex-lite's syntax that matches one character of the set.
    pub(super) fn into_regex(self) -> String {
        // No string contains a surrogate, and regex-lite cannot name one.
        let mut excluded = self.negated_if(true);
        excluded.0.push((0xd800, 0xdfff));
        let name = |code: u32| match char::from_u32(code).filter(char::is_ascii_alphanumeric) {
            Some(plain) => plain.to_string(),
            None => format!(r"\x{{{code:x}}}"),
        };
        match excluded.negated_if(true).0[..] {
            [] => r"(?:\b\B)".to_owned(),
            [(first, last)] if first == last => name(first),
            ref ranges => {
                let ranges = ranges.iter().map(|(first, last)| format!("{}-{}", name(*first), name(*last)));
                format!("[{}]", String::from_iter(ranges))
            }
        }
    }
}

impl Parser<'_> {
    /// Reads what follows an opening bracket. Classes do not nest and have no operators, and a hyphen is a
    /// literal unless it is between two characters.
    pub(super) fn class(&mut self) -> Parsed<CharSet> {
        let (is_negated, mut set) = (self.skip("^"), CharSet::default());
        // The first character may be a closing bracket.
        loop {
            set.0.extend(self.class_item()?.0);
            if self.skip("]") {
                return Ok(set.negated_if(is_negated));
            }
        }
    }

    fn class_item(&mut self) -> Parsed<CharSet> {
        if self.rest.len() > self.posix_tail_bytes && self.skip("[:") {
            let is_negated = self.skip("^");
            let (name, rest) = self.rest.split_once(":]").unwrap_or_default();
            let (_, pairs) = POSIX.iter().find(|it| it.0 == name).ok_or("unknown POSIX class")?;
            self.rest = rest;
            return Ok(CharSet::of_pairs(pairs).folded_if(self.flags.ignores_case).negated_if(is_negated));
        }
        if let Some(set) = self.class_escape()? {
            return Ok(set);
        }
        let first = self.class_character()?;
        let last =
            if !self.rest.starts_with("-]") && self.skip("-") { self.class_character()? } else { first };
        if last < first {
            return Err("a range of characters ends before its start");
        }
        Ok(CharSet::range(first, last).folded_if(self.flags.ignores_case))
    }

    fn class_character(&mut self) -> Parsed<u32> {
        if self.skip("\\") { self.escape() } else { self.next().map(u32::from) }
    }

    /// Reads a Perl class such as `\d`, or a Unicode class such as `\p{L}`, if the rest starts with one.
    pub(super) fn class_escape(&mut self) -> Parsed<Option<CharSet>> {
        let [b'\\', letter, ..] = *self.rest.as_bytes() else { return Ok(None) };
        let pairs = match letter.to_ascii_lowercase() {
            b'd' => Some("09"),
            b's' => Some("\t\n\x0c\r  "),
            b'w' => Some(WORD),
            b'p' => None,
            _ => return Ok(None),
        };
        self.rest = &self.rest[2..];
        let set = pairs.map_or_else(|| self.unicode_class(), |pairs| Ok(CharSet::of_pairs(pairs)))?;
        Ok(Some(set.negated_if(letter.is_ascii_uppercase())))
    }

    /// Reads what follows `\p`.
    fn unicode_class(&mut self) -> Parsed<CharSet> {
        const UNKNOWN: &str = "unknown Unicode class";
        if self.subject != Subject::TopicName {
            return Err("Unicode classes are not supported");
        }
        let is_negated = self.skip("{^");
        let has_braces = is_negated || self.skip("{");
        let split = if has_braces { self.rest.split_once('}') } else { self.rest.split_at_checked(1) };
        let (name, rest) = split.ok_or(UNKNOWN)?;
        self.rest = rest;
        let pairs = UNICODE.iter().find(|it| it.0 == name).map(|it| it.1);
        let pairs = pairs.or_else(|| OTHER_UNICODE.split(' ').any(|it| it == name).then_some(""));
        Ok(CharSet::of_pairs(pairs.ok_or(UNKNOWN)?).folded_if(self.flags.ignores_case).negated_if(is_negated))
    }
}
