//! The links of the sidebar.

use crate::url;

/// The links, in the order in which their sections show them.
pub(super) const NAVIGATION: &[Entry] = &[
    Entry::new(Section::Top, "Overview", "overview", "/console"),
    // Data.

    // Cluster.

    // Security.
];

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Section {
    Top,
    Data,
    Cluster,
    Security,
}

impl Section {
    pub const ALL: [Section; 4] = [Section::Top, Section::Data, Section::Cluster, Section::Security];

    pub fn heading(self) -> &'static str {
        match self {
            Section::Top => "",
            Section::Data => "Data",
            Section::Cluster => "Cluster",
            Section::Security => "Security",
        }
    }
}

pub(super) struct Entry {
    pub section: Section,
    pub label: &'static str,
    /// The ID of a symbol in `assets/icons.svg`.
    pub icon: &'static str,
    pub href: &'static str,
}

impl Entry {
    const fn new(section: Section, label: &'static str, icon: &'static str, href: &'static str) -> Entry {
        Entry { section, label, icon, href }
    }

    /// Whether the page at `path` belongs to this link.
    pub fn contains(&self, path: &str) -> bool {
        match self.href {
            url::ROOT => path == url::ROOT,
            "/console/topics" if path == "/console/create-topic" => true,
            "/console/topics" if url::is_within(path, "/console/partitions") => true,
            href => url::is_within(path, href),
        }
    }
}
