//! Builds output for humans. Every method escapes the control characters in its arguments.
//! In a message, a command gets the name of the program that the user has called. Evidence, values and
//! the contents of a file have their own methods, which rename nothing.

use std::fmt::{self, Display};

use anstream::adapter::strip_str;
use anstyle::{AnsiColor, Style};
use comfy_table::{Table, presets};
use pvecm_core::ids::text::escape;
use pvecmctl::terminal;
use textwrap::core::display_width;

use crate::output::terms;

/// The width at which lines wrap, unless the terminal is narrower.
pub const WIDTH: usize = 100;
/// The space between two columns.
pub const GAP: u16 = 3;
/// The last column of a table is not wrapped to less than this.
const MIN_LAST_COLUMN: usize = 24;
const INDENT: &str = "  ";

/// The width at which lines wrap.
pub fn width() -> usize {
    terminal::width().map_or(WIDTH, |columns| columns.min(WIDTH))
}

/// The labels of facts that the web page treats apart.
pub mod label {
    pub const APPROVE: &str = "Approve";
    pub const HELP: &str = "Help";
    pub const STAGES: &str = "Stages";
    pub const WARNING: &str = "Warning";
}

/// The meaning of a highlighted phrase, which decides its colour.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Tone {
    /// Healthy.
    Good,
    /// Work in progress, or advice.
    Progress,
    /// Needs attention.
    Warning,
    /// Failed or dangerous.
    Bad,
    /// The title of a section.
    Heading,
}

impl Tone {
    fn paint(self, phrase: &str) -> String {
        let style = match self {
            Self::Good => AnsiColor::Green.on_default(),
            Self::Progress => AnsiColor::Cyan.on_default(),
            Self::Warning => AnsiColor::Yellow.on_default(),
            Self::Bad => AnsiColor::Red.on_default(),
            Self::Heading => Style::new().bold(),
        };
        format!("{style}{phrase}{style:#}")
    }
}

/// Lines whose only escape sequences are the colours of a [`Tone`]. `Display` omits the colours.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Text(Vec<Part>);

/// Lines are wrapped only when they are printed, because a browser has its own width.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Part {
    /// Lines with their line ends.
    Verbatim(String),
    Paragraph {
        depth: usize,
        line: String,
    },
    Fact {
        label: String,
        width: usize,
        value: String,
    },
}

impl Text {
    /// Adds the line `subject: verdict`, with the verdict highlighted.
    pub fn verdict(&mut self, subject: impl Display, tone: Tone, verdict: impl Display) {
        let line = format!("{}: {}", escaped(subject), tone.paint(&escaped(verdict)));
        self.0.push(Part::Paragraph { depth: 0, line });
    }

    /// Adds a line.
    pub fn line(&mut self, line: impl Display) {
        self.0.push(Part::Paragraph { depth: 0, line: escaped(line) });
    }

    /// Adds a highlighted line.
    pub fn styled(&mut self, tone: Tone, line: impl Display) {
        self.0.push(Part::Paragraph { depth: 0, line: tone.paint(&escaped(line)) });
    }

    /// Adds an indented line.
    pub fn indented(&mut self, line: impl Display) {
        self.0.push(Part::Paragraph { depth: 1, line: escaped(line) });
    }

    /// Adds a line that may quote a log or a file, at this depth of indentation.
    pub fn evidence(&mut self, depth: usize, line: &str) {
        self.0.push(Part::Paragraph { depth, line: escape::line(line) });
    }

    /// Adds an empty line.
    pub fn blank(&mut self) {
        self.long_line("");
    }

    /// Adds a line that is not wrapped.
    pub fn long_line(&mut self, line: impl Display) {
        self.0.push(Part::Verbatim(escaped(line) + "\n"));
    }

    /// Adds a line with one highlighted phrase. It is not wrapped, because editors parse it, and
    /// nothing in it is renamed.
    pub fn diagnostic(&mut self, before: &str, tone: Tone, phrase: &str, after: &str) {
        let phrase = tone.paint(&escaped(phrase));
        let line = format!("{}{phrase}{}\n", escape::line(before), escape::line(after));
        self.0.push(Part::Verbatim(line));
    }

    /// Adds labelled values, aligned. An empty label continues the one above it.
    pub fn facts(&mut self, facts: &[(&str, String)]) {
        let longest = facts.iter().map(|(label, _)| display_width(label)).max().unwrap_or(0);
        let width = longest + usize::from(GAP);
        for (label, value) in facts {
            self.0.push(Part::Fact { label: escaped(label), width, value: escaped(value) });
        }
    }

