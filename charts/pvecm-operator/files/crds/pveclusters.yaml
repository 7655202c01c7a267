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
    - jsonPath: .status.conditions[?(@.type=="Healthy")].status
      name: Healthy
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
    - jsonPath: .status.problems[?(@.severity!="Risk")].code
      name: Problem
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
            description: 'The desired state of the cluster. An unset setting is not managed: it keeps its current value on the hosts. A setting that you remove gets its earlier value back.'
            properties:
              acceptedProblems:
                description: The warnings and risks that are neither listed, nor sent, nor repaired. A critical problem is always listed, and so is a node that does not work and is not declared away.
                items:
                  description: A kind of warning or risk that the administrator wants to live with.
                  properties:
                    at:
                      description: 'For a reboot, such as `NodeCrashed`: its `since` in `status.problems`. Only that reboot is dismissed. Without it, all later ones are hidden too.'
                      format: date-time
                      nullable: true
                      type: string
                    code:
                      description: The problem's code, such as `SshStopped`.
                      maxLength: 64
                      minLength: 1
                      type: string
                    node:
                      description: The node for which it is accepted. If unset, it is accepted for all.
                      maxLength: 64
                      minLength: 1
                      nullable: true
                      type: string
                  required:
                  - code
                  type: object
                maxItems: 128
                type: array
              acceptedRisks:
                description: The codes of risks that `status.problems` leaves out, such as `SingleLink`. A problem of a higher severity is always listed.
                items:
                  maxLength: 64
                  minLength: 1
                  type: string
                maxItems: 32
                type: array
                x-kubernetes-list-type: set
              acceptedUses:
                description: Places that may keep a node's former management address or name, as a refused move or rename lists them. A file without a line number stands for all its lines. Each applies on all nodes.
                items:
                  maxLength: 256
                  minLength: 1
                  type: string
                maxItems: 128
                type: array
                x-kubernetes-list-type: set
              clusterName:
                description: 'Name of the cluster in corosync.conf: 1 to 15 letters, digits and inner dashes. Defaults to the name of this object. Immutable.'
                maxLength: 15
                minLength: 1
                nullable: true
                pattern: ^[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?$
                type: string
              deletionPolicy:
                default: Orphan
                description: 'What happens to the Proxmox VE cluster when this object is deleted. `Orphan`: it keeps running unchanged. `Dissolve`: its hosts become standalone one at a time and keep their guests. Each of these separations waits for `kubectl pvecm approve`.'
                enum:
                - Orphan
                - Dissolve
                type: string
              fileHistory:
                description: The history of /etc/pve on each host. It is on if unset.
                nullable: true
                properties:
                  enabled:
                    description: Whether the agents record it. Defaults to true. Without it, they cannot find or restore lost writes. Switching it off deletes nothing.
                    nullable: true
                    type: boolean
                  maxAgeDays:
                    description: How long a version is kept after it was replaced, 1 to 3650 days. Defaults to 30.
                    format: int32
                    maximum: 3650.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                  maxSizeMiB:
                    description: The size of the history on each host, 1 to 65536 MiB. Defaults to 256. The oldest versions are deleted first.
                    format: int32
                    maximum: 65536.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                type: object
              links:
                description: The complete list of corosync links, numbered 0 to 7. A link that is not listed is removed. If unset, the links follow from the nodes' `addresses`, and none is removed.
                items:
                  description: A corosync link.
                  properties:
                    limits:
                      description: Maximum latency and packet loss between any two nodes on this link. They are measured before the link is added or moved, and before a node joins. The change is refused if a measurement exceeds its limit.
                      nullable: true
                      properties:
                        lossPercent:
                          description: Maximum packet loss in percent, 0 to 100. Defaults to 1.
                          format: int32
                          maximum: 100.0
                          minimum: 0.0
                          nullable: true
                          type: integer
                        roundTripMillis:
                          description: Maximum median round-trip time in milliseconds, 1 to 1000. Defaults to 10. Proxmox VE recommends less than 5. Above 10, a cluster of more than three nodes is unlikely to be stable.
                          format: int32
                          maximum: 1000.0
                          minimum: 1.0
                          nullable: true
                          type: integer
                      type: object
                    network:
                      description: The link's network in CIDR form. Each node uses its host's address in this network. If a host has several, set one in the node's `addresses`. If unset, every node needs an entry for this link in `addresses`. Changing it moves the link to the new network while the cluster runs.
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
                      description: Milliseconds between pings on this link, 1 to 3600000. Must be less than `pingTimeoutMillis`, typically half of it. Set both fields or neither. One alone is applied, with a warning in `status.warnings`. Not managed if unset; corosync derives its default from the token timeout.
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
                      description: Milliseconds without a reply after which the link is marked down, 1 to 3600000. Not managed if unset; corosync derives its default from the token timeout.
                      format: int32
                      maximum: 3600000.0
                      minimum: 1.0
                      nullable: true
                      type: integer
                    pongCount:
                      description: Consecutive ping replies after which the link is marked up, 1 to 255. Not managed if unset; corosync's default is 2.
                      format: int32
                      maximum: 255.0
                      minimum: 1.0
                      nullable: true
                      type: integer
                    port:
                      description: UDP port of this link, 1 to 65535. Not managed if unset; corosync's default is 5405 plus the link number. While the port changes, another link carries the traffic.
                      format: int32
                      maximum: 65535.0
                      minimum: 1.0
                      nullable: true
                      type: integer
                    priority:
                      description: Link priority, 0 to 255; 0 counts as 1. The connected link with the highest priority is preferred, and the lowest link number breaks ties. Not managed if unset; corosync's default is 1.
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
                x-kubernetes-validations:
                - message: the networks of two links overlap; give each link its own `network`
                  rule: self.all(a, !has(a.network) || !isCIDR(a.network) || self.all(b, b.number == a.number || !has(b.network) || !isCIDR(b.network) || !cidr(a.network).containsCIDR(cidr(b.network))))
              logging:
                description: corosync's logging. Changes take effect without a restart.
                nullable: true
                properties:
                  debug:
                    description: 'Debug messages in corosync''s log. `Disabled`: none. `Enabled`: debug messages. `Trace`: also every function call, which is very verbose. Not managed if unset; a new cluster gets `Disabled`.'
                    enum:
                    - Disabled
                    - Enabled
                    - Trace
                    nullable: true
                    type: string
                  syslogPriority:
                    description: The lowest severity that is logged to syslog. Not managed if unset; corosync's default is `Info`, or all messages while `debug` is enabled.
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
                    description: Whether to log to syslog, and so to the journal. Not managed if unset; a new cluster gets true.
                    nullable: true
                    type: boolean
                type: object
              maintenanceRun:
                description: Requests an upgrade or a reboot of the nodes, one at a time. It waits for `kubectl pvecm maintenance resume`.
                nullable: true
                properties:
                  generation:
                    description: Raise it to request a run. The run checks all nodes, and then waits for approval.
                    format: int64
                    maximum: 9007199254740991.0
                    minimum: 1.0
                    type: integer
                  kind:
                    description: '`Upgrade`: install the new packages, and reboot the nodes that need it. `Reboot`: reboot each node.'
                    enum:
                    - Upgrade
                    - Reboot
                    type: string
                  nodes:
                    description: The nodes, in their order. If unset, all that are not declared away or dead.
                    items:
                      maxLength: 63
                      minLength: 1
                      type: string
                    maxItems: 64
                    type: array
                  options:
                    default: {}
                    description: The harm that you accept. Without an option, a run that would do that harm is refused.
                    properties:
                      allowQuorumLoss:
                        description: Of two nodes without a QDevice and without HA, one may go down. The other has no quorum meanwhile.
                        type: boolean
                      allowRestart:
                        description: Containers may restart on another node, and again on their own node afterwards.
                        type: boolean
                      allowShutdown:
                        description: A reboot may shut down the guests that cannot migrate. They are started again afterwards.
                        type: boolean
                      ignoreCeph:
                        description: The node may go down although Ceph objects.
                        type: boolean
                      noHa:
                        description: HA does not move its guests away.
                        type: boolean
                      noMigration:
                        description: The guests that HA does not manage are not migrated.
                        type: boolean
                      noNoout:
                        description: The node's OSDs do not get Ceph's flag `noout`.
                        type: boolean
                      withLocalDisks:
                        description: Disks on local storages are copied to the other node, and back.
                        type: boolean
                    type: object
                  timeoutSeconds:
                    description: The run stops after this time without progress. A running task counts as progress. 900 if unset.
                    format: int64
                    maximum: 86400.0
                    minimum: 30.0
                    nullable: true
                    type: integer
                required:
                - generation
                - kind
                type: object
              management:
                description: The management network. The hosts must allow host edits. The use of the new addresses and the removal of the old ones each wait for approval.
                nullable: true
                properties:
                  gateway:
                    description: The default gateway, an address in `network`. Not managed if unset.
                    maxLength: 45
                    minLength: 2
                    nullable: true
                    type: string
                  network:
                    description: The network in CIDR form. A node outside it moves there, and keeps its interface and the host part of its address. Not managed if unset.
                    maxLength: 43
                    minLength: 1
                    nullable: true
                    type: string
                    x-kubernetes-validations:
                    - message: must be a network in CIDR form without host bits, such as 10.0.0.0/24
                      rule: isCIDR(self) && cidr(self) == cidr(self).masked()
                type: object
              migration:
                description: 'Network and encryption for guest migration: the `migration` line in /etc/pve/datacenter.cfg. Not managed if unset.'
                nullable: true
                properties:
                  network:
                    description: 'The network in CIDR form. Every node must have exactly one address in it. `None`: use the address that the target''s host name resolves to. Not managed if unset.'
                    maxLength: 43
                    minLength: 1
                    nullable: true
                    type: string
                    x-kubernetes-validations:
                    - message: must be None, or a network in CIDR form with a mask of at least 8 bits, such as 10.0.0.0/24
                      rule: self == 'None' || (isCIDR(self) && cidr(self).prefixLength() >= 8)
                  type:
                    description: '`Secure`: use an SSH tunnel. `Insecure`: no encryption; use it only on a fully private network. `Default`: remove the line from datacenter.cfg. Proxmox VE then uses `Secure` for migration, and the migration settings for replication.'
                    enum:
                    - Secure
                    - Insecure
                    - Default
                    type: string
                  unencryptedTraffic:
                    description: 'Required with `type: Insecure`, and has no other effect. `Accepted` acknowledges that an eavesdropper on that network can read the guests'' memory, including passwords and keys.'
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
                - message: '`type` Insecure sends guest memory, including passwords and keys, over the network unencrypted: it needs `unencryptedTraffic: Accepted`'
                  rule: self.type != 'Insecure' || has(self.unencryptedTraffic)
              networks:
                description: Networks in which the agents give every node an address, for links and for migration. The hosts must allow host edits. An address stays when its entry is removed.
                items:
                  description: A network in which every node is to have an address.
                  properties:
                    interface:
                      description: The interface that gets the address. It must exist, and must not be a port of a bridge or bond.
                      maxLength: 15
                      minLength: 1
                      pattern: ^[a-zA-Z0-9][a-zA-Z0-9_.-]*$
                      type: string
                    mtuBytes:
                      description: The interface's MTU, 1280 to 65535. It cannot change while a corosync link uses the interface. Not managed if unset.
                      format: int32
                      maximum: 65535.0
                      minimum: 1280.0
                      nullable: true
                      type: integer
                    network:
                      description: The network in CIDR form. A node without an address in it gets one with the host part of its management address.
                      maxLength: 43
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: must be a network in CIDR form without host bits, such as 10.0.0.0/24
                        rule: isCIDR(self) && cidr(self) == cidr(self).masked()
                  required:
                  - interface
                  - network
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - network
                x-kubernetes-list-type: map
              nodes:
                description: The complete list of members, 1 to 64. A node that you add joins the cluster, and a node that you remove leaves it.
                items:
                  description: A member of the cluster.
                  properties:
                    addresses:
                      description: The node's link addresses. Required on links without a `network`, and if the host has several addresses in the link's network.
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
                      description: The `PveHost` of this machine. Defaults to the node name in lower case.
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
                    interfaces:
                      description: Where this node differs from the entries of `networks`.
                      items:
                        description: How one node differs from an entry of `networks`.
                        properties:
                          address:
                            description: The node's IP address in the network.
                            maxLength: 45
                            minLength: 2
                            nullable: true
                            type: string
                          name:
                            description: The interface on this node.
                            maxLength: 15
                            minLength: 1
                            nullable: true
                            pattern: ^[a-zA-Z0-9][a-zA-Z0-9_.-]*$
                            type: string
                          network:
                            description: The `network` of that entry.
                            maxLength: 43
                            minLength: 1
                            type: string
                        required:
                        - network
                        type: object
                      maxItems: 16
                      type: array
                      x-kubernetes-list-map-keys:
                      - network
                      x-kubernetes-list-type: map
                    managementAddress:
                      description: The IP address that the node's name is to resolve to, in `management.network` or else in its present network. The host must allow host edits. Not managed if unset.
                      maxLength: 45
                      minLength: 2
                      nullable: true
                      type: string
                    name:
                      description: 'The node name: the machine''s host name up to the first dot.'
                      maxLength: 63
                      minLength: 1
                      pattern: ^[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?$
                      type: string
                    nodeId:
                      description: corosync node ID, 1 to 65535. If unset, a member keeps its ID, and a joining node gets the lowest ID that was never used. A member's ID cannot be changed.
                      format: int32
                      maximum: 65535.0
                      minimum: 1.0
                      nullable: true
                      type: integer
                    previousName:
                      description: A host with this name is renamed to `name`, with its guests. Set `hostRef` too, because the `PveHost` keeps its name. The host must allow host edits, and the change waits for approval.
                      maxLength: 63
                      minLength: 1
                      nullable: true
                      pattern: ^[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?$
                      type: string
                    votes:
                      description: Votes of this node, 0 to 255. With a QDevice, every node must have 1. Not managed if unset; a joining node gets 1.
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
              notifications:
                description: Notifications about problems, which the agents send through Proxmox VE's notification system. They are on if unset.
                nullable: true
                properties:
                  delaySeconds:
                    description: How long a problem must last before it is announced, 10 to 86400 seconds. Defaults to 30. Lost quorum is always announced after 5 seconds.
                    format: int32
                    maximum: 86400.0
                    minimum: 10.0
                    nullable: true
                    type: integer
                  enabled:
                    default: true
                    description: Whether the agents send them.
                    type: boolean
                type: object
              outsideCopy:
                description: An encrypted copy of /etc/pve and of the nodes' own files, from which the cluster can be rebuilt. If unset, the nodes keep the last settings.
                nullable: true
                properties:
                  enabled:
                    description: '`false` ends the copies. Removing this section does not: the nodes then keep its last settings.'
                    nullable: true
                    type: boolean
                  keepDaily:
                    description: The number of days whose last copy is kept, 1 to 3650. Defaults to 30. Days without a copy do not count, and the ten newest copies are always kept.
                    format: int32
                    maximum: 3650.0
                    minimum: 1.0
                    nullable: true
                    type: integer
                  recipient:
                    description: The public key for which the copies are encrypted, as `age-keygen` prints it. Its private key can read every secret in /etc/pve.
                    maxLength: 62
                    minLength: 62
                    pattern: ^age1[a-z0-9]*$
                    type: string
                  storage:
                    description: The ID of a Proxmox VE storage that has a directory, such as an NFS share. It must not be on a system disk, in the cluster's own Ceph, or on a share that a node serves.
                    maxLength: 64
                    minLength: 2
                    pattern: ^[A-Za-z][A-Za-z0-9._-]*$
                    type: string
                required:
                - recipient
                - storage
                type: object
              quorum:
                description: The QDevice, which provides votes from outside the cluster.
                nullable: true
                properties:
                  device:
                    description: The QDevice, which adds votes from a machine outside the cluster. Not managed if unset. While corosync.conf has an unmanaged QDevice, members and votes cannot be changed.
                    nullable: true
                    properties:
                      address:
                        description: 'IP address at which the nodes reach QNetd on TCP port 5403. Optional with `type: Managed` if the witness has only one address.'
                        maxLength: 45
                        minLength: 2
                        nullable: true
                        type: string
                        x-kubernetes-validations:
                        - message: must be an IP address
                          rule: isIP(self)
                      algorithm:
                        description: 'The voting algorithm. `Auto` (default): `FFSplit` with an even number of nodes, and no QDevice with an odd number. `FFSplit`: one vote, given to one of two halves; refused with an odd number of nodes. `LMS`: one vote less than the number of nodes. Even the last node keeps quorum, but no node may fail while the QDevice is down.'
                        enum:
                        - Auto
                        - FFSplit
                        - LMS
                        nullable: true
                        type: string
                      certificateGeneration:
                        description: 'Raise it to replace the certificates. With `type: Managed`, every node generates a new key and gets a new certificate from the witness. With `type: External`, every node installs the current contents of the `Secret`. A lower value is ignored. Defaults to 0.'
                        format: int32
                        maximum: 2147483647.0
                        minimum: 0.0
                        nullable: true
                        type: integer
                      certificatesSecretRef:
                        description: 'For `type: External`: a `Secret` with two keys. `qnetd-cacert.crt` is the CA certificate of QNetd. `qdevice-net-node.p12` is the cluster''s key and certificate as PKCS#12 without a password.'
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
                        description: 'For `type: Managed`: the witness, a `PveHost` with the role `Witness`.'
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
                        description: '`Managed`: use a witness, a host that runs pvecm-agent and corosync-qnetd. Needs `hostRef`. `External`: use a QNetd that the operator does not manage. Needs `address` and `certificatesSecretRef`. `None`: no QDevice; an existing one is removed.'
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
              repairs:
                description: Repairs of pmxcfs, SSH keys, certificates and changed addresses, the return of a reinstalled node, and separation without quorum. They are planned if unset.
                nullable: true
                properties:
                  chosenConfig:
                    description: 'The corosync.conf that counts if the nodes have no quorum and their files differ: the first 12 or more digits of its SHA-256.'
                    maxLength: 64
                    minLength: 12
                    nullable: true
                    type: string
                  enabled:
                    default: true
                    description: Whether the operator plans them. Each is a `PveChange` that waits for approval.
                    type: boolean
                  keepCurrent:
                    description: The IDs of lost writes that are given up, so that /etc/pve stays as it is.
                    items:
                      maxLength: 64
                      minLength: 1
                      type: string
                    maxItems: 256
                    type: array
                  keepLost:
                    description: The IDs of lost writes that are to replace a conflicting version. Each `PveHost` lists its lost writes in `status.health.lostWrites`.
                    items:
                      maxLength: 64
                      minLength: 1
                      type: string
                    maxItems: 256
                    type: array
                  reissueAuthority:
                    description: Whether the operator plans to reissue a certificate authority that strict clients reject. One that expires needs no such request.
                    type: boolean
                  restoreGuests:
                    description: The IDs of earlier configurations of guests that are to be restored. Each `PveHost` offers them in `status.health.guestChanges`. An ID works once, and is ignored afterwards.
                    items:
                      maxLength: 64
                      minLength: 1
                      type: string
                    maxItems: 64
                    type: array
                type: object
              replication:
                description: 'Network and encryption for storage replication: the `replication` line in /etc/pve/datacenter.cfg. Not managed if unset.'
                nullable: true
                properties:
                  network:
                    description: 'The network in CIDR form. Every node must have exactly one address in it. `None`: use the address that the target''s host name resolves to. Not managed if unset.'
                    maxLength: 43
                    minLength: 1
                    nullable: true
                    type: string
                    x-kubernetes-validations:
                    - message: must be None, or a network in CIDR form with a mask of at least 8 bits, such as 10.0.0.0/24
                      rule: self == 'None' || (isCIDR(self) && cidr(self).prefixLength() >= 8)
                  type:
                    description: '`Secure`: use an SSH tunnel. `Insecure`: no encryption; use it only on a fully private network. `Default`: remove the line from datacenter.cfg. Proxmox VE then uses `Secure` for migration, and the migration settings for replication.'
                    enum:
                    - Secure
                    - Insecure
                    - Default
                    type: string
                  unencryptedTraffic:
                    description: 'Required with `type: Insecure`, and has no other effect. `Accepted` acknowledges that an eavesdropper on that network can read the guests'' memory, including passwords and keys.'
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
                - message: '`type` Insecure sends guest memory, including passwords and keys, over the network unencrypted: it needs `unencryptedTraffic: Accepted`'
                  rule: self.type != 'Insecure' || has(self.unencryptedTraffic)
              rollout:
                default:
                  approval: Automatic
                  confirmTimeoutSeconds: 30
                  drift: Correct
                  highAvailability: Disarm
                  maxRisk: Live
                  paused: false
                  removal: RefuseIfReferenced
                description: How changes are rolled out.
                properties:
                  approval:
                    default: Automatic
                    description: 'Whether changes start automatically. `Automatic`: changes up to `maxRisk` start without approval. `Manual`: every change waits for `kubectl pvecm approve`.'
                    enum:
                    - Automatic
                    - Manual
                    type: string
                  confirmTimeoutSeconds:
                    default: 30
                    description: Timeout in seconds for each stage of a change, 5 to 600. The hosts roll back a stage that is not confirmed on every host in time. Some stages, such as restarting corosync on all hosts, automatically get longer. While HA is active, a reload is refused if this is above 40.
                    format: int32
                    maximum: 600.0
                    minimum: 5.0
                    type: integer
                  drift:
                    default: Correct
                    description: 'What to do if a managed setting is edited manually, or if a host''s local corosync.conf or running daemon differs from /etc/pve. `Correct`: revert the difference. `Report`: only show it in the status, until the spec requests a change.'
                    enum:
                    - Correct
                    - Report
                    type: string
                  highAvailability:
                    default: Disarm
                    description: 'What to do if a host may lose quorum during a change, and the HA watchdog would then reset it. `Disarm`: HA is disarmed before the change and re-armed afterwards. This needs pve-ha-manager 5.1.3 or later on all hosts. `RequireIdle`: the change waits until you stop the HA daemons or remove all HA resources.'
                    enum:
                    - RequireIdle
                    - Disarm
                    type: string
                  maxRisk:
                    default: Live
                    description: 'The highest risk that starts automatically. A riskier change waits for `kubectl pvecm approve`. `Live`: nothing stops. `NodeRestart`: corosync stops or restarts on one host at a time. `Outage`: the whole cluster temporarily loses quorum.'
                    enum:
                    - Live
                    - NodeRestart
                    - Outage
                    type: string
                  paused:
                    default: false
                    description: If true, no new change starts. A running change stops after the first stage that leaves no quorum vote missing. Set by `kubectl pvecm pause` and `kubectl pvecm resume`.
                    type: boolean
                  removal:
                    default: RefuseIfReferenced
                    description: 'What to do if storages, HA rules or HA groups still name a leaving node. `RefuseIfReferenced`: the removal waits until you remove the node from them. `CleanReferences`: the operator removes the node from those that also name other nodes. An entry that names only this node still blocks the removal.'
                    enum:
                    - RefuseIfReferenced
                    - CleanReferences
                    type: string
                  removedSettings:
                    description: 'What to do if a setting that the operator has changed leaves the spec. `Revert` (default): an ordinary change restores the earlier value. Addresses are never reverted, and encryption is never switched off. `Keep`: the hosts keep its value, and `status.problems` names it. Only an explicit `Revert` also covers the settings that were kept earlier.'
                    enum:
                    - Keep
                    - Revert
                    nullable: true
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
                        description: Compression level, -100 to 100. Its meaning depends on the algorithm.
                        format: int32
                        maximum: 100.0
                        minimum: -100.0
                        nullable: true
                        type: integer
                      model:
                        description: The compression algorithm. `None` disables compression.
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
                    description: Milliseconds to wait for consensus on a new membership before starting another round, 36 to 720000. Not managed if unset; corosync's default is 1.2 times the token timeout.
                    format: int32
                    maximum: 720000.0
                    minimum: 36.0
                    nullable: true
                    type: integer
                  crypto:
                    description: 'Encryption of corosync''s traffic. To disable it, set both fields to `None`. Not managed if unset; a new cluster gets AES256 and SHA256. Changing it has the risk `NodeRestart`: no daemon restarts, but a host that reloads a few milliseconds late drops out of the membership until the stage is rolled back.'
                    nullable: true
                    properties:
                      cipher:
                        description: The cipher. `None` disables encryption.
                        enum:
                        - None
                        - AES128
                        - AES192
                        - AES256
                        type: string
                      hash:
                        description: The hash for message authentication. `None` is only allowed without a cipher.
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
                    description: 'The address family for resolving host names. `IPv4` and `IPv6`: only that family. `IPv4-6`: IPv4 first, then IPv6. `IPv6-4`: IPv6 first, then IPv4. Not managed if unset; a new cluster gets `IPv4-6`. Changing it stops corosync on all hosts at once (risk `Outage`).'
                    enum:
                    - IPv4
                    - IPv6
                    - IPv4-6
                    - IPv6-4
                    nullable: true
                    type: string
                  keyGeneration:
                    description: Generation of the authkey, the key that all members share. Raise it above `status.authkey.generation` to rotate the key once, while corosync runs. The risk is the same as for changing `crypto`. Lowering it withdraws a rotation that has not begun, and never brings an earlier key back. Defaults to 0, the cluster's original key.
                    format: int32
                    maximum: 2147483647.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                  linkMode:
                    description: 'How knet uses several links. `Passive`: the connected link with the highest priority carries all traffic. `Active`: every connected link carries all traffic. `RoundRobin`: the connected links with the highest priority take turns. Not managed if unset; a new cluster gets `Passive`. Changing it restarts corosync on one host at a time (risk `NodeRestart`).'
                    enum:
                    - Passive
                    - Active
                    - RoundRobin
                    nullable: true
                    type: string
                  mtuBytes:
                    description: MTU of knet in bytes, 576 to 65536, or 0 for automatic path MTU discovery. Not managed if unset; corosync's default is 0.
                    format: int32
                    maximum: 65536.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                  obsoleteKeys:
                    description: 'What to do with the keys of corosync 2 that knet ignores, such as `bindnetaddr` and `rrp_mode`. `Keep` (default): they stay in the file. `Remove`: one reload removes them, and replaces `ringnumber` with `linknumber`.'
                    enum:
                    - Keep
                    - Remove
                    nullable: true
                    type: string
                  tokenCoefficientMillis:
                    description: Milliseconds added to the token timeout for each node above two, 0 to 600000. Not managed if unset; a new cluster gets 125.
                    format: int32
                    maximum: 600000.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                  tokenMillis:
                    description: 'Token timeout in milliseconds, 126 to 600000: a member that does not pass on the token in this time counts as failed. `tokenCoefficientMillis` is added for each node above two. Not managed if unset. corosync refuses values below 126, which would leave less than 30 ms between retransmits.'
                    format: int32
                    maximum: 600000.0
                    minimum: 126.0
                    nullable: true
                    type: integer
                  transport:
                    description: 'corosync''s transport. `Knet`: up to eight links, with encryption. `Udp` (multicast) and `Udpu` (unicast): one link and no encryption; while a cluster uses them, only the transport can be changed. Not managed if unset; a new cluster gets `Knet`. Changing it stops corosync on all hosts at once (risk `Outage`).'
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
            - message: '`addresses` must name links that are listed in `links`'
              rule: '!has(self.links) || self.links.size() == 0 || self.nodes.all(n, !has(n.addresses) || n.addresses.all(a, self.links.exists(l, l.number == a.link)))'
            - message: a link without `network` needs an address in every node's `addresses`
              rule: '!has(self.links) || self.links.all(l, has(l.network) || self.nodes.all(n, has(n.addresses) && n.addresses.exists(a, a.link == l.number)))'
            - message: the transports Udp and Udpu have one link only
              rule: '!has(self.totem) || !has(self.totem.transport) || self.totem.transport == ''Knet'' || ((!has(self.links) || self.links.size() <= 1) && self.nodes.all(n, !has(n.addresses) || n.addresses.size() <= 1))'
            - message: '`priority` needs the transport Knet'
              rule: '!has(self.totem) || !has(self.totem.transport) || self.totem.transport == ''Knet'' || !has(self.links) || self.links.all(l, !has(l.priority))'
            - message: '`quorum.device.hostRef` must not be one of the `nodes`'
              rule: '!has(self.quorum) || !has(self.quorum.device) || !has(self.quorum.device.hostRef) || self.nodes.all(n, (has(n.hostRef) ? n.hostRef.name : n.name.lowerAscii()) != self.quorum.device.hostRef.name)'
          status:
            default:
              observedGeneration: 0
            description: The observed state of the cluster.
            nullable: true
            properties:
              authkey:
                description: Identifies the authkey that all members share. Never contains the key itself.
                nullable: true
                properties:
                  fingerprint:
                    description: Fingerprint of the key, 16 hexadecimal digits. Absent while the members have different keys.
                    maxLength: 16
                    minLength: 16
                    nullable: true
                    type: string
                  generation:
                    description: The key's generation, as in `spec.totem.keyGeneration`. 0 if it was never rotated.
                    format: int32
                    maximum: 2147483647.0
                    minimum: 0.0
                    type: integer
                required:
                - generation
                type: object
                x-kubernetes-map-type: atomic
              change:
                description: The change in progress.
                nullable: true
                properties:
                  name:
                    description: Name of the `PveChange`.
                    maxLength: 253
                    minLength: 1
                    type: string
                  sentence:
                    description: A message that describes the progress.
                    maxLength: 1024
                    type: string
                  stage:
                    description: The current stage, counted from 1. 0 before the first stage.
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
              changedSettings:
                description: The settings that the spec has changed or is about to change, with their earlier values. See `spec.rollout.removedSettings`.
                items:
                  description: A setting that the spec has changed.
                  properties:
                    before:
                      description: Its value before the first change. Absent if it was not set.
                      maxLength: 512
                      nullable: true
                      type: string
                    field:
                      description: Its path, such as `spec.links[1].priority`.
                      maxLength: 128
                      minLength: 1
                      type: string
                    revertsByDefault:
                      description: Whether it is reverted while `spec.rollout.removedSettings` is unset. It is not if it has left the spec under `Keep`, or before version 0.4.0.
                      type: boolean
                  required:
                  - field
                  type: object
                maxItems: 1024
                type: array
              clusterName:
                description: Name of the cluster in corosync.
                maxLength: 15
                nullable: true
                type: string
              conditions:
                description: '`Ready`, `Reconciling`, `Stalled`, `Quorate`, `HostsConnected`, `LinksHealthy`, `Drifted`, `Paused`, `Healthy`.'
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
                description: The `config_version` that is active on all hosts.
                format: int64
                maximum: 9007199254740991.0
                minimum: 0.0
                nullable: true
                type: integer
              drift:
                description: Settings that were changed outside the operator, one entry per key.
                items:
                  description: A setting that was changed outside the operator, with its value in the spec, in /etc/pve, on the local disk and in the running daemon. An absent value means that it is not set there.
                  properties:
                    disk:
                      description: The value in /etc/corosync/corosync.conf.
                      maxLength: 128
                      nullable: true
                      type: string
                    hosts:
                      description: The hosts that have these values.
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
                      description: The value in /etc/pve/corosync.conf.
                      maxLength: 128
                      nullable: true
                      type: string
                    running:
                      description: The value in the running daemon.
                      maxLength: 128
                      nullable: true
                      type: string
                    spec:
                      description: The value in the spec. Absent if the spec does not manage this key.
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
                description: Configured links between two nodes that are disconnected, slow or lossy.
                items:
                  description: A link between two nodes that is not connected, slow or lossy.
                  properties:
                    class:
                      default: Broken
                      description: '`Broken`: the link is not connected. `Slow`: the round-trip time is above half of the limit in the link''s `limits`. `Lossy`: packet loss is above the limit.'
                      enum:
                      - Good
                      - Slow
                      - Lossy
                      - Broken
                      type: string
                    from:
                      description: The node that reports the fault.
                      maxLength: 63
                      minLength: 1
                      type: string
                    message:
                      description: The cause, if known, and what to do.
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
              maintenance:
                description: The permission for one node to go down, which the annotation `pvecm.io/maintenance=NODE` requests.
                nullable: true
                properties:
                  before:
                    description: What ran when the permission was given. The maintenance ends when all of it runs again.
                    nullable: true
                    properties:
                      at:
                        description: When this was recorded.
                        format: date-time
                        type: string
                      cephDaemons:
                        description: The daemons of the Ceph cluster, if the node runs one of them.
                        items:
                          maxLength: 80
                          type: string
                        maxItems: 4096
                        type: array
                      guests:
                        description: The IDs of the node's guests.
                        items:
                          format: int32
                          maximum: 2147483647.0
                          minimum: 1.0
                          type: integer
                        maxItems: 4096
                        type: array
                      otherGuests:
                        description: The IDs of the other nodes' guests.
                        items:
                          format: int32
                          maximum: 2147483647.0
                          minimum: 1.0
                          type: integer
                        maxItems: 16384
                        type: array
                      stayingOff:
                        description: Those of them that have no `onboot` and that HA does not manage. A boot does not start them.
                        items:
                          format: int32
                          maximum: 2147483647.0
                          minimum: 1.0
                          type: integer
                        maxItems: 4096
                        type: array
                    required:
                    - at
                    type: object
                  guests:
                    description: What happens to the node's guests, besides those that HA moves.
                    nullable: true
                    properties:
                      keptOff:
                        description: The stopped guests with `onboot`, which the boot must not start.
                        items:
                          format: int32
                          maximum: 2147483647.0
                          minimum: 1.0
                          type: integer
                        maxItems: 4096
                        type: array
                      moves:
                        description: The guests that ran on the node. Each runs there again when the maintenance ends.
                        items:
                          description: How one guest gets through its node's maintenance.
                          properties:
                            guest:
                              description: Its ID.
                              format: int32
                              maximum: 2147483647.0
                              minimum: 1.0
                              type: integer
                            method:
                              description: '`Live`, `LiveWithDisks` or `Offline`: it migrates. `Restart`: it restarts on the target. `Shutdown`: it stays, and is started after a reboot. `ShutdownByHa`: HA does that.'
                              enum:
                              - Live
                              - LiveWithDisks
                              - Restart
                              - Offline
                              - Shutdown
                              - ShutdownByHa
                              type: string
                            target:
                              description: The node that runs it meanwhile.
                              maxLength: 63
                              nullable: true
                              type: string
                          required:
                          - guest
                          - method
                          type: object
                        maxItems: 4096
                        type: array
                      orders:
                        description: The migrations and starts that are due.
                        items:
                          description: One action on one node. The agent carries out each ID once per boot.
                          properties:
                            action:
                              description: '`Check`: look for what speaks against a reboot. `CheckPackages`: also update the lists of packages. `Download` and `Install`: the upgrade. `Reboot`. `Migrate`, `MigrateWithDisks` and `Start`: of a guest. `LeaveRules` and `LeaveSettings`: the edits before the node''s removal.'
                              enum:
                              - Check
                              - CheckPackages
                              - Download
                              - Install
                              - Reboot
                              - Migrate
                              - MigrateWithDisks
                              - Start
                              - LeaveRules
                              - LeaveSettings
                              type: string
                            bootId:
                              description: 'For `Reboot`: the boot that it ends.'
                              maxLength: 64
                              nullable: true
                              type: string
                            guests:
                              description: The guest to migrate or start. For `Reboot`, the guests that it may shut down.
                              items:
                                format: int32
                                maximum: 2147483647.0
                                minimum: 1.0
                                type: integer
                              maxItems: 4096
                              type: array
                            id:
                              description: Its name. A repetition has another one.
                              maxLength: 80
                              minLength: 1
                              pattern: ^[A-Za-z0-9-]+$
                              type: string
                            node:
                              description: The node that carries it out.
                              maxLength: 63
                              type: string
                            target:
                              description: The target of a migration.
                              maxLength: 63
                              nullable: true
                              type: string
                          required:
                          - action
                          - id
                          - node
                          type: object
                        maxItems: 64
                        type: array
                    type: object
                  isStuck:
                    description: Waiting does not end what the message names.
                    type: boolean
                  message:
                    description: 'What the operator waits for. With `Granted`: why the permission would not be given now.'
                    maxLength: 1024
                    type: string
                  missing:
                    description: The guests and Ceph daemons that are not back although the node is, or `ceph` if Ceph does not answer. Those in the annotation `pvecm.io/maintenance-without` are not waited for.
                    items:
                      maxLength: 80
                      type: string
                    maxItems: 256
                    type: array
                  movesHaGuests:
                    default: false
                    description: Whether the node is put into the maintenance mode of HA.
                    type: boolean
                  node:
                    description: The node.
                    maxLength: 63
                    type: string
                  nooutOsds:
                    description: The OSDs on which the node's agent has set that flag, by its last report.
                    items:
                      maxLength: 80
                      type: string
                    maxItems: 256
                    type: array
                  setsNoout:
                    description: Whether the node's OSDs get Ceph's flag `noout`. The annotation `pvecm.io/maintenance-noout=false` prevents that.
                    type: boolean
                  since:
                    description: When this state began.
                    format: date-time
                    type: string
                  state:
                    description: '`Refused`: the node must stay up for now. `Checking`: its agent has not answered yet. `Evacuating`: its guests move away. `Granted`: it may go down. `Returning`: the request was withdrawn, and the node is not healthy yet. `Overdue`: that has lasted 15 minutes.'
                    enum:
                    - Refused
                    - Checking
                    - Evacuating
                    - Granted
                    - Returning
                    - Overdue
                    type: string
                required:
                - node
                - since
                - state
                type: object
                x-kubernetes-map-type: atomic
              maintenanceRun:
                description: The present or the last upgrade or rolling reboot.
                nullable: true
                properties:
                  annotationGeneration:
                    default: 0
                    description: The same for the annotation `pvecm.io/maintenance-run`.
                    format: int64
                    maximum: 9007199254740991.0
                    minimum: 0.0
                    type: integer
                  bootId:
                    description: The boot of that node that the reboot ends.
                    maxLength: 64
                    nullable: true
                    type: string
                  guests:
                    description: The guests that ran on the present node before its turn.
                    items:
                      format: int32
                      maximum: 2147483647.0
                      minimum: 1.0
                      type: integer
                    maxItems: 4096
                    type: array
                  isAborted:
                    description: It ends once the present node's guests are home.
                    type: boolean
                  isAnnounced:
                    description: 'Its result is sent as a notification: it was approved, or the spec has requested it.'
                    type: boolean
                  message:
                    description: What it waits for, or why it has stopped.
                    maxLength: 1024
                    type: string
                  orders:
                    description: What the agents have to do in this step.
                    items:
                      description: One action on one node. The agent carries out each ID once per boot.
                      properties:
                        action:
                          description: '`Check`: look for what speaks against a reboot. `CheckPackages`: also update the lists of packages. `Download` and `Install`: the upgrade. `Reboot`. `Migrate`, `MigrateWithDisks` and `Start`: of a guest. `LeaveRules` and `LeaveSettings`: the edits before the node''s removal.'
                          enum:
                          - Check
                          - CheckPackages
                          - Download
                          - Install
                          - Reboot
                          - Migrate
                          - MigrateWithDisks
                          - Start
                          - LeaveRules
                          - LeaveSettings
                          type: string
                        bootId:
                          description: 'For `Reboot`: the boot that it ends.'
                          maxLength: 64
                          nullable: true
                          type: string
                        guests:
                          description: The guest to migrate or start. For `Reboot`, the guests that it may shut down.
                          items:
                            format: int32
                            maximum: 2147483647.0
                            minimum: 1.0
                            type: integer
                          maxItems: 4096
                          type: array
                        id:
                          description: Its name. A repetition has another one.
                          maxLength: 80
                          minLength: 1
                          pattern: ^[A-Za-z0-9-]+$
                          type: string
                        node:
                          description: The node that carries it out.
                          maxLength: 63
                          type: string
                        target:
                          description: The target of a migration.
                          maxLength: 63
                          nullable: true
                          type: string
                      required:
                      - action
                      - id
                      - node
                      type: object
                    maxItems: 64
                    type: array
                  remaining:
                    description: The nodes whose turn has not ended, in their order.
                    items:
                      maxLength: 63
                      type: string
                    maxItems: 64
                    type: array
                  report:
                    description: The plan until its approval, the obstacles after a refusal, and otherwise the results.
                    items:
                      maxLength: 1024
                      type: string
                    maxItems: 256
                    type: array
                  request:
                    description: What was requested.
                    properties:
                      generation:
                        description: Raise it to request a run. The run checks all nodes, and then waits for approval.
                        format: int64
                        maximum: 9007199254740991.0
                        minimum: 1.0
                        type: integer
                      kind:
                        description: '`Upgrade`: install the new packages, and reboot the nodes that need it. `Reboot`: reboot each node.'
                        enum:
                        - Upgrade
                        - Reboot
                        type: string
                      nodes:
                        description: The nodes, in their order. If unset, all that are not declared away or dead.
                        items:
                          maxLength: 63
                          minLength: 1
                          type: string
                        maxItems: 64
                        type: array
                      options:
                        default: {}
                        description: The harm that you accept. Without an option, a run that would do that harm is refused.
                        properties:
                          allowQuorumLoss:
                            description: Of two nodes without a QDevice and without HA, one may go down. The other has no quorum meanwhile.
                            type: boolean
                          allowRestart:
                            description: Containers may restart on another node, and again on their own node afterwards.
                            type: boolean
                          allowShutdown:
                            description: A reboot may shut down the guests that cannot migrate. They are started again afterwards.
                            type: boolean
                          ignoreCeph:
                            description: The node may go down although Ceph objects.
                            type: boolean
                          noHa:
                            description: HA does not move its guests away.
                            type: boolean
                          noMigration:
                            description: The guests that HA does not manage are not migrated.
                            type: boolean
                          noNoout:
                            description: The node's OSDs do not get Ceph's flag `noout`.
                            type: boolean
                          withLocalDisks:
                            description: Disks on local storages are copied to the other node, and back.
                            type: boolean
                        type: object
                      timeoutSeconds:
                        description: The run stops after this time without progress. A running task counts as progress. 900 if unset.
                        format: int64
                        maximum: 86400.0
                        minimum: 30.0
                        nullable: true
                        type: integer
                    required:
                    - generation
                    - kind
                    type: object
                  sinceSeconds:
                    description: The last progress, in seconds since 1970.
                    format: int64
                    maximum: 9007199254740991.0
                    minimum: 0.0
                    type: integer
                  specGeneration:
                    default: 0
                    description: The highest generation that the spec has requested.
                    format: int64
                    maximum: 9007199254740991.0
                    minimum: 0.0
                    type: integer
                  state:
                    description: '`Checking`, `WaitingForApproval`, `Running` or `Stopped`. At its end `Done`, `Refused` or `Aborted`.'
                    enum:
                    - Checking
                    - WaitingForApproval
                    - Refused
                    - Running
                    - Stopped
                    - Aborted
                    - Done
                    type: string
                  step:
                    description: '`Download` on all nodes. Then `Check`, `Empty`, `Install`, `Reboot` and `Return` for each node.'
                    enum:
                    - Download
                    - Check
                    - Empty
                    - Install
                    - Reboot
                    - Return
                    type: string
                  stoppedGuests:
                    description: The guests that the plan restarts or shuts down. The run stops no other guest.
                    items:
                      format: int32
                      maximum: 2147483647.0
                      minimum: 1.0
                      type: integer
                    maxItems: 16384
                    type: array
                  token:
                    description: The value of the annotation `pvecm.io/maintenance-resume`, which approves or resumes the run, and of `pvecm.io/maintenance-abort`. It grows with each use.
                    format: int64
                    maximum: 9007199254740991.0
                    minimum: 0.0
                    type: integer
                required:
                - request
                - sinceSeconds
                - state
                - step
                - token
                type: object
                x-kubernetes-map-type: atomic
              met:
                description: The last spec and corosync.conf that matched each other. Any later difference that the operator did not cause is a manual edit.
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
                  spec:
                    description: The spec as JSON, to which `kubectl pvecm undo` returns. Absent if it is too long.
                    maxLength: 65536
                    nullable: true
                    type: string
                required:
                - configDigest
                - generation
                type: object
                x-kubernetes-map-type: atomic
              nodes:
                description: Every node of the cluster or of the spec.
                items:
                  description: The state of one node.
                  properties:
                    absence:
                      description: An administrator's declaration that the machine is powered off, unless it has expired.
                      nullable: true
                      properties:
                        because:
                          description: How you know that the machine is off, such as "PDU port 7 off".
                          maxLength: 1024
                          minLength: 1
                          type: string
                        kind:
                          description: '`Away`: the machine will return and stays a member. `Dead`: it will not return as this node, and is removed from the cluster.'
                          enum:
                          - Away
                          - Dead
                          type: string
                        until:
                          description: 'When the declaration expires. If unset, it is valid until withdrawn. Expiry does not reverse a removal: the agent still blocks corosync when a removed machine boots.'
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
                      description: The host's current problem. Absent if it is healthy.
                      maxLength: 1024
                      nullable: true
                      type: string
                    name:
                      description: The node's name.
                      maxLength: 63
                      minLength: 1
                      type: string
                    nodeId:
                      description: The corosync node ID.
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
                description: Healthy nodes and desired nodes, such as `3/3`.
                maxLength: 16
                nullable: true
                type: string
              observedGeneration:
                description: The `metadata.generation` that this status describes. 0 until the operator first reports.
                format: int64
                maximum: 9007199254740991.0
                minimum: 0.0
                nullable: true
                type: integer
              pageUrl:
                description: The address of the web page, from the operator's `--page-url`. Notifications link to it.
                maxLength: 512
                nullable: true
                type: string
              plan:
                description: The next planned change, and what it waits for.
                nullable: true
                properties:
                  notes:
                    description: The entries of `waiting` that only inform, and stand for no work.
                    items:
                      maxLength: 1024
                      type: string
                    maxItems: 64
                    type: array
                  sentence:
                    description: A summary of the next change.
                    maxLength: 1024
                    type: string
                  waiting:
                    description: The reasons why it has not started, one message each.
                    items:
                      maxLength: 1024
                      type: string
                    maxItems: 64
                    type: array
                required:
                - sentence
                type: object
                x-kubernetes-map-type: atomic
              preferredLink:
                description: The link that carries corosync's traffic wherever it is connected. Absent with a single link, and unless the link mode is passive.
                format: int32
                maximum: 7.0
                minimum: 0.0
                nullable: true
                type: integer
              problemHistory:
                description: The last 100 problems that ended within 30 days, the newest first. Risks are left out.
                items:
                  description: Something that is wrong, with one next step.
                  properties:
                    code:
                      description: The kind of problem, such as `NodeOffline`. A code never changes, and later versions add more.
                      maxLength: 64
                      minLength: 1
                      type: string
                    component:
                      description: The unit, file, name or port that it is about, or `witness`. For a reboot, its time in seconds since 1970.
                      maxLength: 256
                      nullable: true
                      type: string
                    evidence:
                      description: The values that were seen. For a reboot, one line for each event that led to it. The history keeps it only for reboots.
                      maxLength: 1024
                      type: string
                    headline:
                      description: One line that names the cause.
                      maxLength: 256
                      type: string
                    link:
                      description: The link that it is about.
                      format: int32
                      maximum: 7.0
                      minimum: 0.0
                      nullable: true
                      type: integer
                    localTime:
                      description: The node's local time of a reboot, as in `headline`.
                      maxLength: 64
                      nullable: true
                      type: string
                    next:
                      description: The next step. Commands are between backticks. The history keeps it only for reboots.
                      maxLength: 1024
                      type: string
                    node:
                      description: The node that it is about. Absent if it is about a whole link or the cluster.
                      maxLength: 64
                      nullable: true
                      type: string
                    peer:
                      description: The other node, if it is about a pair.
                      maxLength: 64
                      nullable: true
                      type: string
                    recentEdits:
                      description: The edits of related files in the 15 minutes before it began, the newest first. They need not be its cause. The history does not keep them.
                      items:
                        description: One edit of a file in /etc/pve, from a host's file history.
                        properties:
                          change:
                            description: '`created`, `changed`, `deleted` or `restored`.'
                            maxLength: 16
                            type: string
                          digest:
                            description: For corosync.conf, the SHA-256 of the new file.
                            maxLength: 64
                            minLength: 64
                            nullable: true
                            type: string
                          keys:
                            description: The keys or entries that it has changed. Those of corosync.conf have their values.
                            items:
                              maxLength: 128
                              type: string
                            maxItems: 8
                            type: array
                          node:
                            description: The node on which the file was written.
                            maxLength: 64
                            nullable: true
                            type: string
                          path:
                            description: The file's path below /etc/pve.
                            maxLength: 128
                            type: string
                          time:
                            description: The time of the edit.
                            format: date-time
                            type: string
                          undo:
                            description: How to take it back. Commands are between backticks.
                            maxLength: 512
                            type: string
                        required:
                        - change
                        - path
                        - time
                        - undo
                        type: object
                      maxItems: 3
                      type: array
                    severity:
                      description: '`Critical`: the cluster has no quorum because of it, or has a split brain. `Warning`: something does not work. `Risk`: everything works, but fewer failures are survived.'
                      enum:
                      - Critical
                      - Warning
                      - Risk
                      type: string
                    since:
                      description: When the operator first saw it. Absent in a host's status.
                      format: date-time
                      nullable: true
                      type: string
                    steps:
                      description: The parts of `next`, for programs.
                      items:
                        description: A part of a problem's next step. Without a command, it is work that its text describes.
                        properties:
                          command:
                            description: The arguments of a `kubectl pvecm` command.
                            items:
                              maxLength: 1024
                              type: string
                            maxItems: 64
                            type: array
                          nodes:
                            description: The nodes on which to run the shell command. Absent if any member will do.
                            items:
                              maxLength: 1024
                              type: string
                            maxItems: 64
                            type: array
                          preconditions:
                            description: 'What has to hold first: `Quorum`, `NoRunningChange`, or `WritableDisk` on the problem''s node.'
                            items:
                              maxLength: 64
                              type: string
                            maxItems: 8
                            type: array
                          shellCommand:
                            description: A shell command.
                            maxLength: 1024
                            nullable: true
                            type: string
                          text:
                            description: The words before the command.
                            maxLength: 1024
                            type: string
                        type: object
                      maxItems: 16
                      type: array
                    timeline:
                      description: The lines of a reboot's `evidence`, for programs.
                      items:
                        description: An event that has led to a reboot, or a remark on those events.
                        properties:
                          text:
                            description: What has happened.
                            maxLength: 256
                            type: string
                          time:
                            description: The node's local time, such as `03:12:20`. Absent for a remark.
                            maxLength: 32
                            nullable: true
                            type: string
                        required:
                        - text
                        type: object
                      maxItems: 20
                      type: array
                    until:
                      description: When it ended. Present only in the history.
                      format: date-time
                      nullable: true
                      type: string
                  required:
                  - code
                  - headline
                  - severity
                  type: object
                maxItems: 100
                type: array
              problems:
                description: What is wrong with the cluster, the most urgent first. A cause hides its symptoms.
                items:
                  description: Something that is wrong, with one next step.
                  properties:
                    code:
                      description: The kind of problem, such as `NodeOffline`. A code never changes, and later versions add more.
                      maxLength: 64
                      minLength: 1
                      type: string
                    component:
                      description: The unit, file, name or port that it is about, or `witness`. For a reboot, its time in seconds since 1970.
                      maxLength: 256
                      nullable: true
                      type: string
                    evidence:
                      description: The values that were seen. For a reboot, one line for each event that led to it. The history keeps it only for reboots.
                      maxLength: 1024
                      type: string
                    headline:
                      description: One line that names the cause.
                      maxLength: 256
                      type: string
                    link:
                      description: The link that it is about.
                      format: int32
                      maximum: 7.0
                      minimum: 0.0
                      nullable: true
                      type: integer
                    localTime:
                      description: The node's local time of a reboot, as in `headline`.
                      maxLength: 64
                      nullable: true
                      type: string
                    next:
                      description: The next step. Commands are between backticks. The history keeps it only for reboots.
                      maxLength: 1024
                      type: string
                    node:
                      description: The node that it is about. Absent if it is about a whole link or the cluster.
                      maxLength: 64
                      nullable: true
                      type: string
                    peer:
                      description: The other node, if it is about a pair.
                      maxLength: 64
                      nullable: true
                      type: string
                    recentEdits:
                      description: The edits of related files in the 15 minutes before it began, the newest first. They need not be its cause. The history does not keep them.
                      items:
                        description: One edit of a file in /etc/pve, from a host's file history.
                        properties:
                          change:
                            description: '`created`, `changed`, `deleted` or `restored`.'
                            maxLength: 16
                            type: string
                          digest:
                            description: For corosync.conf, the SHA-256 of the new file.
                            maxLength: 64
                            minLength: 64
                            nullable: true
                            type: string
                          keys:
                            description: The keys or entries that it has changed. Those of corosync.conf have their values.
                            items:
                              maxLength: 128
                              type: string
                            maxItems: 8
                            type: array
                          node:
                            description: The node on which the file was written.
                            maxLength: 64
                            nullable: true
                            type: string
                          path:
                            description: The file's path below /etc/pve.
                            maxLength: 128
                            type: string
                          time:
                            description: The time of the edit.
                            format: date-time
                            type: string
                          undo:
                            description: How to take it back. Commands are between backticks.
                            maxLength: 512
                            type: string
                        required:
                        - change
                        - path
                        - time
                        - undo
                        type: object
                      maxItems: 3
                      type: array
                    severity:
                      description: '`Critical`: the cluster has no quorum because of it, or has a split brain. `Warning`: something does not work. `Risk`: everything works, but fewer failures are survived.'
                      enum:
                      - Critical
                      - Warning
                      - Risk
                      type: string
                    since:
                      description: When the operator first saw it. Absent in a host's status.
                      format: date-time
                      nullable: true
                      type: string
                    steps:
                      description: The parts of `next`, for programs.
                      items:
                        description: A part of a problem's next step. Without a command, it is work that its text describes.
                        properties:
                          command:
                            description: The arguments of a `kubectl pvecm` command.
                            items:
                              maxLength: 1024
                              type: string
                            maxItems: 64
                            type: array
                          nodes:
                            description: The nodes on which to run the shell command. Absent if any member will do.
                            items:
                              maxLength: 1024
                              type: string
                            maxItems: 64
                            type: array
                          preconditions:
                            description: 'What has to hold first: `Quorum`, `NoRunningChange`, or `WritableDisk` on the problem''s node.'
                            items:
                              maxLength: 64
                              type: string
                            maxItems: 8
                            type: array
                          shellCommand:
                            description: A shell command.
                            maxLength: 1024
                            nullable: true
                            type: string
                          text:
                            description: The words before the command.
                            maxLength: 1024
                            type: string
                        type: object
                      maxItems: 16
                      type: array
                    timeline:
                      description: The lines of a reboot's `evidence`, for programs.
                      items:
                        description: An event that has led to a reboot, or a remark on those events.
                        properties:
                          text:
                            description: What has happened.
                            maxLength: 256
                            type: string
                          time:
                            description: The node's local time, such as `03:12:20`. Absent for a remark.
                            maxLength: 32
                            nullable: true
                            type: string
                        required:
                        - text
                        type: object
                      maxItems: 20
                      type: array
                    until:
                      description: When it ended. Present only in the history.
                      format: date-time
                      nullable: true
                      type: string
                  required:
                  - code
                  - headline
                  - severity
                  type: object
                maxItems: 64
                type: array
              quorum:
                description: Votes, and how many node failures the cluster survives.
                nullable: true
                properties:
                  device:
                    description: QDevice votes that are present. Absent without a QDevice.
                    format: int64
                    maximum: 4294967295.0
                    minimum: 0.0
                    nullable: true
                    type: integer
                  deviceMissingOn:
                    description: Members that are configured with a QDevice but do not count its votes.
                    items:
                      maxLength: 63
                      minLength: 1
                      type: string
                    maxItems: 64
                    type: array
                  expected:
                    description: 'Expected votes: the total with all nodes online.'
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
                    description: Like `failuresSurvived`, but without the QDevice's votes. Absent without a QDevice.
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
              trials:
                description: What works between the nodes, by function and node. A failure stays here even if a problem explains it or is accepted. Absent if no agent runs trials.
                items:
                  description: The results of one function from one node to the others.
                  properties:
                    failed:
                      description: The nodes at which it has failed.
                      items:
                        maxLength: 64
                        minLength: 1
                        type: string
                      maxItems: 64
                      type: array
                    from:
                      description: The node that has tried the others.
                      maxLength: 64
                      minLength: 1
                      type: string
                    function:
                      description: '`Proxy`: the web interface''s TLS handshake with port 8006. `Login`: root''s SSH login at the management address. `Transfer`: that login on the network for migration or replication.'
                      enum:
                      - Proxy
                      - Login
                      - Transfer
                      type: string
                    passed:
                      description: The number of nodes at which the trial has passed.
                      format: int32
                      maximum: 64.0
                      minimum: 0.0
                      type: integer
                    unknown:
                      description: The nodes without a current result.
                      items:
                        maxLength: 64
                        minLength: 1
                        type: string
                      maxItems: 64
                      type: array
                  required:
                  - from
                  - function
                  - passed
                  type: object
                maxItems: 192
                type: array
              warnings:
                description: Entries of the spec that are valid but probably mistaken, such as an accepted problem with an unknown code. They stop no change.
                items:
                  maxLength: 1024
                  type: string
                maxItems: 32
                type: array
            type: object
        required:
        - spec
        title: PveCluster
        type: object
        x-kubernetes-validations:
        - message: the cluster's name (`spec.clusterName`, else `metadata.name`) is immutable, unless its hosts have another one
          rule: '(has(self.spec.clusterName) ? self.spec.clusterName : self.metadata.name) == (has(oldSelf.spec.clusterName) ? oldSelf.spec.clusterName : oldSelf.metadata.name) || has(oldSelf.status) && has(oldSelf.status.conditions) && oldSelf.status.conditions.exists(c, c.reason == ''ForeignCluster'')'
        - message: '`spec.clusterName` is needed where `metadata.name` has dots or more than 15 characters; `metadata.name` must not have more than 63 characters'
          rule: self.metadata.name.size() <= 63 && (has(self.spec.clusterName) || (self.metadata.name.size() <= 15 && !self.metadata.name.contains('.')))
    served: true
    storage: true
    subresources:
      status: {}
