//! Logging and [`traces`] for the operator and the agent.
//!
//! A JSON log line is one flat object. It has the event's fields and those of the enclosing spans
//! (`cluster`, `change`, `stage`), with the same names in every binary.

pub mod traces;

use std::fmt;
use std::io::{IsTerminal, Write};

use serde_json::{Map, Value};
use tracing::{Event, Subscriber};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::fmt as lines;
use tracing_subscriber::fmt::format::{JsonFields, Writer};
use tracing_subscriber::fmt::time::{FormatTime as _, SystemTime};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields as _, FormattedFields};
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::registry::{LookupSpan, Scope};
use tracing_subscriber::util::SubscriberInitExt as _;

/// The log format.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Format {
    /// One JSON object per line.
    Json,
    /// Human-readable text.
    Text,
}

/// Initialises logging. `RUST_LOG` selects the levels, and `host` is added to each JSON line. Text
/// has colours only on a terminal.
pub fn start<F, W>(format: Format, host: Option<String>, writer: F)
where
    F: Fn() -> W + Send + Sync + 'static,
    W: Write + IsTerminal,
{
    let log =
        tracing_subscriber::registry().with(levels(std::env::var("RUST_LOG").ok().as_deref()));
    // The default already respects `NO_COLOR`.
    let lines =
        if writer().is_terminal() { lines::layer() } else { lines::layer().with_ansi(false) };
    let lines = lines.with_writer(writer);
    match format {
        Format::Json => {
            log.with(lines.fmt_fields(JsonFields::new()).event_format(Flat { host })).init();
        }
        Format::Text => log.with(lines).init(),
    }
}

/// Parses levels by module, with `info` as the default. Span filters are unsupported, because they
/// would link a regex engine into the agent.
fn levels(wanted: Option<&str>) -> Targets {
    let wanted = wanted.filter(|wanted| !wanted.is_empty()).and_then(|wanted| wanted.parse().ok());
    wanted.unwrap_or_else(|| Targets::new().with_default(LevelFilter::INFO))
}

/// One flat JSON object per event.
#[derive(Debug, Default)]
struct Flat {
    host: Option<String>,
}

impl<S> FormatEvent<S, JsonFields> for Flat
where
    S: Subscriber + for<'a> LookupSpan<'a>,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, JsonFields>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let mut fields = Map::new();
        fields.extend(self.host.clone().map(|host| ("host".to_owned(), Value::String(host))));
        for span in context.event_scope().into_iter().flat_map(Scope::from_root) {
            if let Some(known) = span.extensions().get::<FormattedFields<JsonFields>>() {
                add(&mut fields, &known.fields);
            }
        }
        let mut own = String::new();
        context.field_format().format_fields(Writer::new(&mut own), event)?;
        add(&mut fields, &own);
        let level = event.metadata().level();
        let target = event.metadata().target();
        fields.insert("target".to_owned(), target.into());
        // The timestamp and the level come first, for readability.
        writer.write_str(r#"{"timestamp":""#)?;
        SystemTime.format_time(&mut writer)?;
        let rest = Value::Object(fields).to_string();
        writeln!(writer, r#"","level":"{level}",{}"#, rest.trim_start_matches('{'))
    }
}

/// Adds fields that `tracing` has formatted as JSON. Later fields override earlier ones.
fn add(fields: &mut Map<String, Value>, written: &str) {
    if let Ok(Value::Object(more)) = serde_json::from_str(written) {
        fields.extend(more);
    }
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::sync::{Arc, Mutex};

    use tracing::{Level, info, info_span};

    use super::*;

    #[derive(Clone, Default)]
    struct Written(Arc<Mutex<Vec<u8>>>);

    impl Write for Written {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().unwrap().write(bytes)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn levels_are_per_module_and_invalid_filters_fall_back_to_info() {
        let filter = levels(Some("warn,pvecm_operator::leader=debug"));
        assert!(filter.would_enable("pvecm_operator::leader", &Level::DEBUG));
        assert!(!filter.would_enable("pvecm_operator::host_controller", &Level::INFO));
        for wanted in [None, Some(""), Some("kube=loud")] {
            assert_eq!(levels(wanted).default_level(), Some(LevelFilter::INFO), "{wanted:?}");
        }
    }

    fn log_a_stage() {
        let _stage = info_span!("stage", stage = 1_u32).entered();
        info!(stage = 2, why = "a \"word\"", "goes on");
    }

    #[test]
    fn a_json_line_includes_the_fields_of_enclosing_spans() {
        let written = Written::default();
        let to = written.clone();
        let log = lines().with_writer(move || to.clone()).fmt_fields(JsonFields::new());
        let log = log.event_format(Flat { host: Some("pve/n1".to_owned()) }).finish();
        tracing::subscriber::with_default(log, || {
            let pass = info_span!("pass", cluster = "pve/prod", change = tracing::field::Empty);
            pass.record("change", 7_u64);
            pass.in_scope(log_a_stage);
        });
        let bytes = written.0.lock().unwrap().clone();
        let line = String::from_utf8(bytes).unwrap();
        assert!(line.starts_with(r#"{"timestamp":"2"#) && line.ends_with("}\n"), "{line}");
        let mut line: Value = serde_json::from_str(&line).unwrap();
        line.as_object_mut().unwrap().remove("timestamp");
        let wanted = serde_json::json!({
            "level": "INFO", "target": "pvecm_telemetry::tests", "host": "pve/n1",
            "cluster": "pve/prod", "change": 7, "stage": 2,
            "why": "a \"word\"", "message": "goes on",
        });
        assert_eq!(line, wanted);
    }
}
