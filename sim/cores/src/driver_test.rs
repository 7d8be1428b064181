//! Tests of the driver, on a machine that stores the highest number.

use super::*;

struct Highest(u32);

impl Machine for Highest {
    type Setup = ();
    type Operation = u32;

    fn setup() -> BoxedStrategy<()> {
        Just(()).boxed()
    }

    fn operations() -> Kinds<u32> {
        kinds![1 => 0..1000u32, 1 => Just(0)]
    }

    fn create((): ()) -> Checked<Highest> {
        Ok(Highest(0))
    }

    fn apply(&mut self, number: u32) -> Checked {
        self.0 = self.0.max(number);
        Ok(())
    }

    fn audit(&mut self) -> Checked {
        ensure!(self.0 < 990, "{} is too high", self.0);
        Ok(())
    }

    fn effects(&self) -> String {
        self.0.to_string()
    }
}

#[test]
fn a_failure_is_shrunk_to_the_smallest_operation() {
    let failure = run::<Highest>(Plan::new(0, 10_000, 64)).failure.unwrap();
    assert!(failure.ends_with("990 is too high\n()\n   1. 990"), "{failure}");
}

#[test]
fn a_kind_without_effect_is_reported() {
    let mut took_effect = Vec::new();
    run::<Highest>(Plan { took_effect: Some(&mut took_effect), ..Plan::new(0, 10_000, 64) });
    assert_eq!(took_effect, [true, false]);
}
