//! Loom tests of spares shared by several threads.

use super::Spares;
use loom::sync::Arc;
use loom::thread;

#[test]
fn object_is_taken_by_only_one_thread() {
    loom::model(|| {
        let spares = Arc::new(Spares::new(1));
        spares.leave(7);
        let tasks: Vec<_> = (0..2)
            .map(|_| {
                let spares = spares.clone();
                thread::spawn(move || spares.take(|_| true).is_some())
            })
            .collect();
        let taken: Vec<bool> = tasks.into_iter().map(|task| task.join().unwrap()).collect();
        assert_eq!(
            taken.iter().filter(|taken| **taken).count(),
            1,
            "exactly one thread should get the object"
        );
        assert_eq!(spares.take(|_| true), None);
    });
}

#[test]
fn concurrent_additions_respect_the_bound() {
    loom::model(|| {
        let spares = Arc::new(Spares::new(1));
        let other = {
            let spares = spares.clone();
            thread::spawn(move || spares.leave(1))
        };
        spares.leave(2);
        other.join().unwrap();
        assert!(spares.take(|_| true).is_some());
        assert!(spares.take(|_| true).is_none());
    });
}
