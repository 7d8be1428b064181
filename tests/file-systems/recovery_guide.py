"""Follows the procedures of recovery.md, replace-a-disk.md and backup.md in docs/operate. Needs Linux and root.

Each case has its own cluster, runs the commands that the pages print, and compares their output.
A run of all cases also fails if a page has a command or a numbered step that none has used.
"""

import argparse
import json
import re
import shutil
import signal
import sys
import time
import traceback
from collections.abc import Callable
from pathlib import Path

from chaos import CLONE_NEWNET
from cluster import DISK_EXIT_CODES, Member
from full_disk import wait_until
from idle_cluster import IdleCluster, Roles, expect_logged, idle_cluster
from loop_mount import run, unshare
from manual_page import EXAMPLE_CLUSTER_ID, Section
from numbered_records import (
    assert_read_fails,
    change_bit,
    corrupt,
    eventually,
    expect_range,
    numbers_in,
    write,
)
from recovery_steps import (
    PAGE,
    back_up,
    elect_if_offline,
    expect_corruption_status,
    follow,
    renamed,
    restore,
    settings_with,
    shorten_last_batch,
    start_with,
    wait_for_status,
)
from segment_files import segments
from wire import TIMEOUT_SECONDS, TOPIC, Connection

LOG, METADATA_LOG = f"{TOPIC}-0", "__cluster_metadata-0"
# They fill three closed segments and most of the active one.
RECORDS = 200
IN_CLOSED_SEGMENT, IN_ACTIVE_SEGMENT, LAST = 70, 190, RECORDS - 1
# Longer than the 10 s for which the controller waits for further replicas before it elects one.
ELECTION_SECONDS = 12


def all_except(*lost: int) -> list[int]:
    return [number for number in range(RECORDS) if number not in lost]


def contents(node: Member, pattern: str) -> dict[str, bytes]:
    return {file.name: file.read_bytes() for file in (node.data / LOG).glob(pattern)}


def format_empty_disk(cluster: IdleCluster, node: Member) -> Section:
    """Follows the steps before the start, and returns their section."""
    section = PAGE["Replace the disk"]
    section.step(1, "provide an empty directory")
    cluster.stop(node)
    shutil.rmtree(node.data)
    node.data.mkdir()
    section.step(2, "Get the cluster id")
    status = eventually(lambda: follow(cluster, section.example("offline or lagging"), code=1))
    [cluster_id] = re.findall(r"^cluster (\S+),", status)
    section.step(3, "Format the directory with that id")
    follow(cluster, renamed(section.example("tidemark format"), EXAMPLE_CLUSTER_ID, cluster_id), node)
    section.step(4, "Start the node")
    return section


def lost_disk(cluster: IdleCluster) -> None:
    """Each broker also has the only replica of one partition of a second topic."""
    node, *_ = cluster.create_topic(RECORDS, min_isr=2)
    cluster.run("tidemark topics create single -p 3 -r 1")
    for partition in range(3):
        cluster.run(f"echo {partition} | tidemark produce single -p {partition}")
    [lost] = [directory.name[-1] for directory in node.data.glob("single-?")]
    format_empty_disk(cluster, node)
    cluster.start(node)
    cluster.leader()
    status = wait_for_status(cluster, PAGE["Recovery"], 1, f"1 offline or under-replicated:\n  single-{lost}: ")
    assert re.search(PAGE["If a partition stays offline"].output_pattern("no leader"), status), status
    cluster.run(PAGE["Elect leaders after a power loss"].example("elect-leaders").command)
    cluster.expect_records(range(RECORDS))
    assert set(cluster.run("tidemark consume single --from-beginning -e").split()) == {"0", "1", "2"} - {lost}


def expect_voter(cluster: IdleCluster, other: Member) -> None:
    cluster.expect_records(range(RECORDS))
    # The quorum now needs the new voter to change the ISR.
    cluster.stop(other)
    cluster.expect_records(range(RECORDS))


