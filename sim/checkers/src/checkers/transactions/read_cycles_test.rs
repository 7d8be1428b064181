//! Tests of the `read_cycles` checker.

use super::super::builder::run;

#[test]
fn transactions_do_not_read_each_other() {
    let chain = || {
        let written =
            run().began(1, 1).wrote(1, "t", 0).began(2, 2).wrote(2, "t", 1).began(3, 3).wrote(3, "t", 2);
        written.processed(2, &[(1, 0)]).processed(3, &[(2, 1)])
    };
    chain().assert_violations(&[]);
    chain().processed(1, &[(3, 2)]).assert_violations(&["read_cycles"]);
}
