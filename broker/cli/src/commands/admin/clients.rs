//! `tidemark clients`: the load that each client causes, the metrics that it pushes, and their subscriptions.

use super::report::{
    Output, Report, Table, comma_list, count, format_duration, format_size, waiting_for_brokers,
};
use crate::arguments::Arguments;
use crate::commands::bootstrap::{self, Bootstrap};
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use crate::times;
use clap::{Args, Subcommand, ValueEnum};
use client::admin::{Admin, Subscription};
use client::inspection::{ClientGrouping, ClientLoad, ClientOrder, ClientQuery, LoadWindow, Rates};
use model::time::Duration;
use runtime::Runtime;
use serde_json::{Value, json};
use std::io::IsTerminal;

/// The time between two lists of `top --watch`.
const WATCH_INTERVAL: Duration = Duration::from_secs(2);

/// Options of `tidemark clients`.
#[derive(Debug, Args)]
pub struct Clients {
    #[command(subcommand)]
    pub command: Command,

    #[command(flatten)]
    pub bootstrap: Bootstrap,

    #[command(flatten)]
    pub output: Output,
}

/// The subcommands of `tidemark clients`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Show each client's bytes, requests, errors and throttled time per second, also if it has just left.
    Top(Top),
    /// Show the metrics that a client has pushed. It pushes them once a subscription matches it.
    Metrics {
        /// The client ID.
        client_id: String,
        /// Only the client of this user.
        #[arg(long, value_name = "NAME")]
        user: Option<String>,
    },
    /// List the subscriptions to the metrics of clients.
    Subscriptions,
    /// Create or replace a subscription. Running clients learn of it within five minutes.
    Subscribe {
        /// The subscription's name.
        name: String,
        /// Prefixes of metric names, separated by commas, or * for all.
        #[arg(long, value_name = "PREFIX,…", default_value = "*")]
        metrics: String,
        /// The time between two pushes.
        #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = times::duration)]
        interval: Duration,
        /// Only the clients whose attributes match these regular expressions, such as client_id=billing.*
        #[arg(long = "match", value_name = "ATTRIBUTE=PATTERN", value_delimiter = ',')]
        matches: Vec<String>,
    },
    /// Delete a subscription.
    Unsubscribe {
        /// The subscription's name.
        name: String,
    },
}