def lost_disk_of_dynamic_voter(cluster: IdleCluster) -> None:
    node, other, _ = cluster.create_topic(RECORDS, min_isr=2)
    section = format_empty_disk(cluster, node)
    start_with(cluster, node, "controller.quorum.auto.join.enable", "false")
    cluster.leader()
    section.step(5, "make it a voter again")
    follow(cluster, renamed(section.example("add-voter"), "add-voter 3", f"add-voter {node.id}"))
    section.step(6, "until it exits with 0")
    eventually(lambda: follow(cluster, section.example("all replicas are in sync")))
    expect_voter(cluster, other)


def lost_disk_with_auto_join(cluster: IdleCluster) -> None:
    node, other, _ = cluster.create_topic(RECORDS, min_isr=2)
    format_empty_disk(cluster, node).quoted("controller.quorum.auto.join.enable=true")
    cluster.start(node)
    expect_logged(node, "removed the voter that had this node's ID")
    expect_logged(node, "joined the metadata quorum as a voter")
    expect_voter(cluster, other)


def one_of_several_disks(cluster: IdleCluster) -> None:
    """The node first gets a second directory, and its replica moves there."""
    section, (node, _) = PAGE["One of several disks"], cluster.create_topic(RECORDS)
    second = node.data.with_name("second")
    log_dirs = ("log.dirs", f"{node.data},{second}")
    cluster.stop(node)
    (node.disk.path / "server.properties").write_text("\n".join(settings_with(cluster, node, *log_dirs)))
    cluster.run("tidemark format --ignore-formatted --config server.properties", node)
    start_with(cluster, node, *log_dirs)
    cluster.leader()
    cluster.run(f"tidemark reassign move --broker {node.id} --topic orders:0 --to {second}")
    assert (second / LOG).is_dir()

    section.step(1, "mount the new disk at the old path")
    cluster.stop(node)
    shutil.rmtree(second)
    second.mkdir()
    section.step(2, "Format it")
    follow(cluster, section.example("tidemark format"), node)
    section.step(3, "Start the node")
    start_with(cluster, node, *log_dirs)
    wait_for_status(cluster, section, 0)
    cluster.expect_records(range(RECORDS))


def reattached_disk(cluster: IdleCluster) -> None:
    [node] = cluster.create_topic(RECORDS)
    node.disk.cut_power()
    assert node.terminate() in (0, *DISK_EXIT_CODES)
    node.disk.remount()
    cluster.start(node)
    cluster.expect_records(range(RECORDS))


def deleted_topic(cluster: IdleCluster) -> None:
    """The oldest segment has records below the log start offset. The new node replaces the old one on its disk."""
    section, [node] = PAGE["Save the records of a deleted topic"], cluster.create_topic(RECORDS)
    start = 13
    cluster.run(f"tidemark topics delete-records orders --before-offset {start} --execute")
    cluster.run("tidemark topics delete orders")
    section.step(1, "copy the directories")
    eventually(lambda: cluster.run(f"cp -a data/{section.quoted('orders-*-delete')} saved"))

    section.step(2, "Start a new single node")
    cluster.stop(node)
    shutil.rmtree(node.data)
    cluster.form()
    cluster.run(f"tidemark topics create orders -p 1 {section.quoted('-c retention.ms=-1')}")
    cluster.expect_records([])
    cluster.stop(node)
    section.step(3, "copy the `*.log` files")
    cluster.run(f"find data/{LOG} -type f ! -name {section.quoted('partition.metadata')} -delete")
    cluster.run(f"cp saved/*.log saved/{section.quoted('log-start-offset-*')} data/{LOG}")
    section.step(4, "Start the node")
    cluster.start(node)
    cluster.leader()
    expect_range(node, range(start, RECORDS))
    section.step(5, "Copy the records into a new topic")
    cluster.run("tidemark consume orders --from-beginning -e | tidemark produce copy")
    assert numbers_in(cluster.run("tidemark consume copy --from-beginning -e")) == list(range(start, RECORDS))


