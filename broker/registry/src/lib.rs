//! The schema registry as a pure state machine.
