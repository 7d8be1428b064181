//! A library with one item of each kind. The recorder's tests record it and then change it.

pub enum Acks { None, Leader(u8) }
pub enum Isolation { Committed }
pub enum Reply { Offset { value: i64 } }
pub enum Codec { Gzip }
pub use Codec as Compression;
#[non_exhaustive]
pub enum Error { Timeout }

pub struct Config { pub retries: u32 }
pub struct Header { pub key: String }
pub struct Topic { pub name: String }
pub struct Batch { pub count: u16, bytes: Vec<u8> }
pub struct Shared(std::sync::Arc<u8>);
#[derive(Clone)]
pub struct Epoch(pub i32);
pub struct Queue<T = u8>(pub Vec<T>);
pub struct Reader<'a>(&'a str);

impl Reader<'_> {
    pub fn field(&self, name: &str) -> &str { "" }
    pub fn position(&self) -> usize { 0 }
}

impl Iterator for Reader<'_> {
    type Item = char;
    fn next(&mut self) -> Option<Self::Item> { None }
}

pub trait Disk: Send { type File: Clone; fn open(&self) -> impl Future<Output = Self::File> + Send; }
pub trait Clock { fn now(&self) -> u64; }
pub trait Listener { fn close(&self) {} }
pub trait Checker {}
pub trait Task: Sync {}
pub trait Request { type Response; }

pub type Offset = i64;
pub const PORT: u16 = 9092;

pub fn truncate(offset: i64) {}
pub fn encode<T: Clone>(value: T) {}
pub const fn version() -> i16 { 0 }
pub async fn fsync() {}
pub async fn append<T>(record: T) {}
pub async fn respond<R: Request>(response: R::Response) {}
pub async fn local(value: std::rc::Rc<u8>) {}

mod deprecated {
    pub use crate::Epoch as Generation;
}
#[doc(hidden)]
pub use deprecated::*;

mod private {
    pub struct Token;
}
pub fn token() -> private::Token { private::Token }

#[macro_export]
macro_rules! message { () => {}; }
