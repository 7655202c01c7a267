//! Gives YAML scalars the types that kubectl gives them.
//!
//! kubectl uses go-yaml v2, which follows YAML 1.1: `no` is a boolean and `010` is 8. It then
//! converts to JSON, where `5000.0` becomes an integer.

use anyhow::{Context as _, Result, bail};
use base64::Engine as _;
use granit_parser::{ScalarStyle, Tag};
use serde_json::Value;

/// Converts one scalar.
pub fn resolve(text: &str, style: ScalarStyle, tag: Option<&Tag>) -> Result<Value> {
    let Some(tag) = tag else {
        return if style == ScalarStyle::Plain { plain(text) } else { Ok(text.into()) };
    };
    let name = tag.suffix_in_namespace("tag:yaml.org,2002:").unwrap_or_default();
    let has_type = match name.as_ref() {
        "null" => Value::is_null,
        "bool" => Value::is_boolean,
        "int" => Value::is_i64,
        "float" => Value::is_number,
        "binary" => {
            let digits: String = text.split_whitespace().collect();
            let bytes = base64::prelude::BASE64_STANDARD.decode(digits).ok();
            return Ok(String::from_utf8_lossy(&bytes.context("the value is not base64")?).into());
        }
        _ => return Ok(text.into()),
    };
    let value = Some(plain(text)?).filter(has_type);
    value.with_context(|| format!("the value is not a valid !!{name}"))
}

fn plain(text: &str) -> Result<Value> {
    Ok(match text {
        "" | "~" | "null" | "Null" | "NULL" => Value::Null,
        "y" | "Y" | "yes" | "Yes" | "YES" | "on" | "On" | "ON" | "true" | "True" | "TRUE" => {
            true.into()
        }
        "n" | "N" | "no" | "No" | "NO" | "off" | "Off" | "OFF" | "false" | "False" | "FALSE" => {
            false.into()
        }
        _ if is_not_finite(text) => bail!("JSON has no number {text}; put it in quotes"),
        _ => number(text).unwrap_or_else(|| text.into()),
    })
}

fn is_not_finite(text: &str) -> bool {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    matches!(unsigned, ".inf" | ".Inf" | ".INF") || matches!(text, ".nan" | ".NaN" | ".NAN")
}

fn number(text: &str) -> Option<Value> {
    if !text.starts_with(|c: char| c.is_ascii_digit() || "+-.".contains(c))
        || text.starts_with("._")
    {
        return None;
    }
    let text = text.replace('_', "").to_ascii_lowercase();
    if let Some(integer) = integer(&text) {
        return Some(integer.into());
    }
    let float = text.parse::<f64>().ok().filter(|float| float.is_finite())?;
    // A whole number is displayed without a fraction.
    Some(float.to_string().parse::<i64>().map_or_else(|_| float.into(), Value::from))
}

fn integer(text: &str) -> Option<i64> {
    let unsigned = text.strip_prefix(['+', '-']).unwrap_or(text);
    let prefixes = [("0x", 16), ("0o", 8), ("0b", 2), ("0", 8), ("", 10)];
    let strip = |(prefix, radix)| Some((unsigned.strip_prefix(prefix)?, radix));
    let (digits, radix): (&str, u32) = prefixes.into_iter().find_map(strip)?;
    if digits.starts_with(['+', '-']) {
        return None;
    }
    let magnitude = i64::from_str_radix(digits, radix).ok()?;
    Some(if text.starts_with('-') { -magnitude } else { magnitude })
}
