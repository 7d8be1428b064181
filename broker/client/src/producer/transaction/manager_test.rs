//! Tests the requests of each protocol, the order of calls, and the effect of each kind of error.

use super::*;
use crate::producer::retry_policy::Attempt;
use crate::producer::transaction::model::{Client, identity, send_offset};
use records::batch::BatchHeader;

const DONE: Response = Response::Done(None);

/// Takes the next coordinator request, after any backoff, and responds to it.
fn respond(client: &mut Client, response: Response) -> Request {
    client.now = client.now + Duration::from_millis(300);
    let (id, request) = client.next_request().expect("a request is due");
    client.respond(id, response);
    request
}

/// Takes the next Produce request and responds to it. Returns the epoch and sequence of its first batch.
fn produce(client: &mut Client, error: Option<ErrorCode>) -> (i16, i32) {
    let outgoing = client.next_batches().expect("a batch is ready");
    let attempt =
        error.map_or(Attempt::Acknowledged { base: None }, |code| Attempt::Rejected { code, message: None });
    let moment = client.moment();
    client.records.handle_response(outgoing.request, BTreeMap::new(), &attempt, moment);
    let header = BatchHeader::parse(&outgoing.batches[0].1).unwrap();
    (header.producer_epoch, header.base_sequence)
}

/// A producer with ID 7 and epoch 0 in an empty transaction.
fn begun(version: i16) -> Client {
    let mut client = Client::new(version);
    assert_eq!(client.call(Call::Init), None);
    assert_eq!(respond(&mut client, Response::Done(Some(identity(7, 0)))), Request::InitProducerId(None));
    assert_eq!(client.result(), Some(Ok(())));
    assert_eq!(client.call(Call::Begin), Some(Ok(())));
    client
}

/// Writes one record to partition 0 as the first of a transaction.
fn write(client: &mut Client, error: Option<ErrorCode>) -> (i16, i32) {
    client.push(0, 1);
    if client.manager.protocol() == Protocol::V1 {
        assert!(client.next_batches().is_none(), "the partition is not in the transaction yet");
        assert!(matches!(respond(client, DONE), Request::AddPartitions(..)));
    }
    produce(client, error)
}

/// A producer that is about to send EndTxn to commit one record.
fn committing(version: i16) -> Client {
    let mut client = begun(version);
    write(&mut client, None);
    assert_eq!(client.call(Call::Commit), None);
    client
}

fn rejected(request: &'static str, code: ErrorCode) -> TransactionFailure {
    TransactionFailure::Rejected { request, code }
}

fn is_invalid(result: Option<Result<(), TransactionError>>) -> bool {
    matches!(result, Some(Err(TransactionError::InvalidState(_))))
}

#[test]
fn old_protocol_adds_partitions_and_groups_and_keeps_its_epoch() {
    let mut client = begun(1);
    assert_eq!(write(&mut client, None), (0, 0));
    assert_eq!(client.call(send_offset(5)), None);
    assert_eq!(respond(&mut client, DONE), Request::AddOffsets(identity(7, 0), "g".into()));
    assert_eq!(respond(&mut client, DONE).target(), Target::Group("g".into()));
    assert_eq!((client.result(), client.call(Call::Commit)), (Some(Ok(())), None));
    assert_eq!(respond(&mut client, DONE), Request::End { identity: identity(7, 0), commit: true });
    assert_eq!((client.result(), client.call(Call::Begin)), (Some(Ok(())), Some(Ok(()))));
    assert_eq!(write(&mut client, None), (0, 1));
}

#[test]
fn new_protocol_writes_at_once_and_adopts_the_epoch_from_end_txn() {
    let mut client = begun(2);
    assert_eq!(write(&mut client, None), (0, 0));
    client.call(send_offset(5));
    assert!(matches!(respond(&mut client, DONE), Request::CommitOffsets(..)));
    assert_eq!((client.result(), client.call(Call::Commit)), (Some(Ok(())), None));
    respond(&mut client, Response::Done(Some(identity(7, 1))));
    assert_eq!((client.result(), client.call(Call::Begin)), (Some(Ok(())), Some(Ok(()))));
    assert_eq!(write(&mut client, None), (1, 0));
}

#[test]
fn upgraded_cluster_changes_the_protocol_with_a_new_epoch() {
    let mut client = committing(1);
    client.manager.set_transaction_version(2);
    respond(&mut client, DONE);
    assert_eq!((client.result(), client.manager.protocol()), (Some(Ok(())), Protocol::V1));
    let request = respond(&mut client, Response::Done(Some(identity(7, 1))));
    assert_eq!(
        (request, client.manager.protocol()),
        (Request::InitProducerId(Some(identity(7, 0))), Protocol::V2)
    );
}

#[test]
fn empty_transaction_ends_without_a_request() {
    for (version, call) in [(1, Call::Commit), (1, Call::Abort), (2, Call::Commit), (2, Call::Abort)] {
        let mut client = begun(version);
        assert_eq!((client.call(call), client.next_request()), (Some(Ok(())), None));
    }
}

#[test]
fn commit_waits_for_its_records() {
    let mut client = begun(2);
    client.push(0, 1);
    assert_eq!((client.call(Call::Commit), client.next_request()), (None, None));
    produce(&mut client, None);
    assert!(matches!(respond(&mut client, DONE), Request::End { commit: true, .. }));
}

