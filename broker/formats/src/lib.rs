//! CSV, JSON and JSON Lines as records, converted to and from a schema.
