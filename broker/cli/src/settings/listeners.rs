//! The listeners that settings declare, read without validation. The checks that use them also run when
//! another setting is invalid, so that one message can name every problem.

use model::security::SecurityProtocol;
use std::collections::BTreeMap;

pub const PROTOCOL_MAP: &str = "listener.security.protocol.map";

/// The settings of all sources, by name.
pub type Given = BTreeMap<String, String>;

/// A listener of this node, or the controllers' listener to which it connects.
#[derive(Clone, Debug)]
pub struct Declared {
    /// In lower case, as in the prefix of its settings.
    pub name: String,
    pub protocol: SecurityProtocol,
    /// Whether the settings give the protocol, by the map or by the listener's name.
    pub has_protocol: bool,
    pub is_controller: bool,
    /// Whether it is in `listeners`.
    pub is_bound: bool,
}

impl Declared {
    /// The name of this listener's own setting.
    pub fn setting(&self, config: &str) -> String {
        format!("listener.name.{}.{config}", self.name)
    }

    /// Whether one of the configs is set, for this listener or for all.
    pub fn has_any(&self, given: &Given, configs: &[&str]) -> bool {
        configs.iter().any(|config| value(given, &self.setting(config)).or(value(given, config)).is_some())
    }

    pub fn is_secured(&self) -> bool {
        self.protocol != SecurityProtocol::Plaintext
    }
}

/// The trimmed value of a setting, unless it is empty.
pub fn value<'a>(given: &'a Given, name: &str) -> Option<&'a str> {
    given.get(name).map(|text| text.trim()).filter(|text| !text.is_empty())
}

/// Whether the node has the role of a broker.
pub fn is_broker(given: &Given) -> bool {
    value(given, "process.roles").is_none_or(|roles| roles.contains("broker"))
}

/// The members of a list of `NAME:…`, with the names in lower case.
pub fn members(list: &str) -> impl DoubleEndedIterator<Item = (String, &str)> {
    let members = list.split(',').filter_map(|member| member.split_once(':'));
    members.map(|(name, rest)| (name.trim().to_ascii_lowercase(), rest.trim()))
}

/// The listeners in `listeners`, and then the controllers' listener if the node does not bind it.
pub fn declared(given: &Given) -> Vec<Declared> {
    let controllers = value(given, "controller.listener.names").unwrap_or("CONTROLLER").to_ascii_lowercase();
    let controllers: Vec<&str> = controllers.split(',').map(str::trim).collect();
    let listener = |name: String, is_bound| {
        let protocol = match value(given, PROTOCOL_MAP) {
            Some(map) => members(map).rfind(|(mapped, _)| *mapped == name).map(|(_, protocol)| protocol),
            None => Some(name.as_str()),
        };
        let protocol = protocol.and_then(|name| SecurityProtocol::from_name(&name.to_ascii_uppercase()));
        let is_controller = controllers.contains(&name.as_str());
        let has_protocol = protocol.is_some();
        Declared { name, protocol: protocol.unwrap_or_default(), has_protocol, is_controller, is_bound }
    };
    let bound = members(value(given, "listeners").unwrap_or("PLAINTEXT:"));
    let mut all: Vec<Declared> = bound.map(|(name, _)| listener(name, true)).collect();
    if all.iter().all(|listener| listener.name != controllers[0]) {
        all.push(listener(controllers[0].to_owned(), false));
    }
    all
}
