//! The accepted licences, and the facts about crates that their manifests do not state.

/// The licences under which the programs may contain the work of others. MPL-2.0 covers only the library's
/// own files, and requires the notices to say where their source is.
pub(super) const ACCEPTED: &[&str] = &[
    "Apache-2.0",
    "BSD-2-Clause",
    "BSD-3-Clause",
    "ISC",
    "MIT",
    "MIT-0",
    "MPL-2.0",
    "Unicode-3.0",
    "Unicode-DFS-2016",
    "Zlib",
];

/// The licences of the standard library's own files.
pub(super) const STANDARD_LIBRARY: &str = "(Apache-2.0 OR MIT) AND Unicode-3.0";

/// The crates that are published without a licence file. The notices name their authors, and have the
/// standard text of the licence that their manifests state.
pub(super) const WITHOUT_LICENCE_FILE: &[&str] =
    &["jsonschema-graph", "jsonschema-regex", "jsonschema-value", "madsim", "uuid-simd", "vsimd"];

/// The paths in crates that belong to no code in the programs. Some of them have the text of the GPL.
pub(super) const NOT_LINKED: &[(&str, &str)] = &[
    ("lz4-sys", "liblz4/contrib"),
    ("lz4-sys", "liblz4/programs"),
    // Zstandard offers a choice, and the programs use it under `zstd/LICENSE`.
    ("zstd-sys", "zstd/COPYING"),
];

/// C code, assembly or another project's data in a crate.
pub(super) struct Bundled {
    pub crates: &'static [&'static str],
    pub what: &'static str,
    pub licence: &'static str,
    /// The copyright line, if the crates lack the licence file. The notices then have the standard text.
    pub copyright: Option<&'static str>,
}

/// The check finds C code and assembly that is missing here. It cannot find data.
pub(super) const BUNDLED: &[Bundled] = &[
    Bundled { crates: &["libmimalloc-sys"], what: "mimalloc", licence: "MIT", copyright: None },
    Bundled { crates: &["lz4-sys"], what: "the LZ4 library", licence: "BSD-2-Clause", copyright: None },
    // The sources and their licence file are in `openssl-src`, which is only a build dependency.
    Bundled {
        crates: &["openssl-sys"],
        what: "OpenSSL",
        licence: "Apache-2.0",
        copyright: Some("Copyright 1995-2026 The OpenSSL Project Authors. All Rights Reserved."),
    },
    Bundled {
        crates: &["ring"],
        what: "parts of BoringSSL and Fiat Cryptography",
        licence: "Apache-2.0 AND ISC",
        copyright: None,
    },
    Bundled {
        crates: &["signal-hook"],
        what: "its own C code",
        licence: "MIT OR Apache-2.0",
        copyright: None,
    },
    Bundled { crates: &["zstd-sys"], what: "Zstandard", licence: "BSD-3-Clause", copyright: None },
    Bundled {
        crates: &["regex-syntax"],
        what: "Unicode tables",
        licence: "Unicode-DFS-2016",
        copyright: None,
    },
    Bundled {
        crates: &["unicode-general-category", "unicode-width"],
        what: "Unicode tables",
        licence: "Unicode-3.0",
        copyright: Some("Copyright Unicode, Inc."),
    },
    Bundled {
        crates: &["prost-reflect", "prost-types"],
        what: "the well-known types of Protocol Buffers",
        licence: "BSD-3-Clause",
        copyright: Some("Copyright 2008 Google Inc."),
    },
    Bundled {
        crates: &["jsonschema", "referencing"],
        what: "the meta-schemas of JSON Schema",
        licence: "BSD-3-Clause",
        copyright: Some("Copyright (c) 2022 JSON Schema Specification Authors"),
    },
];

pub(super) fn bundled_in(name: &str) -> Option<&'static Bundled> {
    BUNDLED.iter().find(|bundled| bundled.crates.contains(&name))
}
