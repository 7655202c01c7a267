//! Presses a button of the server's page in a browser, and agrees to all that it asks.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use pvecm_e2e::{Lab, wait_until};
use serde::Deserialize;
use serde_json::json;

use super::site;
use crate::ui::browser::Browser;

/// The file with the steps.
pub const STEPS: &str = "page.yaml";
const DEADLINE: Duration = Duration::from_mins(4);
const YES: &str = "[value=Yes]";
const BACK: &str = "#back";

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Press {
    /// The value of `do` in the button's address, or `Approve`.
    #[serde(rename = "press")]
    button: String,
    /// The tab that has the button, unless that is the first one.
    tab: Option<String>,
    /// A selector of an element around the button.
    #[serde(default)]
    within: String,
    /// The selectors of the options to click in the button's form.
    #[serde(default)]
    choose: Vec<String>,
    /// The names and values of the form's fields.
    #[serde(default)]
    fill: BTreeMap<String, String>,
    /// The phrases of the last page. After `Approve`, those of the change's state.
    says: Vec<String>,
}

/// A browser that keeps the text of each page on which it acts.
struct Reader<'a> {
    browser: Browser,
    printed: &'a mut Vec<String>,
}

impl Press {
    pub fn run(&self, lab: &Lab, printed: &mut Vec<String>) -> Result<()> {
        let link = site::desk(lab)?.sh("pvecmctl login anna")?;
        let mut browser = Browser::start(lab)?;
        browser.accept_certificate_warnings()?;
        browser.open(link.trim())?;
        let mut reader = Reader { browser, printed };
        reader.click("#entrance button")?;
        if let Some(tab) = &self.tab {
            reader.click(&format!(".tabs [href^={tab}]"))?;
        }
        let result = if self.button == "Approve" {
            reader.click("#waiting a")?;
            reader.click("#approve button")?;
            // The rest of this page says "Rolled back unless" even before the approval.
            "#state"
        } else {
            self.start(&mut reader)?;
            reader.agree()?;
            "main"
        };
        for phrase in &self.says {
            reader.browser.sees(result, phrase, DEADLINE)?;
        }
        reader.read()?;
        reader.browser.assert_no_errors()
    }

    fn start(&self, reader: &mut Reader<'_>) -> Result<()> {
        let Self { button, within, .. } = self;
        reader
            .click(&format!("{within} :is([href$='do={button}'], [formaction$='do={button}'])"))?;
        reader.wait_for("#action, #run")?;
        if !reader.has("#action")? {
            return Ok(());
        }
        self.choose.iter().try_for_each(|option| reader.click(option))?;
        for (name, value) in &self.fill {
            let field = format!("document.querySelector('#action [name={name}]')");
            reader.browser.evaluate(&format!("{field}.value = {}", json!(value)))?;
        }
        reader.click("#action button")
    }
}

impl Reader<'_> {
    /// Answers each question with yes, until the action has ended.
    fn agree(&mut self) -> Result<()> {
        const MOST_QUESTIONS: usize = 5;
        let mut next = YES.to_owned();
        for _ in 0..MOST_QUESTIONS {
            self.wait_for(&format!("{next}, {BACK}"))?;
            if self.has(BACK)? {
                break;
            }
            let question = self.browser.evaluate("document.querySelector('.question').id")?;
            self.click(YES)?;
            next = format!(".question:not([id={question}]) {YES}");
        }
        ensure!(self.has(BACK)?, "the action keeps asking");
        Ok(())
    }

    fn has(&mut self, selector: &str) -> Result<bool> {
        Ok(self.browser.evaluate(&format!("!!document.querySelector({})", json!(selector)))?
            == true)
    }

    fn wait_for(&mut self, selector: &str) -> Result<()> {
        let found = wait_until(DEADLINE, &format!("`{selector}`"), || match self.has(selector) {
            Ok(true) => Ok(()),
            other => Err(format!("{other:?}")),
        });
        found.with_context(|| {
            format!("the page: {:?}", self.browser.evaluate("document.body.innerText"))
        })
    }

    fn read(&mut self) -> Result<()> {
        let text = self.browser.evaluate("document.body.innerText")?;
        let text = text.as_str().context("the page has no text")?;
        println!("the page: {}", text.split_whitespace().collect::<Vec<_>>().join(" "));
        self.printed.push(text.to_owned());
        Ok(())
    }

    fn click(&mut self, selector: &str) -> Result<()> {
        self.wait_for(selector)?;
        self.read()?;
        self.browser.click(selector)
    }
}
