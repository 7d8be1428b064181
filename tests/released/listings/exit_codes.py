"""The exit codes of a node and of `tidemark local`, as `COMMAND (CASE): CODE`."""

import os
import resource
import signal
from collections.abc import Iterator

from cluster.client import TIMEOUT_S, retry

from listings.program import NODE, Program


def listing(program: Program) -> Iterator[str]:
    """Causes each kind of exit."""
    with program.start(NODE) as node:
        address = program.node_address()
        for case, words in [
            ("unknown flag", f"{NODE} --unknown"),
            ("invalid setting", f"{NODE} --set num.partitions=many"),
            ("address in use", f"--set listeners=PLAINTEXT://{address} --set log.dirs=other"),
            ("data directory in use", NODE),
        ]:
            yield f"tidemark ({case}): {program.run(words).returncode}"
        node.terminate()
        yield f"tidemark (SIGTERM): {node.wait(TIMEOUT_S)}"
    yield f"tidemark format (already formatted): {program.run(f'format {NODE}').returncode}"

    with program.start(NODE) as node:
        program.node_address()
        # The suspended process receives both signals before it can complete a shutdown.
        for number in (signal.SIGSTOP, signal.SIGINT, signal.SIGTERM, signal.SIGCONT):
            node.send_signal(number)
        yield f"tidemark (second signal): {node.wait(TIMEOUT_S)}"

    with program.start(NODE) as node:
        address = program.node_address()
        program.run(f"produce topic -b {address}", "value\n").check_returncode()
        resource.prlimit(node.pid, resource.RLIMIT_FSIZE, (0, 0))
        with program.in_new_directory().start(f"perf produce topic -n 1 -b {address}"):
            yield f"tidemark (failed write): {node.wait(TIMEOUT_S)}"

    with program.start("local --nodes 1 --port 0") as local:
        os.kill(retry(program.local_nodes)[0]["pid"], signal.SIGKILL)
        yield f"tidemark local (node failed): {local.wait(TIMEOUT_S)}"