def removed_replica(cluster: IdleCluster) -> None:
    """A lower replication factor keeps the replica with damage that no read has found."""
    section, nodes = PAGE["Removed replicas"], cluster.create_topic(RECORDS)
    plan = json.loads(cluster.run("tidemark topics set-replicas orders 1 --output json"))
    kept, removed = sorted(nodes, key=lambda node: node.id not in plan["partitions"][0]["new_replicas"])
    cluster.stop(kept)
    corrupt(kept, IN_CLOSED_SEGMENT)
    cluster.start(kept)
    cluster.leader()
    cluster.run("tidemark topics set-replicas orders 1 --execute")
    expect_logged(removed, section.log_pattern("keeping the log").replace("4711", str(IN_CLOSED_SEGMENT)))
    eventually(lambda: cluster.run(section.command("tidemark status"), code=1))

    cluster.stop(kept)
    [directory], damaged = removed.data.glob(f"{LOG}.removed-*-stray"), segments(kept)[1]
    shutil.copy(directory / damaged.name, damaged)
    cluster.start(kept)
    expect_range(kept, range(RECORDS))
    wait_until("the removed replica is deleted", lambda: not directory.exists())


def power_loss(cluster: IdleCluster) -> None:
    """The only in-sync replica returns after the unclean election, with committed records that the new leader lacks."""
    leader, follower = cluster.create_topic(100)
    cluster.stop(follower)
    write(cluster.leader(), range(100, 200))
    checkpoint = leader.data / "replication-offset-checkpoint"
    wait_until("the high watermark is saved", lambda: checkpoint.exists() and f"{TOPIC} 0 200" in checkpoint.read_text())
    run("sync", "--file-system", leader.data)
    cluster.cut_power(leader, cluster.nodes[-1])
    cluster.start(follower, cluster.nodes[-1])
    cluster.expect_no_leader()
    follow(cluster, PAGE["Elect leaders after a power loss"].example("elect-leaders"))
    cluster.expect_records(range(100))
    write(follower, [1000])

    section = PAGE["Records that the leader lacks"]
    cluster.start(leader)
    expect_logged(leader, section.log_pattern("the leader lacks committed records"))
    cluster.expect_records(dict(enumerate([*range(100), 1000])))
    section.step(1, "Read the records")
    [directory] = leader.data.glob(section.quoted("*.committed-*-stray"))
    [name] = re.findall(r"committed-\d+", directory.name)
    numbers = numbers_in(follow(cluster, renamed(section.example("log dump"), "committed-1798761600000", name), leader))
    assert numbers == list(range(100, 200)), f"{directory.name} has the records {numbers}"
    section.step(2, "Produce again")
    write(cluster.leader(), numbers)
    section.step(3, "Remove the directory")
    shutil.rmtree(directory)
    cluster.expect_records(dict(enumerate([*range(100), 1000, *numbers])))


def automatic_repair(cluster: IdleCluster) -> None:
    """One replica loses a closed segment, and then the log of another cannot be opened."""
    first, second, _ = cluster.create_topic(RECORDS, min_isr=2)
    cluster.stop(first)
    segments(first)[1].unlink()
    cluster.start(first)
    repaired = PAGE["Automatic repair"].log_pattern("repaired a segment from other replicas")
    expect_logged(first, re.sub(r"\d{4,}", r"\\d+", repaired.replace("orders", TOPIC)))
    cluster.expect_records(range(RECORDS))
    cluster.stop(second)
    shorten_last_batch(second)
    cluster.start(second)

    section = PAGE["Clean up after an automatic repair"]
    section.step(1, "shows all replicas in sync")
    cluster.leader()
    wait_for_status(cluster, section, 0, "all replicas are in sync")
    section.step(2, "Remove the `*.corrupt` files")
    cluster.run(f"rm data/{LOG}/*.corrupt", second)
    cluster.run(f"rm -f data/{section.quoted('*.journal-corrupt')}", second)
    cluster.expect_records(range(RECORDS))
    cluster.stop(second)
    cluster.run(PAGE["Inspect the files"].example("log verify").command, second)


