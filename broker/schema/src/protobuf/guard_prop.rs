//! Mutates a text that uses the whole grammar. No result may panic, and each accepted one must be stable.

use proptest::prelude::*;
use proptest::sample::Index;

use crate::protobuf::fixture_test::*;

/// The tokens are separated by spaces.
const TEXT: &str = r#"syntax = "proto2" ; package p ; import "google/protobuf/descriptor.proto" ;
option (t) = { n : -1 d : [ 1.5 , inf ] m { key : "k" value < e : A > } G { b : "\xff" } [p.x] : true } ;
message T { optional int32 n = 1 [ default = -7 , json_name = "é" ] ; repeated double d = 2 [ packed = true ] ;
 map < string , T > m = 3 ; oneof o { E e = 4 [ default = A ] ; group G = 5 { optional bytes b = 1 ; } }
 reserved 6 to 9 , 10 ; reserved "r" ; extensions 100 to max ; option deprecated = false ;
 repeated M entries = 11 ; message M { option map_entry = true ; optional bool key = 1 ; optional T value = 2 ; } }
enum E { option allow_alias = true ; A = 0 ; B = 0 [ deprecated = true ] ; reserved 2 to max ; }
extend T { optional bool x = 100 ; } extend google.protobuf.FileOptions { optional T t = 5000 ; }
service S { rpc R ( stream T ) returns ( T ) { option deprecated = true ; } } /* c */"#;

#[test]
fn unchanged_text_is_accepted() {
    assert_stable(&parse(TEXT));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    #[test]
    fn mutated_text_is_rejected_or_has_stable_forms(
        changes in prop::collection::vec(any::<(Index, Option<Index>)>(), 1..3),
    ) {
        let mut tokens: Vec<&str> = TEXT.split_whitespace().collect();
        for (target, source) in changes {
            *target.get_mut(&mut tokens) = source.map_or("", |source| tokens[source.index(tokens.len())]);
        }
        if let Ok(schema) = ProtobufSchema::parse(&tokens.join(" "), &[]) {
            assert_stable(&schema);
        }
    }
}
