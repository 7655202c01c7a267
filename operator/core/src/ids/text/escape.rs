//! Makes control characters visible.
//!
//! Objects, files and error messages can contain any character. An escape sequence would be
//! executed by the terminal, and a newline could forge a line or a table row.

/// Whether a character moves the cursor, starts an escape sequence or reorders the text after it.
pub(super) fn is_control(character: char) -> bool {
    character.is_control() || matches!(character, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

fn replace(text: &str, kept: &[char], escape: impl Fn(char) -> String) -> String {
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        if is_control(character) && !kept.contains(&character) {
            escaped.push_str(&escape(character));
        } else {
            escaped.push(character);
        }
    }
    escaped
}

fn as_in_shell(character: char) -> String {
    match character {
        '\n' => "\\n".to_owned(),
        '\r' => "\\r".to_owned(),
        '\t' => "\\t".to_owned(),
        _ if character.is_ascii() => format!("\\x{:02x}", u32::from(character)),
        _ => as_in_json(character),
    }
}

fn as_in_json(character: char) -> String {
    format!("\\u{:04x}", u32::from(character))
}

/// Escapes every control character, so that the result is a single line.
pub fn line(text: &str) -> String {
    replace(text, &[], as_in_shell)
}

/// Escapes every control character except tabs and line endings.
pub fn lines(text: &str) -> String {
    replace(&text.replace("\r\n", "\n"), &['\n', '\t'], as_in_shell)
}

/// Escapes the control characters that `serde_json` leaves in strings. The value stays the same.
pub fn json(document: &str) -> String {
    replace(document, &['\n'], as_in_json)
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOSTILE: &str = "a\x1b[2J\r\n\tb\x7f\u{9b}\u{202e}ü";

    #[test]
    fn control_characters_become_visible_and_letters_stay() {
        assert_eq!(line(HOSTILE), r"a\x1b[2J\r\n\tb\x7f\u009b\u202eü");
        assert_eq!(lines(HOSTILE), "a\\x1b[2J\n\tb\\x7f\\u009b\\u202eü");
    }

    #[test]
    fn escaped_json_has_the_same_value() {
        let escaped = json(&serde_json::to_string_pretty(&[HOSTILE]).unwrap());
        assert!(!escaped.chars().any(|one| is_control(one) && one != '\n'), "{escaped}");
        assert_eq!(serde_json::from_str::<[String; 1]>(&escaped).unwrap(), [HOSTILE]);
    }
}
