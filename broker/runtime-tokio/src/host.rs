//! The machine's name and the process's user, for the commands of the binary.

/// The hostname, or `None` if it is not UTF-8.
pub fn hostname() -> Option<String> {
    rustix::system::uname().nodename().to_str().ok().map(str::to_owned)
}

/// Whether the effective user is root.
pub fn is_root() -> bool {
    rustix::process::geteuid().is_root()
}
