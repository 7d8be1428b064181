//! `tidemark topics copy`: copies a range of records to another topic, also in another cluster.

use crate::commands::admin::report::{Report, Table, count, format_size};
use crate::commands::admin::selection::{SELECTION, parse_selection};
use crate::commands::bootstrap::{Bootstrap, Target};
use crate::exit::Exit;
use crate::output::eprintln_escaped;
use crate::registry::Registry;
use crate::settings::profiles::parse_name;
use crate::signals::Signals;
use crate::times;
use clap::{Args, value_parser};
use client::admin::{
    Admin, CopyBound, CopyRequest, CopySide, CopyStatus, SchemaSource, TopicCopy, TopicSelection,
};
use runtime_tokio::TokioRuntime;
use schema::Schema;
use schema::wire::SchemaKey;
use serde_json::json;
use std::io::IsTerminal;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::{Duration, Instant};

/// The time between two lines of progress if standard error is not a terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(10);
const CONTINUE: &str = "the same command continues the copy";

/// Options of `tidemark topics copy`.
#[derive(Debug, Args)]
pub struct Copy {
    /// The source topic, or some of its partitions such as orders:0,2.
    #[arg(value_name = SELECTION, value_parser = parse_selection)]
    from: TopicSelection,
    /// The target topic. If it does not exist, it is created like the source.
    to: String,
    /// Write to the cluster of this profile. The other connection options are the source's.
    #[arg(long, value_name = "NAME", value_parser = parse_name)]
    to_profile: Option<String>,
    /// Start at this offset.
    #[arg(long, value_name = "OFFSET", value_parser = value_parser!(i64).range(0..), conflicts_with = "from_time")]
    from_offset: Option<i64>,
    /// Start at the first record at or after a time, such as 2026-03-01T12:00:00Z or -2h.
    #[arg(long, value_name = "TIME", value_parser = checked_time, allow_hyphen_values = true)]
    from_time: Option<String>,
    /// End before this offset.
    #[arg(long, value_name = "OFFSET", value_parser = value_parser!(i64).range(0..), conflicts_with = "before_time")]
    before_offset: Option<i64>,
    /// End before the first record at or after a time.
    #[arg(long, value_name = "TIME", value_parser = checked_time, allow_hyphen_values = true)]
    before_time: Option<String>,
    /// Allow a target that already has records, as for a replay.
    #[arg(long)]
    append: bool,
    /// Copy a record even if its schema ID means another schema at the target, or none.
    #[arg(long)]
    ignore_schemas: bool,
    /// Only show the offsets that would be copied.
    #[arg(long)]
    dry_run: bool,
}

fn checked_time(text: &str) -> Result<String, String> {
    times::parse(text).map(|_| text.to_owned())
}

impl Copy {
    fn request(&self) -> CopyRequest {
        let bound = |offset: Option<i64>, time: &Option<String>| {
            offset.map(CopyBound::Offset).or(time.clone().map(CopyBound::Time)).unwrap_or(CopyBound::Open)
        };
        let (start, end) =
            (bound(self.from_offset, &self.from_time), bound(self.before_offset, &self.before_time));
        CopyRequest { from: self.from.clone(), to: self.to.clone(), start, end, appends: self.append }
    }
}

/// The registries of the source and of the target.
struct Registries([Registry; 2]);

impl SchemaSource for Registries {
    fn schema<'a>(
        &'a mut self,
        side: CopySide,
        id: i32,
        subject: &'a str,
    ) -> Pin<Box<dyn Future<Output = Result<Option<Schema>, String>> + Send + 'a>> {
        Box::pin(async move {
            let found = self.0[side as usize].schema(SchemaKey::Id(id), subject).await;
            found.map_err(|why| format!("{why}; if the records have no schemas, add --ignore-schemas"))
        })
    }
}

pub async fn run(rt: &TokioRuntime, source: &Target, admin: Admin, options: &Copy) -> Result<Report, Exit> {
    let target = match &options.to_profile {
        Some(profile) => Bootstrap::of_profile(rt, profile, &source.cluster.client_id).await?,
        None => source.clone(),
    };
    let planned = TopicCopy::plan(admin, target.connect(rt).await?, options.request()).await;
    let copy = planned
        .map_err(|why| Exit::Client(why.replace("allow the copy to append", "add --append to append")))?;
    copy.notices.iter().for_each(|notice| eprintln_escaped!("{notice}"));
    let ranges = copy
        .partitions
        .iter()
        .map(|(index, at)| json!({"partition": index, "start_offset": at.next, "end_offset": at.end}));
    let mut json = json!({
        "executed": !options.dry_run, "group": copy.group, "continued": copy.continues, "created": copy.new_topic.is_some(),
        "partitions": Vec::from_iter(ranges), "notices": copy.notices,
    });
    if options.dry_run {
        let mut table = Table::new(["PARTITION", "START", "END"]);
        copy.partitions.iter().for_each(|(index, at)| table.row([index, &at.next, &at.end]));
        let new = if copy.new_topic.is_some() { "a new" } else { "the" };
        let line =
            format!("would copy the records at {} offsets to {new} topic {}", copy.remaining(), options.to);
        return Ok(Report::new(format!("{}\n{line}\n", table.render()), json));
    }
    if copy.continues {
        eprintln_escaped!(
            "continuing an earlier run; to copy everything again, delete the target's group {}",
            copy.group
        );
    }
    let registries =
        Registries([Registry::new(rt, source, None).await?, Registry::new(rt, &target, None).await?]);
    let status = follow(copy, (!options.ignore_schemas).then_some(registries)).await?;
    (json["records"], json["bytes"], json["remaining_offsets"]) =
        (json!(status.records), json!(status.bytes), json!(status.remaining));
    let line = format!(
        "copied {} ({}) to {}",
        count(status.records as usize, "record"),
        format_size(status.bytes),
        options.to
    );
    let stopped = (status.remaining > 0)
        .then(|| format!("stopped before the last {} offsets: {CONTINUE}", status.remaining));
    Ok(Report::lines([line], json).with_failures(Vec::from_iter(stopped)))
}

/// Runs the copy and shows its progress. The first signal ends it after its current round.
async fn follow(copy: TopicCopy, mut registries: Option<Registries>) -> Result<CopyStatus, Exit> {
    let (mut signals, is_stopping) = (Signals::listen(), AtomicBool::new(false));
    let (began, is_terminal, mut next_line) =
        (Instant::now(), std::io::stderr().is_terminal(), LINE_INTERVAL);
    let mut report = |CopyStatus { records, bytes, offsets, remaining }| {
        let rate = format_size((bytes as f64 / began.elapsed().as_secs_f64()) as u64);
        let line =
            format!("{}% copied: {records} records, {rate}/s", (offsets - remaining) * 100 / offsets.max(1));
        if is_terminal {
            eprint!("\r{line}\x1b[K");
        } else if began.elapsed() >= next_line {
            eprintln!("{line}");
            next_line += LINE_INTERVAL;
        }
        !is_stopping.load(Relaxed)
    };
    let interrupted = async {
        signals.next().await;
        is_stopping.store(true, Relaxed);
        signals.next().await;
    };
    let result = tokio::select! { biased;
        result = copy.run(registries.as_mut().map(|it| it as _), &mut report) => result.map_err(|why| Exit::Client(format!("{why}; once the cause is removed, {CONTINUE}"))),
        () = interrupted => Err(Exit::ClientInterrupted(format!("interrupted: {CONTINUE}"))),
    };
    if is_terminal {
        eprint!("\r\x1b[K");
    }
    result
}
