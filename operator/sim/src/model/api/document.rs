//! One version of an API object, shared between readers and serialised once.

use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use serde_json::Value;

/// A copy-on-write JSON value.
#[derive(Debug, Clone, Default)]
pub struct Document(Arc<Written>);

#[derive(Debug, Clone, Default)]
struct Written {
    value: Value,
    text: OnceLock<Vec<u8>>,
}

impl From<Value> for Document {
    fn from(value: Value) -> Self {
        Self(Arc::new(Written { value, text: OnceLock::new() }))
    }
}

impl Deref for Document {
    type Target = Value;

    fn deref(&self) -> &Value {
        &self.0.value
    }
}

impl Document {
    /// Returns the value for editing. It is copied only if it is shared.
    pub(super) fn edit(&mut self) -> &mut Value {
        let written = Arc::make_mut(&mut self.0);
        written.text.take();
        &mut written.value
    }

    /// The serialised value.
    pub fn text(&self) -> &[u8] {
        self.0.text.get_or_init(|| serde_json::to_vec(&self.0.value).unwrap_or_default())
    }
}
