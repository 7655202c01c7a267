//! The causes that the planner raises. A guard may raise them too.

use super::guards::GuardCause;
use super::row::{Class, causes};
use crate::reason::page::Page;

causes! {
    /// Why a change cannot start. The name of a cause is the reason in the conditions.
    Cause and Guard(GuardCause);
    HostMissing: Lasting {
        means: "The spec names a host that is not enrolled.",
        prevents: "An unobserved host may already run the cluster. A second cluster could be \
            created next to it, or a missing vote could be counted.",
        act: "Enrol it with `kubectl pvecm host enrol NAME` and start the agent there, or correct \
            the node's name or hostRef in the spec. For the witness of a QDevice, add `--witness`."
    }
    HostNotConnected: Temporary {
        means: "A host's agent has sent no heartbeat for a while.",
        prevents: "An unreachable member would miss the change, keep its old corosync.conf and be \
            cut off. Or its vote would be missing at the next failure.",
        act: "Check that the host is up, that `systemctl status pvecm-agent` shows the agent \
            running, and that it reaches the server. pvecm-operator continues when the heartbeat \
            returns. If a member that stays in the spec is off for repair, declare it away: \
            `kubectl pvecm host away NAME --because REASON`. If a member is permanently lost, declare it dead: \
            `kubectl pvecm host dead NAME --because REASON`. A host that has not joined yet can be removed from the \
            spec."
    }
    HostUnreadable: Temporary {
        means: "A PveHost has an invalid value, so the state of that host is unknown. A change \
            number or `config_version` that is more than a million above the rest of the cluster \
            is invalid too. The other hosts are still reported.",
        prevents: "An unknown host could be mistaken for an empty or a powered-off one, and be \
            overwritten or removed while it runs. One huge number would leave no room for later \
            changes.",
        act: "For `spec.absence`, run `kubectl pvecm host back NAME` and declare the absence \
            again. For a status field, run `systemctl restart pvecm-agent` on that host. If a \
            number is too high, first stop the agent and correct `highest` in \
            /var/lib/pvecm-agent/ledger.json, or correct `config_version` in the host's \
            corosync.conf. If the machine is off, use `kubectl edit pvehost NAME \
            --subresource=status`. `host dead` and `host away` have no effect until the object is \
            valid."
    }
    HostClaimed: Lasting {
        means: "The host belongs to another cluster.",
        prevents: "Two clusters would overwrite each other's corosync.conf on one machine, and \
            both clusters would lose that member.",
        act: "Remove the host from this spec. To move it here instead, remove it from the spec of the cluster that the message names. That removes the node from its cluster, and \
            then releases the host."
    }
    HostPaused: Temporary {
        means: "The change needs a host that is paused: `spec.paused` of its PveHost is true.",
        prevents: "The host would not confirm its part of the change, so that step (stage) would \
            be rolled back on all hosts.",
        act: "Set `spec.paused` of the PveHost to false when the work on that machine is done."
    }
    HostIsWitness: Lasting {
        means: "The spec lists a host as a node, but the role of its PveHost is Witness: a machine \
            outside the cluster that runs corosync-qnetd.",
        prevents: "The machine would vote twice, as a member and through the QDevice. After a \
            network split, the wrong partition could have quorum.",
        act: "If the host is a member already, set `spec.role` of its PveHost back to Member. \
            Otherwise remove it from `spec.nodes`."
    }
    NameMismatch: Lasting {
        means: "The machine's host name is not the name that the spec gives the node.",
        prevents: "Proxmox VE finds its own entry in corosync.conf by the host name. Under another \
            name pmxcfs does not start, and the host has no /etc/pve.",
        act: "If a member was renamed, give it its old name back (`hostnamectl set-hostname`, and \
            /etc/hosts). Then `kubectl pvecm node rename OLD NEW` can give it a new one. If the spec is \
            wrong, correct the node's name, or point `hostRef` to the right PveHost."
    }
    SealingKeyMissing: EndsByItself {
        means: "A host that is to receive the corosync authkey has not yet published the public \
            key with which the authkey is encrypted for it.",
        prevents: "If the authkey were sent unencrypted, anyone who can read the API could join \
            the cluster network.",
        act: "Wait: the agent publishes the public key with its first report. If it does not, \
            check the agent's log on that host."
    }
    HostNotEmpty: Lasting {
        means: "A host that is to join already has a corosync.conf, or corosync runs there.",
        prevents: "Joining replaces the host's configuration database. Its configuration of \
            another cluster and of that cluster's guests would be lost.",
        act: "Remove the host from the spec. If it was a member of this cluster, as after `pvecm \
            delnode`, pvecm-operator then proposes to archive its cluster files. Approve that only \
            if the files are no longer needed, and add the host to the spec again."
    }
    GuestsOnJoiner: Lasting {
        means: "A host that is to join has guests. Guests in any directory below /etc/pve/nodes \
            count, including the directory of an earlier host name.",
        prevents: "Joining replaces the host's /etc/pve with that of the cluster. The \
            configuration of its guests would be lost, or two guests would have the same ID and \
            the same disk.",
        act: "To keep the guests, set `spec.importGuests` of the host's PveHost to true, and approve \
            the join. There are two other ways. Back up the guests, remove them, let the host \
            join, and restore them. Or move them to another machine first."
    }
    ImportConflict: Lasting {
        means: "A host is to join with its guests, but one of its guest IDs is in use in the \
            cluster, or something that its guests refer to is missing or different there. Or a \
            join would leave the host's backup job or its key of encrypted backups behind.",
        prevents: "Two guests would have the same ID, or a guest would lose its disks, its firewall \
            rules, its devices or its backups.",
        act: "Run `kubectl pvecm merge-check HOST CLUSTER`. It lists \
            each conflict with a way out. For a guest ID, back up one of the two guests, restore \
            it under a free ID and remove the original. If a storage is another place in the \
            cluster, give it another ID on the host. Add a missing shared storage, alias or other \
            definition in the cluster. Disable a storage on the host if no guest needs it. To \
            accept a loss, pass `--accept-loss NAME` to `node add`, or add its name to \
            `spec.acceptedLosses` of the PveHost."
    }
    ImportPending: EndsByItself {
        means: "An agent is reading /etc/pve before a join with guests, or is about to write the \
            guests and storages into it after the join.",
        prevents: "The cluster would be reported as ready while guests are missing from it.",
        act: "Wait: the agent writes them as soon as /etc/pve is writable on that host."
    }
    ImportFailed: Lasting {
        means: "A host has joined, but its agent cannot write all its guests or storages into \
            /etc/pve. Usually an ID was taken at the moment of the join. The remaining files are \
            in /var/lib/pvecm-agent/import on that host.",
        prevents: "The import would overwrite another guest's files, or start a guest on the \
            wrong storage.",
        act: "Remove the cause that the message names, and the agent imports the rest within 30 \
            seconds. To handle a guest yourself, move its file out of that directory. Running \
            guests keep running meanwhile, but a guest that is not imported cannot be managed."
    }
    GuestsUnknown: Temporary {
        means: "A host is to join or leave, but its agent cannot read the list of guests. Either \
            pmxcfs is not running there, or reading /etc/pve/.vmlist fails.",
        prevents: "Joining and leaving replace the host's configuration database. The \
            configurations of any guests in it would disappear from /etc/pve.",
        act: "Run `systemctl restart pve-cluster` on that host. If pmxcfs does not start, \
            `journalctl -u pve-cluster` shows why. pvecm-operator continues as soon as the agent can \
            read the list."
    }
    NameNotResolved: Lasting {
        means: "On a host that is to join, the host's own name resolves to nothing, only to a \
            loopback address, or to an address that the host does not have.",
        prevents: "Without an address pmxcfs does not start: the node would be listed, but its \
            vote would be missing and it would never have an /etc/pve. With a foreign address, the \
            other nodes would send API calls, consoles and migrations there.",
        act: "In /etc/hosts on that host, give its name an address of the host (not 127.0.1.1), \
            and remove its other addresses there and in DNS. Then run `systemctl restart \
            pve-cluster`, because pmxcfs reads the address only at its start. The agent notices \
            the change by itself."
    }
    LaterChangeRefused: Lasting {
        means: "The spec needs several changes, and a safety check (guard) refuses the plan for \
            one of the later ones.",
        prevents: "The earlier changes would be made for nothing, and the cluster would match \
            neither the old spec nor the new one.",
        act: "The message names the change and the guard. `kubectl pvecm explain --reason GUARD` \
            says what to correct. To make the earlier changes anyway, take the refused part out of \
            the spec."
    }
    VersionsDiffer: Lasting {
        means: "A host that is to join has another corosync version than the members, or a Proxmox \
            VE release that does not work with theirs. Or the members run different versions of \
            corosync, and corosync.conf has to change.",
        prevents: "corosync 2 and 3 cannot communicate: the new node would be listed, but never \
            vote. Proxmox VE releases that are far apart cannot read each other's files in \
            /etc/pve. corosync also does not support a reload while versions differ, because one \
            member may accept what another rejects.",
        act: "Upgrade the older side, host by host, before the join. Finish an upgrade that has \
            begun before you change anything else. Only two successive releases may share a \
            cluster, and only during an upgrade."
    }
    AgentTooOld: Lasting {
        means: "The agent on a host of the change has a lower protocol level than pvecm-operator.",
        prevents: "An agent that cannot read a change takes no part in it, nor in any later one. \
            The change would be rolled back on all hosts at every attempt.",
        act: "Run `kubectl pvecm host upgrade`. Without an SSH login, install the agent's package on \
            each host that is named, one after the other. This restarts only the agent."
    }
    SshMissing: Lasting {
        means: "Nothing accepts connections on port 22 of a host that is to join.",
        prevents: "Proxmox VE migrates guests and opens consoles over ssh from node to node: \
            neither would work to or from this host. And when the server cannot be reached, a \
            host that boots asks the others over ssh whether it is still a member.",
        act: "Start the SSH server there (`systemctl enable --now ssh`). Proxmox VE only uses port \
            22. A firewall may restrict the port to the cluster's nodes."
    }
    RootLoginRefused: Lasting {
        means: "On a host that is to join, sshd does not let root log in with a key, for example \
            because of `PermitRootLogin no`.",
        prevents: "Migrations, replication and consoles log in as root from node to node, and \
            would all fail. `pvecm` sets `PermitRootLogin yes` without asking. pvecm-operator does \
            not edit the configuration of sshd.",
        act: "Change the setting that the message names, and run `systemctl reload ssh`. \
            `PermitRootLogin prohibit-password` is enough. A `Match Address` block for the \
            cluster's network works too, if it also covers an address of this host."
    }
    ClocksDiffer: Lasting {
        means: "The clock of a host that is to join differs from a member's clock by more than 5 \
            s.",
        prevents: "pmxcfs uses modification times to decide which copy is newer, so a wrong clock \
            can make an old copy win. Tickets and certificates would be refused as well.",
        act: "Correct the wrong clock, and let all hosts use the same time servers (`chronyc \
            sources`). pvecm-operator checks again with each heartbeat."
    }
    ForeignCluster: Lasting {
        means: "A host of this spec belongs to a cluster with another name.",
        prevents: "The change would replace that host's corosync.conf, and the other cluster would \
            lose a member.",
        act: "Remove the host from the spec. If you do mean that cluster, as after you have \
            renamed the PveCluster, set `spec.clusterName` to its name."
    }
    HostsDisagree: Temporary {
        means: "The members do not all have the same corosync.conf in /etc/pve, on the disk and in \
            the running corosync.",
        prevents: "At a reload, every member reads the file on its own disk. With different files, \
            the reload could split a working cluster.",
        act: "If /etc/pve is empty on a member, start pve-cluster there. If several members were \
            reinstalled, power them off and run `kubectl pvecm host replace NAME` for each. \
            Otherwise wait ten seconds. A member that missed an update recovers by itself once \
            /etc/pve is writable there. Unless `rollout.drift` is Report, an edit on one disk is \
            replaced by what /etc/pve has, and a file in /etc/pve that no member has loaded is \
            replaced by the running configuration. That needs quorum and current agents. If the \
            reason stays, write the last working file to /etc/pve/corosync.conf with a higher \
            config_version. On a member without quorum, copy it to /etc/corosync/corosync.conf and \
            restart corosync."
    }
    ConfigUnknown: EndsByItself {
        means: "No host has reported the content of the current corosync.conf yet.",
        prevents: "A plan made without it would overwrite settings that pvecm-operator does not \
            know.",
        act: "Wait: the agents send it within seconds. If they do not, check their logs."
    }
    ConfigNotUnderstood: Lasting {
        means: "The current corosync.conf is invalid, or corosync, Proxmox VE and pmxcfs would \
            interpret it differently.",
        prevents: "Each of them would act on a different configuration. A config_version that is \
            not a number even makes corosync exit on every member at once.",
        act: "If corosync has refused the file, pvecm-operator restores the running configuration \
            after about ten seconds. That needs quorum, and an agent that saw the file before the \
            edit. Otherwise correct the line that the condition's message names in \
            /etc/pve/corosync.conf, and raise config_version by one. If the message names a host \
            that is to join, delete the leftover corosync.conf there. If it names \
            `spec.totem.obsoleteKeys`, you can unset that field instead."
    }
    NotQuorate: Temporary {
        means: "A member is outside the quorate membership: it is powered off, cut off from the \
            others, or does not run corosync. The other members may still have quorum: see the \
            `Quorate` condition. A split brain also has this reason. On a host that has not joined a cluster yet, this reason is normal.",
        prevents: "If one more member stopped, or a member's votes changed, the rest could lose \
            quorum.",
        act: "Bring back the member that the message names: check `systemctl status corosync \
            pve-cluster` there, then its network. If that stays down, add a link on another \
            network to the spec and approve the change. If its own corosync.conf or authkey locks \
            it out, set `rollout.drift` to Correct and approve the repair. If the machine is off \
            for repair, declare it away: `kubectl pvecm host away NAME --because REASON`. If it is permanently \
            lost, declare it dead: `kubectl pvecm host dead NAME --because REASON`. If quorum is lost because the other \
            machines are permanently lost, run `kubectl pvecm recover CLUSTER --survivors NODES \
            --dead NODES --because REASON`. If the survivors \
            only lack the QDevice's vote, restore their connection to QNetd. Quorum that was forced \
            with `pvecm expected` does not count: stop high availability, and run \
            `corosync-cfgtool -R` on a survivor before you recover. For a split brain, \
            see the reason `SplitBrain`."
    }
    ReadOnly: Temporary {
        means: "/etc/pve is not writable on a quorate member, or on a host that is to join.",
        prevents: "The change would reach the other members but not this one, and this member \
            could not take part in a rollback. A joining host may have hidden guests, whose \
            configuration would be lost.",
        act: "On that host, check `systemctl status pve-cluster` and the free space of the root \
            file system. After an error such as a full disk, pmxcfs stays read-only until \
            `systemctl restart pve-cluster`."
    }
    LinkNotConnected: Temporary {
        means: "A link that the change relies on is not connected between every pair of members.",
        prevents: "That pair of members would lose contact during the change, and the membership \
            would break.",
        act: "Repair the network of that link: cable, switch, VLAN, firewall (UDP port 5405 for \
            link 0, 5406 for link 1, and so on). Or remove the link from the spec."
    }
    LastLink: Temporary {
        means: "After the change some pair of members would have no working link.",
        prevents: "The members would be isolated and lose quorum within seconds.",
        act: "Repair the remaining link, or put the removed link back into the spec. To replace a \
            link that stays down, remove it from the spec too, and add one on a working network."
    }
    AddressMissing: Lasting {
        means: "A node has no address for a link, the spec of a new cluster has no link, or the \
            witness has no address.",
        prevents: "corosync rejects, on every member, a nodelist in which one node lacks a link \
            that the others have.",
        act: "Give the host an address in the link's network, or set one in the node's \
            `addresses`. A new cluster needs at least one entry in `links`. A witness needs an \
            address that the nodes can reach."
    }
    AddressAmbiguous: Lasting {
        means: "A host has more than one address in a link's network.",
        prevents: "pvecm-operator could choose the wrong one, for example a service address that \
            moves between hosts. When it moves, the node would be cut off.",
        act: "Set the right address in the node's `addresses` (for a witness, in \
            `quorum.device.address`), or narrow the link's network."
    }
    AddressNotOnHost: Lasting {
        means: "The spec has an address that is on no network interface of that host.",
        prevents: "corosync would log no error, and the node would run isolated from the cluster.",
        act: "Configure the address on the host first, or correct the spec."
    }
    AddressTaken: Lasting {
        means: "Two nodes would have the same address.",
        prevents: "corosync accepts it and silently loses one of the two.",
        act: "Correct the address in the spec or on the host. To give a node the address that \
            another one still has in corosync.conf, move that other node first."
    }
    NodeIdTaken: Lasting {
        means: "The spec gives a node an ID that another node has, or that belonged to a node that \
            has left.",
        prevents: "If two machines have the same ID, one of them never gets into the cluster, and \
            corosync reports this on neither.",
        act: "Leave `nodeId` out of the spec: the node then gets the lowest free ID. Or choose \
            another ID."
    }
    NoVotes: Lasting {
        means: "No node would have a vote, or quorum is lost and all nodes with a vote are \
            declared dead.",
        prevents: "Without votes there is no quorum, and every /etc/pve is read-only.",
        act: "Give at least one node a vote in the spec. The spec cannot change votes without \
            quorum, so in that case start a node that has a vote and run `kubectl pvecm host back \
            NAME`."
    }
    VersionExhausted: Lasting {
        means: "A host has a `config_version` that is too high to increment.",
        prevents: "Every member ignores a version that wraps around, so both the change and its \
            rollback would be lost.",
        act: "Find the host with that version and correct its file by hand. If only a finished \
            PveChange has it, delete that PveChange."
    }
    MemberNotManaged: Lasting {
        means: "The cluster has a member that pvecm-operator has never managed: it joined by \
            hand, was forgotten when the cluster was adopted, or is no longer enrolled.",
        prevents: "A working node would be removed together with its guests, only because it is \
            missing from a list.",
        act: "Add the node to `spec.nodes` and enrol its host. To remove the node, delete it from \
            the spec again afterwards. Or power it off and remove it with `pvecm delnode`."
    }
    NobodyStays: Lasting {
        means: "The spec names none of the cluster's current members.",
        prevents: "The cluster exists only in its members: when the last one leaves, everything in \
            /etc/pve is gone.",
        act: "Keep one member in `spec.nodes` until a new one has joined."
    }
    StillReferenced: Lasting {
        means: "Something in the cluster still refers to a member that is to leave: guests on it, \
            replication jobs, rules or groups of high availability, `nodes` of storages, backup \
            jobs, SDN zones, exit nodes, controllers and fabrics, resource mappings, or LUNs \
            in multipath.cfg. Or Ceph has a daemon on it.",
        prevents: "The guests on that member could no longer be started, backed up or migrated, \
            not even by the machine itself, and their IDs would stay in use. A replication job to \
            a removed node can neither run nor be deleted. Ceph would lose a monitor, or the \
            copies on an OSD, without warning.",
        act: "Migrate the guests to remaining members, or remove them. Delete the named \
            replication jobs, and remove the node from the rules, groups, storages and backup \
            jobs. With `rollout.removal: CleanReferences`, pvecm-operator removes the node from \
            every list that also names other nodes. You decide about entries that name only this \
            node. Edit SDN settings, resource mappings and vzdump.cron yourself. Move Ceph's data \
            away, then destroy its daemons on the node itself (`pveceph`). If the machine was \
            declared dead, move the files of its guests below `/etc/pve/nodes` to the directory of \
            another node. Never move the file of an HA guest, which stops HA for the whole \
            cluster. Wait until HA has recovered it. HA does not recover a resource that is \
            `disabled` or `ignored`, so run `ha-manager remove` for that one before you move it."
    }
    StorageShared: Lasting {
        means: "A host is to become standalone with its guests (`afterRemoval: LiveAlone`), but it \
            shares storages with the cluster.",
        prevents: "Proxmox VE's locks only work within one cluster. Two clusters on one storage \
            can start the same disk twice, give two guests the same ID, and prune each other's \
            backups.",
        act: "Move the disks of its guests to a storage of its own, and remove the node from \
            `nodes` of the other storages in storage.cfg. If both sides may use a storage, list it \
            in `spec.sharedStorages` of the PveHost."
    }
    DeadIsSeen: Lasting {
        means: "A machine was declared dead, but it is still running: its agent sends heartbeats, \
            it is in the membership, a link to it is connected, or it is connected to the witness \
            (the host that runs corosync-qnetd).",
        prevents: "The machine may still run its guests. If the others remove it, the same guests \
            can be started elsewhere as well, and two copies write to one disk.",
        act: "Power the machine off, at its plug or through its BMC, and make sure that nothing \
            starts it again. If it was the wrong machine, withdraw the declaration: `kubectl pvecm \
            host back NAME`."
    }
    HostAway: Temporary {
        means: "A member is declared away (temporarily off). Links, timing, logging and \
            datacenter.cfg can change without it. Changes of members, votes, encryption and the \
            authkey, and all restarts of corosync, wait for it.",
        prevents: "One vote is already missing. If votes changed or another member stopped, one \
            more failure would cost quorum. Without the new key or transport, the absent member \
            could not reconnect when it returns.",
        act: "Wait: pvecm-operator continues when the machine is back, however long that takes. If \
            it will never come back, declare it dead: `kubectl pvecm host dead NAME --because REASON`. After its \
            return, withdraw the declaration with `kubectl pvecm host back NAME`."
    }
    HaNotIdle: Temporary {
        means: "The HA watchdog is active on a member while a member is to leave, or on a host \
            that is to join.",
        prevents: "HA would treat the stopped host as failed and start its guests elsewhere. The \
            watchdog would reset every host that has no quorum for a minute.",
        act: "For a removal, set `rollout.highAvailability: Disarm`. On Proxmox VE 8, and to \
            dissolve a cluster, run `systemctl stop pve-ha-lrm` on all nodes and then `systemctl \
            stop pve-ha-crm` on all nodes. The guests keep running, and the change continues about \
            a minute later. Start both again afterwards. On a host that is to join, stop the two \
            daemons only there."
    }
    LossyLinkPreferred: Lasting {
        means: "The links lose packets and the spec adds another one, but its priorities prefer a \
            lossy link.",
        prevents: "corosync would keep sending over the lossy link, and /etc/pve would stay slow.",
        act: "Give the new link a higher `priority` than the lossy one."
    }
    NoSpareLink: Lasting {
        means: "A link has to move to other addresses, and no other link can carry the traffic \
            meanwhile: all eight link numbers are in use, and no other link is connected between \
            all members.",
        prevents: "corosync cannot change the address of a link that is in use. Without a second \
            link, every member would be isolated during the move.",
        act: "Repair another link, or remove all links that are down from the spec. That frees \
            their numbers for the move."
    }
    NodeIdChangeNotSupported: Lasting {
        means: "The spec asks for another node ID for a member.",
        prevents: "With a new ID, the member is a new node to all others. It drops out until it \
            restarts, and its old vote is missing.",
        act: "Set `nodeId` to the current ID, or omit it."
    }
    HaCannotDisarm: Temporary {
        means: "The change has to disarm high availability, but that cannot finish: pve-ha-manager \
            is too old on a host, an LRM or the CRM master does not run, or an HA resource is \
            migrating or waits for recovery.",
        prevents: "Disarming freezes all HA guests first. If it does not finish, no guest is \
            recovered for two minutes and the change is rolled back.",
        act: "The message names the host and the cause. Start the stopped daemon, or wait for the \
            resource. If the HA status cannot be read, `ha-manager status` on that host shows why. \
            Disarming needs pve-ha-manager 5.1.3, which belongs to Proxmox VE 9. On Proxmox VE 8, \
            run `systemctl stop pve-ha-lrm` on all nodes and then `systemctl stop pve-ha-crm` on \
            all nodes. The guests keep running, and the change continues about a minute later. \
            Start both again afterwards."
    }
    QuorumOptionsNotSupported: Lasting {
        means: "The change touches votes or members, or restarts corosync, and the `quorum` \
            section of corosync.conf has a QDevice that the spec does not name, or options that \
            the plan cannot remove.",
        prevents: "`two_node`, a `device` or `expected_votes` change how many votes are a \
            majority. pvecm-operator's calculation would be wrong, and the cluster could lose \
            quorum.",
        act: "For a QDevice, add the setting from the message to the spec. Remove other options \
            from /etc/pve/corosync.conf, and raise `config_version`. A plan that adds a node or a \
            QDevice removes `two_node`, `wait_for_all` and `expected_votes` itself. On knet, a \
            removal or a restart removes `two_node`. Lost quorum can be \
            recovered with `two_node` or a QDevice in the file. With other options, make sure that \
            the lost machines are off, and remove them yourself: run `pvecm expected` before each \
            `pvecm delnode`."
    }
    AuthkeysDiffer: Lasting {
        means: "The file /etc/corosync/authkey is not the same on every member.",
        prevents: "corosync reads the key again at every reload. A member with a different key \
            would drop out within seconds, and the others could lose quorum.",
        act: "`status.authkey` of the PveHosts shows the fingerprints. Copy /etc/corosync/authkey \
            from a member with the key that most members have to those with another key, mode \
            0400, if they have quorum together. Do not reload corosync before that. For any other \
            node, follow `kubectl pvecm status CLUSTER`."
    }
    AuthkeyUnknown: EndsByItself {
        means: "The change needs the authkey of every member, because it rotates the key or \
            switches to knet with encryption. A member has no authkey, or has not reported it \
            yet.",
        prevents: "A member with a different key, or with none, would be isolated afterwards.",
        act: "Wait a few seconds. If it persists, check that the agent on that host has \
            pvecm-operator's version. If /etc/corosync/authkey is missing there, copy it from another \
            member in its quorum, mode 0400. If no member has one, first create it with `corosync-keygen`."
    }
    AuthkeyElsewhere: Lasting {
        means: "The authkey is to be rotated, but corosync.conf names another key: `totem.key`, or \
            a `totem.keyfile` that is not /etc/corosync/authkey.",
        prevents: "The rotation would be reported as done while corosync still uses the old key.",
        act: "Copy the key that is in use to /etc/corosync/authkey on every member, mode 0400. \
            Then remove that line from /etc/pve/corosync.conf, and raise config_version by one."
    }
    OldTransport: Lasting {
        means: "The cluster runs on udp or udpu, or is to move there, and the spec asks for \
            something that does not work with these transports.",
        prevents: "With a second link or a cipher in the file, corosync does not start on udp or \
            udpu. A host that starts with a different transport from the others is isolated.",
        act: "Set `totem.transport: Knet`. Once you approve the change, corosync stops on all \
            members and starts again on knet. Everything else that the spec asks for comes after \
            that. The switch needs all members, so remove a lost one with `pvecm delnode`. If \
            quorum is lost, make sure that the lost machines are off, and run `pvecm expected` \
            before each removal. To move to udp or udpu, list link 0 alone, and set cipher and \
            hash in `crypto` to None."
    }
    DatacenterUnknown: EndsByItself {
        means: "The members have not all reported the same /etc/pve/datacenter.cfg: one has not \
            read it since the last edit, or its agent is too old to report it.",
        prevents: "pvecm-operator would overwrite a recent edit of the file.",
        act: "Wait: the members report within seconds. If it persists, check that the agents on \
            all hosts have pvecm-operator's version, and compare the file on the named hosts."
    }
    DatacenterNotUnderstood: Lasting {
        means: "datacenter.cfg has an invalid `migration` or `replication` line. Proxmox VE \
            ignores that line, and the spec asks to change it.",
        prevents: "The change would discard the settings in that line. Migration or replication \
            traffic would use a different network than the administrator intended.",
        act: "Correct the line in /etc/pve/datacenter.cfg, or remove it. The condition's message \
            says what Proxmox VE rejects. The type is required, and the type for unencrypted \
            traffic is `insecure`."
    }
    TransferNetworkUnfit: Lasting {
        means: "In the network that the spec names for migration or replication, a member has no \
            address, or several, or the same address as another member.",
        prevents: "Proxmox VE asks each node for its one address in that network. No guest could \
            be migrated to or from that node any more, and you would find out when you have to \
            empty a host.",
        act: "Give every node exactly one address in that network and remove the others from its \
            interfaces, or specify a narrower or different network."
    }
    ReplicationNotSupported: Lasting {
        means: "The spec sets `replication`, but a member has a pve-cluster older than 9.0.1. All \
            of Proxmox VE 8 is older.",
        prevents: "That member ignores the line, and replicates with the settings of `migration`. \
            The status would report a network and an encryption setting that are not in use.",
        act: "Remove `replication` from the spec and use `migration`, which then applies to both. \
            Or upgrade every member to Proxmox VE 9."
    }
    NotAWitness: Lasting {
        means: "`quorum.device.hostRef` names a host whose role is not Witness, the role for a \
            machine that runs corosync-qnetd.",
        prevents: "The vote of the QDevice must come from outside the cluster. If a member gave it \
            as well, both votes would be lost when that machine fails.",
        act: "Enrol a machine outside the cluster with `kubectl pvecm host enrol NAME --witness`, \
            or name one that already is a witness."
    }
    WitnessNotReady: EndsByItself {
        means: "The agent on the witness (the host for corosync-qnetd) has not yet reported that \
            QNetd runs there and has a certificate to sign with.",
        prevents: "The nodes would expect the votes of a QDevice that does not answer. With `lms`, \
            no node may fail then.",
        act: "Wait: the agent sets up QNetd within seconds. If it does not, check on the witness \
            that the package corosync-qnetd is installed, and run `systemctl status corosync-qnetd \
            pvecm-agent`."
    }
    DeviceNameTaken: Lasting {
        means: "The witness (the host that runs corosync-qnetd) already votes for another cluster \
            of the same name. Or it still serves nodes of another cluster under this name, for \
            example those of a deleted PveCluster. Names that differ only in case count as the \
            same.",
        prevents: "QNetd identifies clusters only by name. It would treat the nodes of both as one \
            cluster, and could give its vote to the wrong one.",
        act: "Use another witness, or a cluster name that is not in use there. A name becomes free \
            when its PveCluster no longer has a QDevice there. If the other nodes are no longer \
            managed, adopt their cluster again, or remove their QDevice (`pvecm qdevice remove`)."
    }
    SecretUnusable: Lasting {
        means: "The spec uses an external QNetd (`type: External`), but the Secret with its \
            certificates cannot be read or is incomplete.",
        prevents: "QNetd would reject the nodes while corosync expects the QDevice's votes. With \
            `lms`, no node may fail then.",
        act: "The condition's message says what is wrong: the Secret is missing, pvecm-operator has \
            no Role to read it, a key is missing in it, or a certificate is for another cluster \
            name. Correct the Secret or the Role. pvecm-operator checks again every two minutes."
    }
    DeviceUnfit: Lasting {
        means: "The QDevice that the spec asks for does not work with these nodes: ffsplit needs \
            an even number of nodes, and every node must have exactly one vote.",
        prevents: "If a node has another number of votes, corosync-qdevice does not start, but \
            corosync still expects the QDevice's votes. The next node failure then costs quorum. \
            With an odd number of nodes, ffsplit adds a vote, but the cluster survives no more \
            failures than without it.",
        act: "Set `votes: 1` on every node that has another number. Omitting the field keeps the \
            current votes. Set `algorithm: Auto` to have a QDevice only while the number of nodes \
            is even. LMS also works with an odd number, but no node may fail while the witness is \
            unreachable."
    }
    EditsNotAllowed: Lasting {
        means: "The change edits a host's addresses or its name, and that host has not allowed \
            such edits.",
        prevents: "Anyone who can edit the spec could otherwise cut off a host whose \
            administrator never agreed to that.",
        act: "Run `pvecm-agent host-edits allow` on the host that the message names."
    }
    AddressUnusable: Lasting {
        means: "The address that a host is to get lies outside its network, or a host cannot \
            use it. Without an address in the spec, a host keeps the host part of its management \
            address.",
        prevents: "The host would be unreachable at its new address.",
        act: "Give the node an address inside the network, in the field of the spec that the \
            message names. Or choose a larger network."
    }
    AddressInUse: Lasting {
        means: "A host is to give up an address that a link, the migration or replication \
            network, or the route to its gateway still uses.",
        prevents: "The host would lose that link, its migrations or its default route.",
        act: "Move the link or the network that the message names in the same edit of the \
            spec. For a route, set `spec.management.gateway`."
    }
    InterfaceInUse: Lasting {
        means: "The spec changes the MTU of an interface that a link of corosync uses.",
        prevents: "The hosts change the MTU at different moments, and knet needs half a minute \
            to notice. The link would lose large packets during that time.",
        act: "Keep the MTU. Or remove the link from the spec, change the MTU, and add the link \
            again."
    }
    InterfaceUnusable: Lasting {
        means: "A node is to get an address on an interface that it does not have, or on a port of \
            a bridge or a bond.",
        prevents: "The node would refuse the address, and the change would be rolled back.",
        act: "Name one of the interfaces that the message lists. If a node has another name for the \
            interface, give it its address in that network yourself."
    }
    MtuTooLarge: Lasting {
        means: "The fixed MTU of corosync is above that of a link's interface in /etc/network/interfaces. \
            An interface without an MTU there counts as 1500 bytes.",
        prevents: "Large messages would be lost. The next large write would stall /etc/pve on all nodes.",
        act: "Set `totem.mtuBytes` to 0. corosync then discovers the MTU of each path, also with jumbo frames."
    }
    NameInUse: Lasting {
        means: "A node is to be renamed, and something that the rename cannot change uses its \
            name.",
        prevents: "The services and settings that the message names would refer to a node that \
            no longer exists.",
        act: "Change or remove each use that the message names, or give the node its old name \
            in the spec."
    }
    RenameNeedsCluster: Lasting {
        means: "The spec renames a host, and the cluster does not exist yet.",
        prevents: "Proxmox VE finds its own entry in corosync.conf by the host name. A cluster \
            that formed with the new name would have no entry for that host.",
        act: "Create the cluster without that host. Then add the host to the spec again, with \
            its new name."
    }
    ConfigChoiceNeeded: Temporary {
        means: "The nodes have different corosync.conf files, and pvecm-operator cannot tell \
            which one is right.",
        prevents: "A repair with the wrong file would undo settings or members that the \
            administrator wants to keep.",
        act: "Run `kubectl pvecm repair`, which shows the differences and asks. Or set \
            `spec.repairs.chosenConfig` to a digest from the message."
    }
    MergeLosesGuests: Temporary {
        means: "A repair would reconnect nodes that have both changed /etc/pve since they lost \
            contact.",
        prevents: "pmxcfs keeps the database with the most writes and drops the others. The \
            configuration of the guest that the message names could be lost.",
        act: "Do not restart corosync or reconnect the nodes by hand, because that merges them \
            too. Keep the guest with `kubectl pvecm repair --standalone NAME`, and join that node \
            again with its guests. To accept the loss, pass `--accept-loss guest/ID` to `repair`, which sets `spec.acceptedLosses` of \
            the PveHost, as the message shows."
    }
    GuestWouldRunTwice: Lasting {
        means: "A node without quorum is to become standalone, and HA manages one of its \
            guests.",
        prevents: "HA on the other nodes would start that guest a second time, and both copies \
            could write to the same disks.",
        act: "Bring the node back into the cluster and remove its guests from HA first. Or \
            make all nodes standalone."
    }
    EditUnwanted: Temporary {
        means: "A plan gives a host an address or a name that the spec does not ask for, or removes \
            the management address that it asks for.",
        prevents: "The administrator would look for the host at another address or under another \
            name.",
        act: "Wait for the next plan, if the spec or the host's addresses have just changed. \
            Otherwise this is a bug in pvecm-operator. Please report it."
    }
    DatabaseMayBeNewest: Temporary {
        means: "A damaged database is to be replaced, but it is not certain that another node has \
            all its writes.",
        prevents: "The newest guest configurations could be lost.",
        act: "Start the other members and their agents. Declare a member that stays off away: \
            `kubectl pvecm host away NAME --because REASON`."
    }
    RepairNotNeeded: Temporary {
        means: "The fault that a repair was planned for has ended. For example, the node has \
            quorum again.",
        prevents: "The repair would stop corosync or pmxcfs on a node that works.",
        act: "Wait a moment. pvecm-operator drops the repair, and plans from the new state."
    }
    SeparatedManually: Lasting {
        means: "The spec lists a former member that was made standalone manually, as with \
            `pmxcfs -l`.",
        prevents: "A join would replace the host's database, with the configurations of its guests.",
        act: "Remove the node from the spec. pvecm-operator then archives the cluster's copies of \
            its files, and leaves the host alone."
    }
    QdeviceNotInstalled: Lasting {
        means: "The spec asks for a QDevice, and a node lacks the package corosync-qdevice.",
        prevents: "That node would expect the QDevice's vote, but never get it.",
        act: "Run `apt install corosync-qdevice` on the nodes that the message names."
    }
    QuorumNeedsQdevice: Temporary {
        means: "The running members need the QDevice's votes for quorum. The change would take \
            those away for a while, or corosync-qdevice is disabled on a node.",
        prevents: "The cluster would lose quorum, or two partitions could both have it.",
        act: "Start the members that are off, so that the nodes have quorum alone. If the message \
            names a command, run it instead."
    }
    EncryptionRequired: Lasting {
        means: "A host's corosync is built to require encryption, unlike Proxmox's package. The spec \
            or corosync.conf has none.",
        prevents: "That corosync would not start, or could not communicate with the members that \
            do not encrypt.",
        act: "Set cipher AES256 and hash SHA256 in `spec.totem.crypto`."
    }
    TransportNotBuiltIn: Lasting {
        means: "A host's corosync is built without udp and udpu, unlike Proxmox's package. The spec or \
            corosync.conf uses one of them.",
        prevents: "corosync would not start on that host.",
        act: "Set `spec.totem.transport: Knet`, with cipher AES256 and hash SHA256 in \
            `spec.totem.crypto`."
    }
    NodeInMaintenance: Lasting {
        means: "A change is due, but a node has the permission to go down, or has not returned from \
            its maintenance.",
        prevents: "A stage would be rolled back if that node went down in the middle of it.",
        act: "Finish the work on the node, and run `kubectl pvecm maintenance end`. The change \
            starts when the node is back."
    }
    StatusFromBackup: EndsByItself {
        means: "The server was restored from a backup, or a clock was set back. Some hosts have \
            not reported since.",
        prevents: "A change could be planned from a state that the hosts have left long ago.",
        act: "Wait half a minute. Each agent writes its status again."
    }
    TrialsRunning: EndsByItself {
        means: "A change has ended. The nodes now try SSH and port 8006 between each other, and \
            compare their databases.",
        prevents: "The cluster would be Ready although the change has broken migrations or the web \
            interface.",
        act: "Wait a few seconds. A node that is still booting delays the trials by up to a minute."
    }
    SearchRunning: EndsByItself {
        means: "The spec takes an address or a name away from a node. Each node now searches its files \
            and its kernel for it, and tries the edit on copies of its files.",
        prevents: "The change could stop halfway, or break something that still uses the old value.",
        act: "Wait a few seconds, until every node has answered."
    }
    HostRefusesEdit: Lasting {
        means: "A node has tried a move or a rename on copies of its files, and cannot make it.",
        prevents: "The change would stop on that node, after other nodes have made theirs.",
        act: "Do what the message says for each node. The nodes try again within two minutes, and at \
            once when you repeat the command."
    }
    NodeRunsServer: Lasting {
        means: "The node that is to leave the cluster runs pvecm-server.",
        prevents: "The cluster would lose its server when that machine is switched off or \
            reinstalled.",
        act: "Install the package pvecm-server on a node that stays, and run `kubectl pvecm \
            adopt` there. Then remove the node from there."
    }
    KeyWouldBeLost: Lasting {
        means: "A plan would delete a key from corosync.conf that the spec does not manage, without \
            naming it and asking for approval.",
        prevents: "A setting that was made by hand, such as the QDevice's tie breaker, would be lost \
            unnoticed.",
        act: "This is a bug in pvecm-operator. Report it with the condition's message. To continue, \
            remove the key from /etc/pve/corosync.conf, raise `config_version`, and add the key \
            again after the change."
    }
    TrialFailed: Lasting {
        means: "SSH or port 8006 worked between two nodes before the last change, and fails after it.",
        prevents: "The change would count as done although migrations or the web interface fail.",
        act: "Follow the next step that `kubectl pvecm status` shows. Then run `kubectl pvecm check` \
            to repeat the trials."
    }
    HostNotEnrolled: Temporary {
        means: "The spec names a host from which no agent has ever reported. That is normal after \
            a first sync from Git, and after Kubernetes was rebuilt. The machine may be running, \
            and may be a member.",
        prevents: "An unobserved host may already run the cluster. A second cluster could be \
            created next to it, or a missing vote could be counted.",
        act: "Enrol the host with `kubectl pvecm host enrol --ssh NAME`. Add `--package FILE` if \
            it has no agent yet. Enrolling restarts neither corosync nor a guest."
    }
}
