//! Verifies or changes the logs of a stopped node, with the same calls that `tidemark log` makes.

use log::PartitionName;
use log::offline::{DataDir, Severity};
use model::Uuid;
use runtime::{Disk, Runtime};
use sim_harness::harness::{BrokerSpec, LogCommand};
use sim_runtime::disk::SimDisk;
use sim_runtime::runtime::SimRuntime;
use std::error::Error;
use std::path::Path;

type Outcome = Result<(), Box<dyn Error + Send + Sync>>;

pub(super) async fn run(runtime: SimRuntime, spec: BrokerSpec) -> Result<(), String> {
    let log_dirs = spec.configs.get("log.dirs").map_or("", String::as_str);
    for command in &spec.log_commands {
        execute(&runtime, log_dirs, command).await.map_err(|error| format!("{command:?}: {error}"))?;
    }
    Ok(())
}

async fn execute(runtime: &SimRuntime, log_dirs: &str, command: &LogCommand) -> Outcome {
    let (LogCommand::Salvage(dir) | LogCommand::Discard(dir)) = command else {
        return verify(runtime, log_dirs).await;
    };
    let name = PartitionName::from_dir(dir).ok_or("not a partition's directory")?;
    let mut data = DataDir::open(runtime.disk().clone(), runtime.boot(runtime.disk()).as_deref()).await?;
    let replicas = data.replicas().await?;
    if let Some(disk) = further_disk_with(runtime, log_dirs, dir).await {
        data = DataDir::open(disk.clone(), runtime.boot(&disk).as_deref()).await?;
    }
    if let LogCommand::Discard(_) = command {
        data.discard(&name, &replicas, Uuid(std::array::from_fn(|_| runtime.draw() as u8))).await?;
        return Ok(());
    }
    let mut check = data.check_log(&name.dir()).await?;
    if let Some(why) = check.refusal.take() {
        return Err(why.into());
    }
    if check.is_corrupt() {
        data.salvage(&name, &mut check, &replicas).await?;
    }
    Ok(())
}

async fn verify(runtime: &SimRuntime, log_dirs: &str) -> Outcome {
    let mut disks = vec![runtime.disk().clone()];
    for path in log_dirs.split(',') {
        disks.extend(runtime.open_disk(Path::new(path), false).await);
    }
    let mut findings = Vec::new();
    for disk in &disks {
        let data = DataDir::open(disk.clone(), runtime.boot(disk).as_deref()).await?;
        for name in data.partitions().await? {
            // A checkpoint may list a log that has moved to another directory.
            if disks.len() == 1 || disk.list(&name.dir()).await.is_ok() {
                findings.extend(data.check_log(&name.dir()).await?.findings);
            }
        }
        findings.extend(data.findings);
    }
    let corrupt = findings.into_iter().find(|it| it.severity == Severity::Corrupt);
    corrupt.map_or(Ok(()), |it| Err(format!("{}: {}", it.path.display(), it.message).into()))
}

/// The disk that has the directory `dir`, unless that is the disk with the metadata log.
async fn further_disk_with(runtime: &SimRuntime, log_dirs: &str, dir: &str) -> Option<SimDisk> {
    for path in log_dirs.split(',') {
        if let Ok(disk) = runtime.open_disk(Path::new(path), false).await
            && disk.list(Path::new(dir)).await.is_ok()
        {
            return Some(disk);
        }
    }
    None
}
