//! Users' text on its way in and out: as the bytes of a file, in a message, and in a command.

pub mod escape;
pub mod shell;

/// The text of a file that a user has saved. A byte order mark selects UTF-8 or UTF-16, and invalid
/// bytes are replaced.
pub fn decode(bytes: &[u8]) -> String {
    encoding_rs::UTF_8.decode(bytes).0.into_owned()
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_byte_order_mark_selects_the_encoding() {
        let marked = "\u{feff}host: n\u{fc}\r\n";
        let wide = |order: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(order).collect();
        for bytes in [marked.as_bytes().to_vec(), wide(u16::to_le_bytes), wide(u16::to_be_bytes)] {
            assert_eq!(super::decode(&bytes), "host: n\u{fc}\r\n");
        }
    }
}
