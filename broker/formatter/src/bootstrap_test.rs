//! Tests of the format of `bootstrap.checkpoint`.

use super::*;

#[test]
fn credentials_are_read_back_unless_the_file_is_incomplete() {
    let user = sasl::scram::parse_add_scram("SCRAM-SHA-256=[name=admin,password=secret]", &[7; 32]).unwrap();
    let bytes = encode(features::bootstrap(), std::slice::from_ref(&user), None, Timestamp(1));
    assert_eq!(
        decode(bytes.clone()).unwrap().credentials,
        [scram_record("admin", user.mechanism, &user.credential)]
    );
    assert!((0..bytes.len()).all(|len| decode(bytes.slice(..len)).is_err()));
}
