//! Prints rustdoc's types, bounds and generics as Rust source that is valid outside their crate.

use crate::api::{Api, Library};
use rustdoc_types::{
    AssocItemConstraintKind, GenericArg, GenericArgs, GenericBound, GenericParamDef, GenericParamDefKind,
    Generics, Path, PreciseCapturingArg, Term, TraitBoundModifier, Type, WherePredicate,
};

/// Printed for a type without a public path. The compiler infers it in a body and rejects it in a signature.
pub(crate) const UNNAMEABLE: &str = "_";

/// The generic parameters of a generated item, with all their bounds as `where` predicates.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Scope {
    pub lifetimes: Vec<String>,
    /// The declarations of type and const parameters.
    pub parameters: Vec<String>,
    pub predicates: Vec<String>,
}

impl Scope {
    /// The parameters and predicates of both scopes, each once.
    pub(crate) fn and(&self, other: &Scope) -> Scope {
        let union = |a: &[String], b: &[String]| {
            a.iter().chain(b.iter().filter(|b| !a.contains(b))).cloned().collect()
        };
        Scope {
            lifetimes: union(&self.lifetimes, &other.lifetimes),
            parameters: union(&self.parameters, &other.parameters),
            predicates: union(&self.predicates, &other.predicates),
        }
    }

    pub(crate) fn declaration(&self) -> String {
        enclose("<", self.lifetimes.iter().chain(&self.parameters), ">")
    }

    pub(crate) fn where_clause(&self) -> String {
        enclose(" where ", &self.predicates, "")
    }

    /// A function in this scope. `signature` begins with the parenthesis.
    pub(crate) fn function(&self, name: &str, signature: &str, body: &str) -> String {
        format!("fn {name}{}{signature}{} {{ {body} }}", self.declaration(), self.where_clause())
    }
}

/// Prints the syntax of one library's items.
#[derive(Clone, Copy)]
pub(crate) struct Printer<'a> {
    pub api: &'a Api<'a>,
    pub library: &'a Library,
    /// The replacement for `Self`.
    pub self_type: &'a str,
    /// The replacement for elided lifetimes.
    pub elided: Option<&'a str>,
}

impl<'a> Printer<'a> {
    pub(crate) fn new(api: &'a Api<'a>, library: &'a Library) -> Printer<'a> {
        Printer { api, library, self_type: "Self", elided: None }
    }

    pub(crate) fn ty(self, ty: &Type) -> String {
        match ty {
            Type::ResolvedPath(path) => self.path(path),
            Type::Generic(name) if name == "Self" => self.self_type.to_string(),
            Type::Primitive(name) if name == "never" => "!".to_string(),
            Type::Generic(name) | Type::Primitive(name) => name.clone(),
            Type::Tuple(types) if types.len() == 1 => format!("({},)", self.ty(&types[0])),
            Type::Tuple(types) => format!("({})", join(types.iter().map(|ty| self.ty(ty)), ", ")),
            Type::Slice(element) => format!("[{}]", self.ty(element)),
            Type::Array { type_, len } => format!("[{}; {len}]", self.ty(type_)),
            Type::ImplTrait(bounds) => format!("impl {}", self.bounds(bounds)),
            Type::DynTrait(object) => {
                let traits = object.traits.iter();
                let traits = traits.map(|bound| binder(&bound.generic_params) + &self.path(&bound.trait_));
                format!(
                    "dyn {}",
                    join(traits.chain(object.lifetime.iter().map(|name| self.lifetime(name))), " + ")
                )
            }
            Type::FunctionPointer(pointer) => {
                let inputs = pointer.sig.inputs.iter().map(|(_, ty)| ty);
                format!("{}fn{}", binder(&pointer.generic_params), self.callable(inputs, &pointer.sig.output))
            }
            Type::RawPointer { is_mutable, type_ } => {
                format!("*{} {}", if *is_mutable { "mut" } else { "const" }, self.operand(type_))
            }
            Type::BorrowedRef { lifetime, is_mutable, type_ } => {
                let lifetime =
                    enclose("", lifetime.as_deref().or(self.elided).map(|name| self.lifetime(name)), " ");
                format!("&{lifetime}{}{}", if *is_mutable { "mut " } else { "" }, self.operand(type_))
            }
            Type::QualifiedPath { name, args, self_type, trait_ } => {
                let (owner, args) = (self.ty(self_type), self.arguments(args));
                // For the short form `T::Name`, rustdoc leaves the trait's path and arguments empty.
                match trait_.as_ref().filter(|path| !path.path.is_empty()) {
                    Some(path) => format!("<{owner} as {}>::{name}{args}", self.path(path)),
                    None => format!("{owner}::{name}{args}"),
                }
            }
            Type::Infer | Type::Pat { .. } => UNNAMEABLE.to_string(),
        }
    }

    /// A type or trait with its arguments.
    pub(crate) fn path(self, path: &Path) -> String {
        match self.api.path(self.library, &path.id) {
            Some(public) => public + &self.arguments(&path.args),
            None => UNNAMEABLE.to_string(),
        }
    }

    pub(crate) fn bounds(self, bounds: &[GenericBound]) -> String {
        let print = |bound: &GenericBound| match bound {
            GenericBound::TraitBound { trait_, generic_params, modifier } => {
                let maybe = if *modifier == TraitBoundModifier::Maybe { "?" } else { "" };
                format!("{}{maybe}{}", binder(generic_params), self.path(trait_))
            }
            GenericBound::Outlives(lifetime) => self.lifetime(lifetime),
            GenericBound::Use(captured) => {
                let names = captured.iter().map(|argument| match argument {
                    PreciseCapturingArg::Lifetime(name) => self.lifetime(name),
                    PreciseCapturingArg::Param(name) => self.ty(&Type::Generic(name.clone())),
                });
                format!("use<{}>", join(names, ", "))
            }
        };
        join(bounds.iter().map(print), " + ")
    }

    pub(crate) fn scope(self, generics: &Generics) -> Scope {
        let mut scope = Scope::default();
        let mut predicates = Vec::new();
        for GenericParamDef { name, kind } in &generics.params {
            match kind {
                GenericParamDefKind::Lifetime { outlives } => {
                    scope.lifetimes.push(name.clone());
                    predicates.push((name.clone(), outlives.join(" + ")));
                }
                // An `impl Trait` parameter stays in the signature.
                GenericParamDefKind::Type { is_synthetic: true, .. } => {}
                GenericParamDefKind::Type { bounds, .. } => {
                    scope.parameters.push(name.clone());
                    predicates.push((name.clone(), self.bounds(bounds)));
                }
                GenericParamDefKind::Const { type_, .. } => {
                    scope.parameters.push(format!("const {name}: {}", self.ty(type_)));
                }
            }
        }
        predicates.extend(generics.where_predicates.iter().map(|predicate| match predicate {
            WherePredicate::BoundPredicate { type_, bounds, generic_params } => {
                (binder(generic_params) + &self.ty(type_), self.bounds(bounds))
            }
            WherePredicate::LifetimePredicate { lifetime, outlives } => {
                (lifetime.clone(), outlives.join(" + "))
            }
            WherePredicate::EqPredicate { .. } => unreachable!("Rust has no equality predicates"),
        }));
        predicates.retain(|(_, bounds)| !bounds.is_empty());
        scope.predicates =
            predicates.iter().map(|(subject, bounds)| format!("{subject}: {bounds}")).collect();
        scope
    }

    /// A type after `&` or `*const`, where a sum of bounds needs parentheses.
    fn operand(self, ty: &Type) -> String {
        let text = self.ty(ty);
        let is_sum = matches!(ty, Type::DynTrait(_) | Type::ImplTrait(_)) && text.contains('+');
        if is_sum { format!("({text})") } else { text }
    }

    fn lifetime(self, name: &str) -> String {
        self.elided.filter(|_| name == "'_").unwrap_or(name).to_string()
    }

    /// The `(A, B) -> C` of a function pointer or closure, which has its own elided lifetimes.
    fn callable<'t>(self, inputs: impl Iterator<Item = &'t Type>, output: &Option<Type>) -> String {
        let inner = Printer { elided: None, ..self };
        let output = enclose(" -> ", output.iter().map(|ty| inner.ty(ty)), "");
        format!("({}){output}", join(inputs.map(|ty| inner.ty(ty)), ", "))
    }

