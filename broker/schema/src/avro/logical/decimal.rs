//! Decimals as text. The binary form is the unscaled number in big-endian two's complement.

use num_bigint::{BigInt, Sign};
use serde_json::Number;

use crate::error::shorten;
use crate::limits::MAX_AVRO_DECIMAL_DIGITS;

/// The longest binary form. Converting one to text takes quadratic time.
pub(super) const MAX_BYTES: usize = MAX_AVRO_DECIMAL_DIGITS / 2;

/// The most digits that every decimal number keeps when it is parsed as an `f64`.
const EXACT_DOUBLE_DIGITS: usize = 15;

/// The greatest precision that `size` bytes hold.
pub(super) fn digits_in(size: usize) -> usize {
    ((8 * size).saturating_sub(1) as f64 * std::f64::consts::LOG10_2) as usize
}

pub(super) fn format(bytes: &[u8], scale: usize) -> Result<String, String> {
    if bytes.len() > MAX_BYTES {
        return Err(format!("the decimal exceeds the limit of {MAX_BYTES} bytes"));
    }
    let unscaled = BigInt::from_signed_bytes_be(bytes);
    let mut text = format!("{:0>width$}", unscaled.magnitude().to_string(), width = scale + 1);
    if scale > 0 {
        text.insert(text.len() - scale, '.');
    }
    if unscaled.sign() == Sign::Minus {
        text.insert(0, '-');
    }
    Ok(text)
}

/// The text of a JSON number, unless the JSON parser may have rounded it.
pub(super) fn exact_text(number: &Number) -> Result<String, String> {
    let text = number.to_string();
    let digits: String = text.chars().take_while(|&c| c != 'e').filter(char::is_ascii_digit).collect();
    if number.is_f64() && digits.trim_matches('0').len() > EXACT_DOUBLE_DIGITS {
        return Err(format!(
            "a decimal with more than {EXACT_DOUBLE_DIGITS} digits must be written as a string"
        ));
    }
    Ok(text)
}

/// The unscaled number of a valid decimal that has no exponent and fits 64 bits.
pub(in crate::avro) fn parse_short(text: &str, precision: usize, scale: usize) -> Option<i64> {
    let unsigned = text.strip_prefix('-').unwrap_or(text);
    let (whole, fraction) = unsigned.split_once('.').unwrap_or((unsigned, ""));
    let append = |value: i64, byte: u8| {
        value.checked_mul(10)?.checked_add(byte.is_ascii_digit().then(|| i64::from(byte - b'0'))?)
    };
    let digits = whole.bytes().chain(fraction.bytes()).try_fold(0, append).filter(|_| !whole.is_empty())?;
    let unscaled = digits.checked_mul(10i64.checked_pow(scale.checked_sub(fraction.len())? as u32)?)?;
    let fits = 10i64.checked_pow(precision as u32).is_none_or(|limit| unscaled < limit);
    fits.then_some(if unsigned.len() < text.len() { -unscaled } else { unscaled })
}

/// The binary form, padded to `size` if there is one. A number that would have to be rounded is rejected.
pub(super) fn parse(
    text: &str,
    precision: usize,
    scale: usize,
    size: Option<usize>,
) -> Result<Vec<u8>, String> {
    let invalid = || format!("expected a decimal number, found {:?}", shorten(text));
    let unsigned = text.strip_prefix(['-', '+']).unwrap_or(text);
    let (mantissa, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
    let exponent: i32 = exponent.parse().map_err(|_| invalid())?;
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let digits = format!("{whole}{fraction}");
    if digits.is_empty() || !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return Err(invalid());
    }
    let significant = digits.trim_matches('0');
    let trailing_zeros = digits.len() - digits.trim_end_matches('0').len();
    let zeros = match significant {
        "" => 0,
        _ => (trailing_zeros + scale) as i64 + i64::from(exponent) - fraction.len() as i64,
    };
    let zeros = usize::try_from(zeros)
        .map_err(|_| format!("{} has more than {scale} decimal places", shorten(text)))?;
    if significant.len() + zeros > precision {
        return Err(format!("{} has more than {} digits before the point", shorten(text), precision - scale));
    }
    let sign = if text.starts_with('-') { "-" } else { "" };
    let unscaled: BigInt =
        format!("{sign}0{significant}{}", "0".repeat(zeros)).parse().map_err(|_| invalid())?;
    let bytes = unscaled.to_signed_bytes_be();
    let fill = if unscaled.sign() == Sign::Minus { 0xff } else { 0 };
    Ok([vec![fill; size.unwrap_or(0).saturating_sub(bytes.len())], bytes].concat())
}
