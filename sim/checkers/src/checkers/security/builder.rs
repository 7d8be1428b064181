//! Builds histories for the security checkers' unit tests. The user is `alice`, and the topic is `t`.

use super::observed::{Change, Credential, Login, Observed, Request};
use super::rules::{Access, Caller, Filter};
use super::{authentication, authorization, security_changes, security_progress};
use crate::checkers::audits::Observation;
use crate::checkers::quorum::committed::METADATA;
use crate::checkers::support::history_builder::HistoryBuilder;
use crate::checkers::{Audited, Checkers, Seen, without_events};
use crate::history::Note;
use crate::time::{Duration, START};
use model::security::{AclBinding, AclOperation, PatternType, Permission, ResourceType, ScramMechanism};
use model::{BrokerId, LeaderEpoch, Offset, Uuid};
use records::metadata::{
    AccessControlEntryRecord, DelegationTokenRecord, MetadataRecord, RemoveAccessControlEntryRecord,
    RemoveUserScramCredentialRecord, UserScramCredentialRecord,
};
use runtime::Event;

pub(super) const READ: Access =
    Access { operation: AclOperation::Read, resource_type: ResourceType::Topic, name: "t" };
const MECHANISM: ScramMechanism = ScramMechanism::Sha256;

pub(super) fn alice() -> Caller {
    Caller { principal: "User:alice".into(), host: "10.0.0.7".into() }
}

/// The ACL that allows [`READ`] to [`alice`].
pub(super) fn acl() -> AclBinding {
    AclBinding {
        resource_type: ResourceType::Topic,
        resource_name: "t".into(),
        pattern_type: PatternType::Literal,
        principal: "User:alice".into(),
        host: "*".into(),
        operation: AclOperation::Read,
        permission: Permission::Allow,
    }
}

pub(super) fn acl_created() -> MetadataRecord {
    let acl = acl();
    MetadataRecord::AccessControlEntry(AccessControlEntryRecord {
        id: Uuid([1; 16]),
        resource_type: acl.resource_type.id(),
        resource_name: acl.resource_name,
        pattern_type: acl.pattern_type.id(),
        principal: acl.principal,
        host: acl.host,
        operation: acl.operation.id(),
        permission_type: acl.permission.id(),
    })
}

pub(super) fn acl_deleted() -> MetadataRecord {
    MetadataRecord::RemoveAccessControlEntry(RemoveAccessControlEntryRecord { id: Uuid([1; 16]) })
}

/// The change of alice's password, and its record.
pub(super) fn password(password: Option<&str>) -> (Change, MetadataRecord) {
    let (name, mechanism) = ("alice".to_string(), MECHANISM.id());
    let record = match password {
        Some(password) => MetadataRecord::UserScramCredential(UserScramCredentialRecord {
            name,
            mechanism,
            salt: password.to_string().into(),
            ..Default::default()
        }),
        None => {
            MetadataRecord::RemoveUserScramCredential(RemoveUserScramCredentialRecord { name, mechanism })
        }
    };
    (
        Change::Password { user: "alice".into(), mechanism: MECHANISM, password: password.map(Into::into) },
        record,
    )
}

pub(super) fn scram(password: &str) -> Credential {
    Credential::Scram { user: "alice".into(), mechanism: MECHANISM, password: password.into() }
}

/// A request of alice that needs [`READ`].
pub(super) fn request(node: i32, permitted: bool) -> Request {
    let (what, needs) = ("Fetch".into(), vec![vec![READ]]);
    let (node, logged_in) = (BrokerId(node), START);
    Request { node, what, error_code: 0, forwarded: false, caller: alice(), needs, permitted, logged_in }
}

/// Nodes 1 and 2 have started and loaded the empty metadata. Node 1 leads the quorum.
pub(super) fn cluster() -> HistoryBuilder {
    let checkers = Checkers::with(vec![
        without_events(authorization::Authorization),
        without_events(authentication::Authentication),
        without_events(security_changes::SecurityChanges::default()),
        without_events(security_progress::SecurityProgress::default()),
    ]);
    let history = HistoryBuilder::with(checkers).under(|conditions| conditions.tracks_security = true);
    let started = history.note(Note::Starting { broker: 1 }).note(Note::Starting { broker: 2 });
    started
        .event(Event::BecameLeader { partition: METADATA, epoch: LeaderEpoch(1) })
        .applied(1, 0)
        .applied(2, 0)
}

impl HistoryBuilder {
    pub(super) fn security(self, observed: Observed) -> HistoryBuilder {
        self.later(1).audited(0, Observation::Security(observed))
    }

    /// The quorum commits a record.
    pub(super) fn commits(self, offset: i64, record: MetadataRecord) -> HistoryBuilder {
        self.event(Event::HighWatermark { partition: METADATA, to: Offset(offset + 1) })
            .security(Observed::Committed(Offset(offset), Box::new(record)))
    }

    /// A change is sent, committed and acknowledged.
    pub(super) fn changes(self, offset: i64, (change, record): (Change, MetadataRecord)) -> HistoryBuilder {
        let sent = self.security(Observed::Sent(change.clone()));
        sent.commits(offset, record).security(Observed::Acknowledged(change))
    }

    /// [`acl`] is created at offset 10.
    pub(super) fn granted(self) -> HistoryBuilder {
        self.changes(10, (Change::CreateAcls(vec![acl()]), acl_created()))
    }

    /// [`acl`] is deleted at offset 20.
    pub(super) fn revoked(self) -> HistoryBuilder {
        self.changes(20, (Change::DeleteAcls(Filter::default()), acl_deleted()))
    }

    /// The token `id` is created at offset 10.
    pub(super) fn token_created(self, expiration_timestamp: i64) -> HistoryBuilder {
        let token =
            DelegationTokenRecord { token_id: "id".into(), expiration_timestamp, ..Default::default() };
        self.commits(10, MetadataRecord::DelegationToken(token))
    }

    pub(super) fn applied(self, broker: i32, end: i64) -> HistoryBuilder {
        self.event_of(broker, Event::AclsApplied { end: Offset(end) })
    }

    pub(super) fn restarted(self, broker: i32) -> HistoryBuilder {
        self.note(Note::Killed { broker }).note(Note::Starting { broker })
    }

    /// A node responds to a request that needs [`READ`].
    pub(super) fn decided(self, node: i32, permitted: bool) -> HistoryBuilder {
        self.security(Observed::Request(request(node, permitted)))
    }

    /// The response to a request that was sent at `began_s`.
    pub(super) fn responded(self, began_s: u64, request: Request) -> HistoryBuilder {
        let (began, what) =
            (START + Duration::from_secs(began_s), Observation::Security(Observed::Request(request)));
        self.seen(&Seen::Audited(&Audited { client: "alice", began, what }))
    }

    /// Node 2 responds to a login while the wall clock shows 1,000 ms.
    pub(super) fn login(self, credential: Credential, accepted: bool) -> HistoryBuilder {
        let login = Login { node: BrokerId(2), credential, accepted, wall_ms: (1_000, 1_000) };
        self.security(Observed::Login(login))
    }
}
