//! Numbers and durations as Java reads and prints them, which is how Kafka's `ConfigDef` treats config
//! values.

/// The zero of each script's decimal digits in Unicode's basic plane. Java accepts all of them in integers.
const ZEROS: &[u32] = &[
    0x30, 0x660, 0x6f0, 0x7c0, 0x966, 0x9e6, 0xa66, 0xae6, 0xb66, 0xbe6, 0xc66, 0xce6, 0xd66, 0xde6, 0xe50,
    0xed0, 0xf20, 0x1040, 0x1090, 0x17e0, 0x1810, 0x1946, 0x19d0, 0x1a80, 0x1a90, 0x1b50, 0x1bb0, 0x1c40,
    0x1c50, 0xa620, 0xa8d0, 0xa900, 0xa9d0, 0xa9f0, 0xaa50, 0xabf0, 0xff10,
];

/// Parses an integer like `Long.parseLong`: an optional sign, then decimal digits of any script.
pub(super) fn integer<N: std::str::FromStr>(text: &str) -> Option<N> {
    if text.is_ascii() {
        return text.parse().ok();
    }
    let ascii = |c: char| {
        let digit = |zero: &u32| char::from_digit(u32::from(c).checked_sub(*zero)?, 10);
        ZEROS.iter().find_map(digit).unwrap_or(c)
    };
    text.chars().map(ascii).collect::<String>().parse().ok()
}

/// Parses a number like `Double.parseDouble`, with its `f` and `d` suffixes and hexadecimal form. `NaN` is
/// rejected, because no config has a meaning for it.
pub(super) fn double(text: &str) -> Option<f64> {
    let (sign, unsigned) = split_sign(text);
    if unsigned == "Infinity" {
        return Some(f64::from(sign) * f64::INFINITY);
    }
    let number = unsigned.strip_suffix(['f', 'F', 'd', 'D']).unwrap_or(unsigned);
    let magnitude = match number.strip_prefix("0x").or_else(|| number.strip_prefix("0X")) {
        Some(digits) => hexadecimal(digits)?,
        None if number.starts_with(|c: char| c.is_ascii_digit() || c == '.') => number.parse().ok()?,
        None => return None,
    };
    Some(f64::from(sign) * magnitude).filter(|number| !number.is_nan())
}

fn split_sign(text: &str) -> (i8, &str) {
    match text.strip_prefix('-') {
        Some(rest) => (-1, rest),
        None => (1, text.strip_prefix('+').unwrap_or(text)),
    }
}

/// Parses `1.8p-1`: hexadecimal digits and a binary exponent.
fn hexadecimal(text: &str) -> Option<f64> {
    let (digits, exponent) = text.split_once(['p', 'P'])?;
    let (whole, fraction) = digits.split_once('.').unwrap_or((digits, ""));
    if whole.is_empty() && fraction.is_empty() {
        return None;
    }
    let push = |sum: f64, c: char| Some(sum * 16.0 + f64::from(c.to_digit(16)?));
    let mantissa = whole.chars().chain(fraction.chars()).try_fold(0.0, push)?;
    let shift = i32::try_from(fraction.len()).ok()?.checked_mul(4)?;
    Some(mantissa * 2f64.powi(exponent.parse::<i32>().ok()?.saturating_sub(shift)))
}

/// Prints a number like `Double.toString`: `1.0`, `0.001`, `1.0E-4`, `1.0E7`.
pub(super) fn double_text(number: f64) -> String {
    if number.is_infinite() {
        return if number < 0.0 { "-Infinity" } else { "Infinity" }.to_owned();
    }
    let with_point = |digits: &str| format!("{digits}{}", if digits.contains('.') { "" } else { ".0" });
    if number == 0.0 || (1e-3..1e7).contains(&number.abs()) {
        return with_point(&number.to_string());
    }
    let scientific = format!("{number:e}");
    let (digits, exponent) = scientific.split_once('e').expect("scientific notation has an exponent");
    format!("{}E{exponent}", with_point(digits))
}

/// Whether `Duration.parse` accepts `text` (`PnDTnHnMn.nS`, each number with an optional sign) and the result
/// is not negative.
pub(super) fn is_non_negative_duration(text: &str) -> bool {
    duration_nanos(&text.to_ascii_uppercase()).is_some_and(|nanos| nanos >= 0)
}

pub(super) fn duration_nanos(text: &str) -> Option<i128> {
    const SECOND: i128 = 1_000_000_000;
    let (sign, text) = split_sign(text);
    let text = text.strip_prefix('P').filter(|rest| !rest.is_empty() && !rest.ends_with('T'))?;
    let (date, time) = text.split_once('T').unwrap_or((text, ""));
    let mut total = 0;
    for (mut rest, units) in [(date, &[('D', 86_400)][..]), (time, &[('H', 3_600), ('M', 60), ('S', 1)])] {
        for (unit, seconds) in units {
            let Some((number, after)) = rest.split_once(*unit) else { continue };
            let split = number.split_once(['.', ',']).filter(|_| *unit == 'S');
            let (whole, fraction) = split.unwrap_or((number, ""));
            if !fraction.bytes().all(|byte| byte.is_ascii_digit()) {
                return None;
            }
            let nanos: i128 = format!("{fraction:0<9}")[..9].parse().ok()?;
            total += i128::from(whole.parse::<i64>().ok()?) * seconds * SECOND;
            total += i128::from(split_sign(whole).0) * nanos;
            rest = after;
        }
        if !rest.is_empty() {
            return None;
        }
    }
    Some(i128::from(sign) * total)
}

#[cfg(test)]
#[path = "java_test.rs"]
mod tests;
