//! TLS for listeners and clients, from Kafka's settings and keystores.
