//! Avro, Protobuf and JSON Schema: parsing, compatibility, validation and conversion.
