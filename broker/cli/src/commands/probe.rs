//! `tidemark probe`: asks one node for its own state, for health checks and rolling restarts.

use super::bootstrap::{self, Bootstrap, BrokerSource, Target};
use crate::arguments::Arguments;
use crate::exit::Exit;
use clap::{Args, ValueEnum};
use client::http::{HttpEndpoint, HttpError, JsonRequest};
use model::text::escape;
use model::time::Duration;
use runtime::Runtime;
use runtime_tokio::TokioRuntime;

/// The timeout of one request.
const TIMEOUT: Duration = Duration::from_secs(5);
/// The wait between the requests of `--wait`.
const INTERVAL: Duration = Duration::from_millis(250);
/// The largest response.
const RESPONSE_BYTES_MAX: usize = 4096;

/// Options of `tidemark probe`.
#[derive(Debug, Args)]
pub struct Probe {
    /// What the node must be.
    #[arg(value_enum, default_value = "ready")]
    state: State,

    /// Ask again until the probe passes, for at most this many seconds.
    #[arg(long, value_name = "SECONDS", default_value_t = 0)]
    wait: u32,

    #[command(flatten)]
    bootstrap: Bootstrap,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum State {
    /// The process is alive.
    Health,
    /// The node serves requests.
    Ready,
    /// The node is ready, and has fetched what it missed while it was down.
    CaughtUp,
}

pub fn run(arguments: &Arguments, options: &Probe) -> Result<(), Exit> {
    bootstrap::reject_settings(arguments)?;
    options.bootstrap.run(arguments, "tidemark-probe", |rt, target| probe(rt, target, options))
}

async fn probe(rt: TokioRuntime, target: Target, options: &Probe) -> Result<(), Exit> {
    let node = &target.cluster.bootstrap[0];
    if target.cluster.bootstrap.len() > 1 && target.broker_source != BrokerSource::Default {
        return Err(Exit::Usage(
            "a probe asks one node: pass its address with --bootstrap-server".to_owned(),
        ));
    }
    let path = match options.state {
        State::Health => "/health",
        State::Ready => "/ready",
        State::CaughtUp => "/caught-up",
    };
    let endpoint = HttpEndpoint::of_broker(node, &target.security);
    let request = JsonRequest { method: "GET", path, authorization: None, body: None };
    let deadline = rt.now() + Duration::from_secs(options.wait.into());
    let response = loop {
        let response = endpoint.call(&rt, request, RESPONSE_BYTES_MAX, rt.now() + TIMEOUT).await;
        let may_change = matches!(response, Ok((503, _)) | Err(HttpError::Failed(_) | HttpError::TimedOut));
        if !may_change || rt.now() >= deadline {
            break response;
        }
        rt.sleep_until(rt.now() + INTERVAL).await;
    };
    match response {
        Ok((status @ (200 | 503), body)) => {
            bootstrap::print(&format!("{}\n", escape(String::from_utf8_lossy(&body).trim())))?;
            if status == 200 { Ok(()) } else { Err(Exit::Unhealthy) }
        }
        Ok((status, _)) => Err(Exit::Client(format!("{node} does not serve {path}: HTTP status {status}"))),
        Err(HttpError::Failed(why)) if !why.starts_with("connect:") && !endpoint.uses_tls() => {
            Err(Exit::Client(format!(
                "{node} did not respond to {path} ({why}); a TLS listener needs --command-config"
            )))
        }
        Err(error) => Err(Exit::Client(format!("{node} did not respond to {path}: {error}"))),
    }
}
