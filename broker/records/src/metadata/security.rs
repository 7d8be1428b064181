//! The metadata records of ACLs and credentials.

use bytes::Bytes;
use model::Uuid;

crate::message! {
    /// An ACL entry.
    pub struct AccessControlEntryRecord("0", flexible "0+") {
        /// Its id.
        id: Uuid, "0+";
        /// The `ResourceType` ID.
        resource_type: i8, "0+";
        /// The resource name.
        resource_name: String, "0+";
        /// The `PatternType` ID, which determines how the name is matched.
        pattern_type: i8, "0+";
        /// The principal.
        principal: String, "0+";
        /// The client host.
        host: String, "0+";
        /// The `AclOperation` ID.
        operation: i8, "0+";
        /// The `AclPermissionType` ID: allow or deny.
        permission_type: i8, "0+";
    }

    /// An ACL entry is deleted.
    pub struct RemoveAccessControlEntryRecord("0", flexible "0+") {
        /// Its id.
        id: Uuid, "0+";
    }

    /// A SCRAM credential of a user.
    pub struct UserScramCredentialRecord("0", flexible "0+") {
        /// The user.
        name: String, "0+";
        /// The `ScramMechanism` ID.
        mechanism: i8, "0+";
        /// The salt that the client generated.
        salt: Bytes, "0+";
        /// The key with which the server verifies the client.
        stored_key: Bytes, "0+";
        /// The key with which the server proves its identity to the client.
        server_key: Bytes, "0+";
        /// The number of hash iterations.
        iterations: i32, "0+";
    }

    /// A SCRAM credential is deleted.
    pub struct RemoveUserScramCredentialRecord("0", flexible "0+") {
        /// The user.
        name: String, "0+";
        /// The mechanism.
        mechanism: i8, "0+";
    }

    /// A delegation token.
    pub struct DelegationTokenRecord("0", flexible "0+") {
        /// The token's owner.
        owner: String, "0+";
        /// The principal that requested it.
        requester: String, "0+";
        /// The principals that may renew it.
        renewers: Vec<String>, "0+";
        /// The issue time. All timestamps are in milliseconds.
        issue_timestamp: i64, "0+";
        /// The time after which it cannot be renewed.
        max_timestamp: i64, "0+";
        /// The time at which it expires unless it is renewed.
        expiration_timestamp: i64, "0+";
        /// Its id.
        token_id: String, "0+";
    }

    /// A delegation token is deleted.
    pub struct RemoveDelegationTokenRecord("0", flexible "0+") {
        /// Its id.
        token_id: String, "0+";
    }
}
