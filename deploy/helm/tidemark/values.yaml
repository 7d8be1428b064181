# docs/operate/kubernetes.md describes how the values work together.

image:
  # Build the image from the project's Dockerfile, and push it to a registry that the cluster can reach.
  # It must not be older than the chart.
  repository: tidemark
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The number of brokers. Drain a broker before you lower it.
replicas: 3
# The first pods are also the controllers. An odd number, which cannot change after the installation.
controllers: 3
# The default is derived from the namespace and the release name. It cannot change after the installation.
clusterId: ""
clusterDomain: cluster.local
# Stops all pods and keeps their volumes.
stopped: false
# Confirms a change that the chart would reject, for one revision of the release. The error gives the flag.
confirm: {}

# Kafka settings, which override the chart's own. For example: num.partitions: 6
settings: {}

# Kubernetes rejects a change of these after the installation. To grow a volume, edit its claim.
storage:
  size: 20Gi
  # The default is the cluster's default storage class.
  className: ""
  # Further volumes of each pod, each with its own log directory. The first volume keeps the metadata log. size
  # and className default to those above. For example: [{name: b}, {name: c, size: 100Gi}]
  extraVolumes: []

# The object store of tiered topics.
tieredStorage:
  # s3://BUCKET/PREFIX, gs://BUCKET/PREFIX or az://CONTAINER/PREFIX. Each cluster needs its own prefix.
  url: ""
  # The URL of the server, if it is not the provider's own.
  endpoint: ""
  # The region of an S3 bucket.
  region: ""
  # An existing secret whose keys are the provider's environment variables, such as AWS_ACCESS_KEY_ID and
  # AWS_SECRET_ACCESS_KEY. If empty, the pods use the platform's credentials: see serviceAccountAnnotations.
  secretName: ""

tls:
  # true, false or auto. With auto, a new release has TLS, and an upgrade keeps what is installed.
  enabled: auto
  # A secret with the keys ca.crt and tls-combined.pem (the private key and the certificate chain). The
  # certificate must be valid for servers and clients, and for the names that docs/operate/kubernetes.md lists.
  # If empty, the chart creates a CA and a certificate.
  secretName: ""

sasl:
  # Requires SCRAM-SHA-512 logins from clients, and turns on ACLs. The user "admin" is a super user.
  # true, false or auto, as for TLS.
  enabled: auto
  # A secret with the keys admin-password and node-password. If empty, the chart creates one.
  secretName: ""

# A listener for clients outside Kubernetes, with one service to bootstrap from and one for each pod.
external:
  enabled: false
  # Permits the listener without TLS or without SASL.
  allowInsecure: false
  # LoadBalancer or NodePort.
  type: LoadBalancer
  # Pod NAME-0 advertises NAME-0.DOMAIN, and clients bootstrap from NAME.DOMAIN. You create the DNS records.
  domain: ""
  # Instead of a domain: a host name or IPv4 address for each pod, and one for the bootstrap service.
  # NodePort without TLS needs neither, and then advertises the address of the pod's machine.
  hosts: []
  bootstrapHost: ""
  # The port of the load balancers.
  port: 9095
  # With NodePort, the port of the bootstrap service. Pod 0 has the next one, and so on.
  nodePort: 30900
  # A secret with the key tls-combined.pem for these hosts. The default is tls.secretName. If that is empty too,
  # the chart creates a second CA and a certificate.
  tlsSecretName: ""
  # For each service. {host} stands for its host, and {ordinal} for its pod's number or "bootstrap".
  annotations: {}
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
  # Local keeps the clients' addresses, which ACLs and connection limits use.
  externalTrafficPolicy: Local

# Sets broker.rack to a label of the pod's machine, and spreads the pods over the values of that label.
racks:
  enabled: false
  topologyKey: topology.kubernetes.io/zone
  # From 1.35, Kubernetes copies the zone and the region to the pod. For older versions and other labels, name an
  # image with sh, sed and curl. An init container then reads the label, with the right to get nodes.
  lookupImage: ""

# Admits only the release's own pods to the inter-broker and controller ports.
networkPolicy:
  enabled: true
  # The peers that may use the client port, as in a policy's "from". The default admits all.
  clients: []

# For the Prometheus Operator.
serviceMonitor:
  enabled: false
  # With SASL: a secret with the keys username and password, of a user with Describe on the cluster.
  secretName: ""
  interval: 30s
  labels: {}
  relabelings: []
  metricRelabelings: []

# Without a memory request or limit, both are 2Gi. A node sizes its memory pools by the limit.
resources:
  requests:
    cpu: 250m

# How long a node may take to open its metadata log before Kubernetes restarts it.
startupSeconds: 1800
# How long a pod that must stop waits for the other nodes to be in sync.
stopWaitSeconds: 300
updateStrategy: {}

# "auto" leaves the id to the platform, as OpenShift requires.
userId: 1000
groupId: 1000
# These are merged into the chart's own.
podSecurityContext: {}
containerSecurityContext: {}

serviceAccountName: ""
# Instead of serviceAccountName: the chart creates a service account with these annotations. For example:
# eks.amazonaws.com/role-arn: arn:aws:iam::123456789012:role/tidemark
serviceAccountAnnotations: {}
priorityClassName: ""
podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
# The default prefers a different machine for each pod.
affinity: {}
# With racks, the default requires an even spread over them.
topologySpreadConstraints: []
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []
extraInitContainers: []
extraContainers: []
