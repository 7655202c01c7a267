//! Cuts the JSON of a list into its items while it arrives. Pure, and parses nothing: it counts brackets outside of strings.

/// Brackets around an item: those of the list, and those of its one array.
const AROUND: usize = 2;

/// A list as far as it has come.
#[derive(Debug, Default)]
pub struct ListSplitter {
    depth: usize,
    in_string: bool,
    is_escaped: bool,
    in_array: bool,
    /// The item that is not complete yet.
    item: Vec<u8>,
    frame: Vec<u8>,
}

impl ListSplitter {
    /// Takes in the next bytes, and hands over each item that ends in them.
    pub fn feed<E>(
        &mut self,
        bytes: &[u8],
        mut take: impl FnMut(&[u8]) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut from = 0;
        for (at, byte) in bytes.iter().enumerate() {
            let (was_in_array, was_in_item) = (self.in_array, self.in_item());
            let is_mark = matches!(byte, b'"' | b'\\' | b'{' | b'}' | b'[' | b']');
            if was_in_item && !is_mark && !self.is_escaped {
                continue;
            }
            self.pass(*byte);
            match (was_in_item, self.in_item()) {
                (false, true) => from = at,
                (true, false) => {
                    self.item.extend_from_slice(&bytes[from..=at]);
                    take(&self.item)?;
                    self.item.clear();
                }
                _ if was_in_array && self.in_array => {}
                _ => self.frame.push(*byte),
            }
        }
        if self.in_item() {
            self.item.extend_from_slice(&bytes[from..]);
        }
        Ok(())
    }

    /// The list without its items. Of one that broke off it is no JSON.
    pub fn frame(&self) -> &[u8] {
        &self.frame
    }

    const fn in_item(&self) -> bool {
        self.in_array && self.depth > AROUND
    }

    const fn pass(&mut self, byte: u8) {
        match byte {
            _ if self.is_escaped => self.is_escaped = false,
            b'"' => self.in_string = !self.in_string,
            _ if self.in_string => self.is_escaped = byte == b'\\',
            b'{' | b'[' => {
                self.depth += 1;
                self.in_array |= byte == b'[' && self.depth == AROUND;
            }
            b'}' | b']' => {
                self.depth = self.depth.saturating_sub(1);
                self.in_array &= self.depth >= AROUND;
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_slice, json};

    use super::*;

    fn list() -> Value {
        let text = "totem {\n \"]} ü \\";
        let items = json!([{"text": text, "ids": [[1], {"a": []}]}, {}, {"\\\"": "["}]);
        json!({"apiVersion": "[v1", "items": items, "metadata": {"shard": {"of": [2]}}})
    }

    fn cut(text: &[u8], size: usize) -> (Vec<Value>, serde_json::Result<Value>) {
        let (mut items, mut found) = (ListSplitter::default(), Vec::new());
        for bytes in text.chunks(size) {
            items.feed(bytes, |item| from_slice(item).map(|item| found.push(item))).unwrap();
        }
        (found, from_slice(items.frame()))
    }

    #[test]
    fn items_and_frame_are_the_list_in_whatever_pieces_it_comes() {
        for text in [format!("{}", list()), format!("{:#}\n", list())] {
            for size in 1..=text.len() {
                let (items, frame) = cut(text.as_bytes(), size);
                let mut whole = frame.unwrap();
                assert_eq!(whole["items"], json!([]));
                whole["items"] = items.into();
                assert_eq!(whole, list(), "in pieces of {size}");
            }
        }
    }

    #[test]
    fn a_list_that_breaks_off_anywhere_has_no_frame() {
        let text = list().to_string().into_bytes();
        for end in 0..text.len() {
            assert!(cut(&text[..end], 7).1.is_err(), "after {end} bytes");
        }
    }
}