    /// Adds a table whose last column wraps.
    pub fn table<'a>(&mut self, header: impl AsRef<[&'a str]>, rows: &[impl AsRef<[String]>]) {
        self.push_wrapped_table(
            &cells(header.as_ref(), rows, |cell| escaped(cell)),
            terminal::width(),
        );
    }

    /// The same for the values of a file.
    pub fn table_of_values<'a>(
        &mut self,
        header: impl AsRef<[&'a str]>,
        rows: &[impl AsRef<[String]>],
    ) {
        self.push_wrapped_table(&cells(header.as_ref(), rows, escape::line), terminal::width());
    }

    /// A terminal would cut a row that is too long, so that gets another layout.
    fn push_wrapped_table(&mut self, cells: &[Vec<String>], columns: Option<usize>) {
        let width = columns.map_or(WIDTH, |columns| columns.min(WIDTH));
        let first_columns: Vec<_> = cells.iter().map(|row| row[..row.len() - 1].to_vec()).collect();
        let first_columns = aligned(first_columns);
        let room = width.saturating_sub(widest_line(&first_columns) + usize::from(GAP));
        let mut wrapped = cells.to_vec();
        for last in wrapped.iter_mut().filter_map(|row| row.last_mut()) {
            *last = terminal::wrap(last, room.max(MIN_LAST_COLUMN), "", "");
        }
        let table = aligned(wrapped);
        let fits = |lines: &str| columns.is_none_or(|columns| widest_line(lines) <= columns);
        if fits(&table) {
            self.0.push(Part::Verbatim(table));
        } else if fits(&first_columns) {
            self.push_rows_above_last_cell(&first_columns, cells);
        } else {
            self.push_rows_as_facts(cells);
        }
    }

    fn push_rows_above_last_cell(&mut self, first_columns: &str, cells: &[Vec<String>]) {
        for (at, (line, row)) in first_columns.lines().zip(cells).enumerate() {
            self.0.push(Part::Verbatim(format!("{line}\n")));
            let last = row.last().filter(|last| at > 0 && !last.is_empty());
            self.0.extend(last.map(|last| Part::Paragraph { depth: 1, line: last.clone() }));
        }
    }

    fn push_rows_as_facts(&mut self, cells: &[Vec<String>]) {
        let header = &cells[0];
        let width = widest_line(&header.join("\n")) + usize::from(GAP);
        for (at, row) in cells[1..].iter().enumerate() {
            self.0.extend((at > 0).then(|| Part::Verbatim("\n".to_owned())));
            for (label, value) in header.iter().zip(row).filter(|(_, value)| !value.is_empty()) {
                self.0.push(Part::Fact { label: label.clone(), width, value: value.clone() });
            }
        }
    }

    /// Adds a table with exactly one line for each row, unless a terminal is too narrow for that.
    pub fn wide_table<'a>(&mut self, header: impl AsRef<[&'a str]>, rows: &[impl AsRef<[String]>]) {
        let cells = cells(header.as_ref(), rows, |cell| escaped(cell));
        let table = aligned(cells.clone());
        match terminal::width().filter(|columns| widest_line(&table) > *columns) {
            None => self.0.push(Part::Verbatim(table)),
            columns => self.push_wrapped_table(&cells, columns),
        }
    }

    /// Adds preformatted lines, such as a diff. Newlines and tabs stay, and nothing wraps.
    pub fn file(&mut self, contents: &str) {
        self.0.push(Part::Verbatim(escape::lines(contents)));
    }

    /// Adds the lines of another text.
    pub fn append(&mut self, other: impl Into<Self>) {
        self.0.extend(other.into().0);
    }

    /// The lines, neither wrapped nor coloured. A fact comes with its label.
    pub fn lines(&self) -> Vec<(Option<&str>, String)> {
        let mut lines = Vec::new();
        for part in &self.0 {
            let (label, text) = match part {
                Part::Verbatim(text) | Part::Paragraph { line: text, .. } => (None, text),
                Part::Fact { label, value, .. } => (Some(label.trim()), value),
            };
            lines.extend(text.lines().map(|line| (label, strip_str(line).to_string())));
        }
        lines
    }

    /// The lines with their colours.
    pub(super) fn coloured(&self) -> String {
        let printed = |part: &Part| match part {
            Part::Verbatim(lines) => lines.clone(),
            Part::Paragraph { depth, line } => {
                wrapped(line, &INDENT.repeat(*depth), &INDENT.repeat(depth + 1))
            }
            Part::Fact { label, width, value } => {
                wrapped(value, &format!("{label:width$}"), &" ".repeat(*width))
            }
        };
        self.0.iter().map(printed).collect()
    }
}

