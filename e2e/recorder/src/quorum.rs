//! Watches corosync's quorum service: connection, quorum, membership.
//!
//! One thread connects, waits for callbacks in `dispatch`, and reconnects when corosync exits.
//! `dispatch` fails immediately when corosync closes the connection.

use std::sync::OnceLock;
use std::thread::sleep;

use rust_corosync::quorum::{
    Handle, Model1Data, Model1Flags, ModelData, RingId, dispatch, initialize, trackstart,
};
use rust_corosync::{DispatchFlags, NodeId, Result, TrackFlags};

use crate::RETRY;
use crate::event::Event;
use crate::sink::Sink;

/// The sink is global because the callbacks are plain function pointers without context.
static SINK: OnceLock<Sink> = OnceLock::new();

/// Records events until the process exits. Must be called only once.
pub fn watch(sink: &Sink) -> ! {
    let sink = SINK.get_or_init(|| sink.clone());
    loop {
        if let Ok(handle) = connect() {
            sink.record(Event::CorosyncConnected);
            // Every error requires a new connection.
            let _ended = follow(&handle);
            sink.record(Event::CorosyncLost);
        }
        sleep(RETRY);
    }
}

fn connect() -> Result<Handle> {
    let callbacks = ModelData::ModelV1(Model1Data {
        flags: Model1Flags::None,
        quorum_notification_fn: Some(on_quorum),
        nodelist_notification_fn: Some(on_nodelist),
    });
    Ok(initialize(&callbacks, 0)?.0)
}

fn follow(handle: &Handle) -> Result<()> {
    // This also sends the current state (observed with 3.1.7). Corosync rejects a second call with
    // `Current`.
    trackstart(handle, TrackFlags::Changes)?;
    loop {
        dispatch(handle, DispatchFlags::One)?;
    }
}

fn on_quorum(_: &Handle, quorate: bool, ring: RingId, members: Vec<NodeId>) {
    record(Event::Quorum { quorate, ring_id: ring_id(ring), members: ids(members) });
}

fn on_nodelist(
    _: &Handle,
    ring: RingId,
    members: Vec<NodeId>,
    joined: Vec<NodeId>,
    left: Vec<NodeId>,
) {
    record(Event::Membership {
        ring_id: ring_id(ring),
        members: ids(members),
        joined: ids(joined),
        left: ids(left),
    });
}

fn record(event: Event) {
    if let Some(sink) = SINK.get() {
        sink.record(event);
    }
}

fn ring_id(RingId { nodeid, seq }: RingId) -> String {
    format!("{nodeid}.{seq}")
}

fn ids(nodes: Vec<NodeId>) -> Vec<u32> {
    nodes.into_iter().map(u32::from).collect()
}
