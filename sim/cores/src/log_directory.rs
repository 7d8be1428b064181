//! The machines of `tests/log-model`: real logs and their journal, on a disk that can crash or fail.

use crate::check::{Checked, Violation};
use crate::driver::{Kinds, Machine};
use log_model::{Failure, Model, Operation, Setup, Workload};
use proptest::strategy::BoxedStrategy;

fn violation(Failure { location, message }: Failure) -> Violation {
    Violation { location, message }
}

impl<W: Workload> Machine for Model<W> {
    type Setup = Setup;
    type Operation = Operation;

    const LENGTH_MAX: usize = 150;

    fn setup() -> BoxedStrategy<Setup> {
        log_model::setups::<W>()
    }

    fn operations() -> Kinds<Operation> {
        log_model::operations::<W>()
    }

    fn create(setup: Setup) -> Checked<Self> {
        Model::new(setup).map_err(violation)
    }

    fn apply(&mut self, operation: Operation) -> Checked {
        self.step(operation).map_err(violation)
    }

    fn finish(&mut self) -> Checked {
        self.check_after_power_loss().map_err(violation)
    }

    fn effects(&self) -> String {
        self.effective_operations().to_string()
    }
}
