//! Parses what users type into the command line and into the console's forms.

pub mod offset_file;
pub mod times;
pub mod units;
