"""Tests Kafka applications against Tidemark's simulator. The pytest fixture `tidemark` is a `Cluster`."""

from .cluster import Cluster, Finding, SimulatorError

__all__ = ["Cluster", "Finding", "SimulatorError"]
