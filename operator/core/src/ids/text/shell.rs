//! Quotes the words of a command that is printed, mailed or written into a file.

use std::fmt::Write as _;

use super::escape::is_control;

/// One word for Bash. A control character is written as its code, so that it is visible. So is a
/// backtick, which would end the command in a message.
pub fn word(text: &str) -> String {
    // Lists and assignments are common arguments, and need no quotes.
    if !text.is_empty()
        && text.chars().all(|it| it.is_ascii_alphanumeric() || "-_./:@=,".contains(it))
    {
        return text.to_owned();
    }
    let is_hidden = |character: char| is_control(character) || character == '`';
    let mut quoted = String::new();
    for part in text.split_inclusive(is_hidden) {
        let plain = part.strip_suffix(is_hidden).unwrap_or(part);
        if !plain.is_empty() {
            // Only a null byte cannot be quoted, and that is a control character.
            quoted += &shlex::try_quote(plain).unwrap_or_default();
        }
        for byte in part[plain.len()..].bytes() {
            let _infallible = write!(quoted, "$'\\x{byte:02x}'");
        }
    }
    if text.is_empty() { "''".to_owned() } else { quoted }
}

/// These words as one command.
pub fn line(words: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    words.into_iter().map(|it| word(it.as_ref())).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_stays_one_visible_word() {
        assert_eq!(line(["files", "/etc/pve/a.cfg", "a b", ""]), "files /etc/pve/a.cfg 'a b' ''");
        assert_eq!(word("a$(touch x)"), "'a$(touch x)'");
        assert_eq!(word("a\n`b"), r"a$'\x0a'$'\x60'b");
    }
}
