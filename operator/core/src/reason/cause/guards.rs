//! The causes that only a guard raises. Most of them indicate a bug in the planner.

use super::row::{Class, causes};
use crate::reason::page::Page;

causes! {
    /// Why a guard refuses a plan, without the details.
    GuardCause;
    EmptyPlan: Lasting {
        means: "pvecm-operator's plan for a change has no steps (stages).",
        prevents: "The change would succeed at once without applying the spec.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    WrongGeneration: Lasting {
        means: "The plan was made for an older or newer spec: its `metadata.generation` differs.",
        prevents: "An outdated spec would be applied.",
        act: "No action is needed. pvecm-operator makes a plan for the current spec."
    }
    ParentUnknown: Lasting {
        means: "No host has the corosync.conf that the plan starts from.",
        prevents: "A recent manual edit would be silently overwritten.",
        act: "No action is needed. pvecm-operator makes a plan for the current file."
    }
    TextNotUnderstood: Lasting {
        means: "The corosync.conf that a planned stage would write cannot be parsed, or corosync \
            and Proxmox VE would parse it differently.",
        prevents: "An invalid config_version crashes corosync on every member at once. An \
            ambiguous line can split the cluster.",
        act: "This is a bug in pvecm-operator. Report it with the condition's message."
    }
    ConfigInvalid: Lasting {
        means: "A planned corosync.conf has a lint error that the current file does not have, such \
            as an IPv6 address with `ip_version: ipv4`.",
        prevents: "pmxcfs copies the file to every node even if corosync rejects it. corosync then \
            fails to start on any node that reboots.",
        act: "Correct the value in the spec that the message names. To move a cluster to another \
            address family, first set `totem.ipVersion` to a value that allows both, then move the \
            links."
    }
    WrongDigest: Lasting {
        means: "The checksum (digest) in a planned stage does not match the stage's corosync.conf.",
        prevents: "The hosts would mistake a different file for the verified one.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    WrongVersion: Lasting {
        means: "The version that a planned stage declares differs from the config_version in its \
            corosync.conf.",
        prevents: "pmxcfs copies the file with the higher version to every node, and that could be \
            the wrong file.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    OtherCluster: Lasting {
        means: "The corosync.conf of a planned stage has another cluster's name.",
        prevents: "corosync applies a new cluster name only when it restarts, and it lets nodes \
            with different cluster names join each other. Two clusters could merge after the next \
            restart.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    VersionNotAbove: Lasting {
        means: "The config_version of a planned stage was already used, or reserved for a \
            rollback.",
        prevents: "If a version is reused or decreases, members can end up with different files \
            that each considers current.",
        act: "If the refusal persists, report a bug. Otherwise the plan was only outdated."
    }
    OtherText: Lasting {
        means: "A planned stage that does not write corosync.conf contains a copy of it that \
            differs from the current file.",
        prevents: "A joining host would start with a file that no member has, and would find no \
            peers.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    NoWayBack: Lasting {
        means: "A planned stage has no corosync.conf to roll back to if it fails.",
        prevents: "A broken new link would stay, and the members that it cut off would remain \
            isolated.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    WrongWayBack: Lasting {
        means: "The corosync.conf that a planned stage would roll back to is not the previous file \
            with a new config_version.",
        prevents: "The rollback would be a second, unverified change while the cluster is already \
            failing.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    ViewNotSound: Temporary {
        means: "A host is not in the state that the plan assumes, for example connected, quorate \
            and running the current corosync.conf.",
        prevents: "The change would cut off a member that is unreachable, has no quorum, or has a \
            different corosync.conf.",
        act: "Fix the problem that the condition's message names. pvecm-operator then checks the \
            plan again."
    }
    WrongName: Lasting {
        means: "A node's name does not match the host name of any host in the spec.",
        prevents: "Proxmox VE finds its nodelist entry by host name, so pmxcfs would not start on \
            that host.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    WrongGroup: Lasting {
        means: "The hosts that would have to confirm a planned stage are not exactly the running \
            members.",
        prevents: "The change could count as successful while a member that was not asked is cut \
            off.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    ImportUnsafe: Lasting {
        means: "A host is to join with its guests, but the plan does not import exactly what the \
            host has, or that conflicts with the cluster. Guests, storages or `spec.importGuests` \
            may have changed while the change waited for approval.",
        prevents: "A guest's configuration would be lost, or two guests would have the same ID.",
        act: "pvecm-operator drops the change and plans the join again. Approve the new change. If \
            the refusal stays although nothing changes, report it as a bug."
    }
    FormationUnsafe: Lasting {
        means: "A plan that creates a cluster on several hosts at once omits a check or a host, or \
            does not keep the configuration database of the spec's first node.",
        prevents: "The first node's guests could be lost, or the cluster could start with a node \
            that the others cannot reach.",
        act: "If the message names versions or clocks, make them equal on all hosts. Otherwise \
            report a bug."
    }
    MembersMove: Lasting {
        means: "A planned stage removes a running node from the nodelist, or adds nodes to it that \
            the plan does not start in time.",
        prevents: "corosync expects the votes of all listed nodes. If two of them are not running, \
            all members can lose quorum.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    AddressTwice: Lasting {
        means: "A planned stage gives two nodes the same address.",
        prevents: "corosync accepts this, and one of the two nodes is silently cut off.",
        act: "This is a bug in pvecm-operator. Report it with the condition's message."
    }
    ArithmeticUnknown: Lasting {
        means: "The change affects votes or members, or stops corosync on a host, while the \
            `quorum` section of corosync.conf has options other than `provider`. Or it changes \
            those options, other than by removing them before a node or a QDevice is added.",
        prevents: "`two_node`, `device` and `expected_votes` change how many votes are a majority. \
            pvecm-operator would miscount, and the cluster could lose quorum.",
        act: "This is a bug in pvecm-operator. Report it with the condition's message. To continue, \
            follow the advice for `QuorumOptionsNotSupported`."
    }
    VotesMoveTooFar: Lasting {
        means: "A planned stage changes more than one quorum vote at once.",
        prevents: "While some members have the old nodelist and some the new one, two partitions \
            could both have a majority.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    AddressMoves: Lasting {
        means: "A planned stage changes an address of an existing link.",
        prevents: "corosync rejects this in a reload. A member that restarts would find no peers \
            at the new address.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    PortMoves: Lasting {
        means: "A planned stage changes the port of an existing link.",
        prevents: "corosync shows the new port but keeps the old socket. A member that restarts \
            later uses the new port and is isolated.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    SharedSocket: Lasting {
        means: "A planned stage gives a node two links with the same address and port.",
        prevents: "corosync silently uses one socket for both, so the two links fail together.",
        act: "Give the links different ports or networks in the spec. If they already differ, \
            report a bug."
    }
    CryptoMoves: Lasting {
        means: "A planned stage changes the encryption, although the spec does not request it.",
        prevents: "Removing the crypto settings takes effect at once. Cluster traffic would be \
            unencrypted without any warning.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    TokenShrinks: Lasting {
        means: "A planned stage shortens the token timeout, although the spec does not request it.",
        prevents: "corosync scales the timeout by the number of nodes on link 0. Without that link \
            the timeout silently shrinks, and a short stall evicts members.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    PingsLate: Lasting {
        means: "A planned stage changes the token timeout, but no later stage checks knet's ping \
            interval and timeout, which derive from it.",
        prevents: "corosync derives the ping times only at the next reload. Until then, link \
            failures are detected according to the old timeout.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    PingsTooRare: Lasting {
        means: "A link's ping interval would not be shorter than its ping timeout.",
        prevents: "A working link would go down between pings again and again, and the members \
            would lose contact each time.",
        act: "Set `pingIntervalMillis` below `pingTimeoutMillis`, usually to half of it. An unset \
            value is derived from the token timeout, so set both or neither."
    }
    NoVerifiedLink: Temporary {
        means: "A planned stage leaves two nodes without a link between them that is known to \
            work.",
        prevents: "The two nodes would lose contact, and the membership would break. Without any \
            other link, every member would be isolated.",
        act: "Repair the remaining link. pvecm-operator then checks the plan again."
    }
    ActionMisplaced: Lasting {
        means: "A planned stage gives a host an action, such as creating or joining a cluster, \
            that is not allowed for it at that point.",
        prevents: "For example, a running member that creates a cluster would leave its current \
            one.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    WrongRecipient: Lasting {
        means: "The plan would encrypt the authkey or the QDevice key with a public key that is \
            not the receiving host's, or send it to a host that is neither a member nor joining.",
        prevents: "Another machine could read the key. It could then impersonate a member on the \
            cluster network, or the cluster at QNetd.",
        act: "pvecm-operator makes a new plan for the key that the host publishes now. If the host \
            was not reinstalled, find out who changed its key, and pause the cluster until you \
            know."
    }
    ExchangeHalf: Lasting {
        means: "A planned authkey rotation leaves out a member, or includes one that would not \
            have received the new key.",
        prevents: "With the new key on two of three hosts, a reload evicts the third or separates \
            the other two. Quorum is then lost for several seconds.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    ExchangeUnwanted: Lasting {
        means: "The plan rotates the authkey, although the rotation that the spec requests is \
            already done.",
        prevents: "Every plan would rotate the key again. During each rotation, a manual reload \
            could split the cluster.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    HaActive: Temporary {
        means: "The change stops corosync on one or all members, or may briefly cut one off, while \
            a member's HA watchdog is open.",
        prevents: "After about a minute without quorum, every host with an open watchdog is reset \
            together with its guests.",
        act: "Set `rollout.highAvailability: Disarm`. The change then disarms high availability \
            first and re-arms it at the end. On Proxmox VE 8, run `systemctl stop pve-ha-lrm` on \
            all nodes and then `systemctl stop pve-ha-crm` on all nodes. The guests keep running, \
            and the change continues about a minute later. Start both services again afterwards."
    }
    TokenOutlastsWatchdog: Lasting {
        means: "High availability is in use, and the change raises the token timeout plus \
            `consensus` above 50 s. The token timeout also grows with each node that joins.",
        prevents: "After one node fails, /etc/pve stalls for that time. The watchdog would then \
            reset every other node that runs HA guests.",
        act: "Lower `totem.tokenMillis`, `totem.tokenCoefficientMillis` or \
            `totem.consensusMillis`. Without `consensusMillis`, the sum is 2.2 times the token \
            timeout."
    }
    RollbackOutlastsWatchdog: Lasting {
        means: "High availability is active, and a reload would be rolled back only after more \
            than 40 s.",
        prevents: "If the reload cuts hosts off, their watchdogs would reset them before the \
            rollback restores quorum.",
        act: "Set `rollout.confirmTimeoutSeconds` to 40 or less."
    }
    DisarmNotNeeded: Lasting {
        means: "The plan disarms high availability, but it is no longer active. It was disarmed \
            manually, or its guests were removed after planning.",
        prevents: "The change would re-arm high availability at the end. If it was disarmed for \
            maintenance, hosts could be reset during that work.",
        act: "No action is needed. pvecm-operator makes a new plan that leaves high availability \
            unchanged."
    }
    DisarmHalf: Lasting {
        means: "A planned stage disarms or arms high availability on only some of the members.",
        prevents: "A member that was left out would not re-arm high availability if the others \
            failed.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    StaysDisarmed: Lasting {
        means: "A plan disarms high availability but does not re-arm it.",
        prevents: "The guests of the next failed host would not be restarted elsewhere.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    Unproven: Lasting {
        means: "A planned stage changes something, but has no check (probe) that the change took \
            effect on the hosts.",
        prevents: "The stage would count as successful while a member still uses the old value.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    DropsMember: Lasting {
        means: "A plan removes a node from the nodelist, although the node is still in the spec or \
            was never in it.",
        prevents: "A working node would be cut off from its cluster, together with its guests.",
        act: "If the node was just added to the spec again, or is no longer declared dead, wait \
            for the new plan. Otherwise report a bug."
    }
    SeveralMove: Lasting {
        means: "The plan removes more than one node, or removes one and adds another. This also \
            applies if a second leaving member has already stopped.",
        prevents: "Two votes would be missing instead of one. The rest would lose quorum, and the \
            rollback configuration could not be written to the read-only /etc/pve.",
        act: "Wait for the new plan, which removes a stopped member first. If the refusal \
            persists, report a bug."
    }
    LeavesReferenced: Lasting {
        means: "The plan removes a host that still has guests, or that jobs, rules or storages \
            still refer to.",
        prevents: "These guests could no longer be started, backed up or migrated, even on the \
            host itself. A replication job to that host could never be removed.",
        act: "Migrate or remove the guests, and remove all references to the host. pvecm-operator \
            then makes a new plan."
    }
    RescueNotNeeded: Lasting {
        means: "The plan adds a rescue link, but the members have a link that works.",
        prevents: "The hosts would change corosync.conf without agreeing on the result.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    RescueChangesMore: Lasting {
        means: "The plan adds a rescue link, and also changes or removes other settings.",
        prevents: "The hosts load the file at different times, and would run with different \
            nodes, votes or ciphers.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    RecoveryNotNeeded: Lasting {
        means: "The plan recovers lost quorum, but the remaining members are quorate or have \
            enough votes to be.",
        prevents: "After a needless recovery, two partitions can both have a majority, and each \
            starts the other's guests.",
        act: "No action is needed. pvecm-operator makes a new plan, which removes dead nodes one \
            at a time."
    }
    WitnessMayVote: Lasting {
        means: "The plan recovers lost quorum, but the witness (the host that runs corosync-qnetd) \
            may still vote. Either it is reachable and its vote would restore quorum, or it is \
            unreachable and was not declared off.",
        prevents: "A witness that the remaining members cannot reach may be voting for the other \
            nodes. These would then be a second quorate cluster with the same guests.",
        act: "Restore the witness, and make sure that corosync-qdevice on the remaining members \
            reaches it. If the witness is off, declare that with `kubectl pvecm host away NAME --because REASON`."
    }
    RecoveryNotWhole: Lasting {
        means: "The plan recovers lost quorum, but takes votes from a node that was not declared \
            dead, or leaves a dead node in the nodelist.",
        prevents: "A partition that is still running would be left out, and both sides would act \
            as the cluster. With a dead node still listed, the next reload would lose quorum \
            again.",
        act: "This is a bug in pvecm-operator. Report it with the output of `kubectl pvecm plan \
            CLUSTER -o yaml`."
    }
    AwayIsNeeded: Lasting {
        means: "The plan changes members, votes, encryption or keys, or stops a daemon, while a \
            member is declared away (temporarily off).",
        prevents: "One vote is already missing. After another vote change or stop, one more \
            failure would cost quorum. With an old key or transport, the away member would find no \
            peers when it returns.",
        act: "pvecm-operator waits until the machine returns. If it never will, declare it dead with \
            `kubectl pvecm host dead NAME --because REASON`."
    }
    NotBuried: Lasting {
        means: "A plan removes a node, but not every member would keep a record of the removal \
            (tombstone) with the node's name, node ID and machine ID.",
        prevents: "A removed machine that boots with its old files would be treated as new. If one \
            member also has an old file, all members lose quorum.",
        act: "If the refusal persists, report a bug. Otherwise the plan was only outdated."
    }
    NodeIdBuried: Lasting {
        means: "A node would get the ID of a removed node.",
        prevents: "The old machine still has that ID on disk. If it boots, two nodes have the same \
            ID, and one of them is evicted.",
        act: "Omit `nodeId` from the spec, or choose an ID that was never used."
    }
    TombstonesNotHandedOn: Lasting {
        means: "A joining host would not receive exactly the records of removed nodes (tombstones) \
            that the members have.",
        prevents: "These records would be lost once the older members have left. A removed machine \
            would then be treated as new, and its node ID would be reused.",
        act: "If the refusal persists, report a bug. Otherwise the plan was only outdated."
    }
    CleansTooMuch: Lasting {
        means: "A plan removes a node from storages or rules, but the node is not leaving, the \
            spec does not allow it, or no other node would be left in the entry.",
        prevents: "A member would lose its storages and guest placement rules. A node list that \
            becomes empty means all nodes.",
        act: "If the refusal persists, report a bug. Otherwise the files were edited after \
            planning."
    }
    SweepsMember: Lasting {
        means: "A plan archives a node's directory in /etc/pve and its SSH keys, but the node is \
            still in the nodelist or there is no record of its removal (tombstone).",
        prevents: "A member without its directory in /etc/pve loses its certificates and its \
            guests.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    RestartMissing: Lasting {
        means: "A planned stage changes a setting that corosync reads only at start, but a member \
            is not restarted afterwards.",
        prevents: "The member would use the old value while its file and cmap show the new one. \
            Its next boot would switch the setting on that host alone.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    StopMissing: Lasting {
        means: "A planned stage changes a setting that requires stopping corosync on all members, \
            but only reloads corosync.",
        prevents: "A reload keeps the old value. The first host to reboot would start with the new \
            one and might be isolated.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    OutageNotNeeded: Lasting {
        means: "A planned stage stops corosync on all members for a change that does not require \
            it.",
        prevents: "/etc/pve would be read-only for all guests, and high availability would have no \
            quorum, for no reason.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    TransportUnwanted: Lasting {
        means: "A planned stage changes to a transport that the spec does not request.",
        prevents: "All members would be stopped for an unwanted change. udp and udpu also have no \
            encryption and only one link.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    RiskHidden: Lasting {
        means: "A planned stage stops corosync, or changes the encryption or the authkey, but \
            declares a lower risk level than that has.",
        prevents: "The change would start automatically although the rollout policy requires \
            approval.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    DatacenterHalf: Lasting {
        means: "A planned stage that edits datacenter.cfg gives the members different edits or \
            other actions too, or the plan has two such stages.",
        prevents: "A host that derives a different file would confirm the wrong content, or cause \
            a rollback on all hosts.",
        act: "This is a bug in pvecm-operator. Please report it."
    }
    DatacenterReplaced: Lasting {
        means: "A member's datacenter.cfg is not the file that the plan starts from, or the member \
            has not reported it.",
        prevents: "A recent edit, for example from the web interface, would be silently \
            overwritten.",
        act: "No action is needed. pvecm-operator makes a plan for the current file."
    }
    DatacenterUnwanted: Lasting {
        means: "A planned stage changes a line of datacenter.cfg that the spec does not manage, or \
            sets it to a value that differs from the spec.",
        prevents: "Guest memory, which contains passwords and keys, would be sent unencrypted or \
            over an unintended network.",
        act: "This is a bug in pvecm-operator. Report it with the condition's message."
    }
    TransferAddress: Lasting {
        means: "A member does not have exactly one address in the migration or replication \
            network, or shares that address with another member.",
        prevents: "Proxmox VE needs exactly one address per node in that network. No guest could \
            be migrated to or from the node, even to evacuate a failing host.",
        act: "Give every node exactly one address in that network, or choose another network in \
            the spec. pvecm-operator then makes a new plan."
    }
    DeviceCasts: Lasting {
        means: "A planned stage adds, changes or removes the QDevice while corosync-qdevice runs \
            on a member.",
        prevents: "While the new file propagates, only some members count the QDevice's votes. If \
            the network splits then, both partitions can be quorate, and each starts the other's \
            guests.",
        act: "If corosync-qdevice was just started manually, wait for a new plan that stops it \
            first. Otherwise report a bug."
    }
    DeviceWrong: Lasting {
        means: "A planned stage configures a QDevice that does not work with these nodes: ffsplit \
            without `votes: 1` or with an odd number of nodes, or nodes that do not have exactly \
            one vote each.",
        prevents: "corosync accepts this without an error. If corosync-qdevice then fails to \
            start, its votes are always missing, and a two-node cluster loses quorum at the first \
            failure.",
        act: "This is a bug in pvecm-operator. Report it with the condition's message."
    }
    DeviceUnwanted: Lasting {
        means: "A planned stage configures a QDevice with an address or an algorithm that does not \
            match the spec.",
        prevents: "An unknown machine would decide which partition survives a split.",
        act: "If the witness's address has just changed, wait for the new plan. Otherwise report a \
            bug."
    }
    CertificateForeign: Lasting {
        means: "A planned stage gives a host the wrong QDevice certificate, or starts \
            corosync-qdevice without one. The certificate must come from the QNetd server in the \
            spec, name this cluster, and be either requested by the host or stored in the Secret.",
        prevents: "QNetd would reject the host, so the QDevice's vote would be missing at the next \
            failure. With another cluster's certificate, the host could impersonate that \
            cluster.",
        act: "If the witness or the Secret was just recreated, wait for the new plan. Otherwise \
            report a bug."
    }
}
