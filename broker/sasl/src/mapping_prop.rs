//! Properties and fuzzing of principal mapping rules.

use super::*;
use crate::fuzz_prop::fuzz_text;
use proptest::prelude::*;

proptest! {
    #[test]
    fn text_of_a_name_is_never_interpreted(user in "([$\\\\/{}0-9]|[^,]){1,20}") {
        let mapper = PrincipalMapper::parse("RULE:^CN=([^,]+),O=a$/$1/").unwrap();
        prop_assert_eq!(mapper.map(&format!("CN={user},O=ab")), None);
        prop_assert_eq!(mapper.map(&format!("CN={user},O=a")), Some(user));
    }
}

#[test]
fn fuzz_rules() {
    let lines = include_str!("../testdata/mapping.tsv").lines();
    let valid: Vec<&str> = lines.filter_map(|line| line.split('\t').next()).collect();
    fuzz_text(&valid, |rules| {
        let Ok(mapper) = PrincipalMapper::parse(rules) else { return };
        let with_default = PrincipalMapper::parse(&format!("{rules},DEFAULT")).unwrap();
        for name in ["", "CN=é", "CN=Duke,OU=JavaSoft,O=a/b"] {
            assert_eq!(with_default.map(name).as_deref(), Some(mapper.map(name).as_deref().unwrap_or(name)));
        }
    });
}
