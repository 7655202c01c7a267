//! Drives headless Chromium in a lab's network, where it can reach nothing else.
//!
//! The `DevTools` protocol runs over two pipes, so it needs no port and no driver process.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{Child, ChildStdin, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use pvecm_e2e::{Lab, wait_until};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::support::in_lab;

const TIMEOUT: Duration = Duration::from_secs(60);

const FLAGS: [&str; 9] = [
    "--headless",
    "--remote-debugging-pipe",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--hide-scrollbars",
];

/// A browser with one tab. It is closed on drop.
pub struct Browser {
    process: Child,
    requests: ChildStdin,
    messages: Receiver<Value>,
    last_id: u64,
    /// The tab's session, once it is attached.
    session: Option<Value>,
    /// Failed checks, uncaught exceptions and violations of the Content-Security-Policy.
    errors: Vec<String>,
    _profile: TempDir,
}

impl Browser {
    pub fn start(lab: &Lab) -> Result<Self> {
        let profile = TempDir::new()?;
        let mut command = in_lab(lab, "sh");
        // Chromium expects the pipes as the file descriptors 3 and 4.
        command.args(["-c", r#"exec chromium "$@" 3<&0 4>&1 </dev/null >&2"#, "sh"]).args(FLAGS);
        // Chromium does not start its sandbox as root.
        command.args(nix::unistd::geteuid().is_root().then_some("--no-sandbox"));
        command.arg(format!("--user-data-dir={}", profile.path().display())).arg("about:blank");
        command.stderr(std::fs::File::create(lab.state().log("chromium"))?);
        let mut process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let requests = process.stdin.take().context("Chromium has no stdin")?;
        let output = BufReader::new(process.stdout.take().context("Chromium has no stdout")?);
        let (sender, messages) = channel();
        std::thread::spawn(move || {
            let messages = output.split(0).map_while(Result::ok);
            let mut messages = messages.filter_map(|bytes| serde_json::from_slice(&bytes).ok());
            messages.try_for_each(|message| sender.send(message))
        });
        let session = None;
        let errors = Vec::new();
        let mut browser =
            Self { process, requests, messages, last_id: 0, session, errors, _profile: profile };
        browser.attach().context("cannot start chromium; is it installed?")?;
        Ok(browser)
    }

    fn attach(&mut self) -> Result<()> {
        let tab = self.call("Target.createTarget", &json!({"url": "about:blank"}))?;
        let tab = json!({"targetId": tab["targetId"], "flatten": true});
        self.session = Some(self.call("Target.attachToTarget", &tab)?["sessionId"].take());
        self.call("Runtime.enable", &json!({}))?;
        self.call("Log.enable", &json!({}))?;
        self.window(1280, 800, "light")
    }

    /// Does the work in a new tab, and returns to this one.
    pub fn in_new_tab(&mut self, work: impl FnOnce(&mut Self) -> Result<()>) -> Result<()> {
        let first = self.session.take();
        self.attach()?;
        work(self)?;
        self.session = first;
        Ok(())
    }

    fn call(&mut self, method: &str, params: &Value) -> Result<Value> {
        self.last_id += 1;
        let mut request = json!({"id": self.last_id, "method": method, "params": params});
        if let Some(session) = &self.session {
            request["sessionId"] = session.clone();
        }
        self.requests.write_all(format!("{request}\0").as_bytes())?;
        loop {
            let mut message = self.messages.recv_timeout(TIMEOUT).context(method.to_owned())?;
            if message["id"] == self.last_id {
                ensure!(message["error"].is_null(), "{method} failed: {}", message["error"]);
                return Ok(message["result"].take());
            }
            let is_violation = message["params"]["entry"]["source"] == "security";
            if is_violation || message["method"] == "Runtime.exceptionThrown" {
                self.errors.push(message["params"].to_string());
            }
        }
    }

    /// Sets the size of the window and its colour scheme, `light` or `dark`.
    pub fn window(&mut self, width: u32, height: u32, scheme: &str) -> Result<()> {
        let size =
            json!({"width": width, "height": height, "deviceScaleFactor": 1, "mobile": false});
        self.call("Emulation.setDeviceMetricsOverride", &size)?;
        let media = json!({"features": [{"name": "prefers-color-scheme", "value": scheme}]});
        self.call("Emulation.setEmulatedMedia", &media).map(drop)
    }

    pub fn open(&mut self, url: &str) -> Result<()> {
        self.call("Page.navigate", &json!({"url": url})).map(drop)
    }

    /// The value of a JavaScript expression in the page.
    pub fn evaluate(&mut self, expression: &str) -> Result<Value> {
        let params = json!({"expression": expression, "returnByValue": true, "awaitPromise": true});
        let mut result = self.call("Runtime.evaluate", &params)?;
        ensure!(result["exceptionDetails"].is_null(), "{}", result["result"]["description"]);
        Ok(result["result"]["value"].take())
    }

    /// Waits until a visible element contains this text.
    pub fn sees(&mut self, selector: &str, expected: &str, deadline: Duration) -> Result<()> {
        let text = format!(
            "[...document.querySelectorAll({})].filter(one => one.checkVisibility())\
             .map(one => one.innerText ?? one.textContent).join('\\n')",
            json!(selector)
        );
        let seen = wait_until(deadline, &format!("`{expected}` in `{selector}`"), || {
            let text = self.evaluate(&text).map_err(|error| format!("{error:#}"))?;
            let text = text.as_str().unwrap_or_default();
            if text.contains(expected) { Ok(()) } else { Err(text.to_owned()) }
        });
        seen.with_context(|| format!("the page: {:?}", self.evaluate("document.body.innerText")))
    }

    /// Waits until the page is live and has this element, and clicks its centre with the mouse.
    pub fn click(&mut self, selector: &str) -> Result<()> {
        let centre = format!(
            "{{ if (document.querySelector('#live')?.innerText === '') throw 'not live yet';\
             if (document.readyState !== 'complete') throw 'not loaded yet';\
             const one = document.querySelector({}); one.scrollIntoView({{block: 'nearest'}});\
             const box = one.getBoundingClientRect();\
             [box.x + box.width / 2, box.y + box.height / 2] }}",
            json!(selector)
        );
        let at = wait_until(TIMEOUT, &format!("`{selector}`"), || {
            self.evaluate(&centre).map_err(|error| format!("{error:#}"))
        })?;
        for kind in ["mousePressed", "mouseReleased"] {
            let event =
                json!({"type": kind, "x": at[0], "y": at[1], "button": "left", "clickCount": 1});
            self.call("Input.dispatchMouseEvent", &event)?;
        }
        Ok(())
    }

    /// Clicks a field, and types into it.
    pub fn fill(&mut self, selector: &str, text: &str) -> Result<()> {
        self.click(selector)?;
        self.call("Input.insertText", &json!({"text": text})).map(drop)
    }

    pub fn accept_certificate_warnings(&mut self) -> Result<()> {
        self.call("Security.setIgnoreCertificateErrors", &json!({"ignore": true})).map(drop)
    }

    /// The value of the page's only cookie.
    pub fn cookie(&mut self) -> Result<String> {
        let jar = self.call("Network.getCookies", &json!({}))?;
        Ok(jar["cookies"][0]["value"].as_str().context("there is no cookie")?.to_owned())
    }

    /// Presses Tab until this element has the focus.
    pub fn tab_to(&mut self, selector: &str) -> Result<()> {
        wait_until(TIMEOUT, &format!("the focus on `{selector}`"), || {
            let has_focus = self.press("Tab", 9).and_then(|()| self.has_focus(selector));
            let has_focus = has_focus.map_err(|error| format!("{error:#}"))?;
            has_focus.then_some(()).ok_or_else(|| "another element".to_owned())
        })
    }

    pub fn has_focus(&mut self, selector: &str) -> Result<bool> {
        Ok(self.evaluate(&format!("document.activeElement.matches({})", json!(selector)))? == true)
    }

    /// Presses the key with this name and key code.
    pub fn press(&mut self, key: &str, code: u8) -> Result<()> {
        for kind in ["keyDown", "keyUp"] {
            let event = json!({"type": kind, "key": key, "windowsVirtualKeyCode": code});
            self.call("Input.dispatchKeyEvent", &event)?;
        }
        Ok(())
    }

    /// The visible part of the page, as a PNG file.
    pub fn screenshot(&mut self) -> Result<Vec<u8>> {
        let image = self.call("Page.captureScreenshot", &json!({}))?;
        Ok(BASE64_STANDARD.decode(image["data"].as_str().context("there is no image")?)?)
    }

    /// Notes an error unless an expression has this value, so that one run finds all such faults.
    pub fn check(&mut self, fault: &str, expression: &str, expected: &Value) -> Result<()> {
        let value = self.evaluate(expression)?;
        if value != *expected {
            println!("{fault}: {value:#}");
            self.errors.push(fault.to_owned());
        }
        Ok(())
    }

    /// Fails if a check has failed, a script has thrown an exception, or the Content-Security-Policy was violated.
    pub fn assert_no_errors(&self) -> Result<()> {
        ensure!(self.errors.is_empty(), "the browser reported {:#?}", self.errors);
        Ok(())
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        self.session = None;
        if self.call("Browser.close", &json!({})).is_err() {
            let _ended_already = self.process.kill();
        }
        let _reaped = self.process.wait();
    }
}
