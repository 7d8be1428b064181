apiVersion: v1
kind: Service
metadata:
  name: {{ include "tidemark.name" . }}
  labels: {{- include "tidemark.labels" . | nindent 4 }}
spec:
  selector: {{- include "tidemark.selector" . | nindent 4 }}
  # A console login is valid on one node.
  sessionAffinity: ClientIP
  ports:
    - { name: client, port: 9092, targetPort: client }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "tidemark.name" . }}-nodes
  labels: {{- include "tidemark.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  # A node becomes ready only after it has reached the controllers, and it serves requests while it catches up.
  publishNotReadyAddresses: true
  selector: {{- include "tidemark.selector" . | nindent 4 }}
  ports:
    - { name: client, port: 9092, targetPort: client }
    - { name: internal, port: 9093, targetPort: internal }
    - { name: controller, port: 9094, targetPort: controller }
