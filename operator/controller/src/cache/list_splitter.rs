//! Splits a streamed JSON list into its items. It only counts brackets outside of strings, and
//! parses nothing.

/// The nesting depth of an item: the list object and its only array.
const AROUND: usize = 2;

/// The state of a partly received list.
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
    /// Consumes the next bytes, and passes on each item that they complete.
    pub fn feed<E>(
        &mut self,
        bytes: &[u8],
        mut take: impl FnMut(&[u8]) -> Result<(), E>,
    ) -> Result<(), E> {
        let mut from = 0;
        for (at, byte) in bytes.iter().enumerate() {
            let was_in_array = self.in_array;
            let was_in_item = self.in_item();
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

    /// Returns the list without its items. For a truncated list, this is not valid JSON.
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
        let mut items = ListSplitter::default();
        let mut found = Vec::new();
        for bytes in text.chunks(size) {
            items.feed(bytes, |item| from_slice(item).map(|item| found.push(item))).unwrap();
        }
        (found, from_slice(items.frame()))
    }

    #[test]
    fn splits_a_list_at_any_chunk_size() {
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
    fn a_truncated_list_has_no_valid_frame() {
        let text = list().to_string().into_bytes();
        for end in 0..text.len() {
            assert!(cut(&text[..end], 7).1.is_err(), "after {end} bytes");
        }
    }
}
