//! The names that the generated checks use without a path.

pub use std::fmt::{Debug, Display};
pub use std::hash::Hash;
pub use std::panic::{RefUnwindSafe, UnwindSafe};

/// Stands for a value of type `T`.
pub fn any<T>() -> T {
    unreachable!("the program is only type-checked")
}

/// Requires a reference to a `T`. The parameter is a pointer, so that `Deref` cannot convert the argument.
pub fn is<T: ?Sized>(_: *const T) {}

/// Requires a value that is `Send`.
pub fn send(_: impl Send) {}

/// A field that removes all auto traits and `'static` from its struct, and uses the type parameters in `T`.
pub type NoAutoTraits<'a, T> = (&'a mut dyn Debug, std::marker::PhantomPinned, *const T);