def copy_that_the_controller_chooses(cluster: IdleCluster) -> None:
    leader, *followers = cluster.create_topic(RECORDS, min_isr=2)
    cluster.stop(*followers, leader)
    shorten_last_batch(leader)
    PAGE["Choose a copy"].step(1, "Start all brokers")
    cluster.start(*cluster.brokers)
    cluster.expect_records(range(RECORDS))


def corrupt_last_leader(cluster: IdleCluster, on_follower: int) -> list[Member]:
    """Leaves the partition offline, because its last leader cannot open the log. Returns that broker and the follower."""
    leader, follower = cluster.create_topic(on_follower)
    cluster.stop(follower)
    write(cluster.leader(), range(on_follower, RECORDS))
    cluster.stop(leader)
    back_up(cluster, leader)
    corrupt(leader, IN_ACTIVE_SEGMENT)
    shorten_last_batch(leader)
    before = contents(leader, "*.log")
    PAGE["Choose a copy"].step(1, "Start all brokers")
    cluster.start(leader, follower)
    cluster.expect_no_leader()
    expect_corruption_status(cluster, "Choose a copy", "not open on")
    expect_corruption_status(cluster, "Choose a copy", "A log that stays closed")
    assert contents(leader, "*.log") == before, "the broker has changed the corrupt log"
    return [leader, follower]


def copy_from_backup(cluster: IdleCluster) -> None:
    node, _ = corrupt_last_leader(cluster, on_follower=100)
    PAGE["Choose a copy"].step(2, "stop the node, restore them and start it")
    cluster.stop(node)
    cluster.run(f"cp backup/{LOG}/{segments(node)[-1].name} data/{LOG}", node)
    cluster.start(node)
    elect_if_offline(cluster)
    cluster.expect_records(range(RECORDS))


def copy_by_salvage(cluster: IdleCluster) -> None:
    node, follower = corrupt_last_leader(cluster, on_follower=100)
    PAGE["Choose a copy"].step(3, "stop the node and [salvage]")
    salvage(cluster, node)
    cluster.start(node, follower)
    finish_salvage(cluster, node, all_except(IN_ACTIVE_SEGMENT, LAST))


def copy_that_is_intact(cluster: IdleCluster) -> None:
    corrupt_last_leader(cluster, on_follower=RECORDS)
    PAGE["Choose a copy"].step(4, "It chooses the most complete replica")
    follow(cluster, PAGE["Choose a copy"].example("elect-leaders"))
    cluster.expect_records(range(RECORDS))


def copy_that_is_corrupt(cluster: IdleCluster) -> None:
    node, _ = corrupt_last_leader(cluster, on_follower=100)
    PAGE["Choose a copy"].step(4, "loses its records from the corruption on")
    follow(cluster, PAGE["Choose a copy"].example("elect-leaders"))
    cluster.expect_records(range(IN_ACTIVE_SEGMENT))
    kept = numbers_in(cluster.run(f"tidemark log dump data/{LOG}/*.corrupt --records", node, code=1))
    assert set(kept) >= set(range(IN_ACTIVE_SEGMENT + 1, LAST)), f"the *.corrupt files have the records {kept}"


def salvage(cluster: IdleCluster, node: Member) -> None:
    """Follows the first three steps, which leave all brokers stopped."""
    section, others = PAGE["Salvage"], [other for other in cluster.brokers if other is not node]
    section.step(1, "Stop the node, and preview")
    cluster.stop(node)
    command, before, originals = section.example("log salvage").command, contents(node, "*"), contents(node, "*.log")
    if others:
        assert "--last-copy" in cluster.run(f"{command} --execute 2>&1", node, code=8)
        command += " " + section.quoted("--last-copy")
    cluster.run(command, node)
    assert contents(node, "*") == before, "the preview has changed the files"
    section.step(2, "Run it again with `--execute`")
    cluster.run(f"{command} --execute", node)
    kept = contents(node, "*.log") | contents(node, "*.corrupt")
    assert set(originals.values()) <= set(kept.values()), "the salvage has not kept an original segment"
    for other in others:
        section.step(3, "the partition on its other nodes")
        cluster.stop(other)
        follow(cluster, PAGE["Discard a partition"].example("--discard"), other)
        assert list(other.data.glob(f"{LOG}.*-stray/*.log")), "the discarded segments are not kept"


