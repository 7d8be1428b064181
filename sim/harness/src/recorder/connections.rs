//! Shows the connections of a client outside the simulation in the timeline. That changes no hash.

use super::Recorder;

impl Recorder {
    /// Gives the client's end of a connection a lane of its own.
    pub fn name_connection(&self, connection: u64, lane: &str) {
        if let Some(timeline) = &mut self.lock().timeline {
            timeline.name_connection(connection, lane);
        }
    }

    /// Writes an error in a connection's lane.
    pub fn connection_failed(&self, lane: &str, text: String) {
        let now = self.world.now();
        if let Some(timeline) = &mut self.lock().timeline {
            timeline.connection_failed(now, lane, text);
        }
    }
}
