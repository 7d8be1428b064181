//! A broker that acknowledges every batch and discards it. A producer's rate against it is the limit that
//! the client sets on this machine.

use crate::arguments::Arguments;
use crate::response::{API_VERSIONS, FETCH, INIT_PRODUCER_ID, METADATA, PRODUCE, Response, serve};
use crate::wire::Reader;
use serde_json::Value;
use std::net::{Ipv4Addr, TcpListener};

/// The advertised APIs, with one version each. librdkafka writes v2 record batches only if Fetch is listed.
const APIS: &[(i16, i16)] =
    &[(PRODUCE, 3), (FETCH, 4), (METADATA, 1), (API_VERSIONS, 3), (INIT_PRODUCER_ID, 0)];

/// `--topic T --partitions P`: prints the broker's address, and serves until the process is killed.
pub(crate) fn run(arguments: &Arguments) -> Result<Value, String> {
    let (topic, partitions) = (arguments.text("topic")?, arguments.or("partitions", 1)?);
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).map_err(|error| error.to_string())?;
    let addr = listener.local_addr().map_err(|error| error.to_string())?;
    println!("{addr}");
    loop {
        let (stream, _) = listener.accept().map_err(|error| error.to_string())?;
        let topic = topic.to_string();
        let handle = move |api, request: &mut Reader<'_>, response: &mut Response| {
            match api {
                PRODUCE => produce(request, response, &topic)?,
                METADATA => response.metadata(addr.port(), &topic, partitions),
                API_VERSIONS => response.api_versions(APIS),
                INIT_PRODUCER_ID => {
                    // The throttle time, the error, the producer ID and its epoch.
                    response.ints(&[0]);
                    response.shorts(&[0]);
                    response.longs(&[1]);
                    response.shorts(&[0]);
                }
                _ => return None,
            }
            Some(())
        };
        // The thread exits when the client disconnects.
        std::thread::spawn(move || serve(&stream, handle));
    }
}

/// Acknowledges each batch of a request for one topic, at offset 0.
fn produce(request: &mut Reader<'_>, response: &mut Response, topic: &str) -> Option<()> {
    let (_transaction, _acks, _timeout) = (request.string()?, request.short()?, request.int()?);
    let (_topics, _name, partitions) = (request.int()?, request.string()?, request.int()?);
    response.ints(&[1]);
    response.text(topic);
    response.ints(&[partitions]);
    for _ in 0..partitions {
        let (partition, length) = (request.int()?, request.int()?);
        request.take(usize::try_from(length).ok()?)?;
        response.ints(&[partition]);
        response.shorts(&[0]);
        response.longs(&[0, -1]);
    }
    response.ints(&[0]);
    Some(())
}
