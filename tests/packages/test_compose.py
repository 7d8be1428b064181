"""Runs the image's command with the compose files' settings, and the monitoring files against such a cluster."""

import json
import re
import struct
import unittest

import yaml
from containers import ROOT, Container, Network, eventually, given, run
from installed import assert_notices

BOOTSTRAP = ("-b", "localhost:19092")
MONITORING = ROOT / "deploy/monitoring"
# The disk of a loaded test machine may really be slow or almost full, and a new log may still be opening.
ALERTS = 'ALERTS{alertname!~"TidemarkSlowFsyncs|TidemarkDiskAlmostFull|TidemarkReplicasNotOpen"}'


class Compose(unittest.TestCase):
    def setUp(self):
        self.network = Network(self)

    def up(self, name):
        services = yaml.safe_load((ROOT / "deploy/compose" / name).read_text())["services"].values()
        nodes = [Container(self.network, service["hostname"]) for service in services]
        for node, service in zip(nodes, services):
            self.command = node.load_image({key: str(value) for key, value in service["environment"].items()})
            for volume, target in (entry.split(":") for entry in service["volumes"]):
                node.mount(self.network.volume(volume), target)
            node.start(self.command)
        for node, service in zip(nodes, services):
            self.health_check = service["healthcheck"]["test"][1:]
            node.wait_for(*self.health_check)
        nodes[0].wait_for("tidemark", "status", *BOOTSTRAP)
        return nodes

    def test_the_image_needs_no_settings(self):
        node = Container(self.network, "plain")
        node.start(node.load_image({}))
        node.wait_for("tidemark", "status", "-b", f"{node.address}:9092")
        node.produce("high")
        self.assertEqual(node.consume(), ["high"])
        self.assertIn("tide-0", node.run("ls", "/var/lib/kafka/data"))

    def test_the_image_has_the_notices(self):
        node = Container(self.network, "plain")
        node.load_image({})
        assert_notices(self, lambda name: node.run("cat", f"/usr/share/doc/tidemark/{name}"))

    def test_the_image_reads_a_mounted_file(self):
        settings = self.network.volume("config")
        (settings / "server.properties").write_text("log.dirs = /run/logs\nlisteners=PLAINTEXT://:19092\n")
        node = Container(self.network, "mounted")
        node.mount(settings, "/mnt/shared/config")
        node.start(node.load_image({}))
        node.wait_for("tidemark", "status", *BOOTSTRAP)
        self.assertIn("meta.properties", node.run("ls", "/run/logs"))

    def test_the_image_maps_bitnami_variables_and_uses_its_volume(self):
        volume = self.network.volume("bitnami")
        node = Container(self.network, "bitnami")
        variables = {
            "KAFKA_CFG_LISTENERS": "SASL_PLAINTEXT://:9092",
            "KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL": "PLAIN",
            "KAFKA_CLIENT_USERS": "app",
            "KAFKA_CLIENT_PASSWORDS": "secret",
            "TIDEMARK_CLIENT_SECURITY_PROTOCOL": "SASL_PLAINTEXT",
            "TIDEMARK_CLIENT_SASL_MECHANISM": "SCRAM-SHA-512",
            "TIDEMARK_CLIENT_SASL_USERNAME": "app",
            "TIDEMARK_CLIENT_SASL_PASSWORD": "secret",
        }
        command = node.load_image(variables)
        node.mount(volume, "/bitnami")
        node.start(command)
        node.wait_for("tidemark", "status", "-b", "localhost:9092")
        self.assertTrue((volume / "kafka/data/meta.properties").exists())

    def test_the_image_refuses_two_different_mounted_files(self):
        node = Container(self.network, "two-files")
        command = node.load_image({})
        for name, target in [("apache", "/mnt/shared/config"), ("bitnami", "/bitnami/kafka/config")]:
            (self.network.volume(name) / "server.properties").write_text(f"broker.rack={name}\n")
            node.mount(self.network.volume(name), target)
        self.assertRaisesRegex(AssertionError, "mount only one", node.run, *command)

    def test_one_node_keeps_its_records_in_the_volume(self):
        [node] = self.up("one-node.yaml")
        node.produce("high")
        node.stop()
        self.assertTrue((self.network.volume("data") / "tide-0").is_dir())
        node.start(self.command)
        node.wait_for("tidemark", "status", *BOOTSTRAP)
        self.assertEqual(node.consume(*BOOTSTRAP), ["high"])

    def test_three_nodes_survive_a_kill_and_prometheus_notices_it(self):
        nodes = self.up("three-nodes.yaml")
        self.start_prometheus([f"{node.address}:19092" for node in nodes])
        nodes[0].produce("high", *BOOTSTRAP)
        nodes[0].consume("--group", "readers", *BOOTSTRAP)
        eventually(lambda: self.create_share_group(nodes))
        for panel in json.loads((MONITORING / "dashboard.json").read_text())["panels"]:
            for target in panel["targets"]:
                query = target["expr"].replace("$job", "tidemark").replace("$__rate_interval", "1m")
                eventually(lambda query=query: self.assertTrue(self.query(query), query))
        self.assertEqual(self.query(ALERTS), [])

        nodes[0].kill()
        nodes[1].produce("low", *BOOTSTRAP)
        self.assertEqual(nodes[2].consume(*BOOTSTRAP), ["high", "low"])
        for node in nodes[1:]:
            self.assertEqual(node.run(*self.health_check), "ready\n")
        expected = {"TidemarkNodeDown", "TidemarkFencedBrokers"}
        expected |= {"TidemarkUnderReplicatedPartitions", "TidemarkPartitionsAtMinIsr"}
        eventually(lambda: self.assertEqual({alert["metric"]["alertname"] for alert in self.query(ALERTS)}, expected))

    def test_the_alerts_are_valid_and_use_documented_metrics(self):
        run(given("PROMETHEUS") / "promtool", "check", "rules", MONITORING / "alerts.yaml")
        pages = ["docs/reference/metrics.md", "docs/operate/monitoring.md"]
        documented = "".join((ROOT / page).read_text() for page in pages)
        for metric in re.findall(r"\b(?:tidemark|kafka|process)_\w+", (MONITORING / "alerts.yaml").read_text()):
            self.assertIn(f"`{metric.removesuffix('_bucket')}`", documented)

    def test_each_alert_names_its_section_of_the_manual(self):
        page = "docs/operate/alerts.md"
        headings = (ROOT / page).read_text().splitlines()
        rules = yaml.safe_load((MONITORING / "alerts.yaml").read_text())["groups"][0]["rules"]
        self.assertCountEqual([f"### {rule['alert']}" for rule in rules], [it for it in headings if it[:4] == "### "])
        for rule in rules:
            self.assertEqual(rule["annotations"]["manual"].split("#"), [page, rule["alert"].lower()])

    def test_the_alerts_fire_only_when_they_should(self):
        run(given("PROMETHEUS") / "promtool", "test", "rules", ROOT / "tests/packages/alerts_test.yaml")

    def create_share_group(self, nodes: list[Container]) -> None:
        """Sends AlterShareGroupOffsets for offset 0 of tide-0 to each node, because one is the coordinator."""
        request = struct.pack(">hhihx", 91, 0, 1, 0) + b"\x06queue\x02\x05tide\x02" + struct.pack(">iq3x", 0, 0)
        frame = "".join(f"\\x{byte:02x}" for byte in struct.pack(">i", len(request)) + request)
        for node in nodes:
            node.run("bash", "-ec", f"exec 3<>/dev/tcp/localhost/19092; printf '{frame}' >&3; head -c 4 <&3 >/dev/null")
        self.assertTrue(self.query('tidemark_share_group_lag{group="queue"} == 1'))

    def start_prometheus(self, targets):
        settings = {
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "rule_files": ["/run/alerts.yaml"],
            "scrape_configs": [{"job_name": "tidemark", "static_configs": [{"targets": targets}]}],
        }
        self.prometheus = Container(self.network, "prometheus")
        self.prometheus.mount(given("PROMETHEUS") / "prometheus", "/run/prometheus")
        self.prometheus.mount(MONITORING / "alerts.yaml", "/run/alerts.yaml")
        self.prometheus.directory = "/run"
        self.prometheus.run("tee", "prometheus.yml", stdin=yaml.dump(settings))
        self.prometheus.start(["./prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data"])

    def query(self, expression):
        url = "http://localhost:9090/api/v1/query"
        response = self.prometheus.wait_for("curl", "-sSf", "--data-urlencode", f"query={expression}", url)
        return json.loads(response)["data"]["result"]
