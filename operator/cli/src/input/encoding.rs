//! Recognises files that an editor saved in an encoding which corosync and Proxmox VE do not read.
//!
//! Their parsers work on bytes, so they blame lines that look correct in the editor.

use pvecm_core::conf::lint::{Code, Effect, Finding, Reader};

/// The code of the finding that [`Encoding::finding`] returns.
pub static CODE: Code = Code {
    name: "file-encoding",
    title: "The file is not plain UTF-8 with line feeds",
    explanation: "corosync and Proxmox VE read bytes, and end a line at a line feed. A byte order \
                  mark becomes part of the first name, UTF-16 puts NUL bytes into every \
                  line, and a file with only carriage returns is one long line. Notepad and the \
                  `>` of Windows PowerShell write such files. Save the file as UTF-8 without a \
                  byte order mark.",
    source: "exec/coroparse.c:parse_section",
};

/// A way to store text other than plain UTF-8 with line feeds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Encoding {
    #[error(
        "the file starts with a UTF-8 byte order mark (BOM); save it as UTF-8 without a BOM, or \
         run `sed -i '1s/^\\xef\\xbb\\xbf//' FILE`"
    )]
    ByteOrderMark,
    #[error(
        "the file is encoded as UTF-16; save it as UTF-8 without a BOM, or convert it with \
         `iconv -f UTF-16 -t UTF-8 FILE`"
    )]
    Utf16,
    /// Lines that end in a carriage return without a line feed.
    #[error(
        "the lines of the file end in a carriage return (CR); save it with LF line endings, or \
         convert it with `tr '\\r' '\\n' < FILE`"
    )]
    CarriageReturns,
}

impl Encoding {
    /// Returns the encoding of a file, or `None` if nothing is unusual about it.
    pub fn detect(bytes: &[u8]) -> Option<Self> {
        if let Some((marked, _)) = encoding_rs::Encoding::for_bom(bytes) {
            return Some(if marked == encoding_rs::UTF_8 {
                Self::ByteOrderMark
            } else {
                Self::Utf16
            });
        }
        let is_one_line = !bytes.contains(&b'\n') && bytes.trim_ascii_end().contains(&b'\r');
        is_one_line.then_some(Self::CarriageReturns)
    }

    /// Returns one finding about the encoding, to show in place of the lint findings that it causes
    /// (`symptoms`). It takes the program and effect of the worst of them. If none is harmful, it
    /// says that the program `reader` misreads the file.
    pub fn finding(self, symptoms: &[Finding], reader: Reader) -> Finding {
        let effects = symptoms.iter().map(|symptom| (symptom.effect, symptom.reader));
        let worst = effects.filter(|(effect, _)| *effect != Effect::Advice).min();
        let (effect, reader) = worst.unwrap_or((Effect::Misreads, reader));
        Finding { code: &CODE, reader, effect, line: None, message: self.to_string() }
    }
}
