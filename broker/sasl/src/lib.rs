//! SASL mechanisms, JAAS configs and principal mapping rules, without I/O.
