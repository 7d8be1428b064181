//! A program that uses all of the released Rust API. If it stops compiling, so can a user's program.
//!
//! `cargo xtask api` type-checks it. It is never built or run. The compiler follows re-exports, so an item
//! may move to another module or crate as long as its released paths remain.
//!
//! `cargo xtask api --record COMMIT` adds a release to `generated/`, where `unchecked.txt` lists the items
//! that the recorder could not express. `supplement.rs` has checks for some of those.
//!
//! The program does not check:
//!
//! * the value of a constant or a discriminant, or the layout of a type;
//! * the name of a library's cargo target, because it imports each library by its workspace alias;
//! * a changed type to which the released type coerces, such as a parameter `&String` that becomes `&str`;
//! * that the first parameter of a method is still `self`;
//! * auto traits other than `Send` of a returned future or `impl Trait`;
//! * a new bound on a generic associated type, or a new auto trait on a trait method's `impl Trait`;
//! * a new item or impl that makes a glob import or type inference ambiguous.

// The program uses deprecated items on purpose, and calls none of its own functions.
#![allow(warnings, clippy::all)]

#[rustfmt::skip]
mod generated;
mod supplement;
mod support;

fn main() {}
