//! Tests which expressions become sites, and the text around them.

use super::*;

fn described(body: &str) -> Vec<String> {
    let text = format!("// Ünicode moves the bytes.\nfn f() {{ {body} }}");
    find(&text).unwrap().iter().map(|site| site.describe(&text)).collect()
}

#[test]
fn each_operand_of_a_chain_is_dropped_once() {
    let expected =
        ["`a && b && c` is always false", "`d` is always false", "`c` is always true", "`a` is always true"];
    assert_eq!(described("a && b && c || d"), [&expected[..], &["`b` is always true"]].concat());
}

#[test]
fn operand_that_binds_a_variable_stays() {
    assert_eq!(described("if let Some(a) = b && c {}"), ["`c` is always true"]);
}

#[test]
fn limits_filters_and_guards_are_sites() {
    assert_eq!(described("a.min(b)"), ["`a.min(b)` ignores its last argument"]);
    assert_eq!(described("a.iter().filter(|it| it.ok).min()"), ["`it.ok` is always true"]);
    assert_eq!(described("match a { 1 if b => {} }"), ["`b` is always true"]);
}

#[test]
fn only_assignments_and_calls_are_skipped() {
    let sites = described("let a = b(); a += 1; c().await?; assert!(a < 2); return;");
    assert_eq!(sites, ["`a += 1;` is skipped", "`c().await?;` is skipped"]);
}

#[test]
fn code_that_the_compiler_evaluates_has_no_site() {
    let text = "const A: bool = 1 < 2; const fn f() -> bool { 1 < 2 }
                impl T { const B: bool = 1 < 2; const fn g() -> bool { 1 < 2 } }";
    assert_eq!(find(text), Ok(Vec::new()));
}

#[test]
fn nested_sites_that_share_an_edge_stay_nested() {
    let text = "fn f() { a.min(b).max(c)<d && e; }";
    let sites = find(text).unwrap();
    let (planted, ranges) = plant(text, &Vec::from_iter(sites.iter().enumerate()));
    let short = |text: &str| text.replace("crate::generated_mutant::", "");
    let condition = "choose(1, true, lt(3, &(max(4, min(5, a, b), c)), &(d))) && choose(2, true, e)";
    assert_eq!(short(&planted), format!("fn f() {{ if choose(0, false, true) {{ {condition}; }} }}"));
    assert_eq!(short(&planted[ranges[4].clone()]), "max(4, min(5, a, b), c)");
}
