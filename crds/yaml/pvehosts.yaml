apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: pvehosts.pvecm.io
spec:
  group: pvecm.io
  names:
    categories:
    - pve
    kind: PveHost
    plural: pvehosts
    shortNames:
    - pveh
    singular: pvehost
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Connected")].status
      name: Connected
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.cluster.name
      name: Cluster
      type: string
    - jsonPath: .status.conditions[?(@.type=="Quorate")].status
      name: Quorate
      type: string
    - jsonPath: .status.conditions[?(@.type=="Applied")].status
      name: Applied
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.agentVersion
      name: Agent
      priority: 1
      type: string
    - jsonPath: .status.running.configVersion
      name: Config
      priority: 1
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: 'One machine: a member of a Proxmox VE cluster or a witness.'
        properties:
          spec:
            description: What you decide about one machine.
            properties:
              absence:
                description: |-
                  Your declaration that this machine is powered off and stays so. `kubectl pvecm host away` and
                  `kubectl pvecm host dead` set it, and `kubectl pvecm host back` withdraws it.
                nullable: true
                properties:
                  because:
                    description: 'How the person knows, in words: "PDU port 7 off".'
                    maxLength: 1024
                    minLength: 1
                    type: string
                  kind:
                    description: |-
                      `Away`: the machine comes back and stays a member. `Dead`: it never comes back as what it was, and is removed
                      from the cluster.
                    enum:
                    - Away
                    - Dead
                    type: string
                  until:
                    description: |-
                      When the declaration expires. Left out: it holds until it is withdrawn. A machine that was removed because of it
                      stays removed, and is still held at boot: its corosync does not start.
                    format: date-time
                    nullable: true
                    type: string
                required:
                - because
                - kind
                type: object
              afterRemoval:
                default: PutAway
                description: |-
                  What the machine does once it is removed from its cluster. `PutAway`: it moves the cluster's files aside and is
                  an empty host. `LiveAlone`: it keeps its own configuration and its guests, and goes on without the cluster. Set
                  it before you take the node out of the `PveCluster`.
                enum:
                - PutAway
                - LiveAlone
                type: string
              measure:
                default: 0
                description: |-
                  Raise it by one, and the agent measures the network to the other members once; `status.measured` has the result.
                  `kubectl pvecm status CLUSTER --links --measure` does this on all members.
                format: int64
                maximum: 9007199254740991.0
                minimum: 0.0
                type: integer
                x-kubernetes-validations:
                - message: '`measure` must never go down'
                  rule: self >= oldSelf
              paused:
                default: false
                description: |-
                  If true, the agent starts no work on this host, and a change that needs the host waits. A stage that has begun is
                  still finished or rolled back. The pause lasts across restarts, except that an agent that cannot read this object
                  for 30 seconds after its start may bring corosync back.
                type: boolean
              role:
                default: Member
                description: |-
                  `Member`: the machine is, or is to be, a node of a cluster. `Witness`: it votes from outside, through a QDevice,
                  and never becomes a member.
                enum:
                - Member
                - Witness
                type: string
              sharedStorages:
                description: |-
                  Storages that this machine and the other nodes may all go on using after it was separated from them, by
                  `afterRemoval: LiveAlone` or because the cluster is dissolved. Proxmox VE's locks do not reach from one side to
                  the other: make sure that the two sides never use the same disk there.
                items:
                  maxLength: 128
                  minLength: 1
                  type: string
                maxItems: 64
                type: array
                x-kubernetes-list-type: set
            type: object
          status:
            default:
              observedGeneration: 0
            description: |-
              What is so on this machine. `cluster`, `clusters` and the condition `Connected` are the operator's,
              all else is the agent's.
            nullable: true
            properties:
              addresses:
                description: Addresses on the machine's network cards.
                items:
                  description: An address on a network card.
                  properties:
                    cidr:
                      description: The address with its prefix length.
                      maxLength: 43
                      minLength: 1
                      type: string
                    interface:
                      description: The network card.
                      maxLength: 15
                      minLength: 1
                      type: string
                  required:
                  - cidr
                  - interface
                  type: object
                maxItems: 256
                type: array
              agentVersion:
                description: Version of the agent.
                maxLength: 64
                nullable: true
                type: string
              applied:
                description: The last stage that this host worked on.
                nullable: true
                properties:
                  change:
                    description: Number of the change.
                    format: int64
                    maximum: 9007199254740991.0
                    minimum: 1.0
                    type: integer
                  changeDigest:
                    description: 'Digest of the change''s plan: under one number there is only one plan.'
                    maxLength: 64
                    minLength: 64
                    type: string
                  message:
                    description: One sentence for people; empty when there is nothing to say.
                    maxLength: 1024
                    type: string
                  result:
                    description: |-
                      How far the host got with the stage: `Prepared`, `Acting`, `Confirmed`, `RolledBack`, `Refused` or `Failed`, as
                      in the status of the `PveChange`.
                    enum:
                    - Prepared
                    - Acting
                    - Confirmed
                    - RolledBack
                    - Refused
                    - Failed
                    type: string
                  stage:
                    description: The stage, counted from 1.
                    format: int32
                    maximum: 64.0
                    minimum: 1.0
                    type: integer
                required:
                - change
                - changeDigest
                - result
                - stage
                type: object
                x-kubernetes-map-type: atomic
              authkey:
                description: /etc/corosync/authkey; absent when there is none.
                nullable: true
                properties:
                  fingerprint:
                    description: 'What tells it from others: 64 bits of a hash, 16 lower-case hexadecimal digits.'
                    maxLength: 16
                    minLength: 16
                    type: string
                  generation:
                    description: 'The generation that this host was given last; 0: none by a change.'
                    format: int32
                    maximum: 2147483647.0
                    minimum: 0.0
                    type: integer
                required:
                - fingerprint
                - generation
                type: object
                x-kubernetes-map-type: atomic
              bootId:
                description: 'The kernel''s boot id: another one means that the machine was started again.'
                maxLength: 64
                nullable: true
                type: string
              cluster:
                description: |-
                  The `PveCluster` whose changes this host carries out. Written by the operator. The first `PveCluster` that
                  claims a host keeps it until it lets the host go.
                nullable: true
                properties:
                  configDigest:
                    description: 'Digest of the corosync.conf whose text the operator has: the agent need not send that one.'
                    maxLength: 64
                    minLength: 64
                    nullable: true
                    type: string
                  limits:
                    description: What the ways of a link may be like, where the cluster's spec says another thing than the usual.
                    items:
                      description: What the ways of one link may be like.
                      properties:
                        link:
                          description: The link's number.
                          format: int32
                          maximum: 7.0
                          minimum: 0.0
                          type: integer
                        lossPercent:
                          description: Packets of a hundred that may be lost.
                          format: int32
                          maximum: 100.0
                          minimum: 0.0
                          type: integer
                        roundTripMillis:
                          description: Milliseconds that half of the round trips may take.
                          format: int32
                          maximum: 1000.0
                          minimum: 1.0
                          type: integer
                      required:
                      - link
                      - lossPercent
                      - roundTripMillis
                      type: object
                    maxItems: 8
                    type: array
                  name:
                    description: Name of the `PveCluster`.
                    maxLength: 253
                    minLength: 1
                    type: string
                  removedAsDead:
                    description: |-
                      The cluster removed this host as dead. The guests in the host's own database are outdated copies, so the
                      agent may replace that database.
                    type: boolean
                  rootKeys:
                    description: The root keys of the cluster's hosts. The agent uses them to revoke the right key when a node leaves.
                    items:
                      description: Root's public SSH key on one node.
                      properties:
                        digest:
                          description: '`rootKeyDigest` in the status of the node''s `PveHost`.'
                          maxLength: 64
                          minLength: 64
                          type: string
                        machineId:
                          description: '`machineId` in the status of the node''s `PveHost`.'
                          maxLength: 64
                          nullable: true
                          type: string
                        node:
                          description: The node's name.
                          maxLength: 64
                          type: string
                      required:
                      - digest
                      - node
                      type: object
                    maxItems: 384
                    type: array
                  uid:
                    description: '`metadata.uid` of the `PveCluster`.'
                    maxLength: 64
                    minLength: 1
                    type: string
                required:
                - name
                - uid
                type: object
                x-kubernetes-map-type: atomic
              clusters:
                description: 'On a witness: the clusters that it votes for. Written by the operator; a name is of the first that has it.'
                items:
                  description: A cluster that a witness votes for.
                  properties:
                    clusterName:
                      description: Its name in corosync.conf, by which `QNetd` tells clusters apart.
                      maxLength: 15
                      minLength: 1
                      type: string
                    name:
                      description: Name of the `PveCluster`.
                      maxLength: 253
                      minLength: 1
                      type: string
                    refused:
                      description: 'With which certificates it lets nobody in any more, in PEM: those of nodes that were taken off the list as dead.'
                      items:
                        maxLength: 8192
                        minLength: 1
                        type: string
                      maxItems: 64
                      type: array
                    requests:
                      description: What its nodes ask to be signed, in PEM.
                      items:
                        maxLength: 4096
                        minLength: 1
                        type: string
                      maxItems: 64
                      type: array
                    uid:
                      description: '`metadata.uid` of the `PveCluster`.'
                      maxLength: 64
                      minLength: 1
                      type: string
                  required:
                  - clusterName
                  - name
                  - uid
                  type: object
                  x-kubernetes-map-type: atomic
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys:
                - clusterName
                x-kubernetes-list-type: map
              conditions:
                description: '`Ready`, `Applied`, `Quorate`, `LinksHealthy`, `Drifted`, and the operator''s `Connected`.'
                items:
                  description: Condition contains details for one aspect of the current state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: lastTransitionTime is the last time the condition transitioned from one status to another. This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: message is a human readable message indicating details about the transition. This may be an empty string.
                      type: string
                    observedGeneration:
                      description: observedGeneration represents the .metadata.generation that the condition was set based upon. For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date with respect to the current state of the instance.
                      format: int64
                      type: integer
                    reason:
                      description: reason contains a programmatic identifier indicating the reason for the condition's last transition. Producers of specific condition types may define expected values and meanings for this field, and whether the values are considered a guaranteed API. The value should be a CamelCase string. This field may not be empty.
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                  x-kubernetes-map-type: atomic
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              corosyncVersion:
                description: Version of corosync.
                maxLength: 64
                nullable: true
                type: string
              datacenter:
                description: /etc/pve/datacenter.cfg; absent while /etc/pve is not mounted.
                nullable: true
                properties:
                  digest:
                    description: SHA-256 of the bytes, 64 lower-case hexadecimal digits. A file that is missing is an empty one.
                    maxLength: 64
                    minLength: 64
                    type: string
                  migration:
                    description: The line `migration`; absent when there is none.
                    nullable: true
                    properties:
                      ignored:
                        description: Why Proxmox VE takes the line for none.
                        maxLength: 512
                        nullable: true
                        type: string
                      network:
                        description: 'Over which network; absent: the cluster''s own.'
                        maxLength: 64
                        nullable: true
                        type: string
                      type:
                        description: Kind of transport for guests.
                        enum:
                        - Secure
                        - Insecure
                        - Default
                        nullable: true
                        type: string
                    type: object
                  replication:
                    description: The line `replication`; absent when there is none.
                    nullable: true
                    properties:
                      ignored:
                        description: Why Proxmox VE takes the line for none.
                        maxLength: 512
                        nullable: true
                        type: string
                      network:
                        description: 'Over which network; absent: the cluster''s own.'
                        maxLength: 64
                        nullable: true
                        type: string
                      type:
                        description: Kind of transport for guests.
                        enum:
                        - Secure
                        - Insecure
                        - Default
                        nullable: true
                        type: string
                    type: object
                required:
                - digest
                type: object
                x-kubernetes-map-type: atomic
              device:
                description: This host's part of the `QDevice`; absent when it has none.
                nullable: true
                properties:
                  alive:
                    default: false
                    description: corosync hears from the device.
                    type: boolean
                  casts:
                    default: false
                    description: corosync counts the device's votes.
                    type: boolean
                  certificate:
                    description: The certificate that the daemon starts with; absent when there is none.
                    nullable: true
                    properties:
                      authority:
                        description: SHA-256 of the certificate of the witness that issues it, 64 lower-case hexadecimal digits.
                        maxLength: 64
                        minLength: 64
                        type: string
                      generation:
                        description: 'Which of those that this host was asked to have; 0: none by a change.'
                        format: int32
                        maximum: 2147483647.0
                        minimum: 0.0
                        type: integer
                    required:
                    - authority
                    - generation
                    type: object
                  enabled:
                    default: false
                    description: corosync-qdevice is started with the machine.
                    type: boolean
                  issued:
                    description: The certificate in use, in PEM. Once this node is removed from the cluster as dead, the witness refuses it.
                    maxLength: 8192
                    minLength: 1
                    nullable: true
                    type: string
                  laid:
                    description: The next certificate. It is stored beside the one in use until the daemon starts with it.
                    nullable: true
                    properties:
                      authority:
                        description: SHA-256 of the certificate of the witness that issues it, 64 lower-case hexadecimal digits.
                        maxLength: 64
                        minLength: 64
                        type: string
                      generation:
                        description: 'Which of those that this host was asked to have; 0: none by a change.'
                        format: int32
                        maximum: 2147483647.0
                        minimum: 0.0
                        type: integer
                    required:
                    - authority
                    - generation
                    type: object
                  request:
                    description: The request for the next certificate, in PEM, until a witness has signed it.
                    maxLength: 4096
                    minLength: 1
                    nullable: true
                    type: string
                  unreachable:
                    description: The agent cannot connect to QNetd. corosync may count the device's votes for some more seconds.
                    type: boolean
                type: object
                x-kubernetes-map-type: atomic
              drift:
                description: |-
                  Settings that differ between /etc/pve, this host's disk and its running daemon, and have done so for some
                  seconds outside of a change.
                items:
                  description: A key in which the places of this host differ. What is absent is not there.
                  properties:
                    disk:
                      description: In /etc/corosync/corosync.conf.
                      maxLength: 128
                      nullable: true
                      type: string
                    key:
                      description: The key, such as `totem.interface[1].knet_link_priority`; `corosync.conf` is the whole file.
                      maxLength: 512
                      minLength: 1
                      type: string
                    pmxcfs:
                      description: In /etc/pve/corosync.conf.
                      maxLength: 128
                      nullable: true
                      type: string
                    running:
                      description: In the running daemon.
                      maxLength: 128
                      nullable: true
                      type: string
                  required:
                  - key
                  type: object
                maxItems: 16
                type: array
              files:
                description: The two copies of corosync.conf.
                nullable: true
                properties:
                  disk:
                    description: /etc/corosync/corosync.conf; absent when there is none.
                    nullable: true
                    properties:
                      digest:
                        description: SHA-256 of the bytes, 64 lower-case hexadecimal digits.
                        maxLength: 64
                        minLength: 64
                        type: string
                      text:
                        description: The text; only where its digest differs from `cluster.configDigest`.
                        maxLength: 196608
                        nullable: true
                        type: string
                      version:
                        description: '`config_version` as corosync reads it; absent: missing or not a number.'
                        format: int64
                        maximum: 9007199254740991.0
                        minimum: 0.0
                        nullable: true
                        type: integer
                    required:
                    - digest
                    type: object
                  pmxcfs:
                    description: /etc/pve/corosync.conf; absent when there is none.
                    nullable: true
                    properties:
                      digest:
                        description: SHA-256 of the bytes, 64 lower-case hexadecimal digits.
                        maxLength: 64
                        minLength: 64
                        type: string
                      text:
                        description: The text; only where its digest differs from `cluster.configDigest`.
                        maxLength: 196608
                        nullable: true
                        type: string
                      version:
                        description: '`config_version` as corosync reads it; absent: missing or not a number.'
                        format: int64
                        maximum: 9007199254740991.0
                        minimum: 0.0
                        nullable: true
                        type: integer
                    required:
                    - digest
                    type: object
                type: object
                x-kubernetes-map-type: atomic
              guests:
                description: Ids of the guests configured on this machine. A standalone host lists every guest in its database.
                items:
                  format: int32
                  maximum: 2147483647.0
                  minimum: 1.0
                  type: integer
                maxItems: 4096
                type: array
              guestsUnknown:
                description: |-
                  /etc/pve is mounted, but its list of guests cannot be read. `guests`, `references`, `nodeSettings` and
                  `sharedStorages` are then unknown, as they are while `pmxcfs.mounted` is false.
                type: boolean
              ha:
                description: Proxmox VE's high availability on this host.
                nullable: true
                properties:
                  canDisarm:
                    default: false
                    description: '`ha-manager` is here and knows `disarm-ha`.'
                    type: boolean
                  disarmObstacle:
                    description: Why high availability cannot be disarmed now.
                    enum:
                    - LrmStopped
                    - CrmStopped
                    - ResourcesBusy
                    nullable: true
                    type: string
                  state:
                    description: What it does here.
                    enum:
                    - Absent
                    - Idle
                    - Active
                    - Disarmed
                    - Unknown
                    type: string
                required:
                - state
                type: object
                x-kubernetes-map-type: atomic
              hostname:
                description: The machine's host name up to the first dot.
                maxLength: 64
                nullable: true
                type: string
              lacksSsh:
                description: Nothing takes connections on port 22, by which nodes reach each other.
                type: boolean
              ledger:
                description: What this host remembers on its own disk.
                nullable: true
                properties:
                  askedBy:
                    description: Whose spec asked for that change.
                    nullable: true
                    properties:
                      clusterUid:
                        description: '`metadata.uid` of the `PveCluster`.'
                        maxLength: 64
                        minLength: 1
                        type: string
                      generation:
                        description: '`metadata.generation` of it. An API server whose `PveCluster` has a lower one was restored from a backup.'
                        format: int64
                        maximum: 9007199254740991.0
                        minimum: 0.0
                        type: integer
                    required:
                    - clusterUid
                    - generation
                    type: object
                  highestChange:
                    description: 'The highest number of a change that this host ever accepted; 0: none.'
                    format: int64
                    maximum: 9007199254740991.0
                    minimum: 0.0
                    type: integer
                required:
                - highestChange
                type: object
                x-kubernetes-map-type: atomic
              linkFaults:
                description: Links to other members that are configured and not connected, or not good.
                items:
                  description: A link to another member that is configured and not as it should be.
                  properties:
                    class:
                      default: Broken
                      description: 'What it is like: `Broken` is not connected; of the others corosync''s own pings tell, over minutes.'
                      enum:
                      - Good
                      - Slow
                      - Lossy
                      - Broken
                      type: string
                    link:
                      description: The link's number, 0 to 7.
                      format: int32
                      maximum: 7.0
                      minimum: 0.0
                      type: integer
                    message:
                      description: Why, as far as it was found out, and what to do.
                      maxLength: 1024
                      nullable: true
                      type: string
                    nodeId:
                      description: Node id of the other end.
                      format: int64
                      maximum: 4294967295.0
                      minimum: 1.0
                      type: integer
                  required:
                  - link
                  - nodeId
                  type: object
                maxItems: 512
                type: array
              machineId:
                description: /etc/machine-id.
                maxLength: 64
                nullable: true
                type: string
              measured:
                description: What was found when `spec.measure` was counted up last; absent when it never was.
                nullable: true
                properties:
                  duplicates:
                    description: This host's own addresses that another machine has as well, or may have.
                    items:
                      description: An address of this host that another machine has as well.
                      properties:
                        address:
                          description: The address.
                          maxLength: 255
                          minLength: 1
                          type: string
                        link:
                          description: The link's number, 0 to 7.
                          format: int32
                          maximum: 7.0
                          minimum: 0.0
                          type: integer
                        message:
                          description: Who has it, or why nobody could be asked.
                          maxLength: 1024
                          type: string
                      required:
                      - address
                      - link
                      - message
                      type: object
                    maxItems: 8
                    type: array
                  request:
                    description: The `spec.measure` that asked for it.
                    format: int64
                    maximum: 9007199254740991.0
                    minimum: 0.0
                    type: integer
                  ways:
                    description: The ways to the other members on every link.
                    items:
                      description: One way as it was. Figures are absent where nothing came back.
                      properties:
                        class:
                          description: All of it in one word.
                          enum:
                          - Good
                          - Slow
                          - Lossy
                          - Broken
                          type: string
                        link:
                          description: The link's number, 0 to 7.
                          format: int32
                          maximum: 7.0
                          minimum: 0.0
                          type: integer
                        lossPerMille:
                          description: Packets of a thousand that were lost.
                          format: int32
                          maximum: 1000.0
                          minimum: 0.0
                          nullable: true
                          type: integer
                        message:
                          description: What makes it unfit, in words; absent when nothing does.
                          maxLength: 1024
                          nullable: true
                          type: string
                        nodeId:
                          description: Node id of the other end.
                          format: int64
                          maximum: 4294967295.0
                          minimum: 1.0
                          type: integer
                        p50Micros:
                          description: Microseconds that half of the round trips took at most.
                          format: int32
                          maximum: 2147483647.0
                          minimum: 0.0
                          nullable: true
                          type: integer
                        p99Micros:
                          description: Microseconds that ninety-nine of a hundred round trips took at most.
                          format: int32
                          maximum: 2147483647.0
                          minimum: 0.0
                          nullable: true
                          type: integer
                        pathMtuBytes:
                          description: The largest packets in bytes that got through whole, of those that were tried.
                          format: int32
                          maximum: 65535.0
                          minimum: 0.0
                          nullable: true
                          type: integer
                        worstMicros:
                          description: Microseconds of the longest round trip.
                          format: int32
                          maximum: 2147483647.0
                          minimum: 0.0
                          nullable: true
                          type: integer
                      required:
                      - class
                      - link
                      - nodeId
                      type: object
                    maxItems: 512
                    type: array
                required:
                - request
                type: object
                x-kubernetes-map-type: atomic
              membership:
                description: Who is in the current membership; absent while corosync does not run.
                nullable: true
                properties:
                  localNodeId:
                    description: This host's own node id.
                    format: int64
                    maximum: 4294967295.0
                    minimum: 1.0
                    type: integer
                  members:
                    description: Node ids of the members, ascending.
                    items:
                      format: int64
                      maximum: 4294967295.0
                      minimum: 1.0
                      type: integer
                    maxItems: 384
                    type: array
                  ringId:
                    description: 'Representative and number of the ring: equal ids are equal membership.'
                    maxLength: 64
                    minLength: 1
                    type: string
                required:
                - localNodeId
                - members
                - ringId
                type: object
                x-kubernetes-map-type: atomic
              missing:
                description: Members that this machine, which has quorum, does not see. What they told of themselves last may be old.
                items:
                  description: What the cluster's own files have of a member that is not there.
                  properties:
                    guests:
                      description: Ids of the guests that are configured on it.
                      items:
                        format: int32
                        maximum: 2147483647.0
                        minimum: 1.0
                        type: integer
                      maxItems: 4096
                      type: array
                    name:
                      description: The node's name.
                      maxLength: 64
                      minLength: 1
                      type: string
                    nodeSettings:
                      description: SDN settings, resource mappings and jobs in vzdump.cron that name it.
                      items:
                        description: A setting in /etc/pve that names a node, and that the operator never edits.
                        properties:
                          kind:
                            description: The kind of setting.
                            enum:
                            - SdnZone
                            - SdnExitNode
                            - SdnController
                            - SdnFabric
                            - PciMapping
                            - UsbMapping
                            - DirectoryMapping
                            - CronBackupJob
                            type: string
                          name:
                            description: The name of its section, or the line number in vzdump.cron.
                            maxLength: 128
                            type: string
                        required:
                        - kind
                        - name
                        type: object
                      maxItems: 64
                      type: array
                    references:
                      description: What names it.
                      items:
                        description: A part of a file below /etc/pve that names a node.
                        properties:
                          kind:
                            description: What it is.
                            enum:
                            - ReplicationJob
                            - HaRule
                            - HaGroup
                            - Storage
                            - BackupJob
                            - HaResource
                            - CephService
                            type: string
                          name:
                            description: Its name among those of its kind.
                            maxLength: 128
                            type: string
                          namesOthers:
                            description: 'It names other nodes as well, in the same list: this one can be taken out of it.'
                            type: boolean
                        required:
                        - kind
                        - name
                        type: object
                      maxItems: 64
                      type: array
                    sharedStorages:
                      description: Storages that both it and another node use.
                      items:
                        maxLength: 128
                        minLength: 1
                        type: string
                      maxItems: 64
                      type: array
                  required:
                  - name
                  type: object
                  x-kubernetes-map-type: atomic
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              nameAddresses:
                description: |-
                  The addresses to which the machine's own host name resolves there. Absent: not known yet. Empty: it does not
                  resolve.
                items:
                  maxLength: 45
                  minLength: 2
                  type: string
                maxItems: 16
                nullable: true
                type: array
              nodeSettings:
                description: SDN settings, resource mappings and jobs in vzdump.cron that name this machine's node.
                items:
                  description: A setting in /etc/pve that names a node, and that the operator never edits.
                  properties:
                    kind:
                      description: The kind of setting.
                      enum:
                      - SdnZone
                      - SdnExitNode
                      - SdnController
                      - SdnFabric
                      - PciMapping
                      - UsbMapping
                      - DirectoryMapping
                      - CronBackupJob
                      type: string
                    name:
                      description: The name of its section, or the line number in vzdump.cron.
                      maxLength: 128
                      type: string
                  required:
                  - kind
                  - name
                  type: object
                maxItems: 64
                type: array
              observedGeneration:
                description: '`metadata.generation` of the spec that the agent has seen; 0: it has said nothing yet.'
                format: int64
                maximum: 9007199254740991.0
                minimum: 0.0
                nullable: true
                type: integer
              pmxcfs:
                description: The cluster file system at /etc/pve.
                nullable: true
                properties:
                  mounted:
                    description: /etc/pve is mounted.
                    type: boolean
                  version:
                    description: Version of the package.
                    maxLength: 64
                    nullable: true
                    type: string
                  writable:
                    description: /etc/pve takes writes.
                    type: boolean
                required:
                - mounted
                - writable
                type: object
                x-kubernetes-map-type: atomic
              quorum:
                description: Votes; absent while corosync does not run.
                nullable: true
                properties:
                  expectedVotes:
                    description: Votes that there would be with everybody present.
                    format: int64
                    maximum: 4294967295.0
                    minimum: 0.0
                    type: integer
                  quorate:
                    description: This host is in the quorate part.
                    type: boolean
                  quorumVotes:
                    description: Votes that are needed.
                    format: int64
                    maximum: 4294967295.0
                    minimum: 0.0
                    type: integer
                  totalVotes:
                    description: Votes that are present.
                    format: int64
                    maximum: 4294967295.0
                    minimum: 0.0
                    type: integer
                required:
                - expectedVotes
                - quorate
                - quorumVotes
                - totalVotes
                type: object
                x-kubernetes-map-type: atomic
              references:
                description: What in the cluster's own files names this machine's node.
                items:
                  description: A part of a file below /etc/pve that names a node.
                  properties:
                    kind:
                      description: What it is.
                      enum:
                      - ReplicationJob
                      - HaRule
                      - HaGroup
                      - Storage
                      - BackupJob
                      - HaResource
                      - CephService
                      type: string
                    name:
                      description: Its name among those of its kind.
                      maxLength: 128
                      type: string
                    namesOthers:
                      description: 'It names other nodes as well, in the same list: this one can be taken out of it.'
                      type: boolean
                  required:
                  - kind
                  - name
                  type: object
                maxItems: 64
                type: array
              rootKeyDigest:
                description: SHA-256 of the base64 data in `/root/.ssh/id_rsa.pub`; absent when there is no such key.
                maxLength: 64
                minLength: 64
                nullable: true
                type: string
              running:
                description: The running daemon; absent while corosync does not run.
                nullable: true
                properties:
                  configVersion:
                    description: '`totem.config_version` that the daemon holds.'
                    format: int64
                    maximum: 9007199254740991.0
                    minimum: 0.0
                    type: integer
                  startedWith:
                    description: |-
                      The values that it was started with of the keys that no reload changes. The file, and what the
                      daemon shows of it, may say something else by now: then it waits for a restart.
                    items:
                      description: What a daemon was started with.
                      properties:
                        key:
                          description: The key, as corosync's cmap calls it.
                          maxLength: 255
                          minLength: 3
                          type: string
                        value:
                          description: The value.
                          maxLength: 512
                          type: string
                      required:
                      - key
                      - value
                      type: object
                    maxItems: 16
                    type: array
                    x-kubernetes-list-map-keys:
                    - key
                    x-kubernetes-list-type: map
                required:
                - configVersion
                type: object
                x-kubernetes-map-type: atomic
              sealed:
                description: Secrets that this host encrypted for other hosts, until those have them.
                items:
                  description: A secret that only one other host can read.
                  properties:
                    change:
                      description: Number of the change that asked for it.
                      format: int64
                      maximum: 9007199254740991.0
                      minimum: 1.0
                      type: integer
                    data:
                      description: The encrypted bytes in armoured form.
                      maxLength: 16384
                      minLength: 1
                      type: string
                    to:
                      description: Name of the `PveHost` that can read it.
                      maxLength: 63
                      minLength: 1
                      type: string
                  required:
                  - change
                  - data
                  - to
                  type: object
                  x-kubernetes-map-type: atomic
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys:
                - to
                x-kubernetes-list-type: map
              sealingKey:
                description: Public key to which secrets for this host are encrypted (age recipient).
                maxLength: 256
                nullable: true
                type: string
              sharedStorages:
                description: Storages of /etc/pve/storage.cfg that this machine and another node use.
                items:
                  maxLength: 128
                  minLength: 1
                  type: string
                maxItems: 64
                type: array
              storageServers:
                description: The servers of /etc/pve/storage.cfg that this machine reaches at an address.
                items:
                  description: A storage that is reached over the network.
                  properties:
                    address:
                      description: The address.
                      maxLength: 45
                      minLength: 2
                      type: string
                    name:
                      description: The storage, or one of them.
                      maxLength: 128
                      type: string
                  required:
                  - address
                  - name
                  type: object
                  x-kubernetes-map-type: atomic
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys:
                - address
                x-kubernetes-list-type: map
              strayNames:
                description: Names of other nodes that resolve on this machine to another address than on those nodes.
                items:
                  description: A node's name that this machine takes for another address than that node itself.
                  properties:
                    here:
                      description: What it resolves to on this machine.
                      items:
                        maxLength: 45
                        minLength: 2
                        type: string
                      maxItems: 16
                      minItems: 1
                      type: array
                    name:
                      description: The name.
                      maxLength: 64
                      minLength: 1
                      type: string
                    own:
                      description: What the node itself has for it, as pmxcfs tells.
                      maxLength: 45
                      minLength: 2
                      type: string
                  required:
                  - here
                  - name
                  - own
                  type: object
                maxItems: 64
                type: array
              tokenExpiry:
                description: When the agent's token ends, unless it is renewed before.
                format: date-time
                nullable: true
                type: string
              tombstones:
                description: Nodes that have left the cluster, as this host remembers them. Their node IDs are never used again.
                items:
                  description: Who has left a cluster.
                  properties:
                    keepsKey:
                      description: 'The generation of the authkey that its machine still has: the members owe themselves another one.'
                      format: int32
                      maximum: 2147483647.0
                      minimum: 0.0
                      nullable: true
                      type: integer
                    livesAlone:
                      description: 'It went on alone with its guests: what is configured for them in the cluster is theirs no more.'
                      type: boolean
                    machineId:
                      description: /etc/machine-id of its machine, where that is known.
                      maxLength: 64
                      nullable: true
                      type: string
                    name:
                      description: The node's name.
                      maxLength: 63
                      minLength: 1
                      type: string
                    nodeId:
                      description: Its number in corosync.
                      format: int64
                      maximum: 4294967295.0
                      minimum: 1.0
                      type: integer
                  required:
                  - name
                  - nodeId
                  type: object
                  x-kubernetes-map-type: atomic
                maxItems: 256
                type: array
                x-kubernetes-list-map-keys:
                - nodeId
                x-kubernetes-list-type: map
              witness:
                description: What a witness says of itself; absent on other hosts.
                nullable: true
                properties:
                  authority:
                    description: Its own certificate, in PEM.
                    maxLength: 8192
                    minLength: 1
                    nullable: true
                    type: string
                  certificates:
                    description: The certificates that it issued for the requests in `clusters`.
                    items:
                      description: A certificate that a witness issued.
                      properties:
                        certificate:
                          description: In PEM.
                          maxLength: 8192
                          minLength: 1
                          type: string
                        request:
                          description: SHA-256 of the request as it was asked, 64 lower-case hexadecimal digits.
                          maxLength: 64
                          minLength: 64
                          type: string
                      required:
                      - certificate
                      - request
                      type: object
                    maxItems: 256
                    type: array
                    x-kubernetes-list-map-keys:
                    - request
                    x-kubernetes-list-type: map
                  fingerprint:
                    description: SHA-256 of that certificate, 64 lower-case hexadecimal digits.
                    maxLength: 64
                    minLength: 64
                    nullable: true
                    type: string
                  serves:
                    description: corosync-qnetd runs.
                    type: boolean
                  voters:
                    description: The nodes that are connected to its `QNetd`.
                    items:
                      description: The nodes of one cluster that are connected to a `QNetd`.
                      properties:
                        addresses:
                          description: The IP addresses that they come from.
                          items:
                            maxLength: 45
                            minLength: 2
                            type: string
                          maxItems: 64
                          type: array
                        clusterName:
                          description: The name of the cluster as they say it.
                          maxLength: 255
                          minLength: 1
                          type: string
                      required:
                      - addresses
                      - clusterName
                      type: object
                    maxItems: 256
                    type: array
                    x-kubernetes-list-map-keys:
                    - clusterName
                    x-kubernetes-list-type: map
                required:
                - serves
                type: object
                x-kubernetes-map-type: atomic
            type: object
        required:
        - spec
        title: PveHost
        type: object
    served: true
    storage: true
    subresources:
      status: {}
