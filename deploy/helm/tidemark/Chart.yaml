apiVersion: v2
name: tidemark
description: A Kafka-compatible broker with a schema registry, a REST API and a console
type: application
version: 0.3.0
appVersion: "0.3.0"
kubeVersion: ">=1.21.0-0"
