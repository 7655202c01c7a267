//! Text with one character for each byte. Proxmox VE reads its section files as bytes, so they may
//! have any encoding. A file that is edited in this form keeps every byte.

/// Any bytes are valid.
pub fn decode(bytes: &[u8]) -> String {
    // These two are spaces in Latin-1. They also end characters of UTF-8, which `trim` would then cut.
    let character = |byte| match byte {
        0x85 => '\u{185}',
        0xa0 => '\u{1a0}',
        _ => char::from(byte),
    };
    bytes.iter().copied().map(character).collect()
}

/// The reverse of [`decode`]. A character that no byte stands for becomes a question mark.
pub fn encode(text: &str) -> Vec<u8> {
    let byte = |character| match character {
        '\u{185}' => 0x85,
        '\u{1a0}' => 0xa0,
        _ => u8::try_from(character).unwrap_or(b'?'),
    };
    text.chars().map(byte).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_byte_above_ascii_survives_at_the_end_of_a_trimmed_value() {
        for byte in 0x80..=0xff {
            assert_eq!(encode(decode(&[0xc3, byte]).trim()), [0xc3, byte]);
        }
    }
}
