"""Checks the objects that the Helm chart renders, and the values that it rejects."""

import json
import shutil
import tarfile
import tempfile
import unittest
from pathlib import Path

import jsonschema
import kubernetes_validate
import yaml
from chart import (
    CHART,
    EXTERNAL,
    RELEASED_CHART,
    SECURE,
    helm,
    options,
    pod_spec,
    render,
    render_upgrade,
    settings,
)
from containers import given

OPEN_NODE_PORTS = ["external.enabled=true", "external.type=NodePort", "external.allowInsecure=true"]
MONITOR = ["serviceMonitor.enabled=true", "serviceMonitor.secretName=metrics"]
POD_VALUES = [
    "userId=1000680000,groupId=0,priorityClassName=high,serviceAccountName=own,podLabels.team=a,podAnnotations.a=b",
    "extraEnv[0].name=A,extraEnv[0].value=b,extraEnvFrom[0].secretRef.name=more",
    "extraVolumes[0].name=more,extraVolumes[0].secret.secretName=more",
    "extraVolumeMounts[0].name=more,extraVolumeMounts[0].mountPath=/more",
    "extraContainers[0].name=side,extraContainers[0].image=side",
    "extraInitContainers[0].name=first,extraInitContainers[0].image=first",
    "updateStrategy.type=OnDelete,tolerations[0].operator=Exists,nodeSelector.disk=ssd,storage.className=fast",
    "networkPolicy.clients[0].podSelector.matchLabels.app=shop,image.pullSecrets[0].name=pull",
    "podSecurityContext.supplementalGroups[0]=7,containerSecurityContext.readOnlyRootFilesystem=false",
]
VOLUMES = '--set-json=storage.extraVolumes=[{"name":"b"},{"name":"c","size":"1Ti","className":"slow"}]'
STORE = ["tieredStorage.url=s3://bucket/one", "tieredStorage.endpoint=http://s3.example", "tieredStorage.region=eu-1"]
ROLE = "serviceAccountAnnotations.role=tidemark"
COMBINATIONS = [
    [],
    [*STORE, "tieredStorage.secretName=keys", ROLE],
    [VOLUMES],
    ["replicas=1", "controllers=1", "networkPolicy.enabled=false", "userId=auto", "groupId=auto"],
    ["replicas=7", "controllers=5", "sasl.enabled=true", "stopped=true", *MONITOR],
    ["tls.enabled=true", "tls.secretName=own", "serviceMonitor.enabled=true", "racks.enabled=true"],
    [*SECURE, *EXTERNAL, *MONITOR, "racks.enabled=true", "racks.lookupImage=curl", "serviceMonitor.labels.a=b"],
    [*SECURE, "tls.secretName=own", "sasl.secretName=own", *EXTERNAL, "external.type=NodePort", *POD_VALUES],
    [*OPEN_NODE_PORTS, "racks.enabled=true", "racks.lookupImage=curl", "racks.topologyKey=rack", *POD_VALUES],
    [
        "external.enabled=true,external.allowInsecure=true,external.hosts={10.0.0.1,b.example,c.example}",
        "external.loadBalancerClass=own,external.loadBalancerSourceRanges={10.0.0.0/8},external.annotations.a=b",
        "serviceMonitor.enabled=true,serviceMonitor.metricRelabelings[0].action=drop",
    ],
]


def without_unknown_fields(schema):
    """Makes a CRD's schema reject the fields that the API server would drop."""
    if not isinstance(schema, dict):
        return schema
    strict = {key: without_unknown_fields(value) for key, value in schema.items()}
    return {"additionalProperties": False, **strict} if "properties" in schema else strict


def validate(it):
    if it["kind"] == "ServiceMonitor":
        crd = yaml.load(given("SERVICE_MONITOR_CRD").read_text(), yaml.CSafeLoader)
        [version] = crd["spec"]["versions"]
        assert it["apiVersion"] == f"{crd['spec']['group']}/{version['name']}"
        jsonschema.Draft4Validator(without_unknown_fields(version["schema"]["openAPIV3Schema"])).validate(it)
    else:
        for version in ["1.25", "1.37"]:
            kubernetes_validate.validate(it, version, strict=True)


