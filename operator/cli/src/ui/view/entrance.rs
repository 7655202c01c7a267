//! The pages of the service that need no login. They have no data.

use maud::{DOCTYPE, Markup, html};

use super::widgets::{head, prose};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Entrance {
    Link,
    BadLink,
    NoLogin,
    ForeignOrigin,
    Unavailable,
}

pub fn view(page: Entrance) -> Markup {
    const NEW_LINK: &str =
        "Run `pvecmctl login` as root on a node or the server, and open the link that it prints.";
    let (heading, text) = match page {
        Entrance::Link => ("Log in", "This link logs in one browser, and then stops working."),
        Entrance::BadLink => ("This link was used or has expired", NEW_LINK),
        Entrance::NoLogin => ("You are not logged in", NEW_LINK),
        Entrance::ForeignOrigin => ("Refused", "The request does not come from this page."),
        Entrance::Unavailable => (
            "The server is not ready",
            "Reload this page in a minute. If that does not help, run `pvecm-server status` on the server.",
        ),
    };
    html! {
        (DOCTYPE)
        html lang="en" {
            head { (head(&format!("pvecm: {heading}"), "/")) }
            body {
                header.bar { a.brand href="/" { img src="/assets/icon.svg" alt=""; "pvecm" } }
                main {
                    section.card #entrance {
                        h1 { (heading) }
                        p { (prose(text)) }
                        @if page == Entrance::Link {
                            form method="post" { button.button.primary { "Log in this browser" } }
                        }
                    }
                }
            }
        }
    }
}
