//! A schema keeps its meaning as canonical text, as normalized text and as a descriptor.

use proptest::prelude::*;
use prost_reflect::MessageDescriptor;

use crate::protobuf::fixture_test::*;

/// The body of a message. Nested messages and enums reuse a few names, so that they hide each other.
fn body(depth: u32) -> BoxedStrategy<String> {
    let nested = if depth == 0 { Just(String::new()).boxed() } else { body(depth - 1) };
    let types = prop::sample::select(vec!["int32", "bytes", "A", "B", ".p.q.A", ".p.q.B"]);
    let members = prop::collection::vec((0..7, types, nested), 0..5);
    let text = |members: Vec<(i32, &str, String)>| {
        let member = |(index, (kind, name, nested)): (usize, (i32, &str, String))| {
            let (field, inner) = (format!("f{index} = {};", 9 - index), ["A", "B", "p", "q", "C"][index]);
            match kind {
                0 => format!("{name} {field}"),
                1 => format!("optional {name} {field}"),
                2 => format!("map<string, {name}> {field}"),
                3 => format!("oneof o{index} {{ {name} {field} }}"),
                4 => format!("enum {inner} {{ V{index} = 0; }}"),
                _ => format!("message {inner} {{ {nested} }}"),
            }
        };
        members.into_iter().enumerate().map(member).collect::<String>()
    };
    members.prop_map(text).boxed()
}

/// The position of each message that is not a map entry, and the number and type of each field.
fn meaning(schema: &ProtobufSchema) -> Vec<String> {
    let describe = |message: MessageDescriptor| {
        let fields: Vec<_> =
            message.fields().map(|f| (f.number(), f.kind(), f.supports_presence())).collect();
        format!("{} {:?} {fields:?}", message.full_name(), (!message.is_map_entry()).then(|| message.path()))
    };
    let mut messages: Vec<_> = schema.file.parent_pool().all_messages().map(describe).collect();
    messages.sort();
    messages
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn every_form_of_a_schema_has_the_same_types_and_message_indexes(a in body(2), b in body(1)) {
        let schema = proto3(&format!("package p.q; message A {{ {a} }} message B {{ {b} }}"));
        assert_stable(&schema);
        for form in [schema.canonical(), schema.normalized()] {
            let again = parse(form);
            prop_assert_eq!(meaning(&again), meaning(&schema));
            prop_assert_eq!(again.incompatibilities(&schema), []);
        }
    }

    #[test]
    fn mutated_descriptor_is_rejected_or_has_a_stable_text(
        a in body(1),
        changes in prop::collection::vec(any::<(prop::sample::Index, u8)>(), 1..24),
    ) {
        use base64::Engine;
        let engine = base64::engine::general_purpose::STANDARD;
        let schema = proto3(&format!("package p.q; message A {{ {a} }} message B {{}}"));
        for (index, byte) in changes {
            let mut bytes = engine.decode(schema.serialized()).unwrap();
            *index.get_mut(&mut bytes) = byte % 20;
            if let Ok(mutated) = ProtobufSchema::parse(&engine.encode(bytes), &[]) {
                assert_stable(&mutated);
            }
        }
    }
}
