apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: pveclusters.pvecm.io
spec:
  group: pvecm.io
  names:
    categories:
    - pve
    kind: PveCluster
    plural: pveclusters
    shortNames:
    - pvecl
    singular: pvecluster
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.nodesReady
      name: Nodes
      type: string
    - jsonPath: .status.conditions[?(@.type=="Quorate")].status
      name: Quorate
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.configVersion
      name: Config
      priority: 1
      type: integer
    - jsonPath: .status.plan.sentence
      name: Plan
      priority: 1
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: A Proxmox VE cluster.
        properties:
          spec:
            description: 'The cluster that you want. A setting that is left out is not managed: it stays on the hosts as it is.'
            properties:
              clusterName:
                description: |-
                  Name of the cluster in corosync.conf: 1 to 15 letters, digits and inner dashes. Left out: the name of this
                  object. It can never be changed.
                maxLength: 15
                minLength: 1
                nullable: true
                pattern: ^[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?$
                type: string
              deletionPolicy:
                default: Orphan
                description: |-
                  What happens to the Proxmox VE cluster when this object is deleted. `Orphan`: it keeps running as it is.
                  `Dissolve`: its hosts are separated one after the other and keep their guests; each separation waits for
                  `kubectl pvecm approve`.
                enum:
                - Orphan
                - Dissolve
                type: string
              links:
                description: |-
                  The complete list of corosync's links, with numbers from 0 to 7: a link that is not in it is removed. Left out:
                  the links follow from `addresses` of the nodes, and none is removed.
                items:
                  description: One wanted link.
                  properties:
                    limits:
                      description: |-
                        The highest latency and packet loss that are allowed between any two nodes on this link. They are measured
                        before the link is added or moved, and before a node joins; if a figure is above its limit, the change is
                        refused.
                      nullable: true
                      properties:
                        lossPercent:
                          description: 'Highest packet loss in percent, 0 to 100. Left out: 1.'
                          format: int32
                          maximum: 100.0
                          minimum: 0.0
                          nullable: true
                          type: integer
                        roundTripMillis:
                          description: |-
                            Highest median round trip time in milliseconds, 1 to 1000. Left out: 10. Proxmox VE advises less than 5; above
                            10, a cluster of more than three nodes is hardly stable.
                          format: int32
                          maximum: 1000.0
                          minimum: 1.0
                          nullable: true
                          type: integer
                      type: object
                    network:
                      description: |-
                        The link's network in CIDR form. Each node uses the address that its host has in this network; if it has
                        several, state one in the node's `addresses`. Left out: every node needs an entry for this link in `addresses`.
                        If you change it, the link moves to the new network while the cluster runs.
                      maxLength: 43
                      minLength: 1
                      nullable: true
                      type: string
                      x-kubernetes-validations:
                      - message: must be a network in CIDR form without host bits, such as 10.0.0.0/24
                        rule: isCIDR(self) && cidr(self) == cidr(self).masked()
                    number:
                      description: The link's number, 0 to 7.
                      format: int32
                      maximum: 7.0
                      minimum: 0.0
                      type: integer
                    pingIntervalMillis:
                      description: |-
                        Milliseconds between two pings on this link, 1 to 3600000. It must be less than `pingTimeoutMillis`, as a rule
                        half of it. Left out: it stays as it is; by default it follows from the token timeout. Set both fields or none.
                      format: int32
                      maximum: 3600000.0
                      minimum: 1.0
                      nullable: true
                      type: integer
                    pingPrecision:
                      description: Number of latency samples that are averaged, 1 to 65535.
                      format: int32
                      maximum: 65535.0
                      minimum: 1.0
                      nullable: true
                      type: integer
                    pingTimeoutMillis:
                      description: |-
                        Milliseconds without an answer after which the link counts as down, 1 to 3600000. Left out: it stays as it is;
                        by default it follows from the token timeout.
                      format: int32
                      maximum: 3600000.0
                      minimum: 1.0
                      nullable: true
                      type: integer
                    pongCount:
                      description: |-
                        Number of answers in a row after which the link counts as up, 1 to 255. Left out: it stays as it is; corosync's
                        default is 2.
                      format: int32
                      maximum: 255.0
                      minimum: 1.0
                      nullable: true
                      type: integer
                    port:
                      description: |-
                        UDP port of this link, 1 to 65535. Left out: it stays as it is; corosync's default is 5405 for link 0, 5406 for
                        link 1, and so on. If you change it, another link carries the traffic while this one moves.
                      format: int32
                      maximum: 65535.0
                      minimum: 1.0
                      nullable: true
                      type: integer
                    priority:
                      description: |-
                        Priority of the link, 0 to 255; 0 counts as 1. The connected link with the highest priority is preferred, and of
                        several equal ones the link with the lowest number. Left out: it stays as it is; corosync's default is 1.
                      format: int32
                      maximum: 255.0
                      minimum: 0.0
                      nullable: true
                      type: integer
                  required:
                  - number
                  type: object
                maxItems: 8
                type: array
                x-kubernetes-list-map-keys:
                - number
                x-kubernetes-list-type: map
              logging:
                description: What corosync writes to its log. Changes take effect while corosync runs.
                nullable: true
                properties:
                  debug:
                    description: |-
                      Debug messages in corosync's log. `Disabled`: none. `Enabled`: what corosync does step by step. `Trace`: every call
                      as well, which is a lot. Left out: it stays as it is; a new cluster gets `Disabled`.
                    enum:
                    - Disabled
                    - Enabled
                    - Trace
                    nullable: true
                    type: string
                  syslogPriority:
                    description: |-
                      The lowest severity of the messages that go to syslog. Left out: it stays as it is; corosync's default is `Info`,
                      and all messages while `debug` is on.
                    enum:
                    - Emerg
                    - Alert
                    - Crit
                    - Err
                    - Warning
                    - Notice
                    - Info
                    - Debug
                    nullable: true
                    type: string
                  toSyslog:
                    description: 'Whether messages go to syslog, and with it to the journal. Left out: it stays as it is; a new cluster gets true.'
                    nullable: true
                    type: boolean
                type: object
              migration:
                description: |-
                  The network over which guests migrate between nodes, and whether the data is encrypted: the line `migration` in
                  /etc/pve/datacenter.cfg. Left out: the line stays as it is.
                nullable: true
                properties:
                  network:
                    description: |-
                      The network to use, in CIDR form; every node must have exactly one address in it. `None`: the cluster's own
                      network. Left out: it stays as it is.
                    maxLength: 43
                    minLength: 1
                    nullable: true
                    type: string
                    x-kubernetes-validations:
                    - message: must be None, or a network in CIDR form with a mask of 8 bits at least, such as 10.0.0.0/24
                      rule: self == 'None' || (isCIDR(self) && cidr(self).prefixLength() >= 8)
                  type:
                    description: |-
                      `Secure`: the data goes through an SSH tunnel. `Insecure`: it is not encrypted, so use it only on a network
                      where nobody can listen. `Default`: no line in datacenter.cfg, so that Proxmox VE's own default holds, which is
                      `Secure`, and for replication what holds for migration.
                    enum:
                    - Secure
                    - Insecure
                    - Default
                    type: string
                  unencryptedTraffic:
                    description: |-
                      Required with `type: Insecure`, and without any other effect. `Accepted` confirms that you know: whoever listens on
                      that network can read the memory of guests, with the passwords and keys in it.
                    enum:
                    - Accepted
                    nullable: true
                    type: string
                required:
                - type
                type: object
                x-kubernetes-validations:
                - message: '`network` needs `type` Secure or Insecure'
                  rule: '!has(self.network) || self.type != ''Default'''
                - message: '`type` Insecure sends the memory of guests through the network as it is, with the passwords and keys in it: it needs `unencryptedTraffic: Accepted`'
                  rule: self.type != 'Insecure' || has(self.unencryptedTraffic)
              nodes:
                description: |-
                  The complete list of members, 1 to 64. A node that you add joins the cluster, and a node that you take out
                  leaves it.
                items:
                  description: One wanted member.
                  properties:
                    addresses:
                      description: |-
                        The node's own addresses. They are needed on links without a `network`, and where the host has several addresses
                        in the link's network.
                      items:
                        description: A node's address on one link.
                        properties:
                          address:
                            description: An IP address or a host name.
                            maxLength: 253
                            minLength: 1
                            type: string
                          link:
                            description: The link's number, 0 to 7.
                            format: int32
                            maximum: 7.0
                            minimum: 0.0
                            type: integer
                        required:
                        - address
                        - link
                        type: object
                      maxItems: 8
                      type: array
                      x-kubernetes-list-map-keys:
                      - link
                      x-kubernetes-list-type: map
                    hostRef:
                      description: 'The `PveHost` of this machine. Left out: the one that has the node''s name in lower case.'
                      nullable: true
                      properties:
                        name:
                          description: Name of the `PveHost`.
                          maxLength: 63
                          minLength: 1
                          pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                          type: string
                      required:
                      - name
                      type: object
                    name:
                      description: 'The host''s own name: its host name up to the first dot.'
                      maxLength: 63
                      minLength: 1
                      pattern: ^[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?$
                      type: string
                    nodeId:
                      description: |-
                        Node ID in corosync, 1 to 65535. Left out: a member keeps its ID, and a node that joins gets the lowest one that
                        no node has or had. The ID of a member cannot be changed.
                      format: int32
                      maximum: 65535.0
                      minimum: 1.0
                      nullable: true
                      type: integer
                    votes:
                      description: |-
                        Number of votes of this node, 0 to 255; with a QDevice every node must have 1. Left out: it stays as it is, and
                        a node that joins gets 1.
                      format: int32
                      maximum: 255.0
                      minimum: 0.0
                      nullable: true
                      type: integer
                  required:
                  - name
                  type: object
                maxItems: 64
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              quorum:
                description: Votes from outside the cluster.
                nullable: true
                properties:
                  device:
                    description: |-
                      The QDevice, a machine outside the cluster that votes. Left out: it stays as it is; if corosync.conf has a
                      device then, members and votes cannot be changed.
                    nullable: true
                    properties:
                      address:
                        description: |-
                          IP address at which the nodes reach the `QNetd`, on TCP port 5403. With `type: Managed` it may be left out if
                          the witness has only one address.
                        maxLength: 45
                        minLength: 2
                        nullable: true
                        type: string
                        x-kubernetes-validations:
                        - message: must be an IP address
                          rule: isIP(self)
                      algorithm:
                        description: |-
                          How the device votes. `Auto` (the default): like `FFSplit` with an even number of nodes, and no device with an odd
                          number. `FFSplit`: one vote, which goes to one of two halves; refused with an odd number of nodes. `LMS`: one vote
                          less than there are nodes, so that even the last node keeps quorum; but while the device is lost, no node may fail.
                        enum:
                        - Auto
                        - FFSplit
                        - LMS
                        nullable: true
                        type: string
                      certificateGeneration:
                        description: |-
                          Raise it to replace the certificates. With `type: Managed` every node gets a new key and a new certificate from
                          the witness; with `type: External` every node takes what is in the `Secret` now. Left out: 0.
                        format: int32
                        maximum: 2147483647.0
                        minimum: 0.0
                        nullable: true
                        type: integer
                      certificatesSecretRef:
                        description: |-
                          `External`: the `Secret` with the certificates for that `QNetd`: `qnetd-cacert.crt`, its own certificate, and
                          `qdevice-net-node.p12`, key and certificate of the cluster as PKCS#12 without a password.
                        nullable: true
                        properties:
                          name:
                            description: Name of the `Secret`.
                            maxLength: 253
                            minLength: 1
                            type: string
                        required:
                        - name
                        type: object
                      hostRef:
                        description: '`Managed`: the `PveHost` of role `Witness` that votes.'
                        nullable: true
                        properties:
                          name:
                            description: Name of the `PveHost`.
                            maxLength: 63
                            minLength: 1
                            pattern: ^[a-z0-9]([a-z0-9-]*[a-z0-9])?$
                            type: string
                        required:
                        - name
                        type: object
                      type:
                        description: |-
                          `Managed`: a witness that runs our agent; needs `hostRef`. `External`: a `QNetd` that somebody else runs; needs
                          `address` and `certificatesSecretRef`. `None`: no device; one that is there is removed.
                        enum:
                        - None
                        - Managed
                        - External
                        type: string
                    required:
                    - type
                    type: object
                    x-kubernetes-validations:
                    - message: '`hostRef` must be given with `type` Managed and with no other'
                      rule: (self.type == 'Managed') == has(self.hostRef)
                    - message: '`address` and `certificatesSecretRef` must be given with `type` External, the latter with no other'
                      rule: (self.type == 'External') == has(self.certificatesSecretRef) && (self.type != 'External' || has(self.address))
                    - message: '`address` needs `type` Managed or External'
                      rule: self.type != 'None' || !has(self.address)
                    - message: '`algorithm` needs `type` Managed or External'
                      rule: self.type != 'None' || !has(self.algorithm)
                    - message: '`certificateGeneration` needs `type` Managed or External'
                      rule: self.type != 'None' || !has(self.certificateGeneration)
                type: object
              replication:
                description: |-
                  The network over which volumes are replicated between nodes, and whether the data is encrypted: the line
                  `replication` in /etc/pve/datacenter.cfg. Left out: the line stays as it is.
                nullable: true
                properties:
                  network:
                    description: |-
                      The network to use, in CIDR form; every node must have exactly one address in it. `None`: the cluster's own
                      network. Left out: it stays as it is.
                    maxLength: 43
                    minLength: 1
                    nullable: true
                    type: string
                    x-kubernetes-validations:
                    - message: must be None, or a network in CIDR form with a mask of 8 bits at least, such as 10.0.0.0/24
                      rule: self == 'None' || (isCIDR(self) && cidr(self).prefixLength() >= 8)
                  type:
                    description: |-
                      `Secure`: the data goes through an SSH tunnel. `Insecure`: it is not encrypted, so use it only on a network
                      where nobody can listen. `Default`: no line in datacenter.cfg, so that Proxmox VE's own default holds, which is
                      `Secure`, and for replication what holds for migration.
                    enum:
                    - Secure
                    - Insecure
                    - Default
                    type: string
                  unencryptedTraffic:
                    description: |-
                      Required with `type: Insecure`, and without any other effect. `Accepted` confirms that you know: whoever listens on
                      that network can read the memory of guests, with the passwords and keys in it.
                    enum:
                    - Accepted
                    nullable: true
                    type: string
                required:
                - type
                type: object
                x-kubernetes-validations:
                - message: '`network` needs `type` Secure or Insecure'
                  rule: '!has(self.network) || self.type != ''Default'''
                - message: '`type` Insecure sends the memory of guests through the network as it is, with the passwords and keys in it: it needs `unencryptedTraffic: Accepted`'
                  rule: self.type != 'Insecure' || has(self.unencryptedTraffic)
              rollout:
                default:
                  approval: Automatic
                  confirmTimeoutSeconds: 30
                  drift: Correct
                  highAvailability: RequireIdle
                  maxRisk: Live
                  paused: false
                  removal: RefuseIfReferenced
                description: How changes are rolled out.
                properties:
                  approval:
                    default: Automatic
                    description: |-
                      Whether changes begin by themselves. `Automatic`: all up to the risk in `maxRisk` do. `Manual`: every change
                      waits for `kubectl pvecm approve`.
                    enum:
                    - Automatic
                    - Manual
                    type: string
                  confirmTimeoutSeconds:
                    default: 30
                    description: |-
                      Seconds that the hosts have for each stage of a change, 5 to 600. If a stage is not confirmed on every host by
                      then, the hosts undo it. Some stages, such as a restart of all hosts' corosync, get more time by themselves.
                      While high availability is active, a reload with more than 40 is refused.
                    format: int32
                    maximum: 600.0
                    minimum: 5.0
                    type: integer
                  drift:
                    default: Correct
                    description: |-
                      What to do if somebody edits a managed setting by hand, or if a host's own file or its daemon differs from
                      /etc/pve. `Correct`: it is put back. `Report`: it is only shown in the status, until the spec asks for a change.
                    enum:
                    - Correct
                    - Report
                    type: string
                  highAvailability:
                    default: RequireIdle
                    description: |-
                      What to do before a change during which a host may lose quorum, if the watchdog of Proxmox VE's high
                      availability would reset that host. `RequireIdle`: the change waits until you have stopped the HA daemons or
                      removed all HA resources. `Disarm`: high availability is disarmed before the change and armed again after it, which needs
                      pve-ha-manager 5.1.3 on all hosts.
                    enum:
                    - RequireIdle
                    - Disarm
                    type: string
                  maxRisk:
                    default: Live
                    description: |-
                      The highest risk with which a change begins by itself; a change above it waits for `kubectl pvecm approve`.
                      `Live`: nothing stops. `NodeRestart`: corosync stops or restarts on one host at a time. `Outage`: the whole
                      cluster is without quorum for a while.
                    enum:
                    - Live
                    - NodeRestart
                    - Outage
                    type: string
                  paused:
                    default: false
                    description: |-
                      If true, no new change begins, and a change that has begun stops as soon as a stage has ended and no vote is
                      missing. `kubectl pvecm pause` and `kubectl pvecm resume` set it.
                    type: boolean
                  removal:
                    default: RefuseIfReferenced
                    description: |-
                      What to do if storages, rules or groups of high availability still name a node that is to leave.
                      `RefuseIfReferenced`: the removal waits until you have taken the node out of them. `CleanReferences`: the node
                      is taken out of those that name other nodes as well; one that names only this node still blocks the removal.
                    enum:
                    - RefuseIfReferenced
                    - CleanReferences
                    type: string
                type: object
              totem:
                description: Transport, timing, encryption and compression of corosync's traffic, and its authkey.
                nullable: true
                properties:
                  compression:
                    description: Compression of corosync's traffic.
                    nullable: true
                    properties:
                      level:
                        description: Level as the method counts it, -100 to 100.
                        format: int32
                        maximum: 100.0
                        minimum: -100.0
                        nullable: true
                        type: integer
                      model:
                        description: The method; `None` sends uncompressed.
                        enum:
                        - None
                        - Zlib
                        - Lz4
                        - Lz4hc
                        - Lzo2
                        - Lzma
                        - Bzip2
                        - Zstd
                        type: string
                      thresholdBytes:
                        description: Only packets larger than this many bytes are compressed, 0 to 65536.
                        format: int32
                        maximum: 65536.0
                        minimum: 0.0
                        nullable: true
                        type: integer
                    required:
                    - model
                    type: object
                  consensusMillis:
                    description: |-
                      Milliseconds that the members have to agree on a new membership before they start another round, 36 to 720000.
                      Left out: it stays as it is; corosync's default is 1.2 times the token timeout.
                    format: int32
                    maximum: 720000.0
                    minimum: 36.0
                    nullable: true
                    type: integer
                  crypto:
                    description: |-
                      Encryption of corosync's traffic. Left out: it stays as it is; a new cluster gets AES256 and SHA256. To turn it
                      off, set both fields to `None`. A change has the risk `NodeRestart`: no daemon restarts, but a host that follows
                      some milliseconds late is thrown out of the membership until the hosts undo the stage.
                    nullable: true
                    properties:
                      cipher:
                        description: The cipher; `None` sends in the clear.
                        enum:
                        - None
                        - AES128
                        - AES192
                        - AES256
                        type: string
                      hash:
                        description: The hash that signs; `None` only without a cipher.
                        enum:
                        - None
                        - MD5
                        - SHA1
                        - SHA256
                        - SHA384
                        - SHA512
                        type: string
                    required:
                    - cipher
                    - hash
                    type: object
                    x-kubernetes-validations:
                    - message: '`cipher` and `hash` must both be None or both be given'
                      rule: (self.cipher == 'None') == (self.hash == 'None')
                  ipVersion:
                    description: |-
                      To which addresses host names are resolved. `IPv4` and `IPv6`: only to these. `IPv4-6`: to IPv4, or else to IPv6.
                      `IPv6-4`: the other way round. Left out: it stays as it is; a new cluster gets `IPv4-6`. If you change it, corosync
                      stops on all hosts at once (risk `Outage`).
                    enum:
                    - IPv4
                    - IPv6
                    - IPv4-6
                    - IPv6-4
                    nullable: true
                    type: string
                  keyGeneration:
                    description: |-
                      Generation of the authkey, the key that all members share. If it is higher than `status.authkey.generation`, the
                      members make a new key and switch to it together, once and while corosync runs. The risk is the same as for a
                      change of `crypto`. It can never be lowered. Left out: 0, the key that the cluster began with.
                    format: int32
                    maximum: 2147483647.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                  linkMode:
                    description: |-
                      How knet uses several links. `Passive`: the connected link with the highest priority carries all traffic. `Active`:
                      every connected link carries all of it. `RoundRobin`: the connected links with the highest priority take turns. Left
                      out: it stays as it is; a new cluster gets `Passive`. If you change it, corosync restarts on one host after the
                      other (risk `NodeRestart`).
                    enum:
                    - Passive
                    - Active
                    - RoundRobin
                    nullable: true
                    type: string
                  mtuBytes:
                    description: |-
                      Size of knet's packets in bytes, 576 to 65536; with 0, corosync's default, knet measures what the path takes.
                      Left out: it stays as it is.
                    format: int32
                    maximum: 65536.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                  tokenCoefficientMillis:
                    description: |-
                      Milliseconds that are added to the token timeout for each node above two, 0 to 600000. Left out: it stays as it
                      is; a new cluster gets 125.
                    format: int32
                    maximum: 600000.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                  tokenMillis:
                    description: |-
                      Milliseconds without the token after which a member counts as lost, 126 to 600000. `tokenCoefficientMillis` is
                      added for each node above two. Left out: it stays as it is. corosync refuses less than 126, since less than 30
                      ms would remain between retransmits.
                    format: int32
                    maximum: 600000.0
                    minimum: 126.0
                    nullable: true
                    type: integer
                  transport:
                    description: |-
                      How corosync carries its messages. `Knet`: up to eight links, and encryption. `Udp` (multicast) and `Udpu`
                      (unicast): one link and no encryption, and nothing but the transport can be changed while a cluster uses them. Left
                      out: it stays as it is; a new cluster gets `Knet`. If you change it, corosync stops on all hosts at once (risk
                      `Outage`).
                    enum:
                    - Knet
                    - Udp
                    - Udpu
                    nullable: true
                    type: string
                type: object
                x-kubernetes-validations:
                - message: '`crypto` needs the transport Knet'
                  rule: '!has(self.transport) || self.transport == ''Knet'' || !has(self.crypto) || self.crypto.cipher == ''None'''
            required:
            - nodes
            type: object
            x-kubernetes-validations:
            - message: every `nodeId` must be given to one node only
              rule: self.nodes.all(n, !has(n.nodeId) || self.nodes.exists_one(m, has(m.nodeId) && m.nodeId == n.nodeId))
            - message: 'every node needs a `PveHost` of its own: `hostRef`, else its name in lower case'
              rule: 'self.nodes.all(n, self.nodes.exists_one(m, (has(m.hostRef) ? m.hostRef.name : m.name.lowerAscii()) == (has(n.hostRef) ? n.hostRef.name : n.name.lowerAscii())))'
            - message: '`addresses` must name links that stand in `links`'
              rule: '!has(self.links) || self.links.size() == 0 || self.nodes.all(n, !has(n.addresses) || n.addresses.all(a, self.links.exists(l, l.number == a.link)))'
            - message: a link without `network` needs an address in every node's `addresses`
              rule: '!has(self.links) || self.links.all(l, has(l.network) || self.nodes.all(n, has(n.addresses) && n.addresses.exists(a, a.link == l.number)))'
            - message: the transports Udp and Udpu have one link only
              rule: '!has(self.totem) || !has(self.totem.transport) || self.totem.transport == ''Knet'' || ((!has(self.links) || self.links.size() <= 1) && self.nodes.all(n, !has(n.addresses) || n.addresses.size() <= 1))'
            - message: '`priority` needs the transport Knet'
              rule: '!has(self.totem) || !has(self.totem.transport) || self.totem.transport == ''Knet'' || !has(self.links) || self.links.all(l, !has(l.priority))'
            - message: '`quorum.device.hostRef` must not be one of the `nodes`'
              rule: '!has(self.quorum) || !has(self.quorum.device) || !has(self.quorum.device.hostRef) || self.nodes.all(n, (has(n.hostRef) ? n.hostRef.name : n.name.lowerAscii()) != self.quorum.device.hostRef.name)'
            - message: '`totem.keyGeneration` must not go down, nor be left out once it was more than 0'
              rule: '(has(self.totem) && has(self.totem.keyGeneration) ? self.totem.keyGeneration : 0) >= (has(oldSelf.totem) && has(oldSelf.totem.keyGeneration) ? oldSelf.totem.keyGeneration : 0)'
          status:
            default:
              observedGeneration: 0
            description: What is so, as far as the operator knows.
            nullable: true
            properties:
              authkey:
                description: 'The authkey, the key that all members share: which one it is, never the key itself.'
                nullable: true
                properties:
                  fingerprint:
                    description: What tells it from others, 16 hexadecimal digits; absent while it is not the same on all members.
                    maxLength: 16
                    minLength: 16
                    nullable: true
                    type: string
                  generation:
                    description: 'Which one it is, by `spec.totem.keyGeneration`; 0: it was never exchanged.'
                    format: int32
                    maximum: 2147483647.0
                    minimum: 0.0
                    type: integer
                required:
                - generation
                type: object
                x-kubernetes-map-type: atomic
              change:
                description: The change that is being carried out.
                nullable: true
                properties:
                  name:
                    description: Name of the `PveChange`.
                    maxLength: 253
                    minLength: 1
                    type: string
                  sentence:
                    description: What happens, in one sentence.
                    maxLength: 1024
                    type: string
                  stage:
                    description: The stage that is released, counted from 1; 0 before the first.
                    format: int32
                    maximum: 64.0
                    minimum: 0.0
                    type: integer
                  stages:
                    description: Number of stages.
                    format: int32
                    maximum: 64.0
                    minimum: 1.0
                    type: integer
                required:
                - name
                - sentence
                - stage
                - stages
                type: object
                x-kubernetes-map-type: atomic
              clusterName:
                description: Name of the cluster in corosync.
                maxLength: 15
                nullable: true
                type: string
              conditions:
                description: '`Ready`, `Reconciling`, `Stalled`, `Quorate`, `HostsConnected`, `LinksHealthy`, `Drifted`, `Paused`.'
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
              configVersion:
                description: '`config_version` in force on all hosts.'
                format: int64
                maximum: 9007199254740991.0
                minimum: 0.0
                nullable: true
                type: integer
              drift:
                description: What somebody changed beside the operator, key by key.
                items:
                  description: |-
                    A setting that was changed without the operator, with its value in the spec, in /etc/pve, on the disk and in the
                    running daemon. Where a value is absent, the setting is not there.
                  properties:
                    disk:
                      description: In /etc/corosync/corosync.conf.
                      maxLength: 128
                      nullable: true
                      type: string
                    hosts:
                      description: The hosts on which it looks like this.
                      items:
                        maxLength: 63
                        minLength: 1
                        type: string
                      maxItems: 64
                      minItems: 1
                      type: array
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
                    spec:
                      description: What the spec wants; absent where it does not speak of this key.
                      maxLength: 128
                      nullable: true
                      type: string
                  required:
                  - hosts
                  - key
                  type: object
                maxItems: 64
                type: array
              links:
                description: Links between two nodes that are configured and not connected, or not good.
                items:
                  description: A link between two nodes that is not connected, slow or lossy.
                  properties:
                    class:
                      default: Broken
                      description: |-
                        `Broken`: the link is not connected. `Slow`: round trips take longer than half of what the link's `limits`
                        allow. `Lossy`: more packets are lost than they allow.
                      enum:
                      - Good
                      - Slow
                      - Lossy
                      - Broken
                      type: string
                    from:
                      description: The node that sees it so.
                      maxLength: 63
                      minLength: 1
                      type: string
                    message:
                      description: Why, as far as it was found out, and what to do.
                      maxLength: 1024
                      nullable: true
                      type: string
                    number:
                      description: The link's number, 0 to 7.
                      format: int32
                      maximum: 7.0
                      minimum: 0.0
                      type: integer
                    to:
                      description: The node at the other end.
                      maxLength: 63
                      minLength: 1
                      type: string
                  required:
                  - from
                  - number
                  - to
                  type: object
                maxItems: 256
                type: array
              met:
                description: |-
                  The last spec and corosync.conf that matched each other. What differs since then, without a change by the
                  operator, was edited by somebody.
                nullable: true
                properties:
                  configDigest:
                    description: SHA-256 of the file, 64 hexadecimal digits.
                    maxLength: 64
                    minLength: 64
                    type: string
                  generation:
                    description: '`metadata.generation` of the spec.'
                    format: int64
                    maximum: 9007199254740991.0
                    minimum: 0.0
                    type: integer
                required:
                - configDigest
                - generation
                type: object
                x-kubernetes-map-type: atomic
              nodes:
                description: Every node of the cluster or of the spec.
                items:
                  description: One node as it is.
                  properties:
                    absence:
                      description: A person's statement that the machine is powered off, while it may be acted upon.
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
                    addresses:
                      description: The node's address on each link.
                      items:
                        description: A node's address on one link.
                        properties:
                          address:
                            description: An IP address or a host name.
                            maxLength: 253
                            minLength: 1
                            type: string
                          link:
                            description: The link's number, 0 to 7.
                            format: int32
                            maximum: 7.0
                            minimum: 0.0
                            type: integer
                        required:
                        - address
                        - link
                        type: object
                      maxItems: 8
                      type: array
                      x-kubernetes-list-map-keys:
                      - link
                      x-kubernetes-list-type: map
                    message:
                      description: What is wrong with the host, in one sentence; absent when nothing is.
                      maxLength: 1024
                      nullable: true
                      type: string
                    name:
                      description: The node's name.
                      maxLength: 63
                      minLength: 1
                      type: string
                    nodeId:
                      description: The node's number in corosync.
                      format: int64
                      maximum: 4294967295.0
                      minimum: 1.0
                      nullable: true
                      type: integer
                    online:
                      description: Whether the node is in the membership that the quorate hosts see.
                      type: boolean
                    votes:
                      description: The node's votes.
                      format: int64
                      maximum: 4294967295.0
                      minimum: 0.0
                      nullable: true
                      type: integer
                  required:
                  - name
                  - online
                  type: object
                  x-kubernetes-map-type: atomic
                maxItems: 128
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              nodesReady:
                description: 'Healthy and wanted nodes, for people: `3/3`.'
                maxLength: 16
                nullable: true
                type: string
              observedGeneration:
                description: '`metadata.generation` that everything here speaks of; 0: the operator has said nothing yet.'
                format: int64
                maximum: 9007199254740991.0
                minimum: 0.0
                nullable: true
                type: integer
              plan:
                description: What would be done next, and what that waits for.
                nullable: true
                properties:
                  sentence:
                    description: What would be done next, in one sentence.
                    maxLength: 1024
                    type: string
                  waiting:
                    description: What that waits for, one sentence each.
                    items:
                      maxLength: 1024
                      type: string
                    maxItems: 64
                    type: array
                required:
                - sentence
                type: object
                x-kubernetes-map-type: atomic
              quorum:
                description: Votes and margin.
                nullable: true
                properties:
                  device:
                    description: Votes of the device that are present; absent without a device.
                    format: int64
                    maximum: 4294967295.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                  deviceMissingOn:
                    description: The members that run with a device and do not count its votes.
                    items:
                      maxLength: 63
                      minLength: 1
                      type: string
                    maxItems: 64
                    type: array
                  expected:
                    description: Votes that there would be with everybody present.
                    format: int64
                    maximum: 4294967295.0
                    minimum: 0.0
                    type: integer
                  failuresSurvived:
                    description: How many more nodes can fail before quorum is lost, if those with the most votes fail first.
                    format: int32
                    maximum: 64.0
                    minimum: 0.0
                    type: integer
                  failuresSurvivedWithoutDevice:
                    description: The same when the device's votes are gone as well; absent without a device.
                    format: int32
                    maximum: 64.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                  needed:
                    description: Votes that are needed for quorum.
                    format: int64
                    maximum: 4294967295.0
                    minimum: 0.0
                    type: integer
                  present:
                    description: Votes that are present.
                    format: int64
                    maximum: 4294967295.0
                    minimum: 0.0
                    type: integer
                required:
                - expected
                - failuresSurvived
                - needed
                - present
                type: object
                x-kubernetes-map-type: atomic
            type: object
        required:
        - spec
        title: PveCluster
        type: object
        x-kubernetes-validations:
        - message: the cluster's name (`spec.clusterName`, else `metadata.name`) is immutable
          rule: '(has(self.spec.clusterName) ? self.spec.clusterName : self.metadata.name) == (has(oldSelf.spec.clusterName) ? oldSelf.spec.clusterName : oldSelf.metadata.name)'
        - message: '`spec.clusterName` is needed where `metadata.name` has dots or more than 15 characters, and more than 63 it must not have'
          rule: self.metadata.name.size() <= 63 && (has(self.spec.clusterName) || (self.metadata.name.size() <= 15 && !self.metadata.name.contains('.')))
    served: true
    storage: true
    subresources:
      status: {}
