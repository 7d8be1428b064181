//! Finds the expressions of a source file that can be mutated, and puts calls of `probe.rs` around them.

use std::ops::Range;
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{BinOp, Expr, Stmt};

/// The name of the module that holds `probe.rs` in a mutated crate.
pub(super) const MODULE: &str = "generated_mutant";

/// A place with one mutant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Site {
    pub(super) line: usize,
    /// The expression or statement, in bytes.
    pub(super) range: Range<usize>,
    pub(super) change: Change,
}

/// What a mutant does to its expression.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Change {
    /// An operand of `&&` or `||`, a match guard or the predicate of a filter always has this value.
    Force(bool),
    /// A comparison moves its boundary, or `min` or `max` returns its receiver. `function` is the one of
    /// `probe.rs`, and `between` is the text between its two arguments.
    Call { function: &'static str, between: Range<usize> },
    /// A statement does not run.
    Skip,
    /// A statement runs in any case. Unlike [`Change::Skip`], this always compiles.
    Reach,
}

impl Site {
    /// The mutant in words, with the code from `text`.
    pub(super) fn describe(&self, text: &str) -> String {
        let code = Vec::from_iter(text[self.range.clone()].split_whitespace()).join(" ");
        let change = match self.change {
            Change::Force(true) => "is always true",
            Change::Force(false) => "is always false",
            Change::Call { function: "lt" | "gt", .. } => "is also true for equal values",
            Change::Call { function: "le" | "ge", .. } => "is false for equal values",
            Change::Call { .. } => "ignores its last argument",
            Change::Skip => "is skipped",
            Change::Reach => "is reached",
        };
        format!("`{code}` {change}")
    }

    /// The text before and after the site, and what replaces the text between two arguments.
    fn wrapper(&self, number: usize) -> (String, &'static str, &'static str) {
        let call = |function| format!("crate::{MODULE}::{function}({number}, ");
        match self.change {
            Change::Force(value) => (format!("{}{value}, ", call("choose")), "", ")"),
            Change::Call { function: function @ ("min" | "max"), .. } => (call(function), ", ", ""),
            Change::Call { function, .. } => (call(function) + "&(", "), &(", "))"),
            Change::Skip => (format!("if {}false, true) {{ ", call("choose")), "", " }"),
            Change::Reach => (format!("{}true, true); ", call("choose")), "", ""),
        }
    }
}

/// The sites of a file. A site comes before those inside it. Macro calls, such as assertions, have none.
pub(super) fn find(text: &str) -> Result<Vec<Site>, String> {
    let mut finder = Finder(Vec::new());
    finder.visit_file(&syn::parse_str(text).map_err(|error| error.to_string())?);
    Ok(finder.0)
}

/// Returns `text` with the probes of numbered sites, and where each site is in it. The sites are in the order
/// of [`find`].
pub(super) fn plant(text: &str, sites: &[(usize, &Site)]) -> (String, Vec<Range<usize>>) {
    // At one position, sites end from the inside out, and then others begin from the outside in.
    #[derive(PartialEq, Eq, PartialOrd, Ord)]
    enum Edge {
        End(std::cmp::Reverse<usize>),
        Between,
        Start(usize),
    }
    let mut edits = Vec::new();
    for (index, (number, site)) in sites.iter().enumerate() {
        let (Range { start, end }, (before, middle, after)) = (site.range.clone(), site.wrapper(*number));
        edits.push((start, Edge::Start(index), start, before));
        edits.push((end, Edge::End(std::cmp::Reverse(index)), end, after.to_owned()));
        if let Change::Call { between, .. } = &site.change {
            edits.push((between.start, Edge::Between, between.end, middle.to_owned()));
        }
    }
    edits.sort();
    let (mut planted, mut ranges, mut copied) = (String::new(), vec![0..0; sites.len()], 0);
    for (start, edge, end, replacement) in edits {
        planted.push_str(&text[copied..start]);
        match edge {
            Edge::Start(index) => ranges[index].start = planted.len(),
            Edge::End(index) => ranges[index.0].end = planted.len() + replacement.len(),
            Edge::Between => {}
        }
        planted.push_str(&replacement);
        copied = end;
    }
    (planted + &text[copied..], ranges)
}

struct Finder(Vec<Site>);

