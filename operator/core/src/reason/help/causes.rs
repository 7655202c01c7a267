//! The help text for each cause that no released reason names.

use crate::reason::cause::Cause;
use crate::reason::page::pages;

pages! { Cause, Released:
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
    InterfaceUnusable {
        means: "A node is to get an address on an interface that it does not have, or on a port of \
            a bridge or a bond.",
        prevents: "The node would refuse the address, and the change would be rolled back.",
        act: "Name one of the interfaces that the message lists. If a node has another name for the \
            interface, give it its address in that network yourself."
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
        means: "The nodes have different corosync.conf files, and pvecm-operator cannot tell \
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
    EditUnwanted {
        means: "A plan gives a host an address or a name that the spec does not ask for, or removes \
            the management address that it asks for.",
        prevents: "The administrator would look for the host at another address or under another \
            name.",
        act: "Wait for the next plan, if the spec or the host's addresses have just changed. \
            Otherwise this is a bug in pvecm-operator. Please report it."
    }
    DatabaseMayBeNewest {
        means: "A damaged database is to be replaced, but it is not certain that another node has \
            all its writes.",
        prevents: "The newest guest configurations could be lost.",
        act: "Start the other members and their agents. Declare a member that stays off away: \
            `kubectl pvecm host away NAME --because REASON`."
    }
    RepairNotNeeded {
        means: "The fault that a repair was planned for has ended. For example, the node has \
            quorum again.",
        prevents: "The repair would stop corosync or pmxcfs on a node that works.",
        act: "Wait a moment. pvecm-operator drops the repair, and plans from the new state."
    }
    SeparatedManually {
        means: "The spec lists a former member that was made standalone manually, as with \
            `pmxcfs -l`.",
        prevents: "A join would replace the host's database, with the configurations of its guests.",
        act: "Remove the node from the spec. pvecm-operator then archives the cluster's copies of \
            its files, and leaves the host alone."
    }
    QdeviceNotInstalled {
        means: "The spec asks for a QDevice, and a node lacks the package corosync-qdevice.",
        prevents: "That node would expect the QDevice's vote, but never get it.",
        act: "Run `apt install corosync-qdevice` on the nodes that the message names."
    }
    QuorumNeedsQdevice {
        means: "The running members need the QDevice's votes for quorum. The change would take \
            those away for a while, or corosync-qdevice is disabled on a node.",
        prevents: "The cluster would lose quorum, or two partitions could both have it.",
        act: "Start the members that are off, so that the nodes have quorum alone. If the message \
            names a command, run it instead."
    }
    EncryptionRequired {
        means: "A host's corosync is built to require encryption, unlike Proxmox's package. The spec \
            or corosync.conf has none.",
        prevents: "That corosync would not start, or could not communicate with the members that \
            do not encrypt.",
        act: "Set cipher AES256 and hash SHA256 in `spec.totem.crypto`."
    }
    TransportNotBuiltIn {
        means: "A host's corosync is built without udp and udpu, unlike Proxmox's package. The spec or \
            corosync.conf uses one of them.",
        prevents: "corosync would not start on that host.",
        act: "Set `spec.totem.transport: Knet`, with cipher AES256 and hash SHA256 in \
            `spec.totem.crypto`."
    }
    NodeInMaintenance {
        means: "A change is due, but a node has the permission to go down, or has not returned from \
            its maintenance.",
        prevents: "A stage would be rolled back if that node went down in the middle of it.",
        act: "Finish the work on the node, and run `kubectl pvecm maintenance end`. The change \
            starts when the node is back."
    }
    StatusFromBackup {
        means: "The server was restored from a backup, or a clock was set back. Some hosts have \
            not reported since.",
        prevents: "A change could be planned from a state that the hosts have left long ago.",
        act: "Wait half a minute. Each agent writes its status again."
    }
    TrialsRunning {
        means: "A change has ended. The nodes now try SSH and port 8006 between each other, and \
            compare their databases.",
        prevents: "The cluster would be Ready although the change has broken migrations or the web \
            interface.",
        act: "Wait a few seconds. A node that is still booting delays the trials by up to a minute."
    }
    SearchRunning {
        means: "The spec takes an address or a name away from a node. Each node now searches its files \
            and its kernel for it, and tries the edit on copies of its files.",
        prevents: "The change could stop halfway, or break something that still uses the old value.",
        act: "Wait a few seconds, until every node has answered."
    }
    HostRefusesEdit {
        means: "A node has tried a move or a rename on copies of its files, and cannot make it.",
        prevents: "The change would stop on that node, after other nodes have made theirs.",
        act: "Do what the message says for each node. The nodes try again within two minutes, and at \
            once when you repeat the command."
    }
    NodeRunsServer {
        means: "The node that is to leave the cluster runs pvecm-server.",
        prevents: "The cluster would lose its server when that machine is switched off or \
            reinstalled.",
        act: "Install the package pvecm-server on a node that stays, and run `kubectl pvecm \
            adopt` there. Then remove the node from there."
    }
    KeyWouldBeLost {
        means: "A plan would delete a key from corosync.conf that the spec does not manage, without \
            naming it and asking for approval.",
        prevents: "A setting that was made by hand, such as the QDevice's tie breaker, would be lost \
            unnoticed.",
        act: "This is a bug in pvecm-operator. Report it with the condition's message. To continue, \
            remove the key from /etc/pve/corosync.conf, raise `config_version`, and add the key \
            again after the change."
    }
    TrialFailed {
        means: "SSH or port 8006 worked between two nodes before the last change, and fails after it.",
        prevents: "The change would count as done although migrations or the web interface fail.",
        act: "Follow the next step that `kubectl pvecm status` shows. Then run `kubectl pvecm check` \
            to repeat the trials."
    }
    HostNotEnrolled {
        means: "The spec names a host from which no agent has ever reported. That is normal after \
            a first sync from Git, and after Kubernetes was rebuilt. The machine may be running, \
            and may be a member.",
        prevents: "An unobserved host may already run the cluster. A second cluster could be \
            created next to it, or a missing vote could be counted.",
        act: "Enrol the host with `kubectl pvecm host enrol --ssh NAME`. Add `--package FILE` if \
            it has no agent yet. Enrolling restarts neither corosync nor a guest."
    }
}
