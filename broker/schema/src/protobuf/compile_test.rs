//! Tests of imports and of the position in an error.

use crate::protobuf::built_in::FILES;
use crate::protobuf::fixture_test::*;

const BASE: &str = "syntax = 'proto3'; package base; message Id { string value = 1; }";
const USER: &str = "syntax = 'proto3'; import 'base.proto'; message User { base.Id id = 1; }";

#[test]
fn import_is_a_reference_in_either_form() {
    for base in [BASE, &parse(BASE).serialized()] {
        let schema =
            ProtobufSchema::parse(USER, &[("unused", "not a schema"), ("base.proto", base)]).unwrap();
        assert!(schema.canonical().contains("  base.Id id = 1;"));
    }
}

#[test]
fn every_built_in_file_can_be_imported() {
    let imports: String = FILES.iter().map(|(name, _)| format!("import '{name}';")).collect();
    let schema =
        proto3(&format!("{imports} message M {{ google.type.Money a = 1; confluent.type.Decimal b = 2; }}"));
    assert_eq!(schema.fields().unwrap().len(), 2);
    proto3("import 'confluent/types/decimal.proto'; message M { confluent.type.Decimal d = 1; }");
}

#[test]
fn file_that_exists_on_disk_is_not_an_import() {
    assert!(rejection("import 'Cargo.toml';", &[]).contains("is not the name of a reference or built in"));
}

#[test]
fn errors_name_the_line_or_the_reference() {
    assert!(rejection("// one\nmessage {", &[]).starts_with("line 2:9: "));
    assert!(rejection("message M {\n optional Missing m = 1; }", &[]).starts_with("line 2: name 'Missing'"));
    assert!(rejection(USER, &[("base.proto", "message")]).starts_with("in the reference \"base.proto\""));
    assert!(
        rejection("import 'a';", &[("a", "import 'b';"), ("b", "import 'a';")]).contains("imports itself")
    );
    assert!(rejection("AAAA", &[]).contains("neither .proto text nor a FileDescriptorProto"));
    assert_eq!(rejection(" ", &[]), "the schema is empty");
}

#[test]
fn file_with_only_a_public_import_has_the_messages_of_that_file() {
    let schema = ProtobufSchema::parse("import public 'base.proto';", &[("base.proto", BASE)]).unwrap();
    assert_eq!(schema.record_name(), Some("base.Id"));
}
