apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: pvechanges.pvecm.io
spec:
  group: pvecm.io
  names:
    categories:
    - pve
    kind: PveChange
    plural: pvechanges
    shortNames:
    - pvech
    singular: pvechange
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.clusterRef.name
      name: Cluster
      type: string
    - jsonPath: .spec.plan.risk
      name: Risk
      type: string
    - jsonPath: .status.stage
      name: Stage
      type: string
    - jsonPath: .status.outcome
      name: Outcome
      type: string
    - jsonPath: .status.conditions[?(@.type=="Waiting")].reason
      name: Reason
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .spec.plan.summary
      name: Summary
      type: string
    - jsonPath: .status.message
      name: Message
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: One change of a Proxmox VE cluster, planned by the operator, carried out by the hosts.
        properties:
          spec:
            description: The complete plan of one change. Written by the operator.
            properties:
              approved:
                default: false
                description: Set by `kubectl pvecm approve`. Only a change that waits for approval needs it. It cannot be reset to false.
                type: boolean
                x-kubernetes-validations:
                - message: '`approved` must only go from false to true'
                  rule: self || !oldSelf
              clusterRef:
                description: The cluster that is changed.
                properties:
                  name:
                    description: Name of the `PveCluster`.
                    maxLength: 253
                    minLength: 1
                    type: string
                  uid:
                    description: '`metadata.uid` of the `PveCluster`.'
                    maxLength: 64
                    minLength: 1
                    type: string
                required:
                - name
                - uid
                type: object
                x-kubernetes-validations:
                - message: '`clusterRef` is immutable'
                  rule: self == oldSelf
              number:
                description: Number of the change, counted per cluster from 1. Hosts refuse a change that is older than one they have accepted.
                format: int64
                maximum: 9007199254740991.0
                minimum: 1.0
                type: integer
                x-kubernetes-validations:
                - message: '`number` is immutable'
                  rule: self == oldSelf
              plan:
                description: The stages to run. Immutable.
                properties:
                  generation:
                    description: '`metadata.generation` of the spec that requested the change.'
                    format: int64
                    maximum: 9007199254740991.0
                    minimum: 0.0
                    type: integer
                  parent:
                    description: The corosync.conf that the plan starts from. Absent if there is no cluster yet.
                    nullable: true
                    properties:
                      configVersion:
                        description: Its `config_version`.
                        format: int64
                        maximum: 9007199254740991.0
                        minimum: 0.0
                        type: integer
                      digest:
                        description: SHA-256 of the file, 64 lower-case hexadecimal digits.
                        maxLength: 64
                        minLength: 64
                        type: string
                    required:
                    - configVersion
                    - digest
                    type: object
                  risk:
                    description: 'The highest risk of all stages. `Live`: nothing stops. `NodeRestart`: corosync stops or restarts on one host at a time. `Outage`: the whole cluster temporarily loses quorum. `Recovery`: nodes that were declared dead lose their votes, or a rescue link is added while the ring fails. `Dissolution`: the cluster is dissolved into standalone hosts.'
                    enum:
                    - Live
                    - NodeRestart
                    - Outage
                    - Recovery
                    - Dissolution
                    type: string
                  stages:
                    description: The stages in order. Each is confirmed on every host before the next one starts.
                    items:
                      description: One step that is safe for the whole cluster.
                      properties:
                        actions:
                          description: The actions of individual hosts.
                          items:
                            description: The actions of one host in a stage.
                            properties:
                              actions:
                                description: The actions, in the order in which they run. Empty if the host only checks that it can form a new cluster.
                                items:
                                  description: One action of one host. Exactly one field is set.
                                  oneOf:
                                  - required:
                                    - formCluster
                                  - required:
                                    - sealAuthkey
                                  - required:
                                    - receiveAuthkey
                                  - required:
                                    - makeAuthkey
                                  - required:
                                    - layAuthkey
                                  - required:
                                    - exchangeAuthkey
                                  - required:
                                    - join
                                  - required:
                                    - checkImport
                                  - required:
                                    - importGuests
                                  - required:
                                    - refreshStaleConfig
                                  - required:
                                    - restoreLocalConfig
                                  - required:
                                    - restoreClusterConfig
                                  - required:
                                    - rejoinCluster
                                  - required:
                                    - checkRescueLink
                                  - required:
                                    - addRescueLink
                                  - required:
                                    - reload
                                  - required:
                                    - disarmHa
                                  - required:
                                    - armHa
                                  - required:
                                    - restartCorosync
                                  - required:
                                    - stopCorosync
                                  - required:
                                    - leaveCluster
                                  - required:
                                    - stopToSeparate
                                  - required:
                                    - separate
                                  - required:
                                    - setExpectedVotes
                                  - required:
                                    - bury
                                  - required:
                                    - sweep
                                  - required:
                                    - cleanReferences
                                  - required:
                                    - writeDatacenterConfig
                                  - required:
                                    - requestCertificate
                                  - required:
                                    - takeCertificate
                                  - required:
                                    - importCertificate
                                  - required:
                                    - startDevice
                                  - required:
                                    - stopDevice
                                  - required:
                                    - putDeviceAway
                                  - required:
                                    - repair
                                  - required:
                                    - editHost
                                  properties:
                                    addRescueLink:
                                      description: Write `config` to the local disk and reload corosync, with or without quorum. Write it to /etc/pve once the probes pass.
                                      type: object
                                    armHa:
                                      description: Re-arm HA.
                                      type: object
                                    bury:
                                      description: Record on this host that a node was removed, once the configuration without it is active.
                                      properties:
                                        keepsKey:
                                          description: The generation of the authkey that the machine still has. The members must rotate that key.
                                          format: int32
                                          maximum: 2147483647.0
                                          minimum: 0.0
                                          nullable: true
                                          type: integer
                                        livesAlone:
                                          description: The node became standalone with its guests, so the cluster's copies of their configuration are obsolete.
                                          type: boolean
                                        machineId:
                                          description: /etc/machine-id of its machine, if known.
                                          maxLength: 64
                                          nullable: true
                                          type: string
                                        name:
                                          description: The node's name.
                                          maxLength: 63
                                          minLength: 1
                                          type: string
                                        nodeId:
                                          description: Its corosync node ID.
                                          format: int64
                                          maximum: 4294967295.0
                                          minimum: 1.0
                                          type: integer
                                      required:
                                      - name
                                      - nodeId
                                      type: object
                                    checkImport:
                                      description: Check that a host can join with these guests and storages. The host itself checks that it has exactly these, and a member that the guest IDs are free. Nothing is written.
                                      properties:
                                        guests:
                                          description: The IDs of all guests in its database.
                                          items:
                                            format: int32
                                            maximum: 2147483647.0
                                            minimum: 1.0
                                            type: integer
                                          maxItems: 4096
                                          type: array
                                        storages:
                                          description: The IDs of the storages that it uses.
                                          items:
                                            maxLength: 128
                                            type: string
                                          maxItems: 257
                                          type: array
                                      required:
                                      - guests
                                      - storages
                                      type: object
                                    checkRescueLink:
                                      description: Check that `config` only adds links to this host's corosync.conf, and measure the network paths of the links that the stage probes. Nothing is changed.
                                      type: object
                                    cleanReferences:
                                      description: Remove a leaving node from these node lists in /etc/pve.
                                      properties:
                                        node:
                                          description: The node's name.
                                          maxLength: 63
                                          minLength: 1
                                          type: string
                                        references:
                                          description: The entries that name this node together with other nodes.
                                          items:
                                            description: A section of a file in /etc/pve that names a node.
                                            properties:
                                              kind:
                                                description: The kind of section.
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
                                                description: The section's name.
                                                maxLength: 128
                                                type: string
                                              namesOthers:
                                                description: The same list also names other nodes, so this node can be removed from it.
                                                type: boolean
                                            required:
                                            - kind
                                            - name
                                            type: object
                                          maxItems: 64
                                          minItems: 1
                                          type: array
                                      required:
                                      - node
                                      - references
                                      type: object
                                    disarmHa:
                                      description: Disarm HA, which releases the watchdogs in the whole cluster, and record that it must be re-armed.
                                      type: object
                                    editHost:
                                      description: Edit the host's addresses or its name.
                                      properties:
                                        edit:
                                          description: The edit.
                                          oneOf:
                                          - required:
                                            - addAddress
                                          - required:
                                            - useAddress
                                          - required:
                                            - removeAddresses
                                          - required:
                                            - rename
                                          properties:
                                            addAddress:
                                              description: Give an interface an address, unless it has it.
                                              properties:
                                                address:
                                                  description: The address with its prefix length.
                                                  maxLength: 49
                                                  minLength: 4
                                                  type: string
                                                gateway:
                                                  description: A gateway that must answer afterwards.
                                                  maxLength: 45
                                                  minLength: 2
                                                  nullable: true
                                                  type: string
                                                interface:
                                                  description: The interface.
                                                  maxLength: 15
                                                  minLength: 1
                                                  type: string
                                                mtuBytes:
                                                  description: The interface's new MTU.
                                                  format: int64
                                                  maximum: 65535.0
                                                  minimum: 1280.0
                                                  nullable: true
                                                  type: integer
                                                peers:
                                                  description: Other nodes' addresses that must answer afterwards.
                                                  items:
                                                    maxLength: 45
                                                    minLength: 2
                                                    type: string
                                                  maxItems: 8
                                                  type: array
                                                replaces:
                                                  description: The management address whose place it is to take.
                                                  maxLength: 45
                                                  minLength: 2
                                                  nullable: true
                                                  type: string
                                              required:
                                              - address
                                              - interface
                                              type: object
                                            removeAddresses:
                                              description: Remove former management addresses.
                                              properties:
                                                addresses:
                                                  description: The addresses.
                                                  items:
                                                    maxLength: 45
                                                    minLength: 2
                                                    type: string
                                                  maxItems: 8
                                                  minItems: 1
                                                  type: array
                                              required:
                                              - addresses
                                              type: object
                                            rename:
                                              description: Rename a node. The other nodes only edit /etc/hosts.
                                              properties:
                                                from:
                                                  description: Its present name.
                                                  maxLength: 63
                                                  minLength: 1
                                                  type: string
                                                to:
                                                  description: Its new name.
                                                  maxLength: 63
                                                  minLength: 1
                                                  type: string
                                              required:
                                              - from
                                              - to
                                              type: object
                                            useAddress:
                                              description: Point a node's name at another of its addresses. That node also announces the address, and takes the gateway.
                                              properties:
                                                from:
                                                  description: Its other management addresses.
                                                  items:
                                                    maxLength: 45
                                                    minLength: 2
                                                    type: string
                                                  maxItems: 8
                                                  type: array
                                                gateway:
                                                  description: The default gateway.
                                                  maxLength: 45
                                                  minLength: 2
                                                  nullable: true
                                                  type: string
                                                node:
                                                  description: The node's name.
                                                  maxLength: 63
                                                  minLength: 1
                                                  type: string
                                                to:
                                                  description: The address to use.
                                                  maxLength: 45
                                                  minLength: 2
                                                  type: string
                                              required:
                                              - node
                                              - to
                                              type: object
                                          type: object
                                        onlyChecks:
                                          description: Only find out whether the edit is possible.
                                          type: boolean
                                      required:
                                      - edit
                                      - onlyChecks
                                      type: object
                                    exchangeAuthkey:
                                      description: Replace the current authkey with the staged one. The whole group does this before the configuration is written.
                                      properties:
                                        generation:
                                          description: The generation of the new key.
                                          format: int32
                                          maximum: 2147483647.0
                                          minimum: 1.0
                                          type: integer
                                      required:
                                      - generation
                                      type: object
                                    formCluster:
                                      description: Generate the authkey if there is none, install `config`, and start corosync, then pmxcfs.
                                      type: object
                                    importCertificate:
                                      description: Decrypt the cluster-wide key and certificate that were sent to this host, and stage them next to the current ones.
                                      properties:
                                        authority:
                                          description: The CA certificate of the QNetd, in PEM.
                                          maxLength: 8192
                                          minLength: 1
                                          type: string
                                        cluster:
                                          description: The cluster name in the certificate, as in corosync.conf.
                                          maxLength: 15
                                          minLength: 1
                                          type: string
                                        generation:
                                          description: The generation of the node's certificate.
                                          format: int32
                                          maximum: 2147483647.0
                                          minimum: 0.0
                                          type: integer
                                        recipient:
                                          description: This host's `sealingKey` (age recipient).
                                          maxLength: 128
                                          minLength: 1
                                          type: string
                                        witness:
                                          description: The IP address of the QNetd.
                                          maxLength: 45
                                          minLength: 2
                                          type: string
                                      required:
                                      - authority
                                      - cluster
                                      - generation
                                      - recipient
                                      - witness
                                      type: object
                                    importGuests:
                                      description: Copy these guests and storages to the local disk before `join` replaces the database, and write them into the cluster's /etc/pve once the join is committed.
                                      properties:
                                        guests:
                                          description: The IDs of all guests in its database.
                                          items:
                                            format: int32
                                            maximum: 2147483647.0
                                            minimum: 1.0
                                            type: integer
                                          maxItems: 4096
                                          type: array
                                        storages:
                                          description: The IDs of the storages that it uses.
                                          items:
                                            maxLength: 128
                                            type: string
                                          maxItems: 257
                                          type: array
                                      required:
                                      - guests
                                      - storages
                                      type: object
                                    join:
                                      description: Write `config` to the local disk, back up the host's configuration database, and start corosync. Start pmxcfs once the host is quorate.
                                      properties:
                                        tombstones:
                                          description: Nodes that left the cluster earlier. This host records them once it is a member.
                                          items:
                                            description: A node that has left the cluster.
                                            properties:
                                              keepsKey:
                                                description: The generation of the authkey that the machine still has. The members must rotate that key.
                                                format: int32
                                                maximum: 2147483647.0
                                                minimum: 0.0
                                                nullable: true
                                                type: integer
                                              livesAlone:
                                                description: The node became standalone with its guests, so the cluster's copies of their configuration are obsolete.
                                                type: boolean
                                              machineId:
                                                description: /etc/machine-id of its machine, if known.
                                                maxLength: 64
                                                nullable: true
                                                type: string
                                              name:
                                                description: The node's name.
                                                maxLength: 63
                                                minLength: 1
                                                type: string
                                              nodeId:
                                                description: Its corosync node ID.
                                                format: int64
                                                maximum: 4294967295.0
                                                minimum: 1.0
                                                type: integer
                                            required:
                                            - name
                                            - nodeId
                                            type: object
                                          maxItems: 256
                                          type: array
                                      type: object
                                    layAuthkey:
                                      description: Decrypt the authkey that was sent to this host and stage it next to the current one.
                                      type: object
                                    leaveCluster:
                                      description: Move this host's cluster files to a backup directory.
                                      type: object
                                    makeAuthkey:
                                      description: Generate a new authkey, stage it next to the current one, and encrypt it for the other members.
                                      properties:
                                        receivers:
                                          description: The other members.
                                          items:
                                            description: A host for which a secret is encrypted.
                                            properties:
                                              recipient:
                                                description: That host's public key (`sealingKey`) at planning time.
                                                maxLength: 256
                                                minLength: 1
                                                type: string
                                              to:
                                                description: Name of the `PveHost` that can decrypt it.
                                                maxLength: 63
                                                minLength: 1
                                                type: string
                                            required:
                                            - recipient
                                            - to
                                            type: object
                                          maxItems: 64
                                          type: array
                                      required:
                                      - receivers
                                      type: object
                                    putDeviceAway:
                                      description: Move all QDevice certificates to a backup directory.
                                      type: object
                                    receiveAuthkey:
                                      description: Decrypt the authkey that was sent to this host and install it for corosync.
                                      properties:
                                        generation:
                                          description: The generation of that key.
                                          format: int32
                                          maximum: 2147483647.0
                                          minimum: 0.0
                                          type: integer
                                      type: object
                                    refreshStaleConfig:
                                      description: Overwrite the local corosync.conf with the cluster's (`config`).
                                      type: object
                                    rejoinCluster:
                                      description: 'On a member without quorum: back up the local corosync.conf, replace it with `config`, and restart corosync.'
                                      properties:
                                        generation:
                                          description: Also install the authkey that was sent to this host, which has this generation.
                                          format: int32
                                          maximum: 2147483647.0
                                          minimum: 0.0
                                          nullable: true
                                          type: integer
                                      type: object
                                    reload:
                                      description: Reload corosync on all members until this host's daemon matches its file.
                                      type: object
                                    repair:
                                      description: Repair a problem that the health checks have found.
                                      oneOf:
                                      - required:
                                        - restartPmxcfs
                                      - required:
                                        - replaceDatabase
                                      - required:
                                        - correctHosts
                                      - required:
                                        - announceAddress
                                      - required:
                                        - updateTrust
                                      - required:
                                        - checkReunion
                                      - required:
                                        - reunite
                                      - required:
                                        - detach
                                      - required:
                                        - trustMachine
                                      - required:
                                        - restoreFiles
                                      - required:
                                        - reissueAuthority
                                      properties:
                                        announceAddress:
                                          description: Restart pve-cluster, which reads the node's address at its start, and renew its certificate.
                                          type: object
                                        checkReunion:
                                          description: Check that corosync accepts `config`, and that the other nodes answer at its addresses.
                                          type: object
                                        correctHosts:
                                          description: Correct lines of /etc/hosts.
                                          properties:
                                            moves:
                                              description: The nodes whose addresses have changed.
                                              items:
                                                description: A node whose name has to resolve to another address.
                                                properties:
                                                  from:
                                                    description: The IP address that it no longer has.
                                                    maxLength: 45
                                                    minLength: 2
                                                    type: string
                                                  node:
                                                    description: The node's name.
                                                    maxLength: 63
                                                    minLength: 1
                                                    type: string
                                                  to:
                                                    description: Its new IP address.
                                                    maxLength: 45
                                                    minLength: 2
                                                    type: string
                                                required:
                                                - from
                                                - node
                                                - to
                                                type: object
                                              maxItems: 64
                                              minItems: 1
                                              type: array
                                          required:
                                          - moves
                                          type: object
                                        detach:
                                          description: Become standalone without quorum.
                                          properties:
                                            sharedStorages:
                                              description: Storages that the administrator allows both sides to keep using.
                                              items:
                                                maxLength: 128
                                                minLength: 1
                                                type: string
                                              maxItems: 64
                                              type: array
                                            withAll:
                                              description: Every other node becomes standalone too.
                                              type: boolean
                                          required:
                                          - withAll
                                          type: object
                                        reissueAuthority:
                                          description: Replace the certificate of the cluster's authority by one with the same key and subject.
                                          type: object
                                        replaceDatabase:
                                          description: Back up a database that pmxcfs cannot open, and fetch the other members' copy.
                                          type: object
                                        restartPmxcfs:
                                          description: Restart pve-cluster.
                                          type: object
                                        restoreFiles:
                                          description: Settle lost writes that the host reports, by their IDs. Only the files of guests are written.
                                          properties:
                                            dismiss:
                                              description: The writes to give up.
                                              items:
                                                maxLength: 64
                                                minLength: 1
                                                type: string
                                              maxItems: 256
                                              type: array
                                            overwrite:
                                              description: The writes that replace a conflicting version.
                                              items:
                                                maxLength: 64
                                                minLength: 1
                                                type: string
                                              maxItems: 256
                                              type: array
                                            restore:
                                              description: The writes to restore, if nothing conflicts with them, or an ID from `spec.repairs.restoreGuests`.
                                              items:
                                                maxLength: 64
                                                minLength: 1
                                                type: string
                                              maxItems: 256
                                              type: array
                                          type: object
                                        reunite:
                                          description: Restart corosync with `config`, and write it to /etc/pve once there is quorum.
                                          type: object
                                        trustMachine:
                                          description: Accept another public key for a host that was reinstalled.
                                          properties:
                                            host:
                                              description: The name of its `PveHost`.
                                              maxLength: 63
                                              minLength: 1
                                              type: string
                                            recipient:
                                              description: Its `sealingKey` (age recipient).
                                              maxLength: 128
                                              minLength: 1
                                              type: string
                                          required:
                                          - host
                                          - recipient
                                          type: object
                                        updateTrust:
                                          description: Run `pvecm updatecerts`, and reload a pveproxy that serves another certificate.
                                          properties:
                                            renewsCertificate:
                                              description: Also replace the node's certificate.
                                              type: boolean
                                          required:
                                          - renewsCertificate
                                          type: object
                                      type: object
                                    requestCertificate:
                                      description: Generate a key and a certificate request for this witness (QNetd host), and store them next to the current ones.
                                      properties:
                                        authority:
                                          description: The CA certificate of the witness, in PEM.
                                          maxLength: 8192
                                          minLength: 1
                                          type: string
                                        cluster:
                                          description: The cluster name for the certificate, as in corosync.conf.
                                          maxLength: 15
                                          minLength: 1
                                          type: string
                                        generation:
                                          description: The generation of the node's certificate.
                                          format: int32
                                          maximum: 2147483647.0
                                          minimum: 0.0
                                          type: integer
                                        witness:
                                          description: The IP address of the witness.
                                          maxLength: 45
                                          minLength: 2
                                          type: string
                                      required:
                                      - authority
                                      - cluster
                                      - generation
                                      - witness
                                      type: object
                                    restartCorosync:
                                      description: Restart corosync with the configuration on the local disk.
                                      type: object
                                    restoreClusterConfig:
                                      description: Replace a corosync.conf in /etc/pve that corosync has not loaded with `config`.
                                      properties:
                                        rejected:
                                          description: SHA-256 of the file in /etc/pve. Absent if it was deleted.
                                          maxLength: 64
                                          minLength: 64
                                          nullable: true
                                          type: string
                                      type: object
                                    restoreLocalConfig:
                                      description: Back up a corosync.conf in /etc/pve that corosync has not loaded, and write `config` to the local disk. `config` is the running configuration under a higher version.
                                      properties:
                                        rejected:
                                          description: SHA-256 of the file in /etc/pve. Absent if it was deleted.
                                          maxLength: 64
                                          minLength: 64
                                          nullable: true
                                          type: string
                                        unmanaged:
                                          description: The file may have edits of something that the spec does not manage, so the change needs approval.
                                          type: boolean
                                      type: object
                                    sealAuthkey:
                                      description: Encrypt the authkey with a joining host's public key and publish the result.
                                      properties:
                                        recipient:
                                          description: That host's public key (`sealingKey`) at planning time.
                                          maxLength: 256
                                          minLength: 1
                                          type: string
                                        to:
                                          description: Name of the `PveHost` that can decrypt it.
                                          maxLength: 63
                                          minLength: 1
                                          type: string
                                      required:
                                      - recipient
                                      - to
                                      type: object
                                    separate:
                                      description: Remove the cluster and the other nodes' data from this host's database, and continue standalone with that database.
                                      properties:
                                        sharedStorages:
                                          description: Storages that the administrator allows both sides to keep using.
                                          items:
                                            maxLength: 128
                                            minLength: 1
                                            type: string
                                          maxItems: 64
                                          type: array
                                      type: object
                                    setExpectedVotes:
                                      description: Lower corosync's expected votes to those of the remaining members, without QDevice votes. No member may see a node that is declared dead.
                                      properties:
                                        dead:
                                          description: IDs of the nodes in the nodelist that were declared dead.
                                          items:
                                            format: int64
                                            maximum: 4294967295.0
                                            minimum: 1.0
                                            type: integer
                                          maxItems: 64
                                          minItems: 1
                                          type: array
                                        votes:
                                          description: The votes of the remaining members.
                                          format: int32
                                          maximum: 2147483647.0
                                          minimum: 1.0
                                          type: integer
                                      required:
                                      - dead
                                      - votes
                                      type: object
                                    startDevice:
                                      description: Start corosync-qdevice with the newest certificate, and wait until corosync counts its votes.
                                      type: object
                                    stopCorosync:
                                      description: Stop corosync and pmxcfs on a leaving host, provided that all other members are online.
                                      type: object
                                    stopDevice:
                                      description: Stop corosync-qdevice, and wait until corosync no longer counts its votes.
                                      type: object
                                    stopToSeparate:
                                      description: Stop corosync and pmxcfs on a host that becomes standalone with its guests, provided that all other members are online.
                                      properties:
                                        sharedStorages:
                                          description: Storages that the administrator allows both sides to keep using.
                                          items:
                                            maxLength: 128
                                            minLength: 1
                                            type: string
                                          maxItems: 64
                                          type: array
                                      type: object
                                    sweep:
                                      description: Clean up a removed node's directory and keys in /etc/pve.
                                      properties:
                                        keepsKey:
                                          description: The generation of the authkey that the machine still has. The members must rotate that key.
                                          format: int32
                                          maximum: 2147483647.0
                                          minimum: 0.0
                                          nullable: true
                                          type: integer
                                        livesAlone:
                                          description: The node became standalone with its guests, so the cluster's copies of their configuration are obsolete.
                                          type: boolean
                                        machineId:
                                          description: /etc/machine-id of its machine, if known.
                                          maxLength: 64
                                          nullable: true
                                          type: string
                                        name:
                                          description: The node's name.
                                          maxLength: 63
                                          minLength: 1
                                          type: string
                                        nodeId:
                                          description: Its corosync node ID.
                                          format: int64
                                          maximum: 4294967295.0
                                          minimum: 1.0
                                          type: integer
                                      required:
                                      - name
                                      - nodeId
                                      type: object
                                    takeCertificate:
                                      description: Stage the certificate that the witness issued next to the current one.
                                      type: object
                                    writeDatacenterConfig:
                                      description: Change these lines of datacenter.cfg. All members in `group` take part.
                                      properties:
                                        migration:
                                          description: The `migration` line, if it changes.
                                          nullable: true
                                          properties:
                                            network:
                                              description: The network. Absent means the address that the target's host name resolves to.
                                              maxLength: 64
                                              minLength: 1
                                              nullable: true
                                              type: string
                                            type:
                                              description: The transport. `Default` removes the line.
                                              enum:
                                              - Secure
                                              - Insecure
                                              - Default
                                              type: string
                                          required:
                                          - type
                                          type: object
                                        parent:
                                          description: SHA-256 of the file before the edit, 64 lower-case hexadecimal digits.
                                          maxLength: 64
                                          minLength: 64
                                          type: string
                                        replication:
                                          description: The `replication` line, if it changes.
                                          nullable: true
                                          properties:
                                            network:
                                              description: The network. Absent means the address that the target's host name resolves to.
                                              maxLength: 64
                                              minLength: 1
                                              nullable: true
                                              type: string
                                            type:
                                              description: The transport. `Default` removes the line.
                                              enum:
                                              - Secure
                                              - Insecure
                                              - Default
                                              type: string
                                          required:
                                          - type
                                          type: object
                                      required:
                                      - parent
                                      type: object
                                  type: object
                                maxItems: 64
                                type: array
                              host:
                                description: Name of the `PveHost`.
                                maxLength: 63
                                minLength: 1
                                type: string
                            required:
                            - actions
                            - host
                            type: object
                          maxItems: 64
                          type: array
                          x-kubernetes-list-map-keys:
                          - host
                          x-kubernetes-list-type: map
                        back:
                          description: 'The rollback configuration: the old contents with a higher `config_version`. Absent if a rollback leaves no cluster.'
                          nullable: true
                          properties:
                            digest:
                              description: SHA-256 of the file, 64 lower-case hexadecimal digits.
                              maxLength: 64
                              minLength: 64
                              type: string
                            text:
                              description: The whole file.
                              maxLength: 196608
                              type: string
                            version:
                              description: '`config_version` in the file.'
                              format: int64
                              maximum: 9007199254740991.0
                              minimum: 0.0
                              type: integer
                          required:
                          - digest
                          - text
                          - version
                          type: object
                        config:
                          description: corosync.conf at the end of the stage.
                          properties:
                            digest:
                              description: SHA-256 of the file, 64 lower-case hexadecimal digits.
                              maxLength: 64
                              minLength: 64
                              type: string
                            text:
                              description: The whole file.
                              maxLength: 196608
                              type: string
                            version:
                              description: '`config_version` in the file.'
                              format: int64
                              maximum: 9007199254740991.0
                              minimum: 0.0
                              type: integer
                          required:
                          - digest
                          - text
                          - version
                          type: object
                        confirmTimeoutSeconds:
                          description: Seconds from the first action until the hosts roll back an unconfirmed stage.
                          format: int32
                          maximum: 3600.0
                          minimum: 1.0
                          type: integer
                        course:
                          description: The stage type, which determines how the hosts coordinate.
                          enum:
                          - Local
                          - Write
                          - Start
                          - Restart
                          - Outage
                          - Datacenter
                          type: string
                        group:
                          description: The members that prepare and confirm together. Empty if each host acts on its own.
                          items:
                            description: A host and its corosync node ID.
                            properties:
                              host:
                                description: Name of the `PveHost`.
                                maxLength: 63
                                minLength: 1
                                type: string
                              nodeId:
                                description: The corosync node ID.
                                format: int64
                                maximum: 4294967295.0
                                minimum: 1.0
                                type: integer
                            required:
                            - host
                            - nodeId
                            type: object
                          maxItems: 64
                          type: array
                        joining:
                          description: Hosts that start corosync in this stage and confirm once they are members.
                          items:
                            description: A host and its corosync node ID.
                            properties:
                              host:
                                description: Name of the `PveHost`.
                                maxLength: 63
                                minLength: 1
                                type: string
                              nodeId:
                                description: The corosync node ID.
                                format: int64
                                maximum: 4294967295.0
                                minimum: 1.0
                                type: integer
                            required:
                            - host
                            - nodeId
                            type: object
                          maxItems: 64
                          type: array
                        limits:
                          description: Latency and loss limits for links on which the spec overrides the defaults.
                          items:
                            description: The latency and loss limits of one link.
                            properties:
                              link:
                                description: The link's number.
                                format: int32
                                maximum: 7.0
                                minimum: 0.0
                                type: integer
                              lossPercent:
                                description: Maximum packet loss in percent.
                                format: int32
                                maximum: 100.0
                                minimum: 0.0
                                type: integer
                              roundTripMillis:
                                description: Maximum median round-trip time in milliseconds.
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
                        probes:
                          description: The checks that must pass on every host at the end.
                          items:
                            description: A check that must pass on every host at the end of a stage. Exactly one field is set.
                            oneOf:
                            - required:
                              - runningValue
                            - required:
                              - linkConnected
                            - required:
                              - startedWith
                            - required:
                              - authkeyTaken
                            - required:
                              - membership
                            properties:
                              authkeyTaken:
                                description: The new authkey is installed where corosync read it, and every link has since stayed up long enough for a key mismatch to be detected.
                                type: object
                              linkConnected:
                                description: This link is connected to every other host of the group.
                                properties:
                                  link:
                                    description: The link's number, 0 to 7.
                                    format: int32
                                    maximum: 7.0
                                    minimum: 0.0
                                    type: integer
                                required:
                                - link
                                type: object
                              membership:
                                description: The membership consists of exactly these nodes.
                                properties:
                                  nodes:
                                    description: The node IDs.
                                    items:
                                      format: int64
                                      maximum: 4294967295.0
                                      minimum: 1.0
                                      type: integer
                                    maxItems: 64
                                    type: array
                                required:
                                - nodes
                                type: object
                              runningValue:
                                description: The running daemon has this value for this cmap key. Without a value, the key must be absent.
                                properties:
                                  key:
                                    description: The cmap key.
                                    maxLength: 255
                                    minLength: 3
                                    type: string
                                  value:
                                    description: The value as cmap prints it.
                                    maxLength: 512
                                    nullable: true
                                    type: string
                                required:
                                - key
                                type: object
                              startedWith:
                                description: The daemons that start in this stage were started with this value of a key that a reload cannot change.
                                properties:
                                  key:
                                    description: The cmap key.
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
                            type: object
                          maxItems: 1024
                          type: array
                        risk:
                          description: The risk of this stage.
                          enum:
                          - Live
                          - NodeRestart
                          - Outage
                          - Recovery
                          - Dissolution
                          type: string
                        summary:
                          description: A one-sentence description of the stage.
                          maxLength: 1024
                          type: string
                      required:
                      - config
                      - confirmTimeoutSeconds
                      - course
                      - risk
                      - summary
                      type: object
                    maxItems: 64
                    minItems: 1
                    type: array
                  summary:
                    description: A one-sentence description of the change.
                    maxLength: 1024
                    type: string
                required:
                - generation
                - risk
                - stages
                - summary
                type: object
                x-kubernetes-validations:
                - message: '`plan` is immutable'
                  rule: self == oldSelf
            required:
            - clusterRef
            - number
            - plan
            type: object
          status:
            description: The progress of the change. Written by the operator.
            nullable: true
            properties:
              certificates:
                description: Certificates that the witness (QNetd host) issued for hosts of this change, kept until they are received.
                items:
                  description: A certificate for one host.
                  properties:
                    certificate:
                      description: The certificate in PEM.
                      maxLength: 8192
                      minLength: 1
                      type: string
                    host:
                      description: Name of the `PveHost` that requested it.
                      maxLength: 63
                      minLength: 1
                      type: string
                  required:
                  - certificate
                  - host
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys:
                - host
                x-kubernetes-list-type: map
              conditions:
                description: '`Waiting`, present only while the change waits for approval. Its message says why, and what the change interrupts.'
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
                maxItems: 16
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              hosts:
                description: The progress of each host.
                items:
                  description: The progress of one host.
                  properties:
                    host:
                      description: Name of the `PveHost`.
                      maxLength: 63
                      minLength: 1
                      type: string
                    message:
                      description: Details of the result. May be empty.
                      maxLength: 1024
                      type: string
                    result:
                      description: '`Prepared`: nothing has changed yet. `Acting`: the host runs its actions or waits for its checks. `Confirmed`: the stage is applied on every host. `RolledBack`: it was rolled back. `Refused`: it did not start, and nothing changed. `Failed`: it is neither applied nor rolled back, and an administrator must intervene.'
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
                  - host
                  - result
                  - stage
                  type: object
                maxItems: 128
                type: array
                x-kubernetes-list-map-keys:
                - host
                x-kubernetes-list-type: map
              joinDeadline:
                description: 'Set while the current stage starts a joining host: the time, by that host''s own clock, at which the members stop waiting for it. The host does not begin the stage after that time.'
                format: date-time
                nullable: true
                type: string
              message:
                description: The reason for the outcome.
                maxLength: 1024
                nullable: true
                type: string
              outcome:
                description: 'How the change ended. `Succeeded`: every stage is applied on every host. `RolledBack`: one stage failed and was rolled back; earlier stages remain applied. `Superseded`: it was dropped in favour of a newer desired state. `Failed`: it is neither applied nor rolled back, and an administrator must intervene.'
                enum:
                - Succeeded
                - RolledBack
                - Superseded
                - Failed
                nullable: true
                type: string
                x-kubernetes-validations:
                - message: '`outcome` is final'
                  rule: self == oldSelf
              releasedStage:
                default: 0
                description: The stage that the hosts may work on, counted from 1, or 0 before the first. It never decreases.
                format: int32
                maximum: 64.0
                minimum: 0.0
                type: integer
              sealed:
                description: Encrypted secrets in transit. Only the receiving host can decrypt an entry, which is removed on receipt.
                items:
                  description: A secret for one host.
                  properties:
                    data:
                      description: The encrypted data, ASCII-armoured.
                      maxLength: 16384
                      minLength: 1
                      type: string
                    host:
                      description: Name of the `PveHost` that can decrypt it.
                      maxLength: 63
                      minLength: 1
                      type: string
                  required:
                  - data
                  - host
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys:
                - host
                x-kubernetes-list-type: map
              stage:
                description: '`releasedStage` and the number of stages, such as `2/4`.'
                maxLength: 16
                nullable: true
                type: string
            type: object
        required:
        - spec
        title: PveChange
        type: object
        x-kubernetes-validations:
        - message: '`metadata.name` must begin with the cluster''s name and a dash'
          rule: self.metadata.name.startsWith(self.spec.clusterRef.name + '-')
        - message: '`status.releasedStage` must never go down'
          rule: '!has(oldSelf.status) || (has(self.status) && self.status.releasedStage >= oldSelf.status.releasedStage)'
    selectableFields:
    - jsonPath: .spec.clusterRef.name
    served: true
    storage: true
    subresources:
      status: {}
