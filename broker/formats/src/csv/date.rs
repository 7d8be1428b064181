//! Dates, times and timestamps as people write them, converted to ISO 8601. The schema then checks that the
//! day exists and that no digit of a second is lost.

use super::class::Class;
use super::text_mark::MONTHS;
use crate::error::{Cause, shorten};
use crate::import_options::{DateOrder, UtcOffset};
use schema::Temporal;

const WEEKDAYS: [&str; 7] = ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];
/// The years of a date without separators. No month is 18 to 21, so `20240131` has one reading.
const COMPACT_YEARS: std::ops::Range<u32> = 1800..2200;
/// A year of two digits is in the 20th century from this one on, as in POSIX.
const CENTURY_PIVOT: u32 = 69;

#[derive(Clone, Copy)]
enum Date {
    Known {
        year: u32,
        month: u32,
        day: u32,
    },
    /// A day and a month in either order, and then the year.
    YearLast {
        first: u32,
        second: u32,
        year: u32,
        is_dotted: bool,
    },
    /// Three numbers of up to two digits. The month's place is known if it has a name.
    ShortYear {
        parts: [u32; 3],
        named_month: Option<usize>,
    },
}

#[derive(Clone, Copy, Default)]
struct Time<'a> {
    hour: u32,
    minute: u32,
    second: u32,
    fraction: &'a str,
}

/// What a cell shows about the order of day and month.
pub(super) fn classify(text: &str) -> Class {
    if text.as_bytes().get(4) == Some(&b'-') && text.as_bytes()[..4].iter().all(u8::is_ascii_digit) {
        return Class::NONE;
    }
    match Scanner(text.trim_start_matches(['\'', ' '])).date() {
        Some((Date::YearLast { first, second, is_dotted, .. }, _)) => match (first, second) {
            (13..=31, 1..=12) => Class::DAY_FIRST,
            (1..=12, 13..=31) => Class::MONTH_FIRST,
            (1..=12, 1..=12) if first != second && is_dotted => Class::DOTTED_DATE,
            (1..=12, 1..=12) if first != second => Class::AMBIGUOUS_DATE,
            _ => Class::NONE,
        },
        _ => Class::NONE,
    }
}

/// Whether `text` has the form of a date, with or without a time.
pub(super) fn is_date(text: &str) -> bool {
    Scanner(text).timestamp().is_some()
}

/// Whether `digits` spell a date such as `20240131`, with a time if `kind` has one.
pub(crate) fn is_compact(digits: &str, kind: Temporal) -> bool {
    let (order, zone) = (Some(DateOrder::DayFirst), Some(UtcOffset(0)));
    digits.bytes().all(|byte| byte.is_ascii_digit())
        && kind != Temporal::Time
        && write_iso(digits, kind, Conventions { order, allows_short_years: false, zone }, &mut String::new())
            .is_ok()
}

/// `UTC`, `Z`, `+01:00`, `-0500` or `GMT+1`.
pub(crate) fn parse_zone(text: &str) -> Option<UtcOffset> {
    let mut scanner = Scanner(text);
    let name = scanner.word();
    let is_utc = ["Z", "UTC", "GMT"].iter().any(|utc| name.eq_ignore_ascii_case(utc));
    if scanner.0.is_empty() || !(is_utc || name.is_empty()) {
        return is_utc.then_some(UtcOffset(0));
    }
    let sign = if scanner.take(b"+-")? == b'-' { -1 } else { 1 };
    let (hours, minutes) = match scanner.number()? {
        (both, 4) => (both / 100, both % 100),
        (hours, 1..=2) if scanner.take(b":").is_some() => (hours, scanner.digits(2)?),
        (hours, 1..=2) => (hours, 0),
        _ => return None,
    };
    (scanner.0.is_empty() && hours < 24 && minutes < 60)
        .then(|| UtcOffset(sign * (hours * 60 + minutes) as i32))
}

/// What the options and the column's other cells say about a date.
#[derive(Clone, Copy)]
pub(super) struct Conventions {
    pub(super) order: Option<DateOrder>,
    /// Whether an option gave the order.
    pub(super) allows_short_years: bool,
    pub(super) zone: Option<UtcOffset>,
}

