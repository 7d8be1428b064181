//! Tests of the files that Kafka's tool and spreadsheets write.

use super::*;

fn offsets(text: &str) -> Result<String, String> {
    Ok(Vec::from_iter(read(text, "a,b")?.iter().map(|(at, offset)| format!("{at}={offset}"))).join(" "))
}

#[test]
fn forms_of_one_file_give_the_same_offsets() {
    for text in [
        "t,0,5\nt,1,7\n",
        "Topic,Partition,Offset\r\n\"t\", 1, 7\r\n\r\nt,0,5",
        "t;0;5;\rt\t1\t7\r;;",
        "old,t,0,5\nold,t,1,7\n",
        "\"a,b\",t,0,5\nother,t,0,6\n\"a,b\",t,1,7\n",
    ] {
        assert_eq!(offsets(text).as_deref(), Ok("t-0=5 t-1=7"), "{text:?}");
    }
}

#[test]
fn faulty_file_is_rejected_with_its_line() {
    for (text, message) in [
        ("t,0,5\nt 1 7", "line 2 is not"),
        ("t,0,5\nt,1,7,000", "lines 1 and 2 have different"),
        ("t,0,-1", "line 1 is not"),
        ("t,0,1.2E+07", "line 1 is not"),
        ("t,0,5\nt,0,6", "line 2 gives t-0 a second offset"),
        ("x,t,0,5\ny,t,0,6", "no offsets for group a,b"),
        ("", "no offsets"),
    ] {
        assert!(offsets(text).is_err_and(|why| why.contains(message)), "{text:?}");
    }
}
