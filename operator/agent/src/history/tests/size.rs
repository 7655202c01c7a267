//! What the agent reads of a large history.

use super::{GUEST, Node};
use crate::history::guests::{Depth, GuestIndex};
use crate::ports::{Content, FileHistory as _};

fn with_snapshots(memory: u32, first: u32) -> String {
    let own = format!("memory: {memory}\nname: web\nsmbios1: uuid=a\n");
    let snapshot = |number| format!("\n[hourly-{number}]\n{own}#{:900}\n", "");
    own.clone() + &(first..first + 300).map(snapshot).collect::<String>()
}

#[test]
fn the_agent_reads_a_bounded_part_of_a_guests_history_and_invents_no_event() {
    let mut node = Node::new();
    for hour in 0..30 {
        node.write(GUEST, &with_snapshots(if hour < 28 { 512 } else { 1024 }, hour));
        node.poll();
    }
    let store = node.store();
    let bytes_read = |depth| -> usize {
        let timeline = GuestIndex::new(&store, depth).unwrap().timeline(100).unwrap();
        timeline.settled().flat_map(|step| &step.file).map(|it| it.config.text().len()).sum()
    };
    assert!(bytes_read(Depth::Whole) > 8 << 20 && bytes_read(Depth::Recent) < 4 << 20);
    let changes = node.recorder.guest_changes();
    assert!(matches!(&changes[..], [edit] if edit.restore.is_some()), "{changes:?}");
}

#[test]
fn a_lost_write_is_judged_alike_after_its_guest_has_left_the_window() {
    let mut node = Node::new();
    node.write(GUEST, &with_snapshots(512, 0));
    let lost = node.lose(|node| node.write(GUEST, &with_snapshots(2048, 0)), &[]).lost;
    assert_eq!(lost.len(), 1);
    for hour in 1..20 {
        node.write(GUEST, &with_snapshots(512, hour));
        assert_eq!(node.poll().lost.iter().map(|it| &it.id).collect::<Vec<_>>(), [&lost[0].id]);
    }
}

#[test]
fn a_deletion_that_takes_a_minute_is_reported_from_its_first_file() {
    let mut node = Node::new();
    let directory = "nodes/n2/qemu-server";
    let paths: Vec<String> = (100..700).map(|id| format!("{directory}/{id}.conf")).collect();
    for path in paths.iter().map(String::as_str) {
        node.write(path, path);
    }
    node.fake.write_path(directory, &Content::Directory).unwrap();
    node.poll();
    for some in paths.chunks(20) {
        for path in some {
            node.delete(path);
        }
        node.poll();
    }
    node.delete(directory);
    assert_eq!(node.poll().lost.len(), 512);
    assert_eq!(node.loss_details().deletion.unwrap().guests, (100..700).collect());
}