def finish_salvage(cluster: IdleCluster, node: Member, intact: list[int]) -> None:
    """The caller has started the nodes."""
    PAGE["Salvage"].step(4, "Start the nodes, in any order")
    elect_if_offline(cluster)
    cluster.expect_records(intact)
    PAGE["Salvage"].step(5, "Remove the `*.corrupt` files")
    cluster.run(f"rm -f data/{LOG}/*.corrupt", node)
    cluster.expect_records(intact)
    cluster.stop(*cluster.brokers)
    for broker in cluster.brokers:
        cluster.run(PAGE["Inspect the files"].example("log verify").command, broker)


def corruption_on_all_replicas(cluster: IdleCluster) -> None:
    """The salvaged replica leaves the ISR first and starts last. The controller must not elect an empty replica."""
    cluster.create_topic(RECORDS)
    cluster.stop(*cluster.brokers)
    for broker in cluster.brokers:
        corrupt(broker, IN_CLOSED_SEGMENT)
    cluster.start(*cluster.brokers)
    eventually(lambda: assert_read_fails(cluster.leader(), IN_CLOSED_SEGMENT))
    expect_corruption_status(cluster, "A repair that waits", "no running replica has a usable copy")
    node, *others = cluster.brokers
    salvage(cluster, node)
    cluster.start(*others)
    cluster.expect_no_leader()
    time.sleep(ELECTION_SECONDS)
    assert cluster.partition().leader < 0, "the controller has elected a discarded replica"
    cluster.start(node)
    finish_salvage(cluster, node, all_except(IN_CLOSED_SEGMENT))


def lose_segment_of_only_replica(cluster: IdleCluster) -> range:
    """Checks what recovery.md says about that state. Returns the lost offsets."""
    [node] = cluster.create_topic(RECORDS)
    cluster.stop(node)
    back_up(cluster, node)
    _, missing, following, _ = segments(node)
    lost = range(int(missing.stem), int(following.stem))
    missing.unlink()
    report = cluster.run(PAGE["Inspect the files"].example("log verify").command, code=1)
    assert re.search(rf"\b{lost[0]}\D+{lost[-1]}\b", report), f"`verify` does not name the offsets of {lost}:\n{report}"
    cluster.start(node)
    printed = PAGE["Automatic repair"].log_pattern("a segment is corrupt")
    expect_logged(node, printed.replace("orders", TOPIC).replace("4711", str(lost.start)))
    expect_corruption_status(cluster, "A repair that waits", "it is the only replica")

    section = PAGE["A repair that waits"]
    line = section.command("it is the only replica").replace("orders", TOPIC)
    assert "meanwhile" not in wait_for_status(cluster, section, 1, f"\n{line}\n")
    entry = {"topic": TOPIC, "partition": 0, "broker": node.id, section.quoted("repair"): section.quoted("only_replica")}
    status = cluster.status(1)
    assert status[section.quoted("corrupt_logs")] == [entry] and not status["healthy"], status
    write(cluster.leader(), [RECORDS])
    expect_range(node, range(lost.start))
    expect_range(node, range(lost.stop, RECORDS + 1))
    assert_read_fails(node, lost[0])
    assert_read_fails(node, lost[-1])
    return lost


def missing_segment_is_salvaged(cluster: IdleCluster) -> None:
    lost, [node] = lose_segment_of_only_replica(cluster), cluster.nodes
    cluster.stop(node)
    follow(cluster, PAGE["Salvage"].example("log salvage"))
    salvage(cluster, node)
    cluster.start(node)
    finish_salvage(cluster, node, [*all_except(*lost), RECORDS])


