"""Renders the Helm chart, and runs the pods' commands with their settings, secrets, volumes and probes."""

import base64
import shutil
import unittest

import yaml
from containers import ROOT, Container, Network, eventually, run

CHART = ROOT / "deploy/helm/tidemark"
DOMAIN = "tidemark-nodes.data.svc.cluster.local"
SERVICE = "tidemark.data.svc"


def render(*values):
    options = [f"--set={value}" for value in values]
    run("helm", "lint", "--strict", CHART, *options)
    manifests = yaml.safe_load_all(run("helm", "template", "tidemark", CHART, "--namespace=data", *options))
    return {(manifest["kind"], manifest["metadata"]["name"]): manifest for manifest in manifests if manifest}


class Chart(unittest.TestCase):
    def install(self, *values):
        """Creates the pods, without starting them."""
        self.network = Network(self)
        self.manifests = render(*values)
        stateful_set = self.manifests["StatefulSet", "tidemark"]["spec"]
        self.template = stateful_set["template"]["spec"]
        [self.container] = self.template["containers"]
        return [self.create_pod(f"tidemark-{ordinal}") for ordinal in range(stateful_set["replicas"])]

    def secret(self, name):
        return {key: base64.b64decode(value).decode() for key, value in self.manifests["Secret", name]["data"].items()}

    def create_pod(self, name):
        variables = {}
        for variable in self.container["env"]:
            match variable:
                case {"value": value}:
                    pass
                case {"valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}}:
                    value = name
                case {"valueFrom": {"secretKeyRef": reference}}:
                    value = self.secret(reference["name"])[reference["key"]]
                case _:
                    self.fail(variable)
            variables[variable["name"]] = value
        pod = Container(self.network, name, f"{name}.{DOMAIN}", *([SERVICE] if name == "tidemark-0" else []))
        pod.load_image(variables)
        volumes = {volume["name"]: volume for volume in self.template["volumes"]}
        for mount in self.container["volumeMounts"]:
            directory = self.network.volume(f"{mount['name']}-{name}")
            files = {}
            match volumes.get(mount["name"]):
                case {"configMap": reference}:
                    files = self.manifests["ConfigMap", reference["name"]]["data"]
                case {"secret": reference}:
                    files = self.secret(reference["secretName"])
            for file, text in files.items():
                (directory / file).write_text(text)
            pod.mount(directory, mount["mountPath"])
        pod.make_root_read_only()
        return pod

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
        options = ["-b", f"tidemark-0.{DOMAIN}:9093", "--command-config", "/etc/tidemark/config/client.properties"]
        return pod.wait_for("tidemark", "status", *options)

    def test_a_secured_cluster_requires_a_login_and_survives_a_lost_volume(self):
        pods = self.install("tls.enabled=true", "sasl.enabled=true")
        self.start(pods)
        password = self.secret("tidemark-sasl")["admin-password"]
        login = f"""
            security.protocol=SASL_SSL
            ssl.truststore.location=/etc/tidemark/tls/ca.crt
            sasl.mechanism=SCRAM-SHA-512
            sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \\
                username="admin" password="{password}";
        """
        pods[0].run("tee", "/run/admin.properties", stdin=login)
        admin = ["-b", f"{SERVICE}:9092", "--command-config", "/run/admin.properties"]
        pods[0].produce("high", *admin)
        curl = ["curl", "-sS", "--cacert", "/etc/tidemark/tls/ca.crt", f"https://{SERVICE}:9092/topics"]
        self.assertIn("401", pods[0].run(*curl))
        self.assertIn('"tide"', pods[0].run(*curl, "--user", f"admin:{password}"))

        pods[1].kill()
        shutil.rmtree(self.network.volume("data-tidemark-1") / "log")
        self.start(pods[1:2])
        self.assertIn("formatting a replacement", pods[1].log.read_text())
        self.wait_until_healthy(pods[0])
        pods[2].stop()
        self.assertEqual(eventually(lambda: pods[0].consume(*admin)), ["high"])

    def test_further_replicas_are_only_brokers(self):
        pods = self.install("replicas=4", r"settings.log\.retention\.ms=604800000", r"settings.min\.insync\.replicas=1")
        settings = self.manifests["ConfigMap", "tidemark"]["data"]["server.properties"].splitlines()
        self.assertIn("log.retention.ms=604800000", settings)
        self.assertEqual([line for line in settings if "insync" in line], ["min.insync.replicas=1"])
        self.start(pods)
        self.assertIn(f"tidemark-3.{DOMAIN}", self.wait_until_healthy(pods[3]))

    def test_one_node_with_tls_or_sasl_alone(self):
        for feature in ["tls", "sasl"]:
            with self.subTest(feature):
                pods = self.install("replicas=1", "controllers=1", f"{feature}.enabled=true")
                self.start(pods)
                self.wait_until_healthy(pods[0])

    def test_invalid_values_are_rejected(self):
        for value, message in [("replicas=2", "at least controllers"), ("controllers=2", "one of"), ("tsl=1", "tsl")]:
            with self.assertRaisesRegex(AssertionError, f"exited with 1(?s:.*){message}"):
                render(value)
