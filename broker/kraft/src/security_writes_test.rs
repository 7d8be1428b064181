//! Tests of the search for a token by its HMAC.

use super::*;
use model::ClusterId;
use records::metadata::DelegationTokenRecord;

#[test]
fn token_of_any_owner_is_found_only_with_its_hmac_under_the_clusters_key() {
    let mut image = ClusterImage::new(ClusterId("c".into()));
    for name in ["a", "b"] {
        let (owner, token_id) = (format!("User:{name}"), name.to_owned());
        let record =
            DelegationTokenRecord { requester: owner.clone(), owner, token_id, ..Default::default() };
        image.replay(image.end(), &record.into()).unwrap();
    }
    let (key, other_key) = (Secret::new("key".to_owned()), Secret::new("other".to_owned()));
    let find = |hmac: &[u8]| {
        let requester = KafkaPrincipal::user("b");
        let mut search = std::pin::pin!(token_with_hmac(&image, &key, hmac, &requester));
        let cx = &mut std::task::Context::from_waker(std::task::Waker::noop());
        loop {
            if let std::task::Poll::Ready(token) = search.as_mut().poll(cx) {
                return token.map(|it| it.id.as_str());
            }
        }
    };
    assert_eq!(find(token_hmac(&key, "a").expose()), Some("a"));
    assert_eq!(find(token_hmac(&key, "b").expose()), Some("b"));
    assert_eq!(find(token_hmac(&other_key, "b").expose()), None);
    assert_eq!(find(&[]), None);
}
