//! The page of each guard. A refusal is mostly a defect of the planner: the guards do not trust it.

use super::refusal::Refusal;
use crate::explain::pages;

pages! { Refusal:
    EmptyPlan {
        means: "The plan has no stage.",
        prevents: "It would count as done at once, and what the spec wants would never happen.",
        act: "Report it: this is a defect of the operator."
    }
    WrongGeneration {
        means: "The plan was made for another state of the spec.",
        prevents: "What nobody wants any more would be carried out.",
        act: "Nothing: a plan for the present spec follows."
    }
    ParentUnknown {
        means: "No host has the corosync.conf that the plan starts from.",
        prevents: "An edit that somebody made meanwhile would be overwritten unseen.",
        act: "Nothing: a plan for the file in force follows."
    }
    TextNotUnderstood {
        means: "A stage's corosync.conf is not understood by all its readers.",
        prevents: "One bad config_version ends corosync on every member at once; a line read in two ways splits the cluster.",
        act: "Report it with the sentence: this is a defect of the operator."
    }
    ConfigInvalid {
        means: "A planned corosync.conf has a lint error that the current file does not have, such as an IPv6 address with `ip_version: ipv4`.",
        prevents: "pmxcfs copies the file to every node even if corosync refuses it. corosync then fails to start on any node that reboots.",
        act: "Correct the value in the spec that the message names. To move a cluster to another address family, first set `totem.ipVersion` to a value that allows both, then move the links."
    }
    WrongDigest {
        means: "A stage's digest is not that of its text.",
        prevents: "The hosts would take another text for the one that was proved.",
        act: "Report it: this is a defect of the operator."
    }
    WrongVersion {
        means: "A stage's text says another config_version than the one it is known under.",
        prevents: "pmxcfs puts the file with the higher number on every disk, and that could be the wrong one.",
        act: "Report it: this is a defect of the operator."
    }
    OtherCluster {
        means: "The corosync.conf of a stage has another cluster's name.",
        prevents: "corosync takes a new cluster name only when it restarts, and it lets nodes with different cluster names join each other. After the next restart, two clusters could run into each other.",
        act: "Report it: this is a defect of the operator."
    }
    VersionNotAbove {
        means: "The config_version of a stage was already used or reserved.",
        prevents: "If a number is used twice or goes down, members can end up with different files, and each takes its own for the right one.",
        act: "Nothing if it goes away. Otherwise report it: this is a defect of the operator."
    }
    OtherText {
        means: "A stage that writes nothing carries another text than the one in force.",
        prevents: "A joining host would start with a file that no member has, and find nobody.",
        act: "Report it: this is a defect of the operator."
    }
    NoWayBack {
        means: "A stage has no text to undo it with.",
        prevents: "A new link that does not work would stay, and the members cut off by it stay off.",
        act: "Report it: this is a defect of the operator."
    }
    WrongWayBack {
        means: "The text that undoes a stage is not the old one under a new number.",
        prevents: "Undoing would be a second, unproved change in the worst moment.",
        act: "Report it: this is a defect of the operator."
    }
    ViewNotSound {
        means: "A host is not in the state that the plan starts from.",
        prevents: "The next change would cut off a member that is silent, without quorum, or on another corosync.conf.",
        act: "Fix what the condition's message says about that host. The operator then checks the plan again by itself."
    }
    WrongName {
        means: "A stage names a node that no host of the spec is named as.",
        prevents: "Proxmox VE finds its entry by the host name: pmxcfs would not start on that host.",
        act: "Report it: this is a defect of the operator."
    }
    WrongGroup {
        means: "The hosts that confirm a stage are not the members of the text in force.",
        prevents: "A member that nobody asks could be cut off while the change counts as confirmed.",
        act: "Report it: this is a defect of the operator."
    }
    MembersMove {
        means: "A stage takes a running node off the nodelist, or lists nodes that do not run and are not started in time.",
        prevents: "corosync expects the votes of all listed nodes. With two of them not running, all members can lose quorum.",
        act: "Report it: this is a defect of the operator."
    }
    AddressNotOnHost {
        means: "A stage gives a node an address that its host does not have.",
        prevents: "corosync logs no error for it: the node runs on alone, outside of the cluster.",
        act: "Put the address back on the host, or change the spec."
    }
    AddressTwice {
        means: "A stage gives two nodes one address.",
        prevents: "corosync accepts it and silently loses one of the two.",
        act: "Take the address from one of the hosts, or change the spec."
    }
    ArithmeticUnknown {
        means: "The change moves votes or members, or stops corosync on a host, while the `quorum` section of corosync.conf has more options than `provider`.",
        prevents: "`two_node`, a `device` or `expected_votes` change how many votes are a majority. The operator's calculation would be wrong, and the cluster could lose quorum.",
        act: "Remove the option by hand if you do not need it, or leave members and votes as they are."
    }
    NotQuorate {
        means: "At some point of the plan, the running members would not hold a majority of the votes.",
        prevents: "Every member would lose quorum. /etc/pve would be read-only, so nobody could write the file that undoes the change.",
        act: "Start the members that are missing, or change the votes first."
    }
    VotesMoveTooFar {
        means: "A stage moves more than one vote.",
        prevents: "While some members have the old list and some the new one, two parts could both hold a majority.",
        act: "Report it: this is a defect of the operator."
    }
    AddressMoves {
        means: "A stage edits an address of a link that stays.",
        prevents: "corosync refuses that in a reload; members that restart would find no one under the new address.",
        act: "Report it: this is a defect of the operator."
    }
    PortMoves {
        means: "A stage edits the port of a link that stays.",
        prevents: "corosync shows the new port and keeps the old socket; a member that restarts later listens where nobody sends and is alone.",
        act: "Report it: this is a defect of the operator."
    }
    SharedSocket {
        means: "A stage gives a node two links on one address and port.",
        prevents: "corosync takes both for one socket without a word: what looks like two links fails as one.",
        act: "Give the links different ports or networks in the spec; else report it."
    }
    CryptoMoves {
        means: "A stage changes how traffic is encrypted, and the spec does not ask for it.",
        prevents: "Dropped crypto keys take effect at once: the cluster would talk in the clear while everybody believes that it is encrypted.",
        act: "Report it: this is a defect of the operator."
    }
    TokenShrinks {
        means: "A stage shortens the token timeout in force, and the spec does not ask for it.",
        prevents: "corosync counts nodes by their address on link 0: without it the timeout becomes shorter unseen, and a short stall loses members.",
        act: "Report it: this is a defect of the operator."
    }
    PingsLate {
        means: "A stage changes the token timeout, and no later one proves the ping times.",
        prevents: "corosync derives ping times only at the next reload: links would be declared up or down by the old timeout.",
        act: "Report it: this is a defect of the operator."
    }
    PingsTooRare {
        means: "The time between two pings on a link would not be shorter than the time within which an answer must come.",
        prevents: "A link that works would go down between two pings and come back, again and again, and the members would lose each other each time.",
        act: "Set `pingIntervalMillis` below `pingTimeoutMillis`, as a rule to half of it. A value that the spec leaves out follows from the token timeout, so set both or none."
    }
    NoVerifiedLink {
        means: "A stage leaves two nodes without a link between them that is known to work.",
        prevents: "The two nodes would lose each other, and the membership would break. Without any other link, every member would be alone.",
        act: "Repair the link that stays. The operator then checks the plan again by itself."
    }
    ActionMisplaced {
        means: "A host is given an action that has no place in its stage.",
        prevents: "A running member told to form a cluster would leave its own.",
        act: "Report it: this is a defect of the operator."
    }
    WrongRecipient {
        means: "The authkey, or the key of the QDevice, is encrypted for another key than the receiving host's own, or for a host that is no member and does not join.",
        prevents: "Somebody else could read the key. They could then speak in the cluster network as a member, or speak to QNetd in the cluster's name.",
        act: "If the host was installed anew, enrol it again. Otherwise find out who changed its key."
    }
    AuthkeysDiffer {
        means: "A member has another authkey than the others, or has not reported its key although the change needs it.",
        prevents: "corosync reads the key again at every reload, whatever the reload is for. A member with another key is thrown out, and the rest may lose quorum.",
        act: "`status.authkey` of the PveHosts shows the fingerprints. Copy /etc/corosync/authkey from a member with the key that most members have to those with another key, mode 0400. Do not reload corosync before that."
    }
    ExchangeHalf {
        means: "An exchange of the authkey leaves a member out, or a member that was not given the new key.",
        prevents: "The new key on two of three hosts and one reload: the third is thrown out, or the two part, and quorum is gone for seconds.",
        act: "Report it: this is a defect of the operator."
    }
    ExchangeUnwanted {
        means: "The authkey would be exchanged although the key in force is of the generation that the spec wants.",
        prevents: "The key would be exchanged again with every plan, each time with a moment in which a reload by somebody else parts the hosts.",
        act: "Report it: this is a defect of the operator."
    }
    HaActive {
        means: "The change stops corosync on one or all members, or may cut one off for a while, while high availability runs its watchdog on a member.",
        prevents: "After about a minute without quorum, the watchdog resets every host that it runs on, together with all guests there.",
        act: "Set `rollout.highAvailability: Disarm`: the change then disarms high availability first, and arms it again at the end. On Proxmox VE 8, run `systemctl stop pve-ha-lrm` on all nodes and then `systemctl stop pve-ha-crm` on all nodes. The guests keep running, and the change continues about a minute later. Start both again afterwards."
    }
    HaCannotDisarm {
        means: "The plan disarms high availability, but that cannot finish now: an LRM or the CRM master does not run, or an HA resource is migrating or waits for recovery.",
        prevents: "Disarming freezes all HA guests first. If it does not finish, no guest is recovered for two minutes and the change is rolled back.",
        act: "Start the daemon that the message names, or wait for the resource. The change then begins by itself."
    }
    TokenOutlastsWatchdog {
        means: "High availability is in use, and the change raises the token timeout plus `consensus` above 50 s. The token timeout also grows with each node that joins.",
        prevents: "After one node fails, /etc/pve stalls for that time. The watchdog would then reset every other node that runs HA guests.",
        act: "Lower `totem.tokenMillis`, `totem.tokenCoefficientMillis` or `totem.consensusMillis`. Without `consensusMillis`, the sum is 2.2 times the token timeout."
    }
    RollbackOutlastsWatchdog {
        means: "High availability is active, and a reload would be rolled back only after more than 40 s.",
        prevents: "If the reload cuts hosts off, their watchdogs would reset them before the rollback restores quorum.",
        act: "Set `rollout.confirmTimeoutSeconds` to 40 or less."
    }
    DisarmNotNeeded {
        means: "The plan disarms high availability, but that is not active any more: somebody disarmed it by hand, or its guests are gone since the plan was made.",
        prevents: "At its end, the change would arm high availability again. If somebody had disarmed it for maintenance, hosts could be reset while people work on them.",
        act: "Nothing: the operator makes a new plan that leaves high availability alone."
    }
    DisarmHalf {
        means: "A stage has some members disarm or arm high availability, and not every one.",
        prevents: "A member that does not know would not arm it again when the others are gone.",
        act: "Report it: this is a defect of the operator."
    }
    StaysDisarmed {
        means: "A plan disarms high availability and does not arm it again.",
        prevents: "The next host that fails takes its guests along, and nobody starts them elsewhere.",
        act: "Report it: this is a defect of the operator."
    }
    Unproven {
        means: "A stage changes something that no probe looks at.",
        prevents: "It would count as confirmed while a member runs on the old value.",
        act: "Report it: this is a defect of the operator."
    }
    DropsMember {
        means: "A plan takes a node off the list that the spec names, or that it never named.",
        prevents: "A node that works would be cut off from its own cluster, with the guests on it.",
        act: "Nothing if the spec was changed meanwhile: a plan for it follows. Else report it."
    }
    SeveralMove {
        means: "The plan removes more than one node, or removes one and adds another. Or a second member that is to leave has already stopped.",
        prevents: "Two votes would be missing where one was expected. The rest would lose quorum, and /etc/pve would be read-only, so that nobody could write the file that undoes the change.",
        act: "Start corosync on all but one of the members that are to leave: they leave one at a time. If that does not help, report it."
    }
    LeavesReferenced {
        means: "The plan removes a host that still has guests, or that jobs, rules or storages of the cluster still name.",
        prevents: "Nobody could start, back up or migrate these guests any more, not even the machine itself. A replication job to that host could never be removed.",
        act: "Migrate or remove the guests, and take the host out of everything that names it. After that, the operator makes a new plan."
    }
    DeadIsSeen {
        means: "The plan removes a node that was declared dead, but somebody still hears it: the operator, a member, or the witness.",
        prevents: "The machine may still run its guests. If the others remove it, the same guests can be started elsewhere as well, and two copies write to one disk.",
        act: "Power the machine off, or withdraw the declaration: `kubectl pvecm host back NAME`. After that, the operator makes a new plan."
    }
    RecoveryNotNeeded {
        means: "The plan takes votes from nodes that were declared dead, but the remaining members are quorate, or have enough votes to be.",
        prevents: "If votes are taken without need, two parts of one cluster can both hold a majority, and each starts the guests of the other.",
        act: "Nothing: the operator makes a new plan. Dead nodes of a quorate cluster are removed one at a time."
    }
    WitnessMayVote {
        means: "The plan takes votes from nodes that were declared dead, but the witness of the QDevice may still vote. Either it answers and its vote would be enough for the remaining members, or it is not heard and nobody has said that it is off.",
        prevents: "A witness that only the remaining members cannot reach may vote for the other nodes. These would then be a quorate cluster at this moment, with the same guests.",
        act: "Bring the witness back, and make sure that corosync-qdevice on the remaining members reaches it. If the witness is off, say so: `kubectl pvecm host away NAME`."
    }
    RecoveryNotWhole {
        means: "The plan recovers lost quorum, but takes votes from a node that nobody declared dead, or leaves a dead node on the nodelist.",
        prevents: "A part of the cluster that still runs elsewhere would be left out, and both parts would go on as the cluster. Or the next reload would take quorum away again.",
        act: "Report it, with the output of `kubectl pvecm plan CLUSTER -o yaml`: this is a defect of the operator."
    }
    StorageShared {
        means: "A host that is to go on alone uses a storage that the cluster reaches as well, and `spec.sharedStorages` of its PveHost does not name it. The storage was added after the plan was made.",
        prevents: "Proxmox VE's locks end at the cluster. Two clusters on one storage can start the same disk twice and give two guests the same ID.",
        act: "Take the node out of `nodes` of that storage. If both sides may use the storage, name it in `spec.sharedStorages` of the PveHost."
    }
    AwayIsNeeded {
        means: "The plan changes members, votes, encryption or keys, or stops a daemon, while a member is declared away.",
        prevents: "One vote is missing already. If another vote moved or another member stopped, one more failure would take quorum from the rest. And without the new key or transport, the member that is away would find nobody when it comes back.",
        act: "Nothing: the operator waits until the machine is back. If it never comes back, declare it dead: `kubectl pvecm host dead NAME`."
    }
    NotBuried {
        means: "A plan takes a node off the list, and some member does not remember its name, number and machine.",
        prevents: "A removed machine that is switched on again with its old files is taken for a new one; with one member on an old file too, all lose quorum.",
        act: "Nothing if it passes: the plan was made from another state. Else report it."
    }
    NodeIdBuried {
        means: "A node would get the number of one that has left.",
        prevents: "The old machine still has that number on its disk: when it is switched on, two nodes call themselves the same, and one of them is thrown out.",
        act: "Leave `nodeId` out of the spec, or take a number that was never used."
    }
    TombstonesNotHandedOn {
        means: "A host joins without being told of exactly those who have left the cluster.",
        prevents: "When the members that saw them go have left as well, nobody remembers: a removed machine is taken for a new one, and its number is given away.",
        act: "Nothing if it passes: the plan was made from another state. Else report it."
    }
    CleansTooMuch {
        means: "A plan takes a node out of storages or rules that does not stop in it, or without the spec's word, or where nothing else would be left.",
        prevents: "A member loses its storages and the place of its guests; a list that becomes empty means every node.",
        act: "Nothing if it passes: the files were edited meanwhile. Else report it."
    }
    SweepsMember {
        means: "A plan puts away the folder and the keys of a node that is listed, or that nobody remembers as one that has left.",
        prevents: "A member without its folder in /etc/pve has no certificates and no guests any more.",
        act: "Report it: this is a defect of the operator."
    }
    RestartMissing {
        means: "A stage changes a key that corosync takes only when it starts, and a member is not restarted after it.",
        prevents: "The member runs on the old value while its file and its cmap show the new one; its next boot changes the traffic by itself, on that host alone.",
        act: "Report it: this is a defect of the operator."
    }
    StopMissing {
        means: "A stage changes a key for which every member has to stop corosync, and they do not stop.",
        prevents: "A reload keeps the old value; the first host that boots later starts with the new one and may be alone.",
        act: "Report it: this is a defect of the operator."
    }
    OutageNotNeeded {
        means: "A stage stops corosync on every member for something that is changed without that.",
        prevents: "Every guest's storage and network would do without a writable /etc/pve, and high availability without quorum, for nothing.",
        act: "Report it: this is a defect of the operator."
    }
    OldTransport {
        means: "A plan changes more than the transport of a cluster that runs on udp or udpu.",
        prevents: "With a second link or a cipher in the file no corosync starts there; what a reload does to it was never proven.",
        act: "Nothing if it passes: the plan was made from another state. Else report it."
    }
    TransportUnwanted {
        means: "A stage moves the cluster to a transport that the spec does not name.",
        prevents: "On udp and udpu nothing is encrypted and one link carries all; every member is stopped for a move that nobody asked for.",
        act: "Report it: this is a defect of the operator."
    }
    RiskHidden {
        means: "A stage stops corosync, or changes the encryption or its key, and calls itself less risky than that.",
        prevents: "It would begin by itself where the rollout says that a person is asked before anything stops.",
        act: "Report it: this is a defect of the operator."
    }
    DatacenterHalf {
        means: "A stage that changes datacenter.cfg is not the same for every member, does more than that, or comes twice in one plan.",
        prevents: "A host that derives another file than the others confirms what is not there, or has the change undone for all.",
        act: "Report it: this is a defect of the operator."
    }
    DatacenterReplaced {
        means: "A member has another datacenter.cfg than the one that the plan starts from, or has not told of it.",
        prevents: "What a person just changed there, in the web interface say, would be written over unseen.",
        act: "Nothing: a plan for the file in force follows."
    }
    DatacenterUnwanted {
        means: "A stage sets or takes out a line of datacenter.cfg that the spec does not speak of, or to another value.",
        prevents: "The memory of guests, with passwords and keys in it, would travel over a network that nobody chose, or in the clear.",
        act: "Report it with the sentence: this is a defect of the operator."
    }
    TransferAddress {
        means: "In the network for migration or replication, a member does not have exactly one address, or has the same address as another member.",
        prevents: "Proxmox VE asks each node for its one address in that network. No guest could be migrated to or from that node, not even to empty a host that fails.",
        act: "Give every node exactly one address in that network, or name another network in the spec. After that, the operator makes a new plan."
    }
    DeviceCasts {
        means: "A stage adds, changes or removes the QDevice while corosync-qdevice runs on a member.",
        prevents: "While the new file spreads, one part of the cluster counts the device's votes and the other does not. If the network breaks at that moment, both parts can be quorate, and each starts the guests of the other.",
        act: "Nothing if somebody just started corosync-qdevice by hand: the operator makes a new plan that stops it first. Otherwise report it: this is a defect of the operator."
    }
    DeviceWrong {
        means: "A stage writes a QDevice that does not work with these nodes: ffsplit without `votes: 1` or for an odd number of nodes, or nodes that do not have exactly one vote each.",
        prevents: "corosync accepts this without an error. If corosync-qdevice then does not start, its votes are expected and never come: a cluster of two nodes loses quorum with the first failure.",
        act: "Report it together with the condition's message: this is a defect of the operator."
    }
    DeviceUnwanted {
        means: "A stage writes a QDevice at an address that the witness of the spec does not have, or with another algorithm.",
        prevents: "Somebody else's machine would decide which half survives a split.",
        act: "Nothing if the witness just got another address: a plan for that follows. Else report it: this is a defect of the operator."
    }
    CertificateForeign {
        means: "A stage gives a host the wrong certificate for the QDevice: one of another witness or for another cluster, or one that the host did not request or that is not in the Secret. Or it starts corosync-qdevice without a certificate.",
        prevents: "QNetd would reject the host, and the device's vote would be missing at the next failure. Or the host could speak there for another cluster.",
        act: "Nothing if the witness or the Secret was just created anew: the operator makes a new plan. Otherwise report it: this is a defect of the operator."
    }
}
