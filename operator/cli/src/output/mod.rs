//! Prints results: as text for humans, or as JSON or YAML for programs.

pub mod command_line;
pub mod interruption;
pub mod program;
pub mod render;
mod stream;
pub mod terms;
mod text;

use anyhow::Result;
use clap::ValueEnum;
use kube::{Resource, ResourceExt as _};
use pvecm_core::ids::text::escape;
use serde::Serialize;

pub use self::stream::{
    briefly, clear_screen, divert, end_silence, is_brief, is_diverted, note, note_text,
    print_bytes, prompt, quote, say, show, show_if_open, step, waiting_for,
};
pub use self::text::{GAP, Text, Tone, WIDTH, label, width};

/// The output format of a result.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub enum Format {
    #[default]
    Text,
    Json,
    Yaml,
}

/// The output format of a list of objects, named as in kubectl.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub enum Listing {
    /// A table.
    #[default]
    Text,
    /// A table with more columns, and one line for each object.
    Wide,
    /// The names, as input for other commands.
    Name,
    /// The objects as JSON.
    Json,
    /// The objects as YAML.
    Yaml,
}

/// Prints objects. `table` builds the table; its argument is true for `-o wide`.
pub fn print_listing<K: Resource<DynamicType = ()> + Serialize>(
    listing: Listing,
    objects: &[K],
    table: impl Fn(bool) -> Text,
) -> Result<()> {
    let print_name = |object: &K| {
        let kind = K::kind(&()).to_lowercase();
        say(format!("{kind}.{}/{}", K::group(&()), object.name_any()))
    };
    match listing {
        Listing::Text => show(&table(false)),
        Listing::Wide => show(&table(true)),
        Listing::Name => objects.iter().try_for_each(print_name),
        Listing::Json => print(Format::Json, &list(objects), Text::default),
        Listing::Yaml => print(Format::Yaml, &list(objects), Text::default),
    }
}

/// The header and the rows of a table, reduced to the columns that `is_shown` accepts.
pub fn select_columns<const N: usize>(
    header: [&'static str; N],
    rows: impl IntoIterator<Item = [String; N]>,
    is_shown: impl Fn(&str) -> bool,
) -> (Vec<&'static str>, Vec<Vec<String>>) {
    let cells = |row: [String; N]| -> Vec<String> {
        row.into_iter()
            .zip(header)
            .filter_map(|(cell, name)| is_shown(name).then_some(cell))
            .collect()
    };
    let rows = rows.into_iter().map(cells).collect();
    (header.into_iter().filter(|name| is_shown(name)).collect(), rows)
}

/// Wraps objects in a `List`, as kubectl prints and reads them.
pub fn list<K: Serialize>(objects: &[K]) -> impl Serialize {
    serde_json::json!({"apiVersion": "v1", "kind": "List", "items": objects})
}

/// Prints `text` for the text format, and `value` for the others.
pub fn print<T: Into<Text>>(
    format: Format,
    value: &impl Serialize,
    text: impl FnOnce() -> T,
) -> Result<()> {
    show(&render(format, value, text)?)
}

/// The output of [`print()`].
pub fn render<T: Into<Text>>(
    format: Format,
    value: &impl Serialize,
    text: impl FnOnce() -> T,
) -> Result<Text> {
    let document = match format {
        Format::Text => return Ok(text().into()),
        Format::Json => escape::json(&serde_json::to_string_pretty(value)?) + "\n",
        Format::Yaml => pvecm_crds::yaml::write(value)?,
    };
    Ok(document.into_bytes().into())
}

/// Formats a duration as kubectl formats ages: in the largest unit that fits at least twice.
pub fn age(secs: i64) -> String {
    let minutes = secs / 60;
    let hours = secs / 3600;
    let days = secs / 86400;
    match secs {
        ..120 => format!("{}s", secs.max(0)),
        120..7200 => format!("{minutes}m"),
        7200..172_800 => format!("{hours}h"),
        172_800.. => format!("{days}d"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ages_are_formatted_as_in_kubectl() {
        let ages = [5, 119, 120, 7199, 7200, 172_799, 172_800].map(age);
        assert_eq!(ages, ["5s", "119s", "2m", "119m", "2h", "47h", "2d"]);
    }
}
