//! Changes the logs of a stopped node, with the same calls that `tidemark log salvage` makes.

use log::PartitionName;
use log::offline::DataDir;
use model::Uuid;
use runtime::Runtime;
use sim_harness::harness::LogCommand;
use sim_runtime::runtime::SimRuntime;
use std::error::Error;

pub(super) async fn run(runtime: SimRuntime, commands: Vec<LogCommand>) -> Result<(), String> {
    for command in commands {
        execute(&runtime, &command).await.map_err(|error| format!("{command:?}: {error}"))?;
    }
    Ok(())
}

async fn execute(runtime: &SimRuntime, command: &LogCommand) -> Result<(), Box<dyn Error + Send + Sync>> {
    let (LogCommand::Salvage(dir) | LogCommand::Discard(dir)) = command;
    let name = PartitionName::from_dir(dir).ok_or("not a partition's directory")?;
    let mut data = DataDir::open(runtime.disk().clone(), runtime.boot().as_deref()).await?;
    let replicas = data.replicas().await?;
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
