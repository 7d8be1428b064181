"""Writes each kind of stored state to a cluster, and checks it after an upgrade."""
