//! `tidemark transactions`: lists, describes and aborts transactions, also hanging ones.

use super::report::{
    Output, Report, Table, count, failure, format_duration, optional, partition_json, split_failures,
    waiting_for_brokers,
};
use crate::arguments::Arguments;
use crate::commands::bootstrap::{self, Bootstrap};
use crate::exit::Exit;
use clap::{Args, Subcommand};
use client::admin::{
    Admin, AdminError, HangingTransaction, OPEN_TRANSACTION_STATES, TopicPartition, TransactionDescription,
};
use runtime::Runtime;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Options of `tidemark transactions`.
#[derive(Debug, Args)]
pub struct Transactions {
    /// The subcommand to run. Defaults to `list`.
    #[command(subcommand)]
    pub command: Option<Command>,

    #[command(flatten)]
    pub bootstrap: Bootstrap,

    #[command(flatten)]
    pub output: Output,
}

/// The subcommands of `tidemark transactions`.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// List the open transactions.
    List {
        /// Also list the transactional IDs that have no open transaction.
        #[arg(long)]
        all: bool,
    },
    /// Show a transaction, and its first offset in each partition.
    Describe {
        /// The transactional ID.
        id: String,
    },
    /// List the transactions that a partition has open and that no coordinator will end.
    FindHanging {
        /// The topics to search. Defaults to all.
        #[arg(value_name = "TOPIC")]
        topics: Vec<String>,
    },
    /// Preview the abort of a transaction, or abort it with --execute.
    Abort(Abort),
}

/// Options of `tidemark transactions abort`.
#[derive(Debug, Args)]
pub struct Abort {
    /// The transactional ID. The abort fences its producer.
    #[arg(required_unless_present = "topic", conflicts_with = "topic")]
    id: Option<String>,
    /// The topic of a hanging transaction.
    #[arg(long, value_name = "NAME", requires_all = ["partition", "start_offset"])]
    topic: Option<String>,
    /// The partition of a hanging transaction.
    #[arg(long, value_name = "N", requires = "topic", conflicts_with = "id")]
    partition: Option<i32>,
    /// The first offset of a hanging transaction.
    #[arg(long, value_name = "OFFSET", requires = "topic", conflicts_with = "id")]
    start_offset: Option<i64>,
    /// Abort the transaction.
    #[arg(long)]
    execute: bool,
}

/// Runs the subcommand.
pub fn run(arguments: &Arguments, options: &Transactions) -> Result<(), Exit> {
    bootstrap::reject_settings(arguments)?;
    options.bootstrap.run(arguments, "tidemark-transactions", |rt, target| async move {
        let admin = &mut target.connect(&rt).await?;
        let now_ms = rt.wall_ms();
        let running = async {
            match options.command.as_ref().unwrap_or(&Command::List { all: false }) {
                Command::List { all } => list(admin, *all, now_ms).await,
                Command::Describe { id } => describe(admin, id, now_ms).await,
                Command::FindHanging { topics } => find_hanging(admin, topics).await,
                Command::Abort(Abort { id: Some(id), execute, .. }) => {
                    abort(admin, id, *execute, now_ms).await
                }
                Command::Abort(hanging) => abort_hanging(admin, hanging).await,
            }
        };
        options.output.print(bootstrap::with_progress(&rt, waiting_for_brokers, running).await?)
    })
}

async fn list(admin: &mut Admin, all: bool, now_ms: i64) -> Result<Report, Exit> {
    let listed = admin.list_transactions(if all { &[] } else { OPEN_TRANSACTION_STATES }, &[]).await?;
    let missing = |(id, error)| failure(format_args!("the transactions of broker {id} are missing"), error);
    let mut failures: Vec<String> = listed.failed_brokers.iter().map(missing).collect();
    let mut transactions = Vec::new();
    for (id, described) in admin.describe_transactions(&listed.transactions).await {
        match described {
            Ok(transaction) => transactions.extend(Some(transaction).filter(|it| all || it.is_open())),
            Err(error) => failures.push(id_failure(&id, &error)),
        }
    }
    let objects = transactions.iter().map(|transaction| transaction_json(transaction, now_ms)).collect();
    Ok(Report::new(summary(&transactions, now_ms), objects).with_failures(failures))
}

async fn describe(admin: &mut Admin, id: &str, now_ms: i64) -> Result<Report, Exit> {
    let transaction = find(admin, id).await?;
    let (producers, failures) = split_failures(admin.describe_producers(&transaction.partitions).await?);
    let producers = BTreeMap::from_iter(producers);
    let mut table = Table::new(["TOPIC", "PARTITION", "START-OFFSET"]);
    let mut partitions = Vec::new();
    for at in &transaction.partitions {
        let producer = producers.get(at).into_iter().flatten().find(|it| it.id == transaction.producer_id);
        let start_offset = producer.and_then(|producer| producer.transaction_start);
        table.row([&at.topic, &at.partition, &optional(start_offset)]);
        partitions.push(partition_json(at, json!({"start_offset": start_offset})));
    }
    let mut text = summary(std::slice::from_ref(&transaction), now_ms);
    if !partitions.is_empty() {
        text += &format!("\n{}", table.render());
    }
    let mut object = transaction_json(&transaction, now_ms);
    object["partitions"] = partitions.into();
    Ok(Report::new(text, object).with_failures(failures))
}

