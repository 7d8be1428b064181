//! The invariants of the groups that are too costly to assert after each request.

use super::Groups;

impl Groups {
    /// Checks all invariants, including those that are too expensive to check after each request.
    pub fn audit(&self) {
        let mut timers = 0;
        for (id, group) in &self.by_id {
            assert_eq!(*id, group.id);
            group.assert_invariants();
            group.members.audit();
            let sessions = group.members.iter().map(|(_, member)| &member.session);
            let pending = group.pending.values().map(|pending| &pending.timer);
            let all = sessions.chain(pending).chain([&group.deadline]);
            timers += all.filter(|alarm| alarm.is_set()).count();
            for (id, member) in group.members.iter() {
                let waits = group.members.is_joining(id) || member.syncing.is_some();
                assert!(member.session.is_set() || waits, "{id} has a session timer or a delayed request");
            }
        }
        // The other kinds of group keep their own timers.
        if self.by_id.values().all(|group| group.kind.get().is_none()) {
            assert_eq!(timers, self.timers.len(), "the queue holds exactly the timers that are set");
        }
        assert_eq!(self.transactions.is_empty(), self.memory.pending == 0, "only open transactions are kept");
    }
}