    fn arguments(self, arguments: &Option<Box<GenericArgs>>) -> String {
        let (args, constraints) = match arguments.as_deref() {
            None => return String::new(),
            Some(GenericArgs::ReturnTypeNotation) => return "(..)".to_string(),
            Some(GenericArgs::Parenthesized { inputs, output }) => {
                return self.callable(inputs.iter(), output);
            }
            Some(GenericArgs::AngleBracketed { args, constraints }) => (args, constraints),
        };
        let args = args.iter().map(|argument| match argument {
            GenericArg::Lifetime(name) => self.lifetime(name),
            GenericArg::Type(ty) => self.ty(ty),
            GenericArg::Const(constant) => constant.expr.clone(),
            GenericArg::Infer => UNNAMEABLE.to_string(),
        });
        let constraints = constraints.iter().map(|constraint| {
            let name = constraint.name.clone() + &self.arguments(&constraint.args);
            match &constraint.binding {
                AssocItemConstraintKind::Equality(Term::Type(ty)) => format!("{name} = {}", self.ty(ty)),
                AssocItemConstraintKind::Equality(Term::Constant(value)) => {
                    format!("{name} = {}", value.expr)
                }
                AssocItemConstraintKind::Constraint(bounds) => format!("{name}: {}", self.bounds(bounds)),
            }
        });
        enclose("<", args.chain(constraints), ">")
    }
}

/// `name<'a, T>`: an item with its own parameters as the arguments.
pub(crate) fn applied(name: &str, generics: &Generics) -> String {
    name.to_string() + &enclose("<", generics.params.iter().map(|parameter| &parameter.name), ">")
}

pub(crate) fn join(parts: impl IntoIterator<Item: ToString>, separator: &str) -> String {
    parts.into_iter().map(|part| part.to_string()).collect::<Vec<_>>().join(separator)
}

/// A comma-separated list between `open` and `close`, or nothing if the list is empty.
pub(crate) fn enclose(open: &str, parts: impl IntoIterator<Item: ToString>, close: &str) -> String {
    let list = join(parts, ", ");
    if list.is_empty() { list } else { format!("{open}{list}{close}") }
}

fn binder(parameters: &[GenericParamDef]) -> String {
    enclose("for<", parameters.iter().map(|parameter| &parameter.name), "> ")
}
