//! The links of the sidebar.

use crate::url;

/// The links, in the order in which their sections show them.
pub(super) const NAVIGATION: &[Entry] = &[
    Entry::new(Section::Top, "Overview", "overview", "/console"),
    Entry::new(Section::Data, "Topics", "topics", "/console/topics"),
    Entry::new(Section::Data, "Groups", "groups", "/console/groups"),
    Entry::new(Section::Data, "Schemas", "schemas", "/console/schemas"),
    Entry::new(Section::Data, "Transactions", "transactions", "/console/transactions"),
    Entry::new(Section::Data, "Copies", "copies", "/console/copies"),
    Entry::new(Section::Data, "Connectors", "connectors", "/console/connectors"),
    Entry::new(Section::Cluster, "Brokers", "brokers", "/console/brokers"),
    Entry::new(Section::Cluster, "Quorum", "quorum", "/console/quorum"),
    Entry::new(Section::Cluster, "Balance", "balance", "/console/balance"),
    Entry::new(Section::Cluster, "Reassignments", "reassignments", "/console/reassignments"),
    Entry::new(Section::Cluster, "Clients", "clients", "/console/clients"),
    Entry::new(Section::Cluster, "Connections", "connections", "/console/connections"),
    Entry::new(Section::Cluster, "Timeline", "timeline", "/console/timeline"),
    Entry::new(Section::Cluster, "Doctor", "doctor", "/console/doctor"),
    Entry::new(Section::Security, "Users", "users", "/console/users"),
    Entry::new(Section::Security, "ACLs", "acls", "/console/acls"),
    Entry::new(Section::Security, "Quotas", "quotas", "/console/quotas"),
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
