//! The checks of each node: its listeners, certificates, disks, file limit and clock.

use super::Severity::{Advice, Problem, Unknown};
use super::{Examination, Findings};
use inspection::{ListenerFacts, NodeFacts};
use std::collections::BTreeSet;

/// The checks that need the facts of every node.
const OF_NODES: [&str; 5] = ["security", "certificates", "disks", "files", "clocks"];
const DAY_MS: i64 = 86_400_000;
/// A certificate that expires sooner is a problem.
const CERTIFICATE_DAYS_MIN: i64 = 30;
/// The usage at which the balancer begins to move replicas away by default.
const USED_PERCENT_MAX: u64 = 80;
/// Lower limits on open files do not suffice for some thousand connections and partitions, and for a large
/// cluster.
const DESCRIPTORS_MIN: u64 = 8_192;
const DESCRIPTORS_ADVISED: u64 = 65_536;
/// Retention, token expiry and the timeline compare the clocks of several nodes.
const CLOCK_OFFSET_MS_MAX: i64 = 1_000;

pub(super) fn check(seen: &Examination, found: &mut Findings) {
    check_space(seen, found);
    let nodes = match &seen.nodes {
        Ok(nodes) => nodes,
        Err(error) => {
            let finding = format!("the nodes have not described themselves: {error}");
            return OF_NODES.into_iter().for_each(|check| {
                found.add(check, Unknown, &finding, "connect to a broker of this release")
            });
        }
    };
    for check in OF_NODES {
        found.about(
            (check, Unknown),
            "nodes were not checked",
            &nodes.silent,
            "start them, or finish their upgrade",
        );
    }
    check_security(&nodes.nodes, found);
    check_processes(&nodes.nodes, found);
}

fn check_space(Examination { storage, .. }: &Examination, found: &mut Findings) {
    let full = storage.all_directories().filter_map(|(id, directory)| {
        let (total, usable) = directory.total_bytes.zip(directory.usable_bytes)?;
        let percent = 100 - (u128::from(usable.min(total)) * 100).checked_div(total.into())? as u64;
        (percent > USED_PERCENT_MAX).then(|| format!("{} on broker {id} ({percent} %)", directory.path))
    });
    let remedy = "add space or brokers, or lower the retention of large topics";
    found.about(("disks", Problem), "disks are more than 80 % full", full, remedy);
}

fn check_security(nodes: &[NodeFacts], found: &mut Findings) {
    let all = || nodes.iter().flat_map(|node| node.listeners.iter().map(move |listener| (node, listener)));
    let listeners = |is_found: fn(&ListenerFacts) -> bool| {
        all()
            .filter(move |it| is_found(it.1))
            .map(|(node, it)| format!("{} on node {}", it.listener, node.id))
    };
    let remedy = "follow the manual's page \"Secure a cluster\"";
    let open = listeners(|it| !it.is_loopback && !it.authenticates);
    found.about(("security", Problem), "clients of other machines need no login on", open, remedy);
    let plain = listeners(|it| !it.is_loopback && it.authenticates && it.expires_ms.is_none());
    found.about(("security", Problem), "records and logins are not encrypted on", plain, remedy);
    let local = listeners(|it| it.is_loopback && !it.authenticates);
    found.about(
        ("security", Advice),
        "every user of the machine can connect without a login to",
        local,
        remedy,
    );
    let ids = |is_found: fn(&NodeFacts) -> bool| nodes.iter().filter(move |it| is_found(it)).map(|it| it.id);
    let severity = if all().all(|it| it.1.is_loopback) { Advice } else { Problem };
    found.about(
        ("security", severity),
        "every client may do everything on nodes",
        ids(|it| !it.has_authorizer),
        "set authorizer.class.name",
    );
    let remedy = "remove allow.everyone.if.no.acl.found";
    found.about(
        ("security", Problem),
        "resources without an ACL are open on nodes",
        ids(|it| it.allows_without_acl),
        remedy,
    );
    let remedy = "remove User:ANONYMOUS from super.users";
    found.about(
        ("security", Problem),
        "a client without a login is a super user on nodes",
        ids(|it| it.is_anonymous_super_user),
        remedy,
    );
    let expiring = all().filter_map(|(node, it)| {
        let when = match it.expires_ms?.saturating_sub(node.wall_ms).div_euclid(DAY_MS) {
            ..0 => "has expired".to_owned(),
            days @ ..CERTIFICATE_DAYS_MIN => format!("{days} days left"),
            _ => return None,
        };
        Some(format!("{} on node {} ({when})", it.listener, node.id))
    });
    let remedy = "replace the keystore files, as the manual's page \"TLS\" shows; the nodes load them without a restart";
    found.about(("certificates", Problem), "certificates expire within 30 days", expiring, remedy);
}

fn check_processes(nodes: &[NodeFacts], found: &mut Findings) {
    let file_systems = |is_found: fn(&str) -> bool| {
        let all = nodes.iter().flat_map(|node| node.file_systems.iter().map(move |it| (node.id, it)));
        all.filter(move |(_, it)| is_found(&it.1))
            .map(|(id, (path, kind))| format!("{path} on node {id} ({kind})"))
    };
    let remedy = "put log.dirs on a volume with ext4 or XFS";
    let losing = file_systems(|kind| ["tmpfs", "overlay", "nfs", "smb"].contains(&kind));
    found.about(
        ("disks", Problem),
        "log directories are in memory, in a container's layer or on a share",
        losing,
        remedy,
    );
    let untested = file_systems(|kind| ["btrfs", "zfs", "other"].contains(&kind));
    found.about(("disks", Advice), "Tidemark is not tested on the file system of", untested, remedy);
    let files = |is_found: fn(u64, u64) -> bool| {
        let all = nodes.iter().filter_map(|node| Some((node.id, node.descriptors?)));
        all.filter(move |(_, it)| is_found(it.0, it.1))
            .map(|(id, (open, limit))| format!("node {id} ({open} of {limit} open)"))
    };
    let remedy = "set LimitNOFILE=1048576, or raise `ulimit -Hn`, and restart the node";
    let exhausted = files(|open, limit| limit < DESCRIPTORS_MIN || open > limit / 100 * USED_PERCENT_MAX);
    found.about(("files", Problem), "the limit on open files is too low on", exhausted, remedy);
    let low = files(|_, limit| (DESCRIPTORS_MIN..DESCRIPTORS_ADVISED).contains(&limit));
    found.about(("files", Advice), "the limit on open files leaves little room to grow on", low, remedy);
    let by_clock = |node: &&NodeFacts| node.clock_offset_ms;
    if let Some((slow, fast)) = nodes.iter().min_by_key(by_clock).zip(nodes.iter().max_by_key(by_clock))
        && let ms @ CLOCK_OFFSET_MS_MAX.. = fast.clock_offset_ms.saturating_sub(slow.clock_offset_ms)
    {
        let finding =
            format!("the clock of node {} is {:.1} s ahead of node {}'s", fast.id, ms as f64 / 1e3, slow.id);
        found.add("clocks", Problem, finding, "run an NTP client on every machine");
    }
    let versions = BTreeSet::from_iter(nodes.iter().map(|node| &node.version));
    found.about(
        ("settings", Advice),
        "the nodes run different versions",
        versions.iter().filter(|_| versions.len() > 1),
        "finish the upgrade",
    );
}
