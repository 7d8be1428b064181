//! Dates, times and timestamps as RFC 3339 text, for the years 0 to 9999. `digits` is the number of decimal
//! places of a second that the underlying number counts.

use time::{Date, Month};

const JULIAN_DAY_OF_EPOCH: i64 = 2_440_588;
const SECONDS_PER_DAY: i64 = 86_400;

pub(super) fn format_date(days: i64) -> Option<String> {
    let date = Date::from_julian_day(days.checked_add(JULIAN_DAY_OF_EPOCH)?.try_into().ok()?).ok()?;
    let (year, month, day) = date.to_calendar_date();
    (0..=9999).contains(&year).then(|| format!("{year:04}-{:02}-{day:02}", u8::from(month)))
}

pub(super) fn format_time(value: i64, digits: u32) -> Option<String> {
    let (seconds, fraction) = (value / 10i64.pow(digits), value % 10i64.pow(digits));
    let (hour, minute, second, width) = (seconds / 3600, seconds / 60 % 60, seconds % 60, digits as usize);
    (value >= 0 && hour < 24).then(|| format!("{hour:02}:{minute:02}:{second:02}.{fraction:0width$}"))
}

pub(super) fn format_timestamp(value: i64, digits: u32, is_local: bool) -> Option<String> {
    let per_day = SECONDS_PER_DAY * 10i64.pow(digits);
    let (date, time) =
        (format_date(value.div_euclid(per_day))?, format_time(value.rem_euclid(per_day), digits)?);
    Some(format!("{date}T{time}{}", if is_local { "" } else { "Z" }))
}

pub(super) fn parse_date(text: &str) -> Option<i64> {
    let (year, rest) = text.split_once('-')?;
    let (month, day) = rest.split_once('-')?;
    let month = Month::try_from(number(month, 2, 12)? as u8).ok()?;
    let date =
        Date::from_calendar_date(number(year, 4, 9999)? as i32, month, number(day, 2, 31)? as u8).ok()?;
    Some(i64::from(date.to_julian_day()) - JULIAN_DAY_OF_EPOCH)
}

/// Seconds and their fraction are optional. A fraction that would have to be rounded is rejected.
pub(super) fn parse_time(text: &str, digits: u32) -> Option<i64> {
    let (hour, rest) = text.split_once(':')?;
    let (minute, rest) = rest.split_once(':').unwrap_or((rest, "00"));
    let (second, fraction) = rest.split_once('.').unwrap_or((rest, ""));
    let seconds = number(hour, 2, 23)? * 3600 + number(minute, 2, 59)? * 60 + number(second, 2, 59)?;
    let fraction = fraction.trim_end_matches('0');
    let zeros = digits.checked_sub(fraction.len().try_into().ok()?)?;
    let fraction = number(fraction, fraction.len(), i64::MAX)? * 10i64.pow(zeros);
    Some(seconds * 10i64.pow(digits) + fraction)
}

/// A local timestamp has no zone, and any other timestamp must have one.
pub(super) fn parse_timestamp(text: &str, digits: u32, is_local: bool) -> Option<i64> {
    let (date, rest) = text.split_once(['T', 't', ' '])?;
    let (time, zone) = rest.split_at(rest.find(['Z', 'z', '+', '-']).unwrap_or(rest.len()));
    if zone.is_empty() != is_local {
        return None;
    }
    let seconds = parse_date(date)? * SECONDS_PER_DAY - parse_offset(zone)?;
    (i128::from(seconds) * 10i128.pow(digits) + i128::from(parse_time(time, digits)?)).try_into().ok()
}

/// The seconds by which a zone is ahead of UTC.
fn parse_offset(zone: &str) -> Option<i64> {
    let (sign, offset) = match zone.split_at_checked(1) {
        None | Some(("Z" | "z", "")) => return Some(0),
        Some(("+", offset)) => (1, offset),
        Some(("-", offset)) => (-1, offset),
        Some(_) => return None,
    };
    let (hours, rest) = offset.split_at_checked(2)?;
    let minutes = if rest.is_empty() { 0 } else { number(rest.strip_prefix(':').unwrap_or(rest), 2, 59)? };
    Some(sign * (number(hours, 2, 23)? * 3600 + minutes * 60))
}

fn number(text: &str, width: usize, max: i64) -> Option<i64> {
    let append = |value: i64, byte: u8| byte.is_ascii_digit().then(|| value * 10 + i64::from(byte - b'0'));
    (text.len() == width).then(|| text.bytes().try_fold(0, append))?.filter(|&value| value <= max)
}