def missing_segment_is_restored(cluster: IdleCluster) -> None:
    lost, [node] = lose_segment_of_only_replica(cluster), cluster.nodes
    cluster.stop(node)
    cluster.run(f"cp backup/{LOG}/{lost.start:020}.log data/{LOG}")
    cluster.start(node)
    cluster.expect_records(range(RECORDS + 1))
    assert cluster.status(0)["corrupt_logs"] == []


def inspection(cluster: IdleCluster) -> None:
    section, [node] = PAGE["Inspect the files"], cluster.create_topic(RECORDS + 10)
    cluster.run(section.example("log verify").command, code=4)
    cluster.stop(node)
    follow(cluster, section.example("log verify"))
    assert numbers_in(follow(cluster, section.example("--records"))) == list(range(100, 200))
    assert re.search(f"topic.*{TOPIC}", follow(cluster, section.example(f"dump data/{METADATA_LOG}")), re.IGNORECASE)


def discarded_only_replica(cluster: IdleCluster) -> None:
    [node] = cluster.create_topic(RECORDS)
    for is_missing in (False, True):
        cluster.stop(node)
        if is_missing:
            shutil.rmtree(node.data / LOG)
        cluster.run(PAGE["Discard a partition"].example("--discard").command)
        cluster.start(node)
        elect_if_offline(cluster)
        cluster.expect_records([])
        write(node, range(3))
        cluster.expect_records(range(3))


def corrupt_metadata_log(cluster: IdleCluster, node: Member) -> None:
    """Changes the record that creates the topic `newer`. The node must then fail to start."""
    cluster.run("tidemark topics create newer -p 1 -r 1")
    cluster.run("echo record | tidemark produce newer")
    cluster.stop(node)
    [segment] = (node.data / METADATA_LOG).glob("*.log")
    change_bit(segment, segment.read_bytes().index(b"newer"))
    cluster.start(node)
    assert node.process.wait(TIMEOUT_SECONDS) in DISK_EXIT_CODES


def metadata_log_is_named(cluster: IdleCluster) -> None:
    [node] = cluster.nodes
    corrupt_metadata_log(cluster, node)
    assert node.logged(rf"{METADATA_LOG}.*\b0{{20}}\.log"), "the node does not name the corrupt file"


def metadata_log_of_only_controller(cluster: IdleCluster) -> None:
    [node] = cluster.create_topic(RECORDS)
    corrupt_metadata_log(cluster, node)
    command = PAGE["Salvage"].example("log salvage").command.replace("orders-0", METADATA_LOG)
    cluster.run(command)
    cluster.run(f"{command} --execute")
    cluster.start(node)
    cluster.expect_records(range(RECORDS))
    wait_until("the newer topic is a stray", lambda: any(node.data.glob("newer-0.*-stray")))


def metadata_log_of_broker(cluster: IdleCluster) -> None:
    node, _ = cluster.create_topic(RECORDS)
    corrupt_metadata_log(cluster, node)
    cluster.run(PAGE["Discard a partition"].example("--discard").command.replace("orders-0", METADATA_LOG), node)
    cluster.start(node)
    cluster.expect_records(range(RECORDS))
    assert cluster.run("tidemark consume newer --from-beginning -e") == "record\n"


def restored_cluster(cluster: IdleCluster) -> None:
    cluster.create_topic(100, min_isr=2)
    section = PAGE["Back up a cluster"]
    section.step(1, "Stop all nodes")
    cluster.stop(*cluster.nodes)
    section.step(2, "copy every data directory")
    for node in cluster.nodes:
        back_up(cluster, node)
    section.step(3, "Start the nodes")
    cluster.start(*cluster.nodes)
    cluster.expect_records(range(100))
    write(cluster.leader(), range(1000, 1010))
    cluster.run("tidemark topics create newer")

    section = PAGE["Restore a cluster"]
    section.step(1, "Stop all clients and all nodes")
    cluster.stop(*cluster.nodes)
    section.step(2, "Put each node's own backup")
    for node in cluster.nodes:
        restore(node)
    section.step(3, "update `controller.quorum.voters`")
    cluster.controller_ports += 10
    for node in cluster.nodes:
        node.port += 10
    section.step(4, "Start all nodes")
    cluster.start(*cluster.nodes)
    eventually(lambda: follow(cluster, section.example("tidemark status")))
    section.step(5, "Start the clients")
    write(cluster.leader(), range(100, 110))
    cluster.expect_records(range(110))
    with Connection(cluster.leader().port) as connection:
        assert ("newer", 0) not in connection.partitions()


