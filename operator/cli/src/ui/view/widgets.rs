//! Small parts that several pages use. A state always has a shape and a word, not only a colour.

use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use maud::{Markup, html};
use pvecm_core::ids::text::escape;

use crate::output::render::problems::span;
use crate::output::terms;
use crate::ui::state::{State, Tone};

impl Tone {
    /// The CSS class, and the ID of the icon.
    pub(super) const fn class(self) -> &'static str {
        match self {
            Self::Bad => "bad",
            Self::Warning => "warning",
            Self::Unknown => "unknown",
            Self::Busy => "busy",
            Self::Good => "good",
            Self::Plain => "plain",
        }
    }
}

impl State {
    /// The icon and the label, without a background.
    pub(super) fn inline(self) -> Markup {
        html! { span.state.(self.tone.class()) { (icon(self.tone)) (self.label) } }
    }

    pub(super) fn badge(self) -> Markup {
        badge(self.tone, self.label)
    }
}

/// The shapes that [`icon`] refers to, each as an outline and a mark inside it.
pub fn icon_definitions() -> Markup {
    const CIRCLE: &str = "M8 1a7 7 0 1 0 0 14A7 7 0 0 0 8 1z";
    const ICONS: [(Tone, &str, &str); 6] = [
        (Tone::Bad, "M2 2h12v12H2z", "M5.5 5.5l5 5m0-5l-5 5"),
        (Tone::Warning, "M8 1.5L15 14H1z", "M8 6v3.2m0 2.6v.1"),
        (Tone::Unknown, CIRCLE, "M6 6.2a2 2 0 1 1 2.8 1.8q-.8.4-.8 1.2m0 2.5v.1"),
        (Tone::Busy, CIRCLE, "M8 4.5V8l2.5 1.5"),
        (Tone::Good, CIRCLE, "M4.8 8.3l2.2 2.2 4.2-4.6"),
        (Tone::Plain, "M8 5a3 3 0 1 0 0 6 3 3 0 0 0 0-6z", "M0 0"),
    ];
    html! {
        svg.definitions aria-hidden="true" {
            @for (tone, outline, mark) in ICONS {
                symbol id=(tone.class()) viewBox="0 0 16 16" {
                    path.outline d=(outline) {}
                    path.mark d=(mark) {}
                }
            }
        }
    }
}

/// The icon of a state. The caller adds the words.
pub fn icon(tone: Tone) -> Markup {
    html! { svg.icon.(tone.class()) aria-hidden="true" { use href={ "#" (tone.class()) } {} } }
}

/// A state on a coloured background.
pub fn badge(tone: Tone, label: &str) -> Markup {
    html! { span.badge.(tone.class()) { (icon(tone)) (plain(label)) } }
}

/// A box with a heading and a message.
pub fn notice(tone: Tone, heading: &str, message: &str) -> Markup {
    html! {
        div.notice.(tone.class()) {
            (icon(tone))
            p { strong { (plain(heading)) } " " (prose(message)) }
        }
    }
}

/// A section with a heading. Live updates recognise it by `id`, and so keep its focus.
pub fn card(id: &str, heading: &str, content: &Markup) -> Markup {
    html! { section.card id=(id) { h2 { (heading) } (content) } }
}

/// A table that scrolls sideways in a narrow window.
pub fn table(header: &[&str], rows: &Markup) -> Markup {
    html! {
        div.scroll tabindex="0" {
            table.list {
                thead { tr { @for column in header { th scope="col" { (column) } } } }
                tbody { (rows) }
            }
        }
    }
}

/// Text from an object or a file. Characters that would reorder the text around them are escaped.
pub fn plain(text: &str) -> String {
    escape::line(text)
}

/// A message of ours, with its commands as the reader types them.
pub fn prose(text: &str) -> Markup {
    verbatim(&terms::with_readers_commands(text))
}

/// Like [`plain`], with the parts between backticks as code. For evidence, and for finished lines.
pub fn verbatim(text: &str) -> Markup {
    let text = plain(text);
    if text.matches('`').count() % 2 == 1 {
        return html! { (text) };
    }
    html! {
        @for (part, is_code) in text.split('`').zip([false, true].into_iter().cycle()) {
            @if !is_code { (part) }
            @else { code { (part) } }
        }
    }
}

/// Gives a message its capital, unless it begins with a daemon, a path or one of these names.
pub fn capitalised<'a>(message: &str, mut names: impl Iterator<Item = &'a str>) -> String {
    const DAEMONS: [&str; 6] = ["corosync", "knet", "pmxcfs", "pve", "ssh", "systemd"];
    let mut message = message.trim_start().to_owned();
    let word = message.split([' ', ',', ':', ';', '\'']).next().unwrap_or_default();
    let is_ordinary = word.chars().all(|letter| letter.is_ascii_lowercase())
        && !DAEMONS.iter().any(|daemon| word.starts_with(daemon))
        && !names.any(|name| name == word);
    if let Some(first) = message.get_mut(..1).filter(|_| is_ordinary) {
        first.make_ascii_uppercase();
    }
    message
}

/// A list of messages, or nothing if there is none.
pub fn bullets(messages: &[String]) -> Markup {
    html! {
        @if !messages.is_empty() {
            ul.bullets { @for message in messages { li { (prose(message)) } } }
        }
    }
}

/// The time since an event.
pub fn ago(time: Option<&Time>) -> Markup {
    html! {
        @if let Some(time) = time {
            time datetime=(time.0) title=(time.0) {
                (span(time, Timestamp::now())) " ago"
            }
        }
    }
}

/// `root` leads from the current page to the directory of the pages.
pub fn head(title: &str, root: &str) -> Markup {
    html! {
        meta charset="utf-8";
        meta name="viewport" content="width=device-width, initial-scale=1";
        title { (title) }
        link rel="icon" href={ (root) "assets/icon.svg" };
        link rel="stylesheet" href={ (root) "assets/style.css" };
    }
}