#[test]
fn calls_in_the_wrong_order_change_nothing() {
    let mut client = Client::new(2);
    for call in [Call::Begin, send_offset(1), Call::Commit, Call::Abort] {
        assert!(is_invalid(client.call(call)));
    }
    let mut client = begun(2);
    assert!(is_invalid(client.call(Call::Init)) && is_invalid(client.call(Call::Begin)));
    assert_eq!(client.call(Call::Commit), Some(Ok(())));
    for call in [send_offset(1), Call::Commit, Call::Abort] {
        assert!(is_invalid(client.call(call)));
    }
}

#[test]
fn abort_replaces_a_commit_only_until_end_txn_is_sent() {
    let mut client = committing(2);
    assert_eq!(client.call(Call::Abort), None);
    assert!(matches!(respond(&mut client, DONE), Request::End { commit: false, .. }));
    let mut client = committing(2);
    respond(&mut client, Response::Lost);
    assert!(is_invalid(client.call(Call::Abort)));
    assert!(matches!(respond(&mut client, DONE), Request::End { commit: true, .. }));
    assert!(is_invalid(client.call(Call::Begin)), "the application has not seen the result");
    assert_eq!(client.call(Call::Commit), Some(Ok(())));
}

/// KIP-360.
#[test]
fn failed_record_is_abortable_and_the_coordinator_bumps_the_epoch() {
    use ErrorCode as E;
    for code in
        [E::MessageTooLarge, E::OutOfOrderSequenceNumber, E::UnknownProducerId, E::InvalidProducerEpoch]
    {
        let mut client = begun(1);
        write(&mut client, Some(code));
        client.push(1, 2);
        assert!(matches!(client.call(Call::Commit), Some(Err(TransactionError::Abortable(_)))), "{code:?}");
        let outcomes = client.manager.take_outcomes(&mut client.records);
        assert_eq!(outcomes.iter().filter(|(_, outcome)| outcome.is_err()).count(), 2);
        assert_eq!(client.call(Call::Abort), None);
        assert_eq!(respond(&mut client, DONE), Request::End { identity: identity(7, 0), commit: false });
        assert_eq!((client.result(), client.call(Call::Begin)), (Some(Ok(())), Some(Ok(()))));
        let request = respond(&mut client, Response::Done(Some(identity(7, 1))));
        assert_eq!(request, Request::InitProducerId(Some(identity(7, 0))));
        assert_eq!(write(&mut client, None), (1, 0));
    }
}

#[test]
fn offsets_of_a_former_member_are_abortable() {
    for code in [ErrorCode::IllegalGeneration, ErrorCode::UnknownMemberId, ErrorCode::FencedInstanceId] {
        let mut client = begun(2);
        client.call(send_offset(5));
        respond(&mut client, Response::Error(code));
        let error = Some(Err(TransactionError::Abortable(rejected("TxnOffsetCommit", code))));
        assert_eq!((client.result(), client.call(Call::Commit)), (error.clone(), error));
    }
}

#[test]
fn fenced_producer_fails_every_call() {
    let mut client = committing(2);
    respond(&mut client, Response::Error(ErrorCode::ProducerFenced));
    let error = TransactionError::Fatal(rejected("EndTxn", ErrorCode::ProducerFenced));
    assert!(!error.may_be_committed());
    assert_eq!(client.result(), Some(Err(error.clone())));
    for call in [Call::Init, Call::Begin, Call::Commit, Call::Abort] {
        assert_eq!((client.call(call), client.next_request()), (Some(Err(error.clone())), None));
    }
}

#[test]
fn error_after_a_lost_commit_leaves_the_outcome_unknown() {
    for code in [ErrorCode::ProducerFenced, ErrorCode::TransactionAbortable] {
        let mut client = committing(2);
        respond(&mut client, Response::Lost);
        respond(&mut client, Response::Error(code));
        assert_eq!(
            client.result(),
            Some(Err(TransactionError::Fatal(TransactionFailure::CommitUnknown(code))))
        );
    }
}

#[test]
fn new_protocol_continues_after_a_transaction_timeout() {
    let mut client = committing(2);
    respond(&mut client, Response::Error(ErrorCode::InvalidTxnState));
    assert!(matches!(client.result(), Some(Err(TransactionError::Abortable(_)))));
    client.call(Call::Abort);
    respond(&mut client, Response::Done(Some(identity(7, 1))));
    assert_eq!((client.result(), client.call(Call::Begin)), (Some(Ok(())), Some(Ok(()))));
    assert_eq!(write(&mut client, None), (1, 0));
}

#[test]
fn abort_succeeds_if_the_coordinator_never_saw_the_transaction() {
    let mut client = begun(1);
    client.push(0, 1);
    respond(&mut client, Response::Lost);
    client.call(Call::Abort);
    respond(&mut client, Response::Error(ErrorCode::InvalidTxnState));
    assert_eq!(client.result(), Some(Ok(())));
    assert!(matches!(client.next_request(), Some((_, Request::InitProducerId(Some(_))))));
}

#[test]
fn old_protocol_aborts_after_the_produce_responses_or_their_timeout() {
    let mut client = begun(1);
    write(&mut client, None);
    client.push(0, 2);
    assert!(client.next_batches().is_some());
    assert_eq!((client.call(Call::Abort), client.next_request()), (None, None));
    assert!(matches!(respond(&mut client, DONE), Request::End { commit: false, .. }));
}
