//! The help text for each reason not to plan that no blocker names.

use super::obstacle::Cause;
use super::page::pages;

pages! { Cause:
    EditsNotAllowed {
        means: "The change edits a host's addresses or its name, and that host has not allowed \
            such edits.",
        prevents: "Anyone who can edit the spec could otherwise cut off a host whose \
            administrator never agreed to that.",
        act: "Run `pvecm-agent host-edits allow` on the host that the message names. If its \
            agent does not know that command, upgrade the agent first."
    }
    AddressUnusable {
        means: "The address that a host is to get lies outside its network, or a host cannot \
            use it. Without an address in the spec, a host keeps the host part of its management \
            address.",
        prevents: "The host would be unreachable at its new address.",
        act: "Give the node an address inside the network, in the field of the spec that the \
            message names. Or choose a larger network."
    }
    AddressInUse {
        means: "A host is to give up an address that a link, the migration or replication \
            network, or the route to its gateway still uses.",
        prevents: "The host would lose that link, its migrations or its default route.",
        act: "Move the link or the network that the message names in the same edit of the \
            spec. For a route, set `spec.management.gateway`."
    }
    InterfaceInUse {
        means: "The spec changes the MTU of an interface that a link of corosync uses.",
        prevents: "The hosts change the MTU at different moments, and knet needs half a minute \
            to notice. The link would lose large packets during that time.",
        act: "Keep the MTU. Or remove the link from the spec, change the MTU, and add the link \
            again."
    }
    NameInUse {
        means: "A node is to be renamed, and something that the rename cannot change uses its \
            name.",
        prevents: "The services and settings that the message names would refer to a node that \
            no longer exists.",
        act: "Change or remove each use that the message names, or give the node its old name \
            in the spec."
    }
    RenameNeedsCluster {
        means: "The spec renames a host, and the cluster does not exist yet.",
        prevents: "Proxmox VE finds its own entry in corosync.conf by the host name. A cluster \
            that formed with the new name would have no entry for that host.",
        act: "Create the cluster without that host. Then add the host to the spec again, with \
            its new name."
    }
    ConfigChoiceNeeded {
        means: "The nodes have different corosync.conf files, and the operator cannot tell \
            which one is right.",
        prevents: "A repair with the wrong file would undo settings or members that the \
            administrator wants to keep.",
        act: "Run `kubectl pvecm repair`, which shows the differences and asks. Or set \
            `spec.repairs.chosenConfig` to a digest from the message."
    }
    MergeLosesGuests {
        means: "A repair would reconnect nodes that have both changed /etc/pve since they lost \
            contact.",
        prevents: "pmxcfs keeps the database with the most writes and drops the others. The \
            configuration of the guest that the message names could be lost.",
        act: "Do not restart corosync or reconnect the nodes by hand, because that merges them \
            too. Keep the guest with `kubectl pvecm repair --standalone NAME`, and join that node \
            again with its guests. To accept the loss, add the guest to `spec.acceptedLosses` of \
            the PveHost, as the message shows."
    }
    GuestWouldRunTwice {
        means: "A node without quorum is to become standalone, and HA manages one of its \
            guests.",
        prevents: "HA on the other nodes would start that guest a second time, and both copies \
            could write to the same disks.",
        act: "Bring the node back into the cluster and remove its guests from HA first. Or \
            make all nodes standalone."
    }
}
