//! Tests when another node's view shows that a leader has been replaced.

use super::*;

fn view(epoch: Option<i32>, metadata_end: i64) -> TopicView {
    let leadership = epoch.map(|epoch| Leadership { topic_id: [1; 16], epoch, leader: Some(1) });
    TopicView { leadership, metadata_end }
}

#[test]
fn only_a_newer_image_with_another_leadership_outdates_a_view() {
    let mine = view(Some(3), 100);
    assert!(mine.is_outdated_by(&view(Some(4), 101)));
    assert!(mine.is_outdated_by(&view(None, 101)));
    assert!(view(None, 100).is_outdated_by(&view(Some(0), 101)));
    assert!(!mine.is_outdated_by(&view(Some(3), 200)));
    assert!(!mine.is_outdated_by(&view(Some(2), 99)));
    assert!(!mine.is_outdated_by(&view(None, 50)));
}