def rolled_back_leader(cluster: IdleCluster) -> None:
    """The copy is from before the broker's last start, and the broker returns before the complete replica."""
    other, node = cluster.create_topic(100)
    cluster.stop(node)
    back_up(cluster, node)
    cluster.start(node)
    write(cluster.leader(), range(100, RECORDS))
    cluster.stop(other, node)
    restore(node)
    cluster.start(node)
    expect_logged(node, PAGE["A node that was rolled back"].quoted("log.dirs is older than this broker's last registration"))
    cluster.expect_no_leader()
    cluster.start(other)
    cluster.expect_records(range(RECORDS))


ONE_NODE, THREE_NODES = Roles([1], [1]), Roles([1, 2, 3], [1, 2, 3])
# A dedicated controller keeps running while all brokers are stopped.
TWO_BROKERS, THREE_BROKERS = Roles([1, 2], [9]), Roles([1, 2, 3], [9])
CASES: dict[Callable[[IdleCluster], None], Roles] = {
    lost_disk: THREE_NODES,
    lost_disk_of_dynamic_voter: THREE_NODES._replace(is_dynamic=True),
    lost_disk_with_auto_join: THREE_NODES._replace(is_dynamic=True),
    one_of_several_disks: TWO_BROKERS,
    reattached_disk: ONE_NODE,
    deleted_topic: ONE_NODE,
    removed_replica: TWO_BROKERS,
    power_loss: TWO_BROKERS,
    automatic_repair: THREE_BROKERS,
    copy_that_the_controller_chooses: THREE_BROKERS,
    copy_from_backup: TWO_BROKERS,
    copy_by_salvage: TWO_BROKERS,
    copy_that_is_intact: TWO_BROKERS,
    copy_that_is_corrupt: TWO_BROKERS,
    corruption_on_all_replicas: THREE_BROKERS,
    missing_segment_is_salvaged: ONE_NODE,
    missing_segment_is_restored: ONE_NODE,
    inspection: ONE_NODE,
    discarded_only_replica: ONE_NODE,
    metadata_log_is_named: ONE_NODE,
    metadata_log_of_only_controller: ONE_NODE,
    metadata_log_of_broker: TWO_BROKERS,
    restored_cluster: THREE_NODES,
    rolled_back_leader: TWO_BROKERS,
}


def main() -> None:
    cases = {case.__name__: case for case in CASES}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", type=Path, required=True)
    parser.add_argument("--case", choices=cases, nargs="+", help="runs only these cases")
    args = parser.parse_args()
    # Kills the nodes also after SIGTERM.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    unshare(CLONE_NEWNET)
    run("ip", "link", "set", "lo", "up")
    failed = []
    for name in args.case or cases:
        began = time.monotonic()
        try:
            with idle_cluster(args.binary, CASES[cases[name]]) as cluster:
                cases[name](cluster)
        except Exception:  # noqa: BLE001
            traceback.print_exc()
            failed.append(name)
        print(f"{name}: {'FAILED' if name in failed else 'ok'} after {time.monotonic() - began:.1f} s", flush=True)
    problems = [f"the case {name} failed" for name in failed]
    if not args.case:
        problems += [f'no case has reached this part of "{title}": {part}' for title in PAGE for part in sorted(PAGE[title].unused)]
    if problems:
        sys.exit("\n".join(problems))


if __name__ == "__main__":
    main()
