"""Installs and upgrades the Helm chart on Kubernetes' API server, and watches what its controllers do."""

import json
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import yaml
from chart import CHART, EXTERNAL, OPEN, RELEASED_CHART, SECURE, options
from containers import eventually, given, run
from control_plane import ControlPlane

ZONE = "topology.kubernetes.io/zone"
# Earlier than minReadySeconds.
LONG_AGO = "2020-01-01T00:00:00Z"


class Kubernetes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = ControlPlane(cls)
        crd = yaml.safe_load(given("SERVICE_MONITOR_CRD").read_text())
        cls.cluster.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", crd)
        cls.cluster.call("POST", "/api/v1/nodes", {"metadata": {"name": "machine", "labels": {ZONE: "west", "a": "b"}}})

    def setUp(self):
        self.namespace = self.id().rpartition(".")[2].replace("_", "-")[:40].strip("-")
        metadata = {"name": self.namespace, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}
        self.cluster.call("POST", "/api/v1/namespaces", {"metadata": metadata})
        eventually(lambda: self.call("GET", "serviceaccounts/default"))

    def call(self, method, path, body=None, api="api/v1"):
        return self.cluster.call(method, f"/{api}/namespaces/{self.namespace}/{path}", body)

    def helm(self, *values, chart=CHART):
        target = [f"--kubeconfig={self.cluster.kubeconfig}", f"--namespace={self.namespace}"]
        return run("helm", "upgrade", "--install", "tidemark", chart, *target, *options(values))

    def assert_rejected(self, message, *values):
        self.assertRaisesRegex(AssertionError, f"exited with 1(?s:.*){message}", self.helm, *values)

    def images(self):
        return [pod["spec"]["containers"][0]["image"].split(":")[1] for pod in self.call("GET", "pods")["items"]]

    def wait_for_images(self, *tags):
        """Waits until the pods have these tags, and checks that they keep them."""
        eventually(lambda: self.assertEqual(self.images(), list(tags)))
        time.sleep(1.5)
        self.assertEqual(self.images(), list(tags))

    def set_ready(self, *ordinals, ready=True):
        for ordinal in ordinals:
            condition = {"type": "Ready", "status": str(ready), "lastTransitionTime": LONG_AGO}
            address = f"10.1.0.{ordinal + 1}"
            status = {"phase": "Running", "conditions": [condition], "podIP": address, "podIPs": [{"ip": address}]}
            path = f"pods/tidemark-{ordinal}/status"
            eventually(lambda path=path, status=status: self.call("PATCH", path, {"status": status}))

    def bind(self, pod):
        binding = {"metadata": {"name": pod}, "target": {"kind": "Node", "name": "machine"}}
        eventually(lambda: self.call("POST", f"pods/{pod}/binding", binding))
        return self.call("GET", f"pods/{pod}")

    def test_upgrade_from_the_release_replaces_one_pod_at_a_time(self):
        self.helm(*SECURE, "image.tag=old", chart=RELEASED_CHART)
        self.set_ready(0, 1, 2)
        secrets = [self.call("GET", f"secrets/tidemark-{name}")["data"] for name in ["tls", "sasl"]]
        self.assert_rejected("controllers must stay 3", "--reuse-values", "controllers=1")
        self.assert_rejected("SASL_SSL to PLAINTEXT", *OPEN, "image.tag=new")

        monitor = ["serviceMonitor.enabled=true", "serviceMonitor.secretName=metrics"]
        self.helm("--reuse-values", "image.tag=new", *EXTERNAL, *monitor)
        self.wait_for_images("old", "old", "new")
        self.set_ready(2)
        self.wait_for_images("old", "new", "new")
        self.set_ready(1)
        self.wait_for_images("new", "new", "new")
        self.assertEqual([self.call("GET", f"secrets/tidemark-{name}")["data"] for name in ["tls", "sasl"]], secrets)

    def test_unready_pod_blocks_evictions_and_upgrades(self):
        self.helm("image.tag=old")
        self.set_ready(1, 2)
        self.set_ready(0, ready=False)
        time.sleep(1.5)
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "tidemark-1"}}
        self.assertRaisesRegex(AssertionError, "429", self.call, "POST", "pods/tidemark-1/eviction", eviction)
        self.assert_rejected("not ready: tidemark-0", "image.tag=new")
        self.helm("image.tag=old")

        self.set_ready(0)
        eventually(lambda: self.call("POST", "pods/tidemark-1/eviction", eviction))
        self.wait_for_images("old", "old", "old")
        self.assert_rejected("not ready: tidemark-1.*confirm.unreadyPods=3", "image.tag=new")
        self.helm("image.tag=new", "confirm.unreadyPods=3")

    def test_services_of_pods_keep_a_pod_that_catches_up(self):
        self.helm(*SECURE, *EXTERNAL, "external.type=NodePort")
        self.bind("tidemark-0")
        self.set_ready(0, ready=False)

        def is_ready(service):
            path = f"endpointslices?labelSelector=kubernetes.io/service-name={service}"
            slices = self.call("GET", path, api="apis/discovery.k8s.io/v1")["items"]
            return [endpoint["conditions"]["ready"] for it in slices for endpoint in it["endpoints"] or []]

        services = {
            "tidemark": [False],
            "tidemark-external": [False],
            "tidemark-nodes": [True],
            "tidemark-external-0": [True],
        }
        eventually(lambda: self.assertEqual({service: is_ready(service) for service in services}, services))

    def test_stopped_cluster_may_turn_tls_on(self):
        self.helm(*OPEN, "image.tag=old")
        self.wait_for_images("old", "old", "old")
        self.assert_rejected("stopped=true", "--reuse-values", "tls.enabled=true")
        self.helm("--reuse-values", "stopped=true")
        self.wait_for_images()
        self.helm("--reuse-values", "stopped=false", "tls.enabled=true", "confirm.protocol=3")
        self.wait_for_images("old", "old", "old")

    def test_scale_down_waits_for_the_drain_check(self):
        self.helm(*SECURE, "replicas=4", "image.tag=old")
        self.assert_rejected("confirm.scaleDown=2", "--reuse-values", "replicas=3")
        self.assert_rejected("pre-upgrade", "--reuse-values", "replicas=3", "confirm.scaleDown=2", "--timeout=2s")
        self.wait_for_images("old", "old", "old", "old")

        def complete_job():
            conditions = [{"type": kind, "status": "True"} for kind in ["SuccessCriteriaMet", "Complete"]]
            status = {"startTime": LONG_AGO, "completionTime": LONG_AGO, "succeeded": 1, "conditions": conditions}
            self.call("PATCH", "jobs/tidemark-drain-check/status", {"status": status}, api="apis/batch/v1")

        self.call("DELETE", "jobs/tidemark-drain-check?propagationPolicy=Background", api="apis/batch/v1")
        with ThreadPoolExecutor() as pool:
            upgrade = pool.submit(self.helm, "--reuse-values", "replicas=3", "confirm.scaleDown=3")
            eventually(complete_job)
            upgrade.result()
        self.wait_for_images("old", "old", "old")

    def test_rack_is_read_with_only_the_right_to_get_nodes(self):
        self.helm("racks.enabled=true", "racks.lookupImage=curl")
        pod = self.bind("tidemark-0")
        self.assertEqual(pod["metadata"]["labels"][ZONE], "west", "the source of the rack without lookupImage")
        request = {"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "spec": {}}
        token = self.call("POST", f"serviceaccounts/{pod['spec']['serviceAccountName']}/token", request)
        home = self.cluster.directory / "pod"
        for name in ["account", "rack"]:
            (home / name).mkdir(parents=True)
        (home / "account/token").write_text(token["status"]["token"])
        (home / "account/ca.crt").write_text(self.cluster.certificate.read_text())

        def read_rack(label):
            api = ["KUBERNETES_SERVICE_HOST=127.0.0.1", f"KUBERNETES_SERVICE_PORT={self.cluster.port}"]
            command = [word.replace("/etc/tidemark", str(home)) for word in pod["spec"]["initContainers"][0]["command"]]
            run("env", "-i", *api, "NODE_NAME=machine", f"RACK_LABEL={label}", *command)
            return (home / "rack/rack").read_text()

        self.assertEqual(eventually(lambda: read_rack(ZONE)), "west\n")
        self.assertRaisesRegex(AssertionError, "has no label name", read_rack, "name")
        for verb, resource in [("list", "nodes"), ("get", "secrets")]:
            user = f"system:serviceaccount:{self.namespace}:tidemark"
            attributes = {"verb": verb, "resource": resource, "namespace": self.namespace}
            review = {"spec": {"user": user, "resourceAttributes": attributes}}
            review = self.cluster.call("POST", "/apis/authorization.k8s.io/v1/subjectaccessreviews", review)
            self.assertFalse(review["status"]["allowed"], json.dumps(review))
