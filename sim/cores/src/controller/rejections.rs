//! Variants of a valid request that the controller must reject or treat as a retry. No record is appended.

use super::Node;
use crate::check::{Checked, Required};
use controller::*;
use model::{BrokerId, ClusterId};
use records::metadata::MetadataRecord;

type Defect<T> = (fn(&mut T), Reason);

/// `valid` is the request of a partition's leader, with the current epochs.
pub(super) fn check_alter_partition(node: &Node, valid: &AlterPartitions) -> Checked {
    let defects: [Defect<AlterPartitions>; 8] = [
        (|it| it.epoch.0 -= 1, Reason::StaleBrokerEpoch),
        (|it| it.partitions[0].leader_epoch.0 -= 1, Reason::FencedLeaderEpoch),
        (|it| it.partitions[0].leader_epoch.0 += 1, Reason::NotController),
        (|it| it.partitions[0].partition_epoch.0 -= 1, Reason::InvalidUpdateVersion),
        (|it| it.partitions[0].partition_epoch.0 += 1, Reason::NotController),
        (|it| it.partitions[0].isr.retain(|member| member.0 != it.leader), Reason::InvalidRequest),
        (|it| it.partitions[0].isr.push((it.leader, None)), Reason::InvalidRequest),
        (|it| it.partitions[0].isr.push((BrokerId(99), None)), Reason::InvalidRequest),
    ];
    let check = |change: &dyn Fn(&mut AlterPartitions), reason| {
        let mut request = valid.clone();
        change(&mut request);
        let result = node.controller.alter_partitions(&request).and_then(|mut it| it.reply.remove(0).1);
        ensure_eq!(result.err().map(|it| it.reason), Some(reason), "{request:?} has a wrong result");
        Ok(())
    };
    defects.into_iter().try_for_each(|(change, reason)| check(&change, reason))?;
    let AlterPartition { key, isr, .. } = &valid.partitions[0];
    if let Some(&(follower, Some(epoch))) = isr.iter().find(|it| it.0 != valid.leader) {
        check(&|it| (it.leader, it.epoch) = (follower, epoch), Reason::InvalidRequest)?;
    }
    if isr.len() > 1 || node.image().partition(*key).required()?.recovery == LeaderRecovery::Recovered {
        check(&|it| it.partitions[0].recovery = LeaderRecovery::Recovering, Reason::InvalidRequest)?;
    }
    Ok(())
}

/// `valid` is the request of a new incarnation.
pub(super) fn check_registration(node: &Node, valid: &BrokerRegistration) -> Checked {
    let Some(broker) = node.image().broker(valid.id) else { return Ok(()) };
    let register = |change: &dyn Fn(&mut BrokerRegistration), in_session| {
        let mut request = valid.clone();
        change(&mut request);
        node.controller.register_broker(&request, node.end(), in_session).map_err(|it| it.reason)
    };
    let defects: [Defect<BrokerRegistration>; 4] = [
        (|it| it.cluster_id = ClusterId("other".into()), Reason::InconsistentClusterId),
        (|it| it.previous_epoch = Some(model::BrokerEpoch(0)), Reason::StaleBrokerEpoch),
        (|it| it.id = BrokerId(99), Reason::InvalidRegistration),
        (
            |it| it.features.values_mut().for_each(|range| (range.min, range.max) = (0, 1)),
            Reason::UnsupportedVersion,
        ),
    ];
    for (change, reason) in defects {
        ensure_eq!(register(&change, false).err(), Some(reason));
    }
    ensure_eq!(register(&|_| {}, true).err(), Some(Reason::DuplicateBrokerRegistration));
    let retry = register(
        &|it| (it.incarnation, it.directories) = (broker.incarnation, broker.directories.clone()),
        true,
    )
    .required()?;
    let [MetadataRecord::RegisterBroker(it)] = &retry.records[..] else {
        fail!("a repeated registration writes {:?}", retry.records)
    };
    ensure_eq!(
        (retry.reply, it.fenced, it.in_controlled_shutdown),
        (broker.epoch, broker.fenced, broker.in_controlled_shutdown),
        "a repeated registration changes the broker's state"
    );
    Ok(())
}
