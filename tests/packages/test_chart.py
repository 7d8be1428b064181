"""Runs the commands of the Helm chart's pods with their settings, secrets, volumes and probes."""

import json
import shutil
import subprocess
import time
import unittest

from chart import (
    CHART,
    EXTERNAL,
    RELEASED_CHART,
    SECURE,
    pod_spec,
    render,
    render_upgrade,
    secret,
    settings,
)
from containers import Container, Network, eventually

DOMAIN = "tidemark-nodes.data.svc.cluster.local"
SERVICE = "tidemark.data.svc"
AS_NODE = ["-b", f"tidemark-0.{DOMAIN}:9093", "--command-config", "/etc/tidemark/config/client.properties"]


def login(password, ca):
    return f"""
        security.protocol=SASL_SSL
        ssl.truststore.location={ca}
        sasl.mechanism=SCRAM-SHA-512
        sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \\
            username="admin" password="{password}";
    """


class Chart(unittest.TestCase):
    def install(self, *values, chart=CHART):
        """Creates the pods, without starting them."""
        self.network = Network(self)
        self.objects = render(*values, chart=chart)
        replicas = self.objects["StatefulSet", "tidemark"]["spec"]["replicas"]
        return [self.create_pod(f"tidemark-{ordinal}") for ordinal in range(replicas)]

    @property
    def container(self):
        return pod_spec(self.objects)["containers"][0]

    def create_pod(self, name):
        aliases = [f"{name}.{DOMAIN}", f"{name}.kafka.example"]
        pod = Container(self.network, name, *aliases, *([SERVICE, "tidemark.kafka.example"] if name[-1] == "0" else []))
        pod.name = name
        pod.load_image({})
        self.configure(pod)
        for mount in self.container["volumeMounts"]:
            pod.mount(self.network.volume(f"{mount['name']}-{name}"), mount["mountPath"])
        pod.mount(self.network.volume("cgroup"), "/sys/fs/cgroup")
        pod.make_root_read_only()
        return pod

    def configure(self, pod):
        """Sets the pod's variables, and writes the files of its volumes."""
        fields = {
            "metadata.name": pod.name,
            "metadata.labels['topology.kubernetes.io/zone']": f"zone {pod.name[-1]}",
            "status.hostIP": pod.address,
        }
        for variable in self.container["env"]:
            match variable:
                case {"value": value}:
                    pass
                case {"valueFrom": {"fieldRef": {"fieldPath": path}}}:
                    value = fields[path]
                case {"valueFrom": {"secretKeyRef": reference}}:
                    value = secret(self.objects, reference["name"])[reference["key"]]
                case _:
                    self.fail(variable)
            pod.environment[variable["name"]] = value
        for volume in pod_spec(self.objects)["volumes"]:
            if "configMap" in volume:
                files = self.objects["ConfigMap", volume["configMap"]["name"]]["data"]
            else:
                files = secret(self.objects, volume["secret"]["secretName"])
            for file, text in files.items():
                (self.network.volume(f"{volume['name']}-{pod.name}") / file).write_text(text)

    def probe(self, pod, kind):
        request = self.container[kind]["httpGet"]
        [port] = [port["containerPort"] for port in self.container["ports"] if port["name"] == request["port"]]
        pod.wait_for("curl", "-sSfk", f"{request['scheme'].lower()}://{pod.address}:{port}{request['path']}")

    def start(self, pods):
        """Starts one pod after the other, so that the first ones run before a quorum exists."""
        for pod in pods:
            pod.start(self.container["command"])
            self.probe(pod, "startupProbe")
        for pod in pods:
            self.probe(pod, "readinessProbe")

    def wait_until_healthy(self, pod):
        return pod.wait_for("tidemark", "status", *AS_NODE)

    def start_hook(self, pod):
        hook = subprocess.Popen(pod.command(self.container["lifecycle"]["preStop"]["exec"]["command"]))
        self.addCleanup(hook.wait)
        self.addCleanup(hook.kill)
        return hook

    def test_a_secured_cluster_requires_a_login_and_survives_a_lost_volume(self):
        pods = self.install(*SECURE)
        self.start(pods)
        password = secret(self.objects, "tidemark-sasl")["admin-password"]
        pods[0].run("tee", "/run/admin.properties", stdin=login(password, "/etc/tidemark/tls/ca.crt"))
        admin = ["-b", f"{SERVICE}:9092", "--command-config", "/run/admin.properties"]
        pods[0].produce("high", *admin)
        curl = ["curl", "-sS", "--cacert", "/etc/tidemark/tls/ca.crt", f"https://{SERVICE}:9092/topics"]
        self.assertIn("401", pods[0].run(*curl))
        self.assertIn('"tide"', pods[0].run(*curl, "--user", f"admin:{password}"))

        pods[1].kill()
        shutil.rmtree(self.network.volume("data-tidemark-1") / "log")
        self.start(pods[1:2])
        self.wait_until_healthy(pods[0])
        pods[2].stop()
        self.assertEqual(eventually(lambda: pods[0].consume(*admin)), ["high"])

    def test_each_replaced_volume_of_several_is_formatted(self):
        pods = self.install("replicas=4", "storage.extraVolumes[0].name=b")
        self.start(pods)
        pods[0].produce("high", "-b", f"{SERVICE}:9092")
        for pod, volume in [(pods[1], "data-b"), (pods[2], "data"), (pods[3], "data")]:
            pod.kill()
            shutil.rmtree(self.network.volume(f"{volume}-{pod.name}") / "log")
            self.start([pod])
            self.wait_until_healthy(pods[0])
        directories = json.loads(pods[0].run("tidemark", "cluster", "log-dirs", "--output=json", *AS_NODE))
        self.assertEqual([it["offline"] for it in directories], [False] * 8)
        self.assertEqual(eventually(lambda: pods[0].consume("-b", f"{SERVICE}:9092")), ["high"])

    def test_a_controller_that_loses_its_volume_while_all_are_down_waits_for_both_others(self):
        pods = self.install()
        self.start(pods)
        pods[2].stop()
        pods[0].produce("high", "-b", f"{SERVICE}:9092")
        for pod in pods:
            pod.kill()
        shutil.rmtree(self.network.volume("data-tidemark-1") / "log")
        for pod in pods[1:]:
            pod.start(self.container["command"])
            self.probe(pod, "startupProbe")
        # Together these two would be a majority that lacks the topic.
        time.sleep(8)
        self.assertIn("no active controller", pods[2].run("curl", "-sS", "http://localhost:9092/ready"))
        self.start(pods[:1])
        self.assertEqual(eventually(lambda: pods[0].consume("-b", f"{SERVICE}:9092")), ["high"])

    def test_a_pod_waits_to_stop_until_the_others_are_in_sync_or_all_stop(self):
        pods = self.install()
        self.start(pods)
        pods[0].produce("high", "-b", f"{SERVICE}:9092")
        pods[0].stop()
        hook = self.start_hook(pods[2])
        self.assertRaises(subprocess.TimeoutExpired, hook.wait, 8)
        self.start(pods[:1])
        self.assertEqual(hook.wait(30), 0)

        pods[0].stop()
        pods[1].stop()
        hook = self.start_hook(pods[2])
        self.assertRaises(subprocess.TimeoutExpired, hook.wait, 25)
        self.objects = render("stopped=true")
        self.configure(pods[2])
        self.assertEqual(hook.wait(30), 0)

    def test_external_clients_and_prometheus_log_in_over_tls(self):
        monitor = ["serviceMonitor.enabled=true", "serviceMonitor.secretName=metrics"]
        pods = self.install(*SECURE, *EXTERNAL, *monitor, "racks.enabled=true")
        self.start(pods)
        client = Container(self.network, "client")
        client.load_image({})
        client.run("tee", "/run/ca.crt", stdin=secret(self.objects, "tidemark-external")["ca.crt"])
        password = secret(self.objects, "tidemark-sasl")["admin-password"]
        client.run("tee", "/run/admin.properties", stdin=login(password, "/run/ca.crt"))
        admin = ["-b", "tidemark.kafka.example:9095", "--command-config", "/run/admin.properties"]
        client.produce("high", *admin)
        self.assertEqual(client.consume(*admin), ["high"])
        brokers = json.loads(client.run("tidemark", "cluster", "brokers", "--output=json", *admin))
        expected = [(f"tidemark-{ordinal}.kafka.example:9095", f"zone {ordinal}") for ordinal in range(3)]
        self.assertEqual([(broker["address"], broker["rack"]) for broker in brokers], expected)
        self.assertIn(
            "401", client.run("curl", "-sS", "--cacert", "/run/ca.crt", "https://tidemark.kafka.example:9095/topics")
        )

        created = client.run("tidemark", "users", "create", "prometheus", "--output=json", *admin)
        client.run("tidemark", "acls", "add", "prometheus", "--operation", "describe", "--cluster", *admin)
        [endpoint] = self.objects["ServiceMonitor", "tidemark"]["spec"]["endpoints"]
        name, ca = endpoint["tlsConfig"]["serverName"], endpoint["tlsConfig"]["ca"]["secret"]
        client.run("tee", "/run/ca.crt", stdin=secret(self.objects, ca["name"])[ca["key"]])
        scrape = ["curl", "-sSf", "--cacert", "/run/ca.crt", "--resolve", f"{name}:9092:{pods[2].address}"]
        scrape += ["--user", f"prometheus:{json.loads(created)['password']}"]
        page = client.wait_for(*scrape, f"{endpoint['scheme']}://{name}:9092{endpoint['path']}")
        self.assertIn("tidemark_active_controller", page)

    def test_the_only_controller_does_not_format_a_lost_volume_while_a_broker_has_data(self):
        pods = self.install("replicas=2", "controllers=1")
        for pod in reversed(pods):
            pod.start(self.container["command"])
        for pod in pods:
            self.probe(pod, "readinessProbe")
        pods[0].kill()
        shutil.rmtree(self.network.volume("data-tidemark-0") / "log")
        self.assertRaisesRegex(
            AssertionError, "exited with 2(?s:.*)broker 1 has data", pods[0].run, *self.container["command"]
        )

    def test_node_ports_are_advertised_with_the_hosts_or_the_machine(self):
        values = "replicas=2,controllers=1,external.enabled=true,external.allowInsecure=true,external.type=NodePort"
        for hosts, expected in [("{a.example,b.example}", "b.example:30902"), ("null", "10.77.0.2:30902")]:
            pods = self.install(values, f"external.hosts={hosts}")
            self.start(pods)
            listed = pods[1].run("kcat", "-L", "-b", "localhost:9095")
            self.assertIn(f"broker 1 at {expected}", listed)

    def test_further_replicas_are_only_brokers_and_are_drained_by_a_job(self):
        values = [r"settings.log\.retention\.ms=604800000", r"settings.min\.insync\.replicas=1"]
        pods = self.install("replicas=4", *values)
        self.assertEqual(settings(self.objects)["log.retention.ms"], "604800000")
        self.assertEqual(self.objects["ConfigMap", "tidemark"]["data"]["server.properties"].count("insync"), 1)
        self.start(pods)
        self.assertIn(f"tidemark-3.{DOMAIN}", self.wait_until_healthy(pods[3]))

        job = render_upgrade(self.objects, *values, "confirm.scaleDown=1")["Job", "tidemark-drain-check"]
        check = job["spec"]["template"]["spec"]["containers"][0]["command"]
        pods[0].run("tidemark", "topics", "create", "tide", "--partitions", "8", *AS_NODE)
        pods[0].run("tidemark", "topics", "create", "wide", "--replication-factor", "4", *AS_NODE)
        self.assertRaisesRegex(AssertionError, "wide-0 cannot leave broker 3", pods[0].run, *check)
        pods[0].run("tidemark", "topics", "delete", "wide", *AS_NODE)
        pods[0].wait_for(*check)
        brokers = json.loads(pods[0].run("tidemark", "cluster", "brokers", "--output", "json", *AS_NODE))
        self.assertEqual([broker["replicas"] for broker in brokers], [8, 8, 8, 0])

    def test_one_node_with_tls_or_sasl_alone(self):
        for feature in ["tls", "sasl"]:
            with self.subTest(feature):
                pods = self.install("replicas=1", "controllers=1", f"{feature}.enabled=true")
                self.start(pods)
                self.wait_until_healthy(pods[0])

    def test_a_pod_sizes_its_pools_by_the_limit_and_rejects_values_of_another_cluster(self):
        [pod] = self.install("replicas=1", "controllers=1")
        (self.network.volume("cgroup") / "memory.max").write_text(f"{2 << 30}\n")
        self.start([pod])
        metrics = pod.run("curl", "-sSf", "http://localhost:9092/metrics")
        self.assertIn(f'tidemark_pool_capacity_bytes{{pool="responses"}} {(256 << 20) * 36 // 100}', metrics)
        pod.stop()
        for value, message in [("controllers=3", "controllers=1"), (f"clusterId={'A' * 22}", "set clusterId=")]:
            self.objects = render("controllers=1", value)
            self.configure(pod)
            self.assertRaisesRegex(
                AssertionError, f"exited with 2(?s:.*){message}", pod.run, *self.container["command"]
            )

    def test_pods_of_the_released_chart_upgrade_one_at_a_time(self):
        pods = self.install(*SECURE, chart=RELEASED_CHART)
        self.start(pods)
        pods[0].produce("high", *AS_NODE)
        self.objects = render_upgrade(self.objects, *SECURE)
        for pod in reversed(pods):
            pod.stop()
            self.configure(pod)
            self.start([pod])
        self.wait_until_healthy(pods[0])
        self.assertEqual(pods[0].consume(*AS_NODE), ["high"])
