//! Tests and fuzzing of the `--add-scram` argument.

use super::*;
use crate::encoding::base64;
use crate::fuzz_prop::fuzz_text;
use model::security::ScramMechanism::{Sha256, Sha512};

const RANDOM: Random = [3; 32];

#[test]
fn password_gets_a_random_salt_and_the_default_iterations() {
    for (written, password) in [("p=w]", "p=w]"), ("\"pw\"", "pw"), ("\"p,w\"", "p,w"), ("p\"w", "p\"w")] {
        let credential = keys::credential_from_password(Sha512, password, &keys::new_salt(&RANDOM), 4096);
        let user = ScramUser { name: "alice".to_owned(), mechanism: Sha512, credential };
        for fields in
            [format!("name=alice,password={written}"), format!("password={written}, name=\"alice\"")]
        {
            assert_eq!(parse_add_scram(&format!(" SCRAM-SHA-512=[{fields}] "), &RANDOM), Ok(user.clone()));
        }
    }
}

#[test]
fn salted_password_gives_the_same_credential_as_its_password() {
    let salted = base64(keys::salted_password(Sha256, "pw", b"salt", 8192).expose());
    for field in ["password=pw".to_owned(), format!("saltedpassword=\"{salted}\"")] {
        let argument = format!("SCRAM-SHA-256=[name=a,iterations=8192,salt=\"c2FsdA==\",{field}]");
        let user = parse_add_scram(&argument, &RANDOM).unwrap();
        assert_eq!(user.credential, keys::credential_from_password(Sha256, "pw", b"salt", 8192));
    }
}

#[test]
fn errors_name_the_problem() {
    for (argument, problem) in [
        ("SCRAM-SHA-256=name=a", "write it as"),
        ("SCRAM-SHA-1=[name=a,password=b]", "the mechanism must be"),
        ("SCRAM-SHA-256=[password=b]", "the name is missing"),
        ("SCRAM-SHA-256=[name=a]", "needs a password"),
        ("SCRAM-SHA-256=[name=a,password=]", "the password is empty"),
        ("SCRAM-SHA-256=[name=a,password=b,c]", "double quotes"),
        ("SCRAM-SHA-256=[name=a,saltedpassword=YQ==]", "needs a salt"),
        ("SCRAM-SHA-256=[name=a,password=b,salt=?]", "the salt is not base 64"),
        ("SCRAM-SHA-256=[name=a,password=b,iterations=4095]", "from 4096 to 16384"),
    ] {
        let error = parse_add_scram(argument, &RANDOM).unwrap_err().to_string();
        assert!(error.contains(problem), "{argument}: {error}");
    }
}

#[test]
fn fuzz_add_scram_argument() {
    let valid = "SCRAM-SHA-256=[name=\"a,b\",iterations=8192,salt=c2FsdA==,saltedpassword=\"c2VjcmV0\"]";
    fuzz_text(&[valid], |argument| match parse_add_scram(argument, &RANDOM) {
        Ok(user) => {
            assert!(!user.name.is_empty() && argument.contains(&user.name));
            assert!(ScramMechanism::ITERATIONS.contains(&user.credential.iterations));
        }
        Err(error) => assert!(!error.to_string().contains("c2Vj")),
    });
}
