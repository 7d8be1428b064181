"""A secured cluster grows, restarts node by node, replaces a voter, shrinks and loses a broker, under librdkafka's
producers with acks=all and acks=1. Each step takes one command or none. A consumer then checks every record.

usage: cluster_life.py BINARY DIRECTORY PORT…     (two ports for each of the six nodes)
"""

import contextlib
import json
import subprocess
import sys
import time
from pathlib import Path

import launcher
from checked_load import PARTITIONS, Load

TIMEOUT_S = 120
NODES = range(1, 7)
FIRST_VOTERS = (1, 2, 3)
CONTROLLERS = (1, 2, 3, 4)
SCRAM = "org.apache.kafka.common.security.scram.ScramLoginModule required"

binary, home, ports = sys.argv[1], Path(sys.argv[2]), sys.argv[3:]
address = {node: f"localhost:{ports[2 * node - 2]}" for node in NODES}
controller = {node: f"localhost:{ports[2 * node - 1]}" for node in NODES}
brokers = {node: launcher.Node(binary, home / f"{node}.log", home) for node in NODES}
# In the order of their starts.
running: list[int] = []
CLIENT = {
    "security.protocol": "SASL_SSL",
    "sasl.mechanism": "SCRAM-SHA-512",
    "sasl.username": "admin",
    "sasl.password": "admin-secret",
    "ssl.ca.location": str(home / "ca.pem"),
}


def run(*command):
    return subprocess.run(command, cwd=home, capture_output=True, text=True, timeout=TIMEOUT_S, check=False)


def succeed(*command):
    done = run(*command)
    assert done.returncode == 0, f"{command}: {done.stdout}{done.stderr}"
    return done.stdout


def client_command(line, user="admin"):
    servers = ",".join(address[node] for node in running)
    return binary, *line.split(), "-b", servers, "--command-config", f"{user}.properties"


def tidemark(line):
    printed = succeed(*client_command(line))
    print(f"$ tidemark {line}\n{printed}", flush=True)
    return printed


def query(line):
    return json.loads(succeed(*client_command(f"{line} --output json")))


def refused(line, text):
    done = run(*client_command(line))
    assert done.returncode == 8 and text in done.stderr, f"{line}: {done.returncode} {done.stdout}{done.stderr}"


def wait_until(what, is_done):
    deadline = time.monotonic() + TIMEOUT_S
    while not is_done():
        assert time.monotonic() < deadline, f"timeout: {what}\n{run(*client_command('cluster balance')).stdout}"
        time.sleep(1)


def make_certificates():
    """The commands of docs/operate/secure-a-cluster.md."""
    key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc"
    succeed(*f"openssl req -x509 {key} -days 3650 -subj /CN=tidemark-ca -keyout ca.key -out ca.pem".split())
    for node in NODES:
        extensions = "-addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:localhost"
        signer = f"-CA ca.pem -CAkey ca.key -days 365 -subj /OU=Nodes/CN=node{node}"
        succeed(*f"openssl req -x509 {key} {signer} {extensions} -keyout node.key -out node.crt".split())
        (home / f"node{node}.pem").write_text((home / "node.key").read_text() + (home / "node.crt").read_text())


def write_settings():
    login = "security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\nssl.truststore.location=ca.pem\n"
    for user in ("admin", "viewer"):
        jaas = f'{SCRAM} username="{user}" password="{user}-secret";'
        (home / f"{user}.properties").write_text(f"{login}sasl.jaas.config={jaas}\n")
    for node in NODES:
        own = launcher.member(node, f"SASL_SSL://{address[node]}", {one: controller[one] for one in CONTROLLERS}, is_dynamic=True)
        (home / f"{node}.properties").write_text("\n".join(own) + f"""
            log.dirs=data{node}
            listener.security.protocol.map=SASL_SSL:SASL_SSL,CONTROLLER:SSL
            inter.broker.listener.name=SASL_SSL
            ssl.keystore.location=node{node}.pem
            ssl.truststore.location=ca.pem
            listener.name.controller.ssl.client.auth=required
            ssl.principal.mapping.rules=RULE:^CN=[^,]*,OU=Nodes$/node/,DEFAULT
            sasl.enabled.mechanisms=SCRAM-SHA-512
            sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512
            listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config={SCRAM} username="node" password="node-secret";
            authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
            super.users=User:admin;User:node
            default.replication.factor=3
            min.insync.replicas=2
            tidemark.balancer.join.delay.ms=2000
            tidemark.balancer.disk.limit.percent=100
        """)


def format_nodes():
    cluster_id = succeed(binary, "random-uuid").strip()
    voters = ",".join(f"{node}@{controller[node]}:{succeed(binary, 'random-uuid').strip()}" for node in FIRST_VOTERS)
    users = [f"--add-scram=SCRAM-SHA-512=[name={user},password={user}-secret]" for user in ("node", "admin", "viewer")]
    for node in NODES:
        options = [f"--initial-controllers={voters}", *users] if node in FIRST_VOTERS else ["--no-initial-controllers"]
        brokers[node].format(f"--config={node}.properties", *options, cluster_id=cluster_id)


