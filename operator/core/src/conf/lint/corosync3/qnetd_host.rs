//! The rules for `quorum.device.net.host`, the machine that runs corosync-qnetd.

use super::facts::Facts;
use super::nodes::{Host, Node};
use crate::conf::lint::Code;
use crate::conf::lint::report::{Report, quoted};

static DEVICE_WITHOUT_HOST: Code = Code {
    name: "device-without-host",
    title: "A network QDevice has no usable host",
    explanation: "corosync expects the QDevice's votes. corosync-qdevice does not start without \
                  `net.host` and cannot connect to a mistyped address, so it never provides them.",
    source: "corosync-qdevice(8), not measured",
};
static DEVICE_ON_MEMBER: Code = Code {
    name: "device-on-member",
    title: "QNetd runs on a member of the cluster",
    explanation: "When that member fails, the cluster loses its vote and the QDevice's vote at \
                  the same time. A cluster of two nodes then loses quorum, as it would without a \
                  QDevice. Run corosync-qnetd on a machine outside the cluster.",
    source: "corosync-qnetd(8)",
};

pub(super) static CODES: &[&Code] = &[&DEVICE_WITHOUT_HOST, &DEVICE_ON_MEMBER];

pub(super) fn check(facts: &Facts<'_, '_>, report: &mut Report) {
    if facts.stored.text("quorum.device.model") != Some(b"net") {
        return;
    }
    let host = facts.stored.get("quorum.device.net.host").filter(|host| !host.text.is_empty());
    let Some(host) = host else {
        let message = "the QDevice has no `net { host: ... }`; its votes are expected, but \
                       corosync-qdevice does not start; add the host";
        return report.breaks(&DEVICE_WITHOUT_HOST, facts.device_line, message.to_owned());
    };
    if Host::read(host.text) == Host::Impossible {
        let message = format!(
            "the QNetd host {} is neither an address nor a host name, so the QDevice never votes; \
             correct it",
            quoted(host.text)
        );
        report.breaks(&DEVICE_WITHOUT_HOST, Some(host.line), message);
    } else if let Some(node) = facts.nodes.all.iter().find(|node| is_at(node, host.text)) {
        let message = format!(
            "the QNetd host {} is {}, so the QDevice's vote is lost when that node fails; run \
             corosync-qnetd on a machine outside the cluster",
            quoted(host.text),
            node.label()
        );
        report.advises(&DEVICE_ON_MEMBER, Some(host.line), message);
    }
}

fn is_at(node: &Node<'_>, host: &[u8]) -> bool {
    let addresses = node.addresses.iter().map(|(_, address)| address);
    addresses.chain(&node.name).any(|own| own.text.eq_ignore_ascii_case(host))
}