async fn abort(admin: &mut Admin, id: &str, execute: bool, now_ms: i64) -> Result<Report, Exit> {
    let transaction = find(admin, id).await?;
    if !transaction.is_ongoing() {
        return Err(Exit::Client(format!(
            "{id:?} has no ongoing transaction: its state is {}",
            transaction.state
        )));
    }
    let subject = format!("the transaction of {id} in {}", count(transaction.partitions.len(), "partition"));
    let line = match execute {
        true => admin.abort_transaction(&transaction).await.map(|()| format!("aborted {subject}"))?,
        false => format!("add --execute to abort {subject} and fence its producer"),
    };
    Ok(Report::lines(
        [line],
        json!({"executed": execute, "transaction": transaction_json(&transaction, now_ms)}),
    ))
}

async fn find_hanging(admin: &mut Admin, names: &[String]) -> Result<Report, Exit> {
    let mut topics = if names.is_empty() { admin.topics().await? } else { Vec::new() };
    for (name, topic) in admin.topics_named(names).await? {
        topics.push(topic.map_err(|error| Exit::Client(failure(format_args!("topic {name:?}"), &error)))?);
    }
    let search = admin.find_hanging_transactions(&topics).await?;
    let mut table = Table::new(["TOPIC", "PARTITION", "START-OFFSET", "PRODUCER-ID", "TRANSACTIONAL-ID"]);
    for HangingTransaction { partition: at, start_offset, producer, transactional_id } in &search.hanging {
        table.row([
            &at.topic,
            &at.partition,
            start_offset,
            &producer.id,
            &optional(transactional_id.as_ref()),
        ]);
    }
    let unchecked =
        search.unchecked.iter().map(|(at, error)| failure(format_args!("{at} was not checked"), error));
    let objects = search.hanging.iter().map(hanging_json).collect();
    Ok(Report::new(table.render(), objects).with_failures(unchecked.collect()))
}

async fn abort_hanging(admin: &mut Admin, options: &Abort) -> Result<Report, Exit> {
    let Abort { topic: Some(topic), partition: Some(index), start_offset: Some(offset), execute, .. } =
        options
    else {
        unreachable!("clap requires all three options without a transactional ID");
    };
    let hanging = admin.hanging_transaction(&TopicPartition::new(topic, *index), *offset).await?;
    let subject =
        format!("the hanging transaction of producer {} in {}", hanging.producer.id, hanging.partition);
    let line = match execute {
        true => admin.abort_hanging_transaction(&hanging).await.map(|()| format!("aborted {subject}"))?,
        false => format!("add --execute to abort {subject}"),
    };
    Ok(Report::lines([line], json!({"executed": execute, "transaction": hanging_json(&hanging)})))
}

async fn find(admin: &mut Admin, id: &str) -> Result<TransactionDescription, Exit> {
    admin.describe_transaction(id).await.map_err(|error| Exit::Client(id_failure(id, &error)))
}

fn id_failure(id: &str, error: &AdminError) -> String {
    failure(format_args!("transactional ID {id:?}"), error)
}

fn summary(transactions: &[TransactionDescription], now_ms: i64) -> String {
    let mut table = Table::new([
        "TRANSACTIONAL-ID",
        "STATE",
        "OPEN-FOR",
        "TIMEOUT",
        "PARTITIONS",
        "PRODUCER-ID",
        "COORDINATOR",
    ]);
    for it in transactions {
        let open_for = optional(it.open_ms(now_ms).map(format_duration));
        let timeout = format_duration(it.timeout_ms.unsigned_abs().into());
        table.row([
            &it.id,
            &it.state,
            &open_for,
            &timeout,
            &it.partitions.len(),
            &it.producer_id,
            &it.coordinator,
        ]);
    }
    table.render()
}

fn transaction_json(it: &TransactionDescription, now_ms: i64) -> Value {
    json!({
        "transactional_id": it.id, "state": it.state, "open_ms": it.open_ms(now_ms), "timeout_ms": it.timeout_ms,
        "producer_id": it.producer_id, "producer_epoch": it.producer_epoch, "coordinator": it.coordinator,
        "partitions": Value::from_iter(it.partitions.iter().map(|at| partition_json(at, json!({})))),
    })
}

fn hanging_json(it: &HangingTransaction) -> Value {
    let fields = json!({
        "start_offset": it.start_offset, "transactional_id": it.transactional_id, "producer_id": it.producer.id,
        "producer_epoch": it.producer.epoch, "last_timestamp_ms": it.producer.last_timestamp_ms,
    });
    partition_json(&it.partition, fields)
}