impl Display for Text {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        strip_str(&self.coloured()).try_for_each(|part| formatter.write_str(part))
    }
}

/// Preformatted lines, as for [`Text::file`].
impl From<Vec<u8>> for Text {
    fn from(contents: Vec<u8>) -> Self {
        let mut text = Self::default();
        text.file(&String::from_utf8_lossy(&contents));
        text
    }
}

fn escaped(value: impl Display) -> String {
    escape::line(&terms::with_readers_commands(&value.to_string()))
}

fn cells(
    header: &[&str],
    rows: &[impl AsRef<[String]>],
    show: fn(&str) -> String,
) -> Vec<Vec<String>> {
    let header = header.iter().map(escaped).collect();
    let rows = rows.iter().map(|row| row.as_ref().iter().map(|cell| show(cell)).collect());
    std::iter::once(header).chain(rows).collect()
}

fn aligned(cells: Vec<Vec<String>>) -> String {
    let mut table = Table::new();
    table.load_style(presets::NOTHING).add_rows(cells);
    for column in table.column_iter_mut() {
        column.set_padding((0, GAP));
    }
    table.trim_fmt() + "\n"
}

fn widest_line(lines: &str) -> usize {
    lines.lines().map(display_width).max().unwrap_or(0)
}

fn wrapped(line: &str, first_indent: &str, indent: &str) -> String {
    terminal::wrap(line, width(), first_indent, indent) + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_as_wide_as_their_widest_cell() {
        let mut text = Text::default();
        text.table(["NUMBER", "B", "C"], &[["a", "日本語 long", ""].map(str::to_owned)]);
        assert_eq!(text.to_string(), "NUMBER   B             C\na        日本語 long\n");
    }

    #[test]
    fn a_cell_cannot_forge_a_row() {
        let mut text = Text::default();
        text.table(["NAME", "WHY"], &[["n1", "off\nn2\x1b[1A"].map(str::to_owned)]);
        assert_eq!(text.coloured(), "NAME   WHY\nn1     off\\nn2\\x1b[1A\n");
    }

    #[test]
    fn long_values_wrap_under_their_column_and_commands_stay_whole() {
        let command = "`kubectl pvecm approve prod-7 -n pve`";
        let long = format!("{}{command} now", "word ".repeat(15));
        let mut text = Text::default();
        text.facts(&[("Next", long.clone()), ("", "more".to_owned())]);
        text.table(["NAME", "WHY"], &[["n1".to_owned(), long]]);
        let words = ["word"; 15].join(" ");
        let expected = format!(
            "Next   {words}\n       {command} now\n       more\n\
             NAME   WHY\nn1     {words}\n       {command} now\n"
        );
        assert_eq!(text.to_string(), expected);
    }

    #[test]
    fn a_narrow_terminal_gets_the_last_column_below_its_row_or_else_one_value_in_a_line() {
        let shown = |columns| {
            let mut text = Text::default();
            let row = ["production-17", "Succeeded", "Add link 1 on every node"].map(str::to_owned);
            let cells = cells(&["NAME", "OUTCOME", "SUMMARY"], &[row], str::to_owned);
            text.push_wrapped_table(&cells, Some(columns));
            text.to_string()
        };
        assert_eq!(shown(52).lines().count(), 2);
        let below =
            "NAME            OUTCOME\nproduction-17   Succeeded\n  Add link 1 on every node\n";
        assert_eq!(shown(51), below);
        assert!(shown(24).starts_with("NAME      production-17\nOUTCOME   Succeeded\n"));
    }

    #[test]
    fn a_single_backtick_does_not_stop_the_wrapping() {
        let mut text = Text::default();
        text.line(format!("` {}", "word ".repeat(40)));
        assert!(text.to_string().lines().all(|line| line.len() <= WIDTH), "{text}");
    }

    #[test]
    fn only_the_verdict_is_coloured() {
        let mut text = Text::default();
        text.verdict("prod", Tone::Good, "Ready");
        assert_eq!(text.coloured(), "prod: \x1b[32mReady\x1b[0m\n");
        assert_eq!(text.to_string(), "prod: Ready\n");
    }
}
