image:
  # Build the image from the project's Dockerfile, and push it to a registry that the cluster can reach.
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

# Kafka settings, which override the chart's own. For example: num.partitions: 6
settings: {}

storage:
  size: 20Gi
  # The default is the cluster's default storage class.
  className: ""

tls:
  enabled: false
  # A secret with the keys ca.crt and tls-combined.pem (the private key and the certificate chain). The
  # certificate must be valid for servers and clients, and for the names that docs/installation.md lists.
  # If empty, the chart creates a CA and a certificate.
  secretName: ""

sasl:
  # Requires SCRAM-SHA-512 logins from clients, and turns on ACLs. The user "admin" is a super user.
  enabled: false
  # A secret with the keys admin-password and node-password. If empty, the chart creates one.
  secretName: ""

resources:
  requests:
    cpu: 250m
    memory: 512Mi

podAnnotations: {}
nodeSelector: {}
tolerations: []
# The default prefers a different machine for each pod.
affinity: {}