/// Options of `tidemark clients top`.
#[derive(Debug, Args)]
pub struct Top {
    /// Only the clients whose user, client ID, software or address contains this text.
    search: Option<String>,
    /// What one row adds up.
    #[arg(long, default_value = "client")]
    by: By,
    /// The rate whose highest value comes first.
    #[arg(long, default_value = "bytes")]
    sort: Sort,
    /// The time over which the rates are averaged.
    #[arg(long, default_value = "10s")]
    window: Window,
    /// The most rows.
    #[arg(long, value_name = "N", default_value_t = 20)]
    limit: usize,
    /// Print the list again every two seconds.
    #[arg(long)]
    watch: bool,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum By {
    Client,
    User,
    ClientId,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Sort {
    Bytes,
    In,
    Out,
    Requests,
    Errors,
    Throttled,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Window {
    #[value(name = "10s")]
    Short,
    #[value(name = "5m")]
    Long,
}

impl Top {
    fn query(&self) -> ClientQuery {
        ClientQuery {
            search: self.search.clone().unwrap_or_default(),
            grouping: match self.by {
                By::Client => ClientGrouping::Client,
                By::User => ClientGrouping::User,
                By::ClientId => ClientGrouping::ClientId,
            },
            order: match self.sort {
                Sort::Bytes => ClientOrder::Bytes,
                Sort::In => ClientOrder::BytesIn,
                Sort::Out => ClientOrder::BytesOut,
                Sort::Requests => ClientOrder::Requests,
                Sort::Errors => ClientOrder::Errors,
                Sort::Throttled => ClientOrder::Throttled,
            },
            window: if matches!(self.window, Window::Short) { LoadWindow::Short } else { LoadWindow::Long },
            limit: self.limit,
            ..ClientQuery::default()
        }
    }
}

/// Runs the subcommand.
pub fn run(arguments: &Arguments, options: &Clients) -> Result<(), Exit> {
    bootstrap::reject_settings(arguments)?;
    options.bootstrap.run(arguments, "tidemark-clients", |rt, target| async move {
        loop {
            let admin = &mut target.connect(&rt).await?;
            let report =
                bootstrap::with_progress(&rt, waiting_for_brokers, report(admin, &options.command)).await?;
            if !matches!(options.command, Command::Top(Top { watch: true, .. })) {
                return options.output.print(report);
            }
            if std::io::stdout().is_terminal() && !options.output.is_json() {
                bootstrap::print("\x1b[H\x1b[J")?;
            }
            options.output.print(report)?;
            rt.sleep_until(rt.now() + WATCH_INTERVAL).await;
        }
    })
}

async fn report(admin: &mut Admin, command: &Command) -> Result<Report, Exit> {
    match command {
        Command::Top(options) => top(admin, options.query()).await,
        Command::Metrics { client_id, user } => metrics(admin, client_id, user.clone()).await,
        Command::Subscriptions => {
            let (mut table, mut objects) =
                (Table::new(["NAME", "METRICS", "INTERVAL-MS", "MATCH"]), Vec::new());
            for Subscription { name, metrics, interval_ms, matches } in &admin.subscriptions().await? {
                table.row([name, metrics, interval_ms, matches]);
                let interval_ms = interval_ms.parse::<i64>().ok();
                objects.push(
                    json!({"name": name, "metrics": metrics, "interval_ms": interval_ms, "match": matches}),
                );
            }
            Ok(Report::new(table.render(), objects.into()))
        }
        Command::Subscribe { name, metrics, interval, matches } => {
            let (interval_ms, matches) = (interval.as_millis().to_string(), matches.join(","));
            admin
                .subscribe(Subscription {
                    name: name.clone(),
                    metrics: metrics.clone(),
                    interval_ms,
                    matches,
                })
                .await?;
            let line = format!("saved subscription {name}; running clients learn of it within five minutes");
            Ok(Report::lines([line], json!({"name": name})))
        }
        Command::Unsubscribe { name } => {
            admin.unsubscribe(name).await?;
            Ok(Report::lines([format!("deleted subscription {name}")], json!({"name": name})))
        }
    }
}

fn rates_json(Rates { bytes_in, bytes_out, requests, errors, throttled_ms }: &Rates) -> Value {
    json!({
        "bytes_in_per_second": bytes_in, "bytes_out_per_second": bytes_out, "requests_per_second": requests,
        "errors_per_second": errors, "throttled_ms_per_second": throttled_ms,
    })
}

fn warn_of_silent(silent: &[i32]) {
    if !silent.is_empty() {
        eprintln_escaped!("the result lacks the brokers that did not respond: {}", comma_list(silent));
    }
}

async fn top(admin: &mut Admin, query: ClientQuery) -> Result<Report, Exit> {
    let (window, found) = (query.window.seconds(), admin.client_loads(query).await?);
    warn_of_silent(&found.silent);
    if found.is_partial {
        eprintln_escaped!("the brokers have left out their least busy clients; a search finds them");
    }
    let header = [
        "USER",
        "CLIENT-ID",
        "IN/S",
        "OUT/S",
        "REQUESTS/S",
        "ERRORS/S",
        "THROTTLED-MS/S",
        "CONNECTIONS",
        "ADDRESS",
    ];
    let (mut table, mut objects) = (Table::new(header), Vec::new());
    for ClientLoad { user, client_id, software, address, connections, idle_ms, rates } in &found.clients {
        let [user_cell, id_cell] = [user, client_id].map(|name| name.as_deref().unwrap_or("*"));
        let [bytes_in, bytes_out] = [rates.bytes_in, rates.bytes_out].map(|rate| format_size(rate as u64));
        let [requests, errors] = [rates.requests, rates.errors].map(|rate| format!("{rate:.1}"));
        let open = match connections {
            0 => format!("left {} ago", format_duration(*idle_ms)),
            open => open.to_string(),
        };
        table.row([
            &user_cell,
            &id_cell,
            &bytes_in,
            &bytes_out,
            &requests,
            &errors,
            &rates.throttled_ms.round(),
            &open,
            address,
        ]);
        let mut object = json!({
            "user": user, "client_id": client_id, "software": software, "address": address,
            "connections": connections, "idle_ms": idle_ms,
        });
        object
            .as_object_mut()
            .expect("it is an object")
            .append(rates_json(rates).as_object_mut().expect("so is this"));
        objects.push(object);
    }
    let [bytes_in, bytes_out] =
        [found.sum.bytes_in, found.sum.bytes_out].map(|rate| format_size(rate as u64));
    let summary = format!(
        "{} of {}, which together have {bytes_in}/s in and {bytes_out}/s out over the last {window} s",
        found.clients.len(),
        count(found.total, "row")
    );
    let json = json!({
        "window_seconds": window, "total": found.total, "sum": rates_json(&found.sum), "clients": objects,
        "partial": found.is_partial, "silent_brokers": found.silent,
    });
    Ok(Report::new(format!("{}\n{summary}\n", table.render()), json))
}

async fn metrics(admin: &mut Admin, client_id: &str, user: Option<String>) -> Result<Report, Exit> {
    let query =
        ClientQuery { user, client_id: Some(client_id.to_owned()), limit: 100, ..ClientQuery::default() };
    let (mut table, mut objects) =
        (Table::new(["USER", "INSTANCE", "AGE", "METRIC", "VALUE", "LABELS"]), Vec::new());
    for user in admin.client_loads(query).await?.clients.into_iter().filter_map(|client| client.user) {
        let telemetry = admin.client_telemetry(&user, client_id).await?;
        warn_of_silent(&telemetry.silent);
        if telemetry.is_partial {
            eprintln_escaped!("user {user} has further instances; /metrics of the brokers has them");
        }
        for instance in &telemetry.instances {
            let metrics = instance.metrics.iter().map(|metric| {
                let labels = Vec::from_iter(metric.labels.iter().map(|(name, value)| format!("{name}={value}")));
                table.row([&user, &instance.id, &format_duration(instance.age_ms), &metric.name, &metric.shown(), &labels.join(",")]);
                let labels = Value::from_iter(metric.labels.iter().cloned());
                json!({"name": metric.name, "labels": labels, "value": metric.value, "total": metric.is_total})
            });
            let metrics = Value::from_iter(metrics);
            objects.push(json!({"user": user, "instance_id": instance.id, "age_ms": instance.age_ms, "metrics": metrics}));
        }
    }
    if objects.is_empty() {
        eprintln_escaped!(
            "client {client_id:?} has pushed no metrics: ask for them with `tidemark clients subscribe`"
        );
    }
    Ok(Report::new(if objects.is_empty() { String::new() } else { table.render() }, objects.into()))
}