/// Appends `text` in the form that plain JSON has for `kind`.
pub(super) fn write_iso(
    text: &str,
    kind: Temporal,
    conventions: Conventions,
    out: &mut String,
) -> Result<(), Cause> {
    let invalid = || {
        Cause::wrong_type(
            text,
            match kind {
                Temporal::Date => "a date such as 2024-01-31",
                Temporal::Time => "a time such as 13:45:00",
                Temporal::Timestamp { is_local: true, .. } => "a local timestamp such as 2024-01-31 13:45:00",
                Temporal::Timestamp { .. } => "a timestamp such as 2024-01-31 13:45:00+01:00",
            },
        )
    };
    let mut scanner = Scanner(text);
    if kind == Temporal::Time {
        write_time(scanner.time(false).filter(|_| scanner.0.is_empty()).ok_or_else(invalid)?, out);
        return Ok(());
    }
    let (date, time, zone) = scanner.timestamp().ok_or_else(invalid)?;
    let (year, month, day) = resolve(date, conventions, text)?;
    if !(1..=12).contains(&month) || !(1..=31).contains(&day) {
        return Err(invalid());
    }
    write_pairs([("", year / 100), ("", year % 100), ("-", month), ("-", day)], out);
    let Temporal::Timestamp { is_local, .. } = kind else {
        let is_midnight =
            time.hour + time.minute + time.second == 0 && time.fraction.bytes().all(|it| it == b'0');
        return if is_midnight { Ok(()) } else { Err(invalid()) };
    };
    out.push('T');
    write_time(time, out);
    match (is_local, zone.or(conventions.zone)) {
        (true, _) if zone.is_some() => return Err(invalid()),
        (true, _) => {}
        (false, None) => return Err(Cause::MissingZone(shorten(text))),
        (false, Some(UtcOffset(0))) => out.push('Z'),
        (false, Some(UtcOffset(offset))) => {
            let minutes = offset.unsigned_abs();
            write_pairs([(if offset < 0 { "-" } else { "+" }, minutes / 60), (":", minutes % 60)], out);
        }
    }
    Ok(())
}

/// The year, the month and the day.
fn resolve(date: Date, conventions: Conventions, text: &str) -> Result<(u32, u32, u32), Cause> {
    let century = |year: u32| year + if year < CENTURY_PIVOT { 2000 } else { 1900 };
    Ok(match (date, conventions.order) {
        (Date::Known { year, month, day }, _) => (year, month, day),
        (Date::YearLast { first, second, year, .. }, Some(DateOrder::DayFirst)) => (year, second, first),
        (Date::YearLast { first, second, year, .. }, Some(DateOrder::MonthFirst)) => (year, first, second),
        (Date::YearLast { first, second, year, .. }, _) if first == second || first.max(second) > 12 => {
            (year, first.min(second), first.max(second))
        }
        (Date::YearLast { .. }, _) => return Err(Cause::AmbiguousDate(shorten(text))),
        (Date::ShortYear { parts: [a, b, c], named_month }, Some(order))
            if conventions.allows_short_years =>
        {
            match (named_month, order) {
                (Some(0), _) | (None, DateOrder::MonthFirst) => (century(c), a, b),
                (_, DateOrder::YearFirst) => (century(a), b, c),
                _ => (century(c), b, a),
            }
        }
        (Date::ShortYear { .. }, _) => return Err(Cause::ShortYear(shorten(text))),
    })
}

fn write_time(time: Time<'_>, out: &mut String) {
    write_pairs([("", time.hour), (":", time.minute), (":", time.second)], out);
    if !time.fraction.is_empty() {
        out.extend([".", time.fraction]);
    }
}

/// Appends numbers below 100 with two digits, each after its separator.
#[inline]
fn write_pairs<const N: usize>(pairs: [(&str, u32); N], out: &mut String) {
    for (separator, number) in pairs {
        out.push_str(separator);
        out.push(char::from(b'0' + (number / 10 % 10) as u8));
        out.push(char::from(b'0' + (number % 10) as u8));
    }
}

/// The index of the name that starts with `word`, from 1.
fn find_name(names: &[&str], word: &str) -> Option<u32> {
    let starts = |name: &&str| name.get(..word.len()).is_some_and(|start| start.eq_ignore_ascii_case(word));
    names.iter().position(starts).filter(|_| word.len() >= 3).map(|index| index as u32 + 1)
}

/// The text that is not parsed yet.
struct Scanner<'a>(&'a str);

impl<'a> Scanner<'a> {
    fn timestamp(&mut self) -> Option<(Date, Time<'a>, Option<UtcOffset>)> {
        let (date, is_compact) = self.date()?;
        if self.0.is_empty() {
            return Some((date, Time::default(), None));
        }
        if self.take(b"Tt").is_none()
            && self.run(|byte| matches!(byte, b' ' | b',')).is_empty()
            && !is_compact
        {
            return None;
        }
        let time = self.time(is_compact)?;
        let zone = self.0.trim_start();
        Some((date, time, if zone.is_empty() { None } else { Some(parse_zone(zone)?) }))
    }

