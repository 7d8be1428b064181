//! HTTP on the ports of the broker: the schema registry, REST and monitoring.
