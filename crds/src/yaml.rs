//! Reads and writes YAML, always through a JSON value.
//!
//! YAML libraries write enums with data as tags (`!formCluster {}`), which no Kubernetes tool
//! understands. Converting through a JSON value gives the form that the API server uses.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// Why a document could not be read or written.
#[derive(Debug, thiserror::Error)]
pub enum YamlError {
    /// The input is not YAML, or has no JSON equivalent.
    #[error("the document is not valid YAML")]
    Syntax(#[source] serde_yaml::Error),
    /// The document does not match the expected type.
    #[error("the document does not have the expected shape")]
    Shape(#[source] serde_json::Error),
}

/// Reads one document.
pub fn read<T: DeserializeOwned>(text: &str) -> Result<T, YamlError> {
    let value: Value = serde_yaml::from_str(text).map_err(YamlError::Syntax)?;
    serde_json::from_value(value).map_err(YamlError::Shape)
}

/// Writes one document; it ends in a line feed.
pub fn write<T: Serialize>(value: &T) -> Result<String, YamlError> {
    let value = serde_json::to_value(value).map_err(YamlError::Shape)?;
    serde_yaml::to_string(&value).map_err(YamlError::Syntax)
}

/// Escapes the characters in a JSON document that YAML refuses or reads as line breaks. The API
/// server parses the body of a server-side apply as YAML.
pub fn escape_json(json: &[u8]) -> Vec<u8> {
    let mut escaped = String::with_capacity(json.len());
    for char in String::from_utf8_lossy(json).chars() {
        if matches!(char, '\u{7f}'..='\u{9f}' | '\u{2028}' | '\u{2029}' | '\u{fffe}' | '\u{ffff}') {
            escaped.push_str(&format!("\\u{:04x}", u32::from(char)));
        } else {
            escaped.push(char);
        }
    }
    escaped.into_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn escaped_json_has_the_same_value_as_yaml() {
        let text: String = ('\0'..='\u{ff}').chain("\u{2028} \u{fffe}🦀".chars()).collect();
        let json = serde_json::to_vec(&text).unwrap();
        assert!(serde_yaml::from_slice::<String>(&json).is_err());
        assert_eq!(serde_yaml::from_slice::<String>(&escape_json(&json)).unwrap(), text);
    }
}
