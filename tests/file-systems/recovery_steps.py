"""The pages that recovery_guide.py follows, and the steps that its cases share."""

import re
import shutil

from cluster import Member
from idle_cluster import IdleCluster
from loop_mount import run
from manual_page import Example, Section, read_page
from numbered_records import eventually
from segment_files import segments
from wire import TOPIC

PAGE = read_page("recovery.md") | read_page("replace-a-disk.md") | read_page("backup.md")


def shorten_last_batch(node: Member) -> None:
    """After a clean stop, this keeps the log from opening."""
    run("truncate", "--size=-1000", segments(node)[-1])


def back_up(cluster: IdleCluster, node: Member) -> None:
    cluster.run(PAGE["Back up a cluster"].command("cp -a"), node)


def restore(node: Member) -> None:
    shutil.rmtree(node.data)
    run("cp", "-a", node.data.with_name("backup"), node.data)


def renamed(example: Example, old: str, new: str) -> Example:
    assert old in example.command, f'`{example.command}` does not have "{old}"'
    return example._replace(command=example.command.replace(old, new))


def follow(cluster: IdleCluster, example: Example, node: Member | None = None, code: int = 0) -> str:
    """Runs the command of an example, which must print what the page shows."""
    printed = cluster.run(f"{example.command} 2>&1", node, code)
    example.assert_printed(printed.replace(TOPIC, "orders"))
    return printed


def wait_for_status(cluster: IdleCluster, section: Section, code: int, text: str = "") -> str:
    def check() -> str:
        output = cluster.run(section.command("tidemark status"), code=code)
        assert text in output, f'`status` does not print "{text}":\n{output}'
        return output

    return eventually(check)


def expect_corruption_status(cluster: IdleCluster, title: str, part: str) -> None:
    """Waits until `status` prints the whole line of the section that has this part."""
    output = wait_for_status(cluster, PAGE["Recovery"], 1, part)
    pattern = PAGE[title].output_pattern(part).replace("orders", TOPIC)
    assert re.search(f"^ *{pattern}$", output, re.MULTILINE), f"`status` does not print {pattern}:\n{output}"


def elect_if_offline(cluster: IdleCluster) -> None:
    """Waits until all brokers are unfenced, and then requests an unclean election if the partition has no leader."""

    def is_offline() -> bool:
        if cluster.partition().leader >= 0:
            return False
        assert all(broker["address"] for broker in cluster.status(1)["brokers"]), "a broker is fenced"
        return True

    if eventually(is_offline):
        cluster.run(PAGE["Choose a copy"].example("elect-leaders").command)


def start_with(cluster: IdleCluster, node: Member, name: str, value: str) -> None:
    """Starts the node with another value of one setting."""
    node.fault_mark = node.output.stat().st_size
    node.spawn(settings_with(cluster, node, name, value), shards=1)


def settings_with(cluster: IdleCluster, node: Member, name: str, value: str) -> list[str]:
    return [*(line for line in cluster.settings(node) if not line.startswith(f"{name}=")), f"{name}={value}"]
