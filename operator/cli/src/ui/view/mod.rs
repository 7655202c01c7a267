//! The HTML of the pages. maud escapes every value. Only the manual is rendered elsewhere.

mod actions;
mod buttons;
mod change;
mod changes;
mod cluster;
mod decisions;
mod diagram;
pub mod entrance;
mod file;
mod guests;
mod matrix;
mod nodes;
mod overview;
mod plan;
mod problems;
mod run;
#[cfg(test)]
mod tests;
mod verdict;
mod votes;
mod whatif;
mod widgets;

use maud::{DOCTYPE, Markup, html};
use pvecm_core::whatif::Asked;

use self::buttons::Buttons;
use self::widgets::{badge, head, icon, notice, plain, prose};
use super::forms::Refusal;
use super::manual::{CONTENTS, Manual};
use super::page::{ClusterId, Page, View};
use super::source::{Content, Operator, Powers, Source, User};
use super::state::Tone;
use crate::source::live::ClusterSnapshot;

/// The part of a page that live updates replace.
#[derive(Debug)]
pub struct Body {
    pub title: String,
    pub html: Markup,
}

impl Body {
    /// The body of a page whose content could not be read.
    pub fn empty(page: &Page) -> Self {
        let title = page.cluster.as_ref().map_or("pvecm", |id| &id.name).to_owned();
        Self { html: html! { header.heading { h1 { (title) } } }, title }
    }
}

/// Renders the content of a page.
pub fn body(page: &Page, content: &Content) -> Body {
    match content {
        Content::Clusters { clusters, namespace, operator } => {
            let list = overview::view(clusters, namespace.as_deref(), operator);
            Body { title: "Clusters".to_owned(), html: maintained_by(operator, &list) }
        }
        Content::Cluster { snapshot, operator, user } => of_cluster(page, snapshot, operator, user),
        Content::File { name, text } => {
            let html = html! {
                header.heading { h1 { (plain(name)) } }
                (tabs(page, &[("File", View::STATUS), ("What if", View::WhatIf(Asked::default()))]))
                @if let View::WhatIf(asked) = &page.view {
                    (whatif::of_file(page, name, text, asked))
                } @else {
                    (file::view(text))
                }
            };
            Body { title: plain(name), html }
        }
    }
}

fn of_cluster(page: &Page, snapshot: &ClusterSnapshot, operator: &Operator, user: &User) -> Body {
    let id = ClusterId::of(&snapshot.cluster);
    let (tone, verdict) = overview::verdict(&snapshot.cluster, operator);
    let buttons = Buttons { id: &id, cluster: &snapshot.cluster, powers: user.powers };
    let content = match &page.view {
        View::Status { link } => cluster::view(buttons, snapshot, *link),
        View::Changes => changes::view(buttons, snapshot),
        View::Change { uid } => change::view(buttons, snapshot, uid),
        View::WhatIf(asked) => whatif::of_cluster(page, snapshot, asked),
        View::Action(_) | View::Run { .. } if user.powers != Powers::Act => {
            notice(Tone::Plain, "No actions", "They need a full login from `pvecmctl login`.")
        }
        View::Guests { search } => guests::view(buttons, snapshot, search.trim()),
        View::Action(action) => actions::form(buttons, snapshot, action),
        View::Run { id } => {
            run::view(buttons, snapshot, user.run.as_ref().filter(|run| run.id == *id))
        }
    };
    let what_if = View::WhatIf(Asked::default());
    let views = [
        ("Status", View::STATUS),
        ("Guests", View::GUESTS),
        ("Changes", View::Changes),
        ("What if", what_if),
    ];
    let elsewhere =
        user.run.as_ref().filter(|run| run.is_open() && page.view != View::Run { id: run.id });
    let html = html! {
        header.heading {
            @if user.has_other_clusters {
                nav.crumbs aria-label="Breadcrumb" {
                    a href=(Page::HOME.href()) { "Clusters" } " / " (id.namespace)
                }
            }
            h1 { (id.name) }
            span #verdict role="status" { (badge(tone, &buttons.capitalised(&verdict))) }
        }
        (tabs(page, &views))
        @if let Some(run) = elsewhere { (run::reminder(buttons, run)) }
        (content)
    };
    Body { title: format!("{}: {verdict}", id.name), html: maintained_by(operator, &html) }
}

fn tabs(page: &Page, tabs: &[(&str, View)]) -> Markup {
    let is_change = matches!(page.view, View::Change { .. });
    let current = if is_change { View::Changes.name() } else { page.view.name() };
    html! {
        nav.tabs aria-label="Views" {
            @for (label, view) in tabs {
                a href=(page.with(view.clone()).href())
                    aria-current=[(view.name() == current).then_some("page")] { (label) }
            }
        }
    }
}

/// Marks content as old if no operator maintains the statuses that it comes from.
fn maintained_by(operator: &Operator, content: &Markup) -> Markup {
    html! {
        @if let Operator::Stopped(warning) = operator {
            div #no-operator { (notice(Tone::Warning, "Not current", warning)) }
        }
        div #content .outdated[operator.is_stopped()] { (content) }
        @if let Operator::Unchecked(error) = operator {
            p.hint { "Cannot check that pvecm-operator keeps this status current: " (prose(error)) }
        }
    }
}

/// A complete page. `outage` is the reason why its content could not be read.
pub fn document(
    source: &Source,
    body: &Body,
    refusal: Option<&Refusal>,
    outage: Option<&str>,
) -> Markup {
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                (head(&body.title, ""))
                script type="module" src="assets/live.js" {}
            }
            body {
                (widgets::icon_definitions())
                a.skip href="#main" { "Skip to the content" }
                header.bar {
                    (navigation(""))
                    span.source { (source.label()) }
                    span #live {}
                    @if source.visitor().is_some() {
                        form #logout method="post" action="logout" { button { "Log out" } }
                        form id=(buttons::FORM) method="post" hidden {}
                    }
                }
                div #outage hidden[outage.is_none()] {
                    (icon(Tone::Warning))
                    p {
                        strong { "Not current. " } span #outage-age {}
                        span #outage-reason role="alert" { (plain(outage.unwrap_or_default())) }
                    }
                }
                @if let Some(refusal) = refusal {
                    div #refusal role="alert" {
                        (notice(Tone::Bad, refusal.heading(), &refusal.to_string()))
                    }
                }
                main #main tabindex="-1" { (body.html) }
            }
        }
    }
}

/// A page of the manual, which is at `path` in it.
pub fn manual(path: &str, content: &Markup) -> Markup {
    let root = "../".repeat(path.split('/').count());
    html! {
        (DOCTYPE)
        html lang="en" {
            head { (head("pvecm: Manual", &root)) }
            body {
                header.bar { (navigation(&root)) }
                main { article.manual { (content) } }
            }
        }
    }
}

fn navigation(root: &str) -> Markup {
    html! {
        a.brand href={ (root) (Page::HOME.href()) } {
            img src={ (root) "assets/icon.svg" } alt=""; "pvecm"
        }
        @if Manual::installed().is_some() { a href={ (root) (CONTENTS) } { "Manual" } }
    }
}
