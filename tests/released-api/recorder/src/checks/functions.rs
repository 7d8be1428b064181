//! Checks a function or method by calling it from a free function that has the released signature.

use super::{Check, Kind};
use crate::syntax::{Printer, Scope, enclose, join};
use rustdoc_types::{Function, GenericParamDefKind, Type};

/// The name for the lifetime of `&self`. A free function cannot elide it if another parameter has a lifetime.
const RECEIVER: &str = "'this";

/// `outer` is the scope of the enclosing impl or trait, and `path` the expression that names the function.
pub(super) fn checks(
    printer: Printer,
    outer: &Scope,
    subject: &str,
    path: &str,
    function: &Function,
) -> Vec<Check> {
    let mut scope = outer.and(&printer.scope(&function.generics));
    let inputs = &function.sig.inputs;
    let mut types: Vec<String> = inputs.iter().map(|(_, ty)| printer.ty(ty)).collect();
    let mut output = function.sig.output.as_ref().map(|ty| printer.ty(ty));
    if let Some((_, receiver)) = inputs.first().filter(|(name, _)| name == "self") {
        let named = Printer { elided: Some(RECEIVER), ..printer };
        let named_output = function.sig.output.as_ref().map(|ty| named.ty(ty));
        if named_output != output && named.ty(receiver) != types[0] {
            (types[0], output) = (named.ty(receiver), named_output);
            scope.lifetimes.push(RECEIVER.to_string());
        }
    }
    if function.header.is_async {
        output = Some(format!("impl Future<Output = {}>", output.as_deref().unwrap_or("()")));
    }

    // The alternative for a signature with a type that has no public path.
    let inferred = call(path, function, types.iter().map(|ty| format!("any::<{ty}>()")));
    let inferred = scope.function("f", "()", &format!("let _{} = {inferred};", enclose(": ", &output, "")));
    let call = call(path, function, (0..types.len()).map(|index| format!("a{index}")));
    let constness = if function.header.is_const { "const " } else { "" };
    let signature = parameters(&types) + &enclose(" -> ", &output, "");
    let exact = constness.to_string() + &scope.function("f", &signature, &call);
    let mut checks = vec![Check::new(subject, exact).or(inferred)];
    if output.is_some_and(|output| output.contains("impl ")) {
        checks.push(output_is_send(scope, subject, &types, &call));
    }
    checks
}

/// Probes whether an opaque result is `Send`: always, or else if the generic arguments are `Send` and `Sync`.
fn output_is_send(mut scope: Scope, subject: &str, types: &[String], call: &str) -> Check {
    let body = format!("send({call})");
    let always = scope.function("f", &parameters(types), &body);
    let generic = scope.parameters.iter().filter(|parameter| !parameter.starts_with("const "));
    scope.predicates.extend(generic.map(|parameter| format!("{parameter}: Send + Sync")));
    let with_bounds = |ty: &String| match ty.split_once("impl ") {
        Some((reference @ ("&" | "&mut "), bounds)) => format!("{reference}(impl Send + Sync + {bounds})"),
        _ => ty.replace("impl ", "impl Send + Sync + "),
    };
    let types: Vec<String> = types.iter().map(with_bounds).collect();
    let conditional = scope.function("f", &parameters(&types), &body);
    let kind = if conditional == always { Kind::Probe } else { Kind::GenericProbe };
    Check { kind, ..Check::probe(subject, always).or(conditional) }
}

fn parameters(types: &[String]) -> String {
    format!("({})", join(types.iter().enumerate().map(|(index, ty)| format!("a{index}: {ty}")), ", "))
}

/// A call with explicit generic arguments, so that their number and order are checked too.
fn call(path: &str, function: &Function, arguments: impl Iterator<Item = String>) -> String {
    let explicit = function.generics.params.iter().filter(|parameter| {
        use GenericParamDefKind::{Const, Type};
        matches!(parameter.kind, Type { is_synthetic: false, .. } | Const { .. })
    });
    let generics = enclose("::<", explicit.map(|parameter| &parameter.name), ">");
    let arguments = join(arguments, ", ");
    let call = format!("{path}{generics}({arguments})");
    if function.header.is_unsafe { format!("unsafe {{ {call} }}") } else { call }
}

/// The definition of a method in a generated impl of its trait.
pub(super) fn definition(printer: Printer, name: &str, function: &Function) -> String {
    let inputs = function.sig.inputs.iter();
    let inputs =
        inputs.map(|(name, ty)| format!("{}: {}", if name == "self" { name } else { "_" }, printer.ty(ty)));
    let output = enclose(" -> ", function.sig.output.iter().map(|ty| printer.ty(ty)), "");
    let body = match &function.sig.output {
        Some(Type::ImplTrait(_)) if output.starts_with(" -> impl Future") => "std::future::pending()",
        Some(Type::ImplTrait(_)) => "std::iter::empty()",
        _ => "any()",
    };
    let asyncness = if function.header.is_async { "async " } else { "" };
    let signature = format!("({}){output}", join(inputs, ", "));
    asyncness.to_string() + &printer.scope(&function.generics).function(name, &signature, body)
}
