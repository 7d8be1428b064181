//! This node's facts for `tidemark doctor`.

use crate::context::Context;
use inspection::{ListenerFacts, NodeFacts};
use model::config::Listener;

pub(super) fn local(context: &Context) -> NodeFacts {
    let Context { settings, logins, dirs, .. } = context;
    let facts = |listener: &Listener| {
        let secured = logins.secured().find(|secured| *secured.name == *listener.name);
        ListenerFacts {
            listener: listener.to_string(),
            is_loopback: listener.endpoint.is_loopback(),
            authenticates: secured.is_some_and(|secured| secured.authenticates()),
            expires_ms: secured.and_then(|it| it.tls.as_ref()).map(|tls| tls.acceptor.load().expires_ms()),
        }
    };
    let brokers = settings.listeners.iter().filter(|_| settings.roles.broker);
    let controllers = settings.controller_listeners.iter().filter(|_| settings.roles.controller);
    let authorizer = settings.security().authorizer;
    let mut super_users = authorizer.iter().flat_map(|it| &it.super_users);
    let file_systems =
        dirs.data.iter().filter_map(|dir| Some((dir.path.clone(), dir.online()?.file_system?.to_owned())));
    NodeFacts {
        id: settings.node_id.0,
        version: env!("CARGO_PKG_VERSION").to_owned(),
        wall_ms: context.wall().0,
        clock_offset_ms: 0,
        descriptors: context.process().map(|it| (it.descriptors, it.descriptors_max)),
        listeners: brokers.chain(controllers).chain(&settings.http().listeners).map(facts).collect(),
        is_anonymous_super_user: super_users.any(|user| user.to_string() == "User:ANONYMOUS"),
        has_authorizer: authorizer.is_some(),
        allows_without_acl: authorizer.is_some_and(|it| it.allow_if_no_acl),
        file_systems: file_systems.collect(),
    }
}
