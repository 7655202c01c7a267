//! Command-line flags and log setup.

use std::net::SocketAddr;
use std::time::Duration;

use clap::{Parser, ValueEnum};
use pvecm_telemetry::Format;

use crate::leader::{LeaseTimes, MAX_LEASE_SECONDS};

/// Watches `PveCluster`s, plans the next safe change, and releases it stage by stage to the agents.
#[derive(Debug, Clone, Parser)]
#[command(name = "pvecm-operator", version, args_override_self = true)]
pub struct Flags {
    /// Watch only this namespace. Can be repeated. Default: all namespaces.
    #[arg(long = "namespace", value_name = "NAME")]
    pub namespaces: Vec<String>,

    /// Address for /live, /ready and /metrics. `[::]` means all IPv4 and IPv6 addresses.
    #[arg(long, default_value = "[::]:8080", value_name = "ADDRESS")]
    pub listen: SocketAddr,

    /// Seconds after which a leader that has not renewed its lease is replaced.
    #[arg(long, default_value_t = 15, value_name = "SECONDS",
          value_parser = clap::value_parser!(u32).range(3..=i64::from(MAX_LEASE_SECONDS)))]
    pub lease_duration: u32,

    /// Seconds after which a leader that cannot renew stops writing. Must be below the lease
    /// duration.
    #[arg(long, default_value_t = 10, value_name = "SECONDS",
          value_parser = clap::value_parser!(u32).range(2..=599))]
    pub lease_renew_deadline: u32,

    /// Seconds between attempts to acquire or renew the lease.
    #[arg(long, default_value_t = 2, value_name = "SECONDS",
          value_parser = clap::value_parser!(u32).range(1..=60))]
    pub lease_retry_period: u32,

    /// Namespace of the leader lease. Default: the client's default namespace.
    #[arg(long, env = "POD_NAMESPACE", value_name = "NAME")]
    pub lease_namespace: Option<String>,

    /// Address of the web page that notifications link to. Default: no link.
    #[arg(long, value_name = "URL", value_parser = page_url)]
    pub page_url: Option<String>,

    /// Name of this process in the lease. Default: a random name.
    #[arg(long, env = "POD_NAME", value_name = "NAME")]
    pub identity: Option<String>,

    /// Log format. `RUST_LOG` sets the log level.
    #[arg(long, value_enum, default_value = "text")]
    pub log_format: LogFormat,

    /// Send a trace of each change to this OpenTelemetry collector (OTLP over HTTP). Default: no
    /// traces.
    #[arg(long, env = "OTEL_EXPORTER_OTLP_ENDPOINT", value_name = "URL")]
    pub otlp_endpoint: Option<String>,
}

/// The API server would refuse every status with a longer address.
fn page_url(text: &str) -> Result<String, &'static str> {
    if text.starts_with("https://") && text.len() <= 512 {
        Ok(text.to_owned())
    } else {
        Err("expected an address of at most 512 characters that begins with https://")
    }
}

/// How log lines are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum LogFormat {
    /// One JSON object per line.
    Json,
    /// Human-readable text.
    Text,
}

impl Flags {
    /// Returns the lease timings. Fails if a leader could still write after its successor has
    /// started.
    pub fn lease_times(&self) -> anyhow::Result<LeaseTimes> {
        let duration = self.lease_duration;
        let deadline = self.lease_renew_deadline;
        anyhow::ensure!(
            deadline < duration,
            "--lease-renew-deadline must be below --lease-duration"
        );
        anyhow::ensure!(
            self.lease_retry_period < deadline,
            "--lease-retry-period must be below --lease-renew-deadline"
        );
        let seconds = |n: u32| Duration::from_secs(u64::from(n));
        Ok(LeaseTimes {
            duration: seconds(duration),
            renew_deadline: seconds(deadline),
            retry_period: seconds(self.lease_retry_period),
        })
    }

    /// The name of this process in the lease: two processes must never share one.
    pub fn identity(&self) -> String {
        let unique = format!("{:08x}", fastrand::u32(..));
        match &self.identity {
            Some(name) => format!("{name}_{unique}"),
            None => format!("pvecm-operator_{unique}"),
        }
    }

    /// Initialises logging.
    pub fn start_log(&self) {
        let format = match self.log_format {
            LogFormat::Json => Format::Json,
            LogFormat::Text => Format::Text,
        };
        pvecm_telemetry::start(format, None, std::io::stdout);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_renew_deadline_at_or_above_the_duration_is_refused() {
        let flags = |args: &[&str]| Flags::try_parse_from([&["x"], args].concat()).unwrap();
        assert!(flags(&[]).lease_times().is_ok());
        let bad = flags(&["--lease-duration=5", "--lease-renew-deadline=5"]);
        assert!(bad.lease_times().is_err());
    }

    #[test]
    fn two_processes_of_one_pod_name_have_different_identities() {
        let flags = Flags::try_parse_from(["x", "--identity=pod-1"]).unwrap();
        assert_ne!(flags.identity(), flags.identity());
    }
}
