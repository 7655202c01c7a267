//! Reads the manual that the server's package installs, and renders its Markdown.

use std::fs;
use std::path::{Path, PathBuf};

use maud::{Markup, PreEscaped};
use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd, html};

/// The address of the table of contents, relative to the other pages.
pub const CONTENTS: &str = "manual/SUMMARY.md";

const DIRECTORY: &str = "/usr/share/pvecm-server/manual";

/// A directory with the pages and images of the manual.
pub struct Manual(PathBuf);

pub enum File {
    Page(Markup),
    Image(Vec<u8>),
}

impl Manual {
    /// The manual of the server's package. A plugin that was installed alone has none.
    pub fn installed() -> Option<Self> {
        Path::new(DIRECTORY).is_dir().then(|| Self(DIRECTORY.into()))
    }

    /// Reads a page or an image. `path` comes from a request, and cannot leave the directory.
    pub fn read(&self, path: &str) -> Option<File> {
        if path.split('/').any(|name| name.is_empty() || name.starts_with('.')) {
            return None;
        }
        let path = self.0.join(path);
        match path.extension()?.to_str()? {
            "md" => fs::read_to_string(path).ok().map(|text| File::Page(render(&text))),
            "png" => fs::read(path).ok().map(File::Image),
            _other => None,
        }
    }
}

/// Gives each heading the anchor that links use. HTML in the text stays text, and comments are dropped.
fn render(markdown: &str) -> Markup {
    let mut events: Vec<Event<'_>> = Parser::new_ext(markdown, Options::ENABLE_TABLES)
        .filter_map(|event| match event {
            Event::Html(text) | Event::InlineHtml(text) => {
                (!text.starts_with("<!--")).then_some(Event::Text(text))
            }
            other => Some(other),
        })
        .collect();
    let mut heading = String::new();
    for event in events.iter_mut().rev() {
        match event {
            Event::End(TagEnd::Heading(_)) => heading.clear(),
            Event::Text(text) | Event::Code(text) => heading.insert_str(0, text),
            Event::Start(Tag::Heading { id, .. }) => *id = Some(anchor(&heading).into()),
            _other => {}
        }
    }
    let mut rendered = String::new();
    html::push_html(&mut rendered, events.into_iter());
    PreEscaped(rendered)
}

fn anchor(heading: &str) -> String {
    let is_kept = |it: char| it.is_alphanumeric() || "_- ".contains(it);
    heading.replace(|it| !is_kept(it), "").replace(' ', "-").to_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of_repository() -> Manual {
        Manual(Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs"))
    }

    #[test]
    fn a_page_has_its_anchors_and_tables_and_no_html_of_its_own() {
        let page = render("<!-- x -->\n## From `pvecm`, again\n\n<b>\n\n| a |\n|---|\n| b |\n").0;
        assert!(page.starts_with("<h2 id=\"from-pvecm-again\">From <code>"), "{page}");
        assert!(page.contains("&lt;b&gt;") && page.contains("<td>b</td>"), "{page}");
    }

    #[test]
    fn only_pages_and_images_inside_the_manual_are_read() {
        let manual = of_repository();
        assert!(matches!(manual.read("guides/ui.md"), Some(File::Page(_))));
        assert!(matches!(manual.read("images/ui-status.png"), Some(File::Image(_))));
        let absolute = format!("{}/README.md", manual.0.canonicalize().unwrap().display());
        for path in ["../../README.md", &absolute, "book.toml", "missing.md"] {
            assert!(manual.read(path).is_none(), "{path}");
        }
    }
}
