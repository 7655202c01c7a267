//! Makes the output of a program safe to publish.

const HIDDEN: &str = "[hidden]";
/// The rest of a line is hidden after a setting or an option with one of these in its name.
const SECRET_NAMES: [&str; 7] =
    ["pass", "secret", "token", "ticket", "cookie", "authorization", "key="];

/// Splits the output into lines of printable ASCII without secrets.
pub(super) fn hide(output: &str) -> Vec<String> {
    let mut lines = Vec::new();
    let mut is_in_block = false;
    for line in output.lines() {
        is_in_block |= line.contains("-----BEGIN ");
        if !is_in_block {
            lines.push(hide_in_line(&line.chars().map(printable).collect::<String>()));
        }
        is_in_block &= !line.contains("-----END ");
    }
    lines
}

/// Backticks would mark a command. Other characters can control a terminal or reverse the text.
const fn printable(character: char) -> char {
    match character {
        '`' => '\'',
        _ if character.is_ascii_graphic() => character,
        _ => ' ',
    }
}

fn hide_in_line(line: &str) -> String {
    let mut words = Vec::new();
    for word in line.split_whitespace() {
        if let Some(name) = secret_name(word) {
            words.push(format!("{} {HIDDEN}", hide_random_text(name)));
            break;
        }
        let has_login = word.split_once("://").is_some_and(|(_, rest)| rest.contains('@'));
        words.push(if has_login { HIDDEN.to_owned() } else { hide_random_text(word) });
    }
    words.join(" ")
}

/// The start of a word such as `password=a`, `Token:` or `--secret`, after which a value follows.
fn secret_name(word: &str) -> Option<&str> {
    let lower = word.to_ascii_lowercase();
    let start = SECRET_NAMES.iter().filter_map(|name| lower.find(name)).min()?;
    // An error about a file such as /etc/passwd has a colon too.
    let separators: &[char] = if word.starts_with('/') { &['='] } else { &['=', ':'] };
    match word[start..].find(separators) {
        Some(at) => Some(&word[..=start + at]),
        None => word.starts_with("--").then_some(word),
    }
}

fn hide_random_text(word: &str) -> String {
    let is_delimiter = |c: char| !c.is_ascii_alphanumeric() && !"+/_-".contains(c);
    let mut shown = String::new();
    for part in word.split_inclusive(is_delimiter) {
        let run = part.trim_end_matches(is_delimiter);
        shown += if looks_random(run) { HIDDEN } else { run };
        shown += &part[run.len()..];
    }
    shown
}

/// Keys and tokens are long runs of letters and digits, or UUIDs. The names of algorithms are shorter.
fn looks_random(run: &str) -> bool {
    let is_uuid = run.len() >= 32 && run.chars().all(|c| c.is_ascii_hexdigit() || c == '-');
    let is_random = |part: &str| {
        part.len() >= 32 || part.len() >= 16 && part.contains(|c: char| c.is_ascii_digit())
    };
    is_uuid || run.split(|c: char| !c.is_ascii_alphanumeric()).any(is_random)
}