impl Finder {
    fn add(&mut self, node: &impl Spanned, change: Change) {
        let span = node.span();
        self.0.push(Site { line: span.start().line, range: span.byte_range(), change });
    }

    /// A condition that binds variables cannot be an argument.
    fn force(&mut self, condition: &Expr, value: bool) {
        if !binds(condition) {
            self.add(condition, Change::Force(value));
        }
    }

    /// Drops each operand of a chain of `&&` or `||`. The visit of the left side adds the earlier ones.
    fn drop_operands(&mut self, binary: &syn::ExprBinary, neutral: bool) {
        if !matches!(&*binary.left, Expr::Binary(left) if same_operator(&left.op, &binary.op)) {
            self.force(&binary.left, neutral);
        }
        self.force(&binary.right, neutral);
    }

    fn compare(&mut self, binary: &syn::ExprBinary, function: &'static str) {
        self.add(binary, Change::Call { function, between: binary.op.span().byte_range() });
    }
}

fn same_operator(a: &BinOp, b: &BinOp) -> bool {
    std::mem::discriminant(a) == std::mem::discriminant(b)
}

fn binds(condition: &Expr) -> bool {
    match condition {
        Expr::Binary(binary) => binds(&binary.left) || binds(&binary.right),
        other => matches!(other, Expr::Let(_)),
    }
}

/// Whether a statement is an assignment or a call. Without a `return` or `continue`, code rarely compiles.
fn has_effect(statement: &Expr) -> bool {
    match statement {
        Expr::Await(inner) => has_effect(&inner.base),
        Expr::Try(inner) => has_effect(&inner.expr),
        other => matches!(other, Expr::Assign(_) | Expr::Binary(_) | Expr::Call(_) | Expr::MethodCall(_)),
    }
}

impl Visit<'_> for Finder {
    fn visit_expr_binary(&mut self, binary: &syn::ExprBinary) {
        match binary.op {
            BinOp::And(_) => self.drop_operands(binary, true),
            BinOp::Or(_) => self.drop_operands(binary, false),
            BinOp::Lt(_) => self.compare(binary, "lt"),
            BinOp::Le(_) => self.compare(binary, "le"),
            BinOp::Gt(_) => self.compare(binary, "gt"),
            BinOp::Ge(_) => self.compare(binary, "ge"),
            _ => {}
        }
        visit::visit_expr_binary(self, binary);
    }

    fn visit_expr_method_call(&mut self, call: &syn::ExprMethodCall) {
        let between = call.dot_token.span.byte_range().start..call.paren_token.span.open().byte_range().end;
        match (call.method.to_string().as_str(), Vec::from_iter(&call.args).as_slice()) {
            ("min", [_]) => self.add(call, Change::Call { function: "min", between }),
            ("max", [_]) => self.add(call, Change::Call { function: "max", between }),
            ("filter" | "retain" | "take_while", [Expr::Closure(closure)])
                if matches!(closure.output, syn::ReturnType::Default) =>
            {
                self.force(&closure.body, true);
            }
            _ => {}
        }
        visit::visit_expr_method_call(self, call);
    }

    fn visit_arm(&mut self, arm: &syn::Arm) {
        if let Some((_, guard)) = &arm.guard {
            self.force(guard, true);
        }
        visit::visit_arm(self, arm);
    }

    fn visit_stmt(&mut self, statement: &Stmt) {
        if matches!(statement, Stmt::Expr(expression, Some(_)) if has_effect(expression)) {
            self.add(statement, Change::Skip);
        }
        visit::visit_stmt(self, statement);
    }

    // The compiler evaluates constants, types and `const fn`, so they cannot call a probe.

    fn visit_item(&mut self, item: &syn::Item) {
        match item {
            syn::Item::Fn(function) if function.sig.constness.is_some() => {}
            syn::Item::Const(_) | syn::Item::Static(_) | syn::Item::Enum(_) => {}
            _ => visit::visit_item(self, item),
        }
    }

    fn visit_impl_item(&mut self, item: &syn::ImplItem) {
        if matches!(item, syn::ImplItem::Fn(function) if function.sig.constness.is_none()) {
            visit::visit_impl_item(self, item);
        }
    }

    fn visit_type(&mut self, _: &syn::Type) {}
}

#[cfg(test)]
#[path = "sites_test.rs"]
mod tests;