    /// The date, and whether it has no separators.
    fn date(&mut self) -> Option<(Date, bool)> {
        let mut word = self.word();
        if !word.is_empty() && find_name(&WEEKDAYS, word).is_some() {
            self.separators();
            word = self.word();
        }
        let (first, named_month) = match word {
            "" if self.0.bytes().take_while(u8::is_ascii_digit).count() >= 8 => {
                return Some((self.compact_date()?, true));
            }
            "" => (self.number()?, None),
            _ => ((find_name(&MONTHS, word)?, 2), Some(0)),
        };
        let separator = self.separators();
        let (second, named_month) = match (self.word(), named_month) {
            ("", _) => (self.number().filter(|(_, digits)| *digits <= 2)?.0, named_month),
            (word, None) => (find_name(&MONTHS, word)?, Some(1)),
            _ => return None,
        };
        if self.separators() != separator && named_month.is_none() {
            return None;
        }
        let date = match (first, self.number()?, named_month) {
            ((year, 4), (day, 1..=2), _) => Date::Known { year, month: second, day },
            ((month, _), (year, 4), Some(0)) => Date::Known { year, month, day: second },
            ((day, 1..=2), (year, 4), Some(_)) => Date::Known { year, month: second, day },
            ((first, 1..=2), (year, 4), None) => {
                Date::YearLast { first, second, year, is_dotted: separator.starts_with('.') }
            }
            ((first, 1..=2), (third, 1..=2), _) => {
                Date::ShortYear { parts: [first, second, third], named_month }
            }
            _ => return None,
        };
        Some((date, false))
    }

    fn compact_date(&mut self) -> Option<Date> {
        match (self.digits(4)?, self.digits(4)?) {
            (pair, year) if COMPACT_YEARS.contains(&year) => {
                Some(Date::YearLast { first: pair / 100, second: pair % 100, year, is_dotted: false })
            }
            (year, pair) if COMPACT_YEARS.contains(&year) => {
                Some(Date::Known { year, month: pair / 100, day: pair % 100 })
            }
            _ => None,
        }
    }

    fn time(&mut self, may_be_compact: bool) -> Option<Time<'a>> {
        let (hour, minute, second) = match self.number()? {
            (all, 6) if may_be_compact => (all / 10_000, all / 100 % 100, Some(all % 100)),
            (all, 4) if may_be_compact => (all / 100, all % 100, None),
            (hour, 1..=2) => {
                let minute = self.take(b":").and_then(|_| self.digits(2))?;
                (hour, minute, if self.take(b":").is_some() { Some(self.digits(2)?) } else { None })
            }
            _ => return None,
        };
        let has_fraction = second.is_some() && self.take(b".,").is_some();
        let fraction = if has_fraction { self.run(|byte| byte.is_ascii_digit()) } else { "" };
        // Newer locale data puts a narrow space before AM and PM.
        let mut after = Scanner(self.0.trim_start());
        let half = ["AM", "PM"].iter().position({
            let word = after.word();
            move |half| word.eq_ignore_ascii_case(half)
        });
        let hour = match half {
            None => hour,
            Some(half) if (1..=12).contains(&hour) => {
                self.0 = after.0;
                hour % 12 + 12 * half as u32
            }
            Some(_) => return None,
        };
        let second = second.unwrap_or(0);
        (hour < 24 && minute < 60 && second < 60).then_some(Time { hour, minute, second, fraction })
    }

    /// A run of digits as its value and its length.
    #[inline]
    fn number(&mut self) -> Option<(u32, usize)> {
        let digits = self.run(|byte| byte.is_ascii_digit());
        let value = || digits.bytes().fold(0, |value, digit| value * 10 + u32::from(digit - b'0'));
        (1..=8).contains(&digits.len()).then(|| (value(), digits.len()))
    }

    #[inline]
    fn digits(&mut self, count: usize) -> Option<u32> {
        let (digits, rest) = self.0.split_at_checked(count)?;
        self.0 = rest;
        Scanner(digits).number().filter(|(_, length)| *length == count).map(|(value, _)| value)
    }

    #[inline]
    fn word(&mut self) -> &'a str {
        self.run(|byte| byte.is_ascii_alphabetic())
    }

    #[inline]
    fn separators(&mut self) -> &'a str {
        self.run(|byte| matches!(byte, b'-' | b'/' | b'.' | b',' | b' '))
    }

    #[inline]
    fn take(&mut self, any: &[u8]) -> Option<u8> {
        let byte = self.0.bytes().next().filter(|byte| any.contains(byte))?;
        self.0 = &self.0[1..];
        Some(byte)
    }

    /// The longest start whose bytes, which are ASCII, pass `test`.
    #[inline]
    fn run(&mut self, test: impl Fn(u8) -> bool) -> &'a str {
        let (run, rest) = self.0.split_at(self.0.bytes().take_while(|byte| test(*byte)).count());
        self.0 = rest;
        run
    }
}
