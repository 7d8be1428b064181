//! Tests the count against rustls's own, with a cipher suite that has a low limit.

use crate::fixtures::{NOW_MS, Pipe, With, clock, connector, pipe, run, settings};
use crate::{Acceptor, MaybeTls};
use runtime::SEND_LIMIT;
use rustls::crypto::CipherSuiteCommon;
use rustls::{SupportedCipherSuite, Tls12CipherSuite};
use std::future::pending;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const LIMIT: usize = 160;
const RESERVE: usize = 10;

/// The client's and the server's end.
fn connected() -> (MaybeTls<Pipe>, MaybeTls<Pipe>) {
    let mut settings = settings("keystore.location=sec1.pem;enabled.protocols=TLSv1.2");
    for suite in &mut settings.suites {
        let SupportedCipherSuite::Tls12(original) = *suite else { panic!("TLS 1.3 is not enabled") };
        let common = CipherSuiteCommon { confidentiality_limit: LIMIT as u64, ..original.common };
        *suite = SupportedCipherSuite::Tls12(Box::leak(Box::new(Tls12CipherSuite { common, ..*original })));
    }
    let acceptor = run(Acceptor::load_from(&With(&[]), clock(NOW_MS), &settings)).unwrap();
    let (connector, (near, far)) = (connector(""), pipe(1 << 23));
    let (client, server) = run(async {
        tokio::join!(connector.connect("localhost", near, pending()), acceptor.accept_stream(far, pending()))
    });
    (client.unwrap(), server.unwrap().0)
}

#[test]
fn one_read_fails_while_the_reserve_is_left_and_writes_fail_at_the_limit() {
    for (bytes, records) in [(1, 1), (16_384, 1), (16_385, 2), (40_000, 3)] {
        let ((mut client, mut server), response) = (connected(), vec![0; bytes]);
        run(async {
            client.write_all(&[7; LIMIT]).await.unwrap();
            let mut responses = 0;
            let error = loop {
                match server.read_u8().await {
                    Ok(_) => server.write_all(&response).await.unwrap(),
                    Err(error) => break error,
                }
                responses += 1;
            };
            assert_eq!((error.kind(), responses * records), (SEND_LIMIT, LIMIT - RESERVE));
            assert_eq!(server.read_u8().await.unwrap(), 7);
            // The handshake has taken one record.
            for _ in 0..(RESERVE - 1) / records {
                server.write_all(&response).await.unwrap();
                responses += 1;
            }
            assert_eq!(server.write_all(&response).await.unwrap_err().kind(), SEND_LIMIT);
            drop(server);
            assert_eq!(client.read_to_end(&mut Vec::new()).await.unwrap(), responses * bytes);
        });
    }
}