def start(*ids):
    for node in ids:
        brokers[node].launch(f"--config={node}.properties")
        running.append(node)


def stop(node):
    running.remove(node)
    launcher.stop(brokers[node])


def kill(node):
    running.remove(node)
    brokers[node].kill()


def late_handovers():
    """The warnings about planned changes of leader that did not wait for the leader, as on an overloaded machine."""
    lines = (line for node in NODES for line in (home / f"{node}.log").read_text().splitlines())
    return "\n".join(line for line in lines if "has not confirmed its handover" in line)


def is_healthy():
    return run(*client_command("status")).returncode == 0


def loads():
    return {broker["broker"]: broker["now"] for broker in query("cluster balance")["brokers"]}


def is_balanced(nodes):
    view = query("cluster balance")
    now = [broker["now"] for broker in view["brokers"] if broker["broker"] in nodes]
    means = {"replicas": 6 * PARTITIONS / len(nodes), "leaders": 2 * PARTITIONS / len(nodes)}
    is_even = all(abs(load[name] - mean) <= max(mean / 10, 1) for load in now for name, mean in means.items())
    return len(now) == len(nodes) and is_even and not view["running"]


def voters():
    return [node["node"] for node in query("cluster voters")["nodes"] if node["role"] != "observer"]


def grow():
    refused("cluster decommission 3 --execute", "cannot leave broker 3: it has 3 replicas")
    start(4, 5)
    wait_until("the new brokers register", lambda: len(loads()) == 5 and is_healthy())
    assert "add --execute" in tidemark("cluster balance") and loads()[4]["replicas"] == 0
    assert "the cluster is balanced" in tidemark("cluster balance --execute") and is_balanced(range(1, 6))
    tidemark("configs set --broker-defaults tidemark.balancer.enable=true")
    start(6)
    wait_until("the balancer fills broker 6", lambda: is_balanced(NODES))


def restart_node_by_node():
    for node in NODES:
        tidemark(f"cluster maintenance {node} --execute")
        assert loads()[node]["leaders"] == 0
        if node == 1:
            refused("cluster maintenance 2 --execute", "broker 2 cannot stop safely")
            assert query("status")["brokers_in_maintenance"] == [1]
        stop(node)
        start(node)
        tidemark(f"cluster maintenance {node} --end")
    wait_until("the leaders return", lambda: is_balanced(NODES))


def replace_a_voter_and_shrink():
    tidemark("cluster add-voter 4")
    assert "node 1 will leave the controller quorum" in tidemark("cluster decommission 1 5")
    tidemark("cluster decommission 1 5 --execute")
    assert sorted(voters()) == [2, 3, 4], tidemark("cluster voters")
    stop(1)
    stop(5)
    wait_until("the remaining brokers are even", lambda: is_balanced([2, 3, 4, 6]))


def lose_a_broker():
    tidemark("configs set --broker-defaults tidemark.balancer.rebuild.delay.ms=1000")
    kill(6)
    wait_until("the replicas are rebuilt", lambda: is_balanced([2, 3, 4]))
    assert "broker 6 is empty and unregistered" in tidemark("cluster decommission 6 --execute")
    wait_until("the stopped brokers are unregistered", lambda: sorted(loads()) == [2, 3, 4] and is_healthy())


def warn_of_a_skipped_check():
    tidemark("acls add viewer --operation describe --cluster --topic *")
    warning = "cannot check for decommissioned brokers"
    wait_until("the plan warns", lambda: warning in run(*client_command("reassign plan --balance", "viewer")).stderr)
    assert warning not in run(*client_command("reassign plan --balance")).stderr


def keep_the_majority_just_after_a_kill():
    """The quorum's leader still reports the killed voter as caught up."""
    killed, other = (node["node"] for node in query("cluster voters")["nodes"] if node["role"] == "follower")
    kill(killed)
    refused(f"cluster remove-voter {other}", "would lose its majority")
    assert len(voters()) == 3


with contextlib.ExitStack() as stack:
    for one in brokers.values():
        stack.enter_context(one)
    make_certificates()
    write_settings()
    format_nodes()
    start(*FIRST_VOTERS)
    wait_until("the cluster starts", lambda: is_healthy() and len(loads()) == 3)
    tidemark(f"topics create acks-all acks-1 --partitions {PARTITIONS}")
    client = {"bootstrap.servers": ",".join(address.values()), **CLIENT}
    safe, fast = Load("acks-all", "all", client), Load("acks-1", "1", client)
    safe.start()
    fast.start()
    grow()
    restart_node_by_node()
    replace_a_voter_and_shrink()
    # As in Kafka, a killed leader can lose records with acks=1.
    fast.end()
    lose_a_broker()
    safe.end()
    safe.check(",".join(address[node] for node in running), CLIENT, late_handovers)
    fast.check(",".join(address[node] for node in running), CLIENT, late_handovers)
    warn_of_a_skipped_check()
    keep_the_majority_just_after_a_kill()