class Objects(unittest.TestCase):
    def test_objects_match_the_schemas(self):
        helm("lint", "--strict", "--kube-version=1.35.0", CHART, *options([*SECURE, *EXTERNAL, *MONITOR]))
        releases = [render(*values) for values in COMBINATIONS]
        releases.append(render_upgrade(render(*SECURE, "replicas=4"), *SECURE, "confirm.scaleDown=1"))
        distinct = {json.dumps(it): it for objects in releases for it in objects.values()}
        for it in distinct.values():
            with self.subTest(kind=it["kind"], name=it["metadata"]["name"]):
                validate(it)

    def test_schemas_reject_unknown_fields(self):
        objects = render(*MONITOR, "serviceMonitor.relabelings[0].typo=1", "containerSecurityContext.typo=1")
        for kind in ["StatefulSet", "ServiceMonitor"]:
            with self.assertRaisesRegex(jsonschema.ValidationError, "typo"):
                validate(objects[kind, "tidemark"])

    def test_replication_follows_the_number_of_brokers(self):
        for values, expected in [
            ("replicas=1", ("1", "1")),
            ("replicas=2", ("2", "1")),
            ("replicas=3", ("3", "2")),
            ("replicas=9", ("3", "2")),
            (r"replicas=3,settings.default\.replication\.factor=1", ("1", "1")),
        ]:
            found = settings(render("controllers=1", values))
            self.assertEqual((found["default.replication.factor"], found["min.insync.replicas"]), expected, values)

    def test_default_memory_never_contradicts_a_given_request_or_limit(self):
        for values, expected in [
            ([], ("2Gi", "2Gi")),
            (["resources.limits.memory=1Gi"], ("1Gi", "1Gi")),
            (["resources.requests.memory=8Gi"], ("8Gi", None)),
        ]:
            resources = pod_spec(render(*values))["containers"][0]["resources"]
            self.assertEqual((resources["requests"]["memory"], resources.get("limits", {}).get("memory")), expected)

    def test_each_volume_has_a_claim_a_mount_and_a_log_directory(self):
        objects = render(VOLUMES, "storage.className=fast")
        claims = objects["StatefulSet", "tidemark"]["spec"]["volumeClaimTemplates"]
        self.assertEqual(
            [(it["spec"]["storageClassName"], it["spec"]["resources"]["requests"]["storage"]) for it in claims],
            [("fast", "20Gi"), ("fast", "20Gi"), ("slow", "1Ti")],
        )
        mounts = {it["name"]: it["mountPath"] for it in pod_spec(objects)["containers"][0]["volumeMounts"]}
        directories = [f"{mounts[it['metadata']['name']]}/log" for it in claims]
        self.assertEqual(settings(objects)["log.dirs"].split(","), directories)
        for values, formats_volumes in [([VOLUMES], True), ([], False)]:
            script = render(*values)["ConfigMap", "tidemark"]["data"]["start.sh"]
            self.assertEqual("--ignore-formatted" in script, formats_volumes)

    def test_volumes_that_collide_are_rejected(self):
        for values, message in [
            (["storage.extraVolumes[0].name=b,storage.extraVolumes[1].name=b"], "the name b twice"),
            ([VOLUMES, "extraVolumeMounts[0].name=x,extraVolumeMounts[0].mountPath=/var/lib/kafka/data-b"], "hide"),
            ([VOLUMES, r"settings.log\.dirs=/var/lib/kafka/data/log"], "must not change log.dirs"),
        ]:
            with self.subTest(values), self.assertRaisesRegex(AssertionError, message):
                render(*values)

    def test_store_is_in_the_settings_and_its_keys_are_not(self):
        objects = render(*STORE, "tieredStorage.secretName=keys", "extraEnvFrom[0].secretRef.name=more")
        prefix = "tidemark.remote.storage."
        self.assertEqual(
            {name.removeprefix(prefix): value for name, value in settings(objects).items() if name.startswith(prefix)},
            {"url": "s3://bucket/one", "endpoint": "http://s3.example", "region": "eu-1"},
        )
        sources = pod_spec(objects)["containers"][0]["envFrom"]
        self.assertEqual(sources, [{"secretRef": {"name": "more"}}, {"secretRef": {"name": "keys"}}])
        self.assertFalse([name for name in settings(render()) if name.startswith(prefix)])

    def test_keys_of_the_store_never_reach_the_config_map(self):
        for name, value in [("secret.access.key", "hush"), ("access.key.id", "hush"), ("options", "a=b access_key=c")]:
            name = f"tidemark.remote.storage.{name}"
            with self.subTest(name), self.assertRaisesRegex(AssertionError, "into a ConfigMap"):
                render(*STORE, f"--set-json=settings={json.dumps({name: value})}")
        allowed = {
            "tidemark.remote.storage.secret.access.key": "${env:KEY}",
            "tidemark.remote.storage.options": "account_name=mine",
        }
        self.assertLessEqual(allowed.items(), settings(render(f"--set-json=settings={json.dumps(allowed)}")).items())

    def test_pods_use_the_annotated_service_account(self):
        for values in [[], ["racks.enabled=true", "racks.lookupImage=curl"]]:
            objects = render(ROLE, *values)
            account = objects["ServiceAccount", pod_spec(objects)["serviceAccountName"]]
            self.assertEqual(account["metadata"]["annotations"], {"role": "tidemark"})
        self.assertNotIn(("ServiceAccount", "tidemark"), render(*STORE))

    def test_platform_may_choose_the_user(self):
        context = pod_spec(render("userId=auto", "groupId=auto"))["securityContext"]
        self.assertEqual(context.keys(), {"runAsNonRoot", "fsGroupChangePolicy", "seccompProfile"})

    def test_only_own_pods_reach_the_ports_of_nodes(self):
        own, *others = render(*SECURE, *EXTERNAL)["NetworkPolicy", "tidemark"]["spec"]["ingress"]
        for peer in own["from"]:
            self.assertEqual(peer.keys(), {"podSelector"})
            self.assertEqual(peer["podSelector"]["matchLabels"]["app.kubernetes.io/instance"], "tidemark")
        ranges = [range(it["port"], it.get("endPort", it["port"]) + 1) for rule in others for it in rule["ports"]]
        self.assertEqual([port for port in range(9090, 9097) if not any(port in it for it in ranges)], [9093, 9094])

    def test_each_pod_has_an_external_service_that_ignores_readiness(self):
        annotations = '--set-json=external.annotations={"dns":"{host} {ordinal}"}'
        objects = render(*OPEN_NODE_PORTS, "external.domain=kafka.example", annotations)
        for name, host, port, pod in [
            ("tidemark-external", "tidemark.kafka.example bootstrap", 30900, None),
            ("tidemark-external-2", "tidemark-2.kafka.example 2", 30903, "tidemark-2"),
        ]:
            service = objects["Service", name]
            self.assertEqual(service["metadata"]["annotations"], {"dns": host})
            self.assertEqual(service["spec"]["ports"][0]["nodePort"], port)
            self.assertEqual(service["spec"]["selector"].get("statefulset.kubernetes.io/pod-name"), pod)
            self.assertEqual(service["spec"].get("publishNotReadyAddresses", False), pod is not None)

    def test_adding_a_broker_restarts_no_pod(self):
        values = [*SECURE, *EXTERNAL]
        before, after = (render(*values, f"replicas={count}")["StatefulSet", "tidemark"] for count in [3, 4])
        self.assertEqual(before["spec"]["template"], after["spec"]["template"])

    def test_values_of_the_released_chart_get_the_new_defaults(self):
        """`helm upgrade --reuse-values` renders the new templates with the old values.yaml."""
        chart = Path(shutil.copytree(CHART, self.enterContext(tempfile.TemporaryDirectory()) + "/tidemark"))
        with tarfile.open(RELEASED_CHART) as released:
            (chart / "values.yaml").write_bytes(released.extractfile("tidemark/values.yaml").read())
        for values in [
            [],
            [*OPEN_NODE_PORTS, *MONITOR, "racks.enabled=true"],
            [*EXTERNAL, "external.allowInsecure=true"],
            [*STORE, ROLE],
        ]:
            self.assertEqual(render(*values, chart=chart), render(*values, "resources.requests.memory=512Mi"))

    def test_invalid_values_are_rejected(self):
        insecure = "external.enabled=true,external.allowInsecure=true"
        protocols = r"CLIENT:SASL_SSL\,INTERNAL:SASL_SSL\,CONTROLLER:SASL_SSL\,EXTERNAL:PLAINTEXT"
        for values, message in [
            (["replicas=2"], "at least controllers"),
            (["controllers=2"], "one of"),
            (["tsl=1"], "tsl"),
            (["tieredStorage.url=bucket"], "url"),
            ([*STORE, "tieredStorage.endpoint=http://user:hush@s3.example"], "endpoint"),
            (["tieredStorage.secretName=keys"], "needs its url"),
            ([ROLE, "serviceAccountName=own"], "not both"),
            (EXTERNAL, "allowInsecure"),
            ([*EXTERNAL, "tls.enabled=true"], "allowInsecure"),
            ([*EXTERNAL, "sasl.enabled=true"], "allowInsecure"),
            ([*EXTERNAL, *SECURE, rf"settings.listener\.security\.protocol\.map={protocols}"], "allowInsecure"),
            ([insecure], "external.domain or external.hosts"),
            ([insecure, "external.hosts={a,b}"], "each of the replicas"),
            ([insecure, "external.hosts={a,b,a}"], "must differ"),
            ([*OPEN_NODE_PORTS, "external.loadBalancerSourceRanges={10.0.0.0/8}"], "no effect"),
            (["racks.enabled=true", "--kube-version=1.34.0"], "lookupImage"),
            (["racks.enabled=true", "racks.topologyKey=rack"], "lookupImage"),
            (["sasl.enabled=true", "serviceMonitor.enabled=true"], "serviceMonitor.secretName"),
            ([r"settings.log\.dirs=/tmp"], "log.dirs"),
            (["tls.enabled=true", r"settings.ssl\.client\.auth=required"], "probes"),
            (["extraVolumeMounts[0].mountPath=/var/lib/kafka/data/log"], "hide"),
            (["extraEnv[0].name=CONTROLLERS"], "must not set"),
            (["extraEnv[0].name=KAFKA_SUPER_USERS"], "use settings"),
            (["updateStrategy.rollingUpdate.maxUnavailable=50%"], "maxUnavailable"),
        ]:
            with self.subTest(values), self.assertRaisesRegex(AssertionError, f"exited with 1(?s:.*){message}"):
                render(*values)
