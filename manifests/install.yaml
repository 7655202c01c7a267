# The operator in namespace pvecm-system, all in one file. Generated from manifests/base: cargo xtask crds.
apiVersion: v1
kind: Namespace
metadata:
  labels:
    pod-security.kubernetes.io/enforce: restricted
  name: pvecm-system
---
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
        description: One change of a Proxmox VE cluster, planned by the operator,
          carried out by the hosts.
        properties:
          spec:
            description: The complete plan of one change. Written by the operator.
            properties:
              approved:
                default: false
                description: Set by `kubectl pvecm approve`. Only a change that waits
                  for approval needs it. It cannot be reset to false.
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
                description: Number of the change, counted per cluster from 1. Hosts
                  refuse a change that is older than one they have accepted.
                format: int64
                maximum: 9007199254740991
                minimum: 1
                type: integer
                x-kubernetes-validations:
                - message: '`number` is immutable'
                  rule: self == oldSelf
              plan:
                description: The stages to run. Immutable.
                properties:
                  generation:
                    description: '`metadata.generation` of the spec that requested
                      the change.'
                    format: int64
                    maximum: 9007199254740991
                    minimum: 0
                    type: integer
                  parent:
                    description: The corosync.conf that the plan starts from. Absent
                      if there is no cluster yet.
                    nullable: true
                    properties:
                      configVersion:
                        description: Its `config_version`.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      digest:
                        description: SHA-256 of the file, 64 lower-case hexadecimal
                          digits.
                        maxLength: 64
                        minLength: 64
                        type: string
                    required:
                    - configVersion
                    - digest
                    type: object
                  risk:
                    description: 'The highest risk of all stages. `Live`: nothing
                      stops. `NodeRestart`: corosync stops or restarts on one host
                      at a time. `Outage`: the whole cluster temporarily loses quorum.
                      `Recovery`: nodes that were declared dead lose their votes,
                      or a rescue link is added while the ring fails. `Dissolution`:
                      the cluster is dissolved into standalone hosts.'
                    enum:
                    - Live
                    - NodeRestart
                    - Outage
                    - Recovery
                    - Dissolution
                    type: string
                  stages:
                    description: The stages in order. Each is confirmed on every host
                      before the next one starts.
                    items:
                      description: One step that is safe for the whole cluster.
                      properties:
                        actions:
                          description: The actions of individual hosts.
                          items:
                            description: The actions of one host in a stage.
                            properties:
                              actions:
                                description: The actions, in the order in which they
                                  run. Empty if the host only checks that it can form
                                  a new cluster.
                                items:
                                  description: One action of one host. Exactly one
                                    field is set.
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
                                      description: Write `config` to the local disk
                                        and reload corosync, with or without quorum.
                                        Write it to /etc/pve once the probes pass.
                                      type: object
                                    armHa:
                                      description: Re-arm HA.
                                      type: object
                                    bury:
                                      description: Record on this host that a node
                                        was removed, once the configuration without
                                        it is active.
                                      properties:
                                        keepsKey:
                                          description: The generation of the authkey
                                            that the machine still has. The members
                                            must rotate that key.
                                          format: int32
                                          maximum: 2147483647
                                          minimum: 0
                                          nullable: true
                                          type: integer
                                        livesAlone:
                                          description: The node became standalone
                                            with its guests, so the cluster's copies
                                            of their configuration are obsolete.
                                          type: boolean
                                        machineId:
                                          description: /etc/machine-id of its machine,
                                            if known.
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
                                          maximum: 4294967295
                                          minimum: 1
                                          type: integer
                                      required:
                                      - name
                                      - nodeId
                                      type: object
                                    checkImport:
                                      description: Check that a host can join with
                                        these guests and storages. The host itself
                                        checks that it has exactly these, and a member
                                        that the guest IDs are free. Nothing is written.
                                      properties:
                                        guests:
                                          description: The IDs of all guests in its
                                            database.
                                          items:
                                            format: int32
                                            maximum: 2147483647
                                            minimum: 1
                                            type: integer
                                          maxItems: 4096
                                          type: array
                                        storages:
                                          description: The IDs of the storages that
                                            it uses.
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
                                      description: Check that `config` only adds links
                                        to this host's corosync.conf, and measure
                                        the network paths of the links that the stage
                                        probes. Nothing is changed.
                                      type: object
                                    cleanReferences:
                                      description: Remove a leaving node from these
                                        node lists in /etc/pve.
                                      properties:
                                        node:
                                          description: The node's name.
                                          maxLength: 63
                                          minLength: 1
                                          type: string
                                        references:
                                          description: The entries that name this
                                            node together with other nodes.
                                          items:
                                            description: A section of a file in /etc/pve
                                              that names a node.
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
                                                description: The same list also names
                                                  other nodes, so this node can be
                                                  removed from it.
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
                                      description: Disarm HA, which releases the watchdogs
                                        in the whole cluster, and record that it must
                                        be re-armed.
                                      type: object
                                    editHost:
                                      description: Edit the host's addresses or its
                                        name.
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
                                              description: Give an interface an address,
                                                unless it has it.
                                              properties:
                                                address:
                                                  description: The address with its
                                                    prefix length.
                                                  maxLength: 49
                                                  minLength: 4
                                                  type: string
                                                gateway:
                                                  description: A gateway that must
                                                    answer afterwards.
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
                                                  description: The interface's new
                                                    MTU.
                                                  format: int64
                                                  maximum: 65535
                                                  minimum: 1280
                                                  nullable: true
                                                  type: integer
                                                peers:
                                                  description: Other nodes' addresses
                                                    that must answer afterwards.
                                                  items:
                                                    maxLength: 45
                                                    minLength: 2
                                                    type: string
                                                  maxItems: 8
                                                  type: array
                                                replaces:
                                                  description: The management address
                                                    whose place it is to take.
                                                  maxLength: 45
                                                  minLength: 2
                                                  nullable: true
                                                  type: string
                                              required:
                                              - address
                                              - interface
                                              type: object
                                            removeAddresses:
                                              description: Remove former management
                                                addresses.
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
                                              description: Rename a node. The other
                                                nodes only edit /etc/hosts.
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
                                              description: Point a node's name at
                                                another of its addresses. That node
                                                also announces the address, and takes
                                                the gateway.
                                              properties:
                                                from:
                                                  description: Its other management
                                                    addresses.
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
                                          description: Only find out whether the edit
                                            is possible.
                                          type: boolean
                                      required:
                                      - edit
                                      - onlyChecks
                                      type: object
                                    exchangeAuthkey:
                                      description: Replace the current authkey with
                                        the staged one. The whole group does this
                                        before the configuration is written.
                                      properties:
                                        generation:
                                          description: The generation of the new key.
                                          format: int32
                                          maximum: 2147483647
                                          minimum: 1
                                          type: integer
                                      required:
                                      - generation
                                      type: object
                                    formCluster:
                                      description: Generate the authkey if there is
                                        none, install `config`, and start corosync,
                                        then pmxcfs.
                                      type: object
                                    importCertificate:
                                      description: Decrypt the cluster-wide key and
                                        certificate that were sent to this host, and
                                        stage them next to the current ones.
                                      properties:
                                        authority:
                                          description: The CA certificate of the QNetd,
                                            in PEM.
                                          maxLength: 8192
                                          minLength: 1
                                          type: string
                                        cluster:
                                          description: The cluster name in the certificate,
                                            as in corosync.conf.
                                          maxLength: 15
                                          minLength: 1
                                          type: string
                                        generation:
                                          description: The generation of the node's
                                            certificate.
                                          format: int32
                                          maximum: 2147483647
                                          minimum: 0
                                          type: integer
                                        recipient:
                                          description: This host's `sealingKey` (age
                                            recipient).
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
                                      description: Copy these guests and storages
                                        to the local disk before `join` replaces the
                                        database, and write them into the cluster's
                                        /etc/pve once the join is committed.
                                      properties:
                                        guests:
                                          description: The IDs of all guests in its
                                            database.
                                          items:
                                            format: int32
                                            maximum: 2147483647
                                            minimum: 1
                                            type: integer
                                          maxItems: 4096
                                          type: array
                                        storages:
                                          description: The IDs of the storages that
                                            it uses.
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
                                      description: Write `config` to the local disk,
                                        back up the host's configuration database,
                                        and start corosync. Start pmxcfs once the
                                        host is quorate.
                                      properties:
                                        tombstones:
                                          description: Nodes that left the cluster
                                            earlier. This host records them once it
                                            is a member.
                                          items:
                                            description: A node that has left the
                                              cluster.
                                            properties:
                                              keepsKey:
                                                description: The generation of the
                                                  authkey that the machine still has.
                                                  The members must rotate that key.
                                                format: int32
                                                maximum: 2147483647
                                                minimum: 0
                                                nullable: true
                                                type: integer
                                              livesAlone:
                                                description: The node became standalone
                                                  with its guests, so the cluster's
                                                  copies of their configuration are
                                                  obsolete.
                                                type: boolean
                                              machineId:
                                                description: /etc/machine-id of its
                                                  machine, if known.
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
                                                maximum: 4294967295
                                                minimum: 1
                                                type: integer
                                            required:
                                            - name
                                            - nodeId
                                            type: object
                                          maxItems: 256
                                          type: array
                                      type: object
                                    layAuthkey:
                                      description: Decrypt the authkey that was sent
                                        to this host and stage it next to the current
                                        one.
                                      type: object
                                    leaveCluster:
                                      description: Move this host's cluster files
                                        to a backup directory.
                                      type: object
                                    makeAuthkey:
                                      description: Generate a new authkey, stage it
                                        next to the current one, and encrypt it for
                                        the other members.
                                      properties:
                                        receivers:
                                          description: The other members.
                                          items:
                                            description: A host for which a secret
                                              is encrypted.
                                            properties:
                                              recipient:
                                                description: That host's public key
                                                  (`sealingKey`) at planning time.
                                                maxLength: 256
                                                minLength: 1
                                                type: string
                                              to:
                                                description: Name of the `PveHost`
                                                  that can decrypt it.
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
                                      description: Move all QDevice certificates to
                                        a backup directory.
                                      type: object
                                    receiveAuthkey:
                                      description: Decrypt the authkey that was sent
                                        to this host and install it for corosync.
                                      properties:
                                        generation:
                                          description: The generation of that key.
                                          format: int32
                                          maximum: 2147483647
                                          minimum: 0
                                          type: integer
                                      type: object
                                    refreshStaleConfig:
                                      description: Overwrite the local corosync.conf
                                        with the cluster's (`config`).
                                      type: object
                                    rejoinCluster:
                                      description: 'On a member without quorum: back
                                        up the local corosync.conf, replace it with
                                        `config`, and restart corosync.'
                                      properties:
                                        generation:
                                          description: Also install the authkey that
                                            was sent to this host, which has this
                                            generation.
                                          format: int32
                                          maximum: 2147483647
                                          minimum: 0
                                          nullable: true
                                          type: integer
                                      type: object
                                    reload:
                                      description: Reload corosync on all members
                                        until this host's daemon matches its file.
                                      type: object
                                    repair:
                                      description: Repair a problem that the health
                                        checks have found.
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
                                          description: Restart pve-cluster, which
                                            reads the node's address at its start,
                                            and renew its certificate.
                                          type: object
                                        checkReunion:
                                          description: Check that corosync accepts
                                            `config`, and that the other nodes answer
                                            at its addresses.
                                          type: object
                                        correctHosts:
                                          description: Correct lines of /etc/hosts.
                                          properties:
                                            moves:
                                              description: The nodes whose addresses
                                                have changed.
                                              items:
                                                description: A node whose name has
                                                  to resolve to another address.
                                                properties:
                                                  from:
                                                    description: The IP address that
                                                      it no longer has.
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
                                              description: Storages that the administrator
                                                allows both sides to keep using.
                                              items:
                                                maxLength: 128
                                                minLength: 1
                                                type: string
                                              maxItems: 64
                                              type: array
                                            withAll:
                                              description: Every other node becomes
                                                standalone too.
                                              type: boolean
                                          required:
                                          - withAll
                                          type: object
                                        reissueAuthority:
                                          description: Replace the certificate of
                                            the cluster's authority by one with the
                                            same key and subject.
                                          type: object
                                        replaceDatabase:
                                          description: Back up a database that pmxcfs
                                            cannot open, and fetch the other members'
                                            copy.
                                          type: object
                                        restartPmxcfs:
                                          description: Restart pve-cluster.
                                          type: object
                                        restoreFiles:
                                          description: Settle lost writes that the
                                            host reports, by their IDs. Only the files
                                            of guests are written.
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
                                              description: The writes that replace
                                                a conflicting version.
                                              items:
                                                maxLength: 64
                                                minLength: 1
                                                type: string
                                              maxItems: 256
                                              type: array
                                            restore:
                                              description: The writes to restore,
                                                if nothing conflicts with them, or
                                                an ID from `spec.repairs.restoreGuests`.
                                              items:
                                                maxLength: 64
                                                minLength: 1
                                                type: string
                                              maxItems: 256
                                              type: array
                                          type: object
                                        reunite:
                                          description: Restart corosync with `config`,
                                            and write it to /etc/pve once there is
                                            quorum.
                                          type: object
                                        trustMachine:
                                          description: Accept another public key for
                                            a host that was reinstalled.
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
                                          description: Run `pvecm updatecerts`, and
                                            reload a pveproxy that serves another
                                            certificate.
                                          properties:
                                            renewsCertificate:
                                              description: Also replace the node's
                                                certificate.
                                              type: boolean
                                          required:
                                          - renewsCertificate
                                          type: object
                                      type: object
                                    requestCertificate:
                                      description: Generate a key and a certificate
                                        request for this witness (QNetd host), and
                                        store them next to the current ones.
                                      properties:
                                        authority:
                                          description: The CA certificate of the witness,
                                            in PEM.
                                          maxLength: 8192
                                          minLength: 1
                                          type: string
                                        cluster:
                                          description: The cluster name for the certificate,
                                            as in corosync.conf.
                                          maxLength: 15
                                          minLength: 1
                                          type: string
                                        generation:
                                          description: The generation of the node's
                                            certificate.
                                          format: int32
                                          maximum: 2147483647
                                          minimum: 0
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
                                      description: Restart corosync with the configuration
                                        on the local disk.
                                      type: object
                                    restoreClusterConfig:
                                      description: Replace a corosync.conf in /etc/pve
                                        that corosync has not loaded with `config`.
                                      properties:
                                        rejected:
                                          description: SHA-256 of the file in /etc/pve.
                                            Absent if it was deleted.
                                          maxLength: 64
                                          minLength: 64
                                          nullable: true
                                          type: string
                                      type: object
                                    restoreLocalConfig:
                                      description: Back up a corosync.conf in /etc/pve
                                        that corosync has not loaded, and write `config`
                                        to the local disk. `config` is the running
                                        configuration under a higher version.
                                      properties:
                                        rejected:
                                          description: SHA-256 of the file in /etc/pve.
                                            Absent if it was deleted.
                                          maxLength: 64
                                          minLength: 64
                                          nullable: true
                                          type: string
                                        unmanaged:
                                          description: The file may have edits of
                                            something that the spec does not manage,
                                            so the change needs approval.
                                          type: boolean
                                      type: object
                                    sealAuthkey:
                                      description: Encrypt the authkey with a joining
                                        host's public key and publish the result.
                                      properties:
                                        recipient:
                                          description: That host's public key (`sealingKey`)
                                            at planning time.
                                          maxLength: 256
                                          minLength: 1
                                          type: string
                                        to:
                                          description: Name of the `PveHost` that
                                            can decrypt it.
                                          maxLength: 63
                                          minLength: 1
                                          type: string
                                      required:
                                      - recipient
                                      - to
                                      type: object
                                    separate:
                                      description: Remove the cluster and the other
                                        nodes' data from this host's database, and
                                        continue standalone with that database.
                                      properties:
                                        sharedStorages:
                                          description: Storages that the administrator
                                            allows both sides to keep using.
                                          items:
                                            maxLength: 128
                                            minLength: 1
                                            type: string
                                          maxItems: 64
                                          type: array
                                      type: object
                                    setExpectedVotes:
                                      description: Lower corosync's expected votes
                                        to those of the remaining members, without
                                        QDevice votes. No member may see a node that
                                        is declared dead.
                                      properties:
                                        dead:
                                          description: IDs of the nodes in the nodelist
                                            that were declared dead.
                                          items:
                                            format: int64
                                            maximum: 4294967295
                                            minimum: 1
                                            type: integer
                                          maxItems: 64
                                          minItems: 1
                                          type: array
                                        votes:
                                          description: The votes of the remaining
                                            members.
                                          format: int32
                                          maximum: 2147483647
                                          minimum: 1
                                          type: integer
                                      required:
                                      - dead
                                      - votes
                                      type: object
                                    startDevice:
                                      description: Start corosync-qdevice with the
                                        newest certificate, and wait until corosync
                                        counts its votes.
                                      type: object
                                    stopCorosync:
                                      description: Stop corosync and pmxcfs on a leaving
                                        host, provided that all other members are
                                        online.
                                      type: object
                                    stopDevice:
                                      description: Stop corosync-qdevice, and wait
                                        until corosync no longer counts its votes.
                                      type: object
                                    stopToSeparate:
                                      description: Stop corosync and pmxcfs on a host
                                        that becomes standalone with its guests, provided
                                        that all other members are online.
                                      properties:
                                        sharedStorages:
                                          description: Storages that the administrator
                                            allows both sides to keep using.
                                          items:
                                            maxLength: 128
                                            minLength: 1
                                            type: string
                                          maxItems: 64
                                          type: array
                                      type: object
                                    sweep:
                                      description: Clean up a removed node's directory
                                        and keys in /etc/pve.
                                      properties:
                                        keepsKey:
                                          description: The generation of the authkey
                                            that the machine still has. The members
                                            must rotate that key.
                                          format: int32
                                          maximum: 2147483647
                                          minimum: 0
                                          nullable: true
                                          type: integer
                                        livesAlone:
                                          description: The node became standalone
                                            with its guests, so the cluster's copies
                                            of their configuration are obsolete.
                                          type: boolean
                                        machineId:
                                          description: /etc/machine-id of its machine,
                                            if known.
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
                                          maximum: 4294967295
                                          minimum: 1
                                          type: integer
                                      required:
                                      - name
                                      - nodeId
                                      type: object
                                    takeCertificate:
                                      description: Stage the certificate that the
                                        witness issued next to the current one.
                                      type: object
                                    writeDatacenterConfig:
                                      description: Change these lines of datacenter.cfg.
                                        All members in `group` take part.
                                      properties:
                                        migration:
                                          description: The `migration` line, if it
                                            changes.
                                          nullable: true
                                          properties:
                                            network:
                                              description: The network. Absent means
                                                the address that the target's host
                                                name resolves to.
                                              maxLength: 64
                                              minLength: 1
                                              nullable: true
                                              type: string
                                            type:
                                              description: The transport. `Default`
                                                removes the line.
                                              enum:
                                              - Secure
                                              - Insecure
                                              - Default
                                              type: string
                                          required:
                                          - type
                                          type: object
                                        parent:
                                          description: SHA-256 of the file before
                                            the edit, 64 lower-case hexadecimal digits.
                                          maxLength: 64
                                          minLength: 64
                                          type: string
                                        replication:
                                          description: The `replication` line, if
                                            it changes.
                                          nullable: true
                                          properties:
                                            network:
                                              description: The network. Absent means
                                                the address that the target's host
                                                name resolves to.
                                              maxLength: 64
                                              minLength: 1
                                              nullable: true
                                              type: string
                                            type:
                                              description: The transport. `Default`
                                                removes the line.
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
                          description: 'The rollback configuration: the old contents
                            with a higher `config_version`. Absent if a rollback leaves
                            no cluster.'
                          nullable: true
                          properties:
                            digest:
                              description: SHA-256 of the file, 64 lower-case hexadecimal
                                digits.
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
                              maximum: 9007199254740991
                              minimum: 0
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
                              description: SHA-256 of the file, 64 lower-case hexadecimal
                                digits.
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
                              maximum: 9007199254740991
                              minimum: 0
                              type: integer
                          required:
                          - digest
                          - text
                          - version
                          type: object
                        confirmTimeoutSeconds:
                          description: Seconds from the first action until the hosts
                            roll back an unconfirmed stage.
                          format: int32
                          maximum: 3600
                          minimum: 1
                          type: integer
                        course:
                          description: The stage type, which determines how the hosts
                            coordinate.
                          enum:
                          - Local
                          - Write
                          - Start
                          - Restart
                          - Outage
                          - Datacenter
                          type: string
                        group:
                          description: The members that prepare and confirm together.
                            Empty if each host acts on its own.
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
                                maximum: 4294967295
                                minimum: 1
                                type: integer
                            required:
                            - host
                            - nodeId
                            type: object
                          maxItems: 64
                          type: array
                        joining:
                          description: Hosts that start corosync in this stage and
                            confirm once they are members.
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
                                maximum: 4294967295
                                minimum: 1
                                type: integer
                            required:
                            - host
                            - nodeId
                            type: object
                          maxItems: 64
                          type: array
                        limits:
                          description: Latency and loss limits for links on which
                            the spec overrides the defaults.
                          items:
                            description: The latency and loss limits of one link.
                            properties:
                              link:
                                description: The link's number.
                                format: int32
                                maximum: 7
                                minimum: 0
                                type: integer
                              lossPercent:
                                description: Maximum packet loss in percent.
                                format: int32
                                maximum: 100
                                minimum: 0
                                type: integer
                              roundTripMillis:
                                description: Maximum median round-trip time in milliseconds.
                                format: int32
                                maximum: 1000
                                minimum: 1
                                type: integer
                            required:
                            - link
                            - lossPercent
                            - roundTripMillis
                            type: object
                          maxItems: 8
                          type: array
                        probes:
                          description: The checks that must pass on every host at
                            the end.
                          items:
                            description: A check that must pass on every host at the
                              end of a stage. Exactly one field is set.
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
                                description: The new authkey is installed where corosync
                                  read it, and every link has since stayed up long
                                  enough for a key mismatch to be detected.
                                type: object
                              linkConnected:
                                description: This link is connected to every other
                                  host of the group.
                                properties:
                                  link:
                                    description: The link's number, 0 to 7.
                                    format: int32
                                    maximum: 7
                                    minimum: 0
                                    type: integer
                                required:
                                - link
                                type: object
                              membership:
                                description: The membership consists of exactly these
                                  nodes.
                                properties:
                                  nodes:
                                    description: The node IDs.
                                    items:
                                      format: int64
                                      maximum: 4294967295
                                      minimum: 1
                                      type: integer
                                    maxItems: 64
                                    type: array
                                required:
                                - nodes
                                type: object
                              runningValue:
                                description: The running daemon has this value for
                                  this cmap key. Without a value, the key must be
                                  absent.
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
                                description: The daemons that start in this stage
                                  were started with this value of a key that a reload
                                  cannot change.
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
                description: Certificates that the witness (QNetd host) issued for
                  hosts of this change, kept until they are received.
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
                description: '`Waiting`, present only while the change waits for approval.
                  Its message says why, and what the change interrupts.'
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: lastTransitionTime is the last time the condition
                        transitioned from one status to another. This should be when
                        the underlying condition changed.  If that is not known, then
                        using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: message is a human readable message indicating
                        details about the transition. This may be an empty string.
                      type: string
                    observedGeneration:
                      description: observedGeneration represents the .metadata.generation
                        that the condition was set based upon. For instance, if .metadata.generation
                        is currently 12, but the .status.conditions[x].observedGeneration
                        is 9, the condition is out of date with respect to the current
                        state of the instance.
                      format: int64
                      type: integer
                    reason:
                      description: reason contains a programmatic identifier indicating
                        the reason for the condition's last transition. Producers
                        of specific condition types may define expected values and
                        meanings for this field, and whether the values are considered
                        a guaranteed API. The value should be a CamelCase string.
                        This field may not be empty.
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
                      description: '`Prepared`: nothing has changed yet. `Acting`:
                        the host runs its actions or waits for its checks. `Confirmed`:
                        the stage is applied on every host. `RolledBack`: it was rolled
                        back. `Refused`: it did not start, and nothing changed. `Failed`:
                        it is neither applied nor rolled back, and an administrator
                        must intervene.'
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
                      maximum: 64
                      minimum: 1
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
                description: 'Set while the current stage starts a joining host: the
                  time, by that host''s own clock, at which the members stop waiting
                  for it. The host does not begin the stage after that time.'
                format: date-time
                nullable: true
                type: string
              message:
                description: The reason for the outcome.
                maxLength: 1024
                nullable: true
                type: string
              outcome:
                description: 'How the change ended. `Succeeded`: every stage is applied
                  on every host. `RolledBack`: one stage failed and was rolled back;
                  earlier stages remain applied. `Superseded`: it was dropped in favour
                  of a newer desired state. `Failed`: it is neither applied nor rolled
                  back, and an administrator must intervene.'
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
                description: The stage that the hosts may work on, counted from 1,
                  or 0 before the first. It never decreases.
                format: int32
                maximum: 64
                minimum: 0
                type: integer
              sealed:
                description: Encrypted secrets in transit. Only the receiving host
                  can decrypt an entry, which is removed on receipt.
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
          rule: '!has(oldSelf.status) || (has(self.status) && self.status.releasedStage
            >= oldSelf.status.releasedStage)'
    selectableFields:
    - jsonPath: .spec.clusterRef.name
    served: true
    storage: true
    subresources:
      status: {}
---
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
            description: 'The desired state of the cluster. An unset setting is not
              managed: it keeps its current value on the hosts. A setting that you
              remove gets its earlier value back.'
            properties:
              acceptedProblems:
                description: The warnings and risks that are neither listed, nor sent,
                  nor repaired. A critical problem is always listed, and so is a node
                  that does not work and is not declared away.
                items:
                  description: A kind of warning or risk that the administrator wants
                    to live with.
                  properties:
                    at:
                      description: 'For a reboot, such as `NodeCrashed`: its `since`
                        in `status.problems`. Only that reboot is dismissed. Without
                        it, all later ones are hidden too.'
                      format: date-time
                      nullable: true
                      type: string
                    code:
                      description: The problem's code, such as `SshStopped`.
                      maxLength: 64
                      minLength: 1
                      type: string
                    node:
                      description: The node for which it is accepted. If unset, it
                        is accepted for all.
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
                description: The codes of risks that `status.problems` leaves out,
                  such as `SingleLink`. A problem of a higher severity is always listed.
                items:
                  maxLength: 64
                  minLength: 1
                  type: string
                maxItems: 32
                type: array
                x-kubernetes-list-type: set
              acceptedUses:
                description: Places that may keep a node's former management address
                  or name, as a refused move or rename lists them. A file without
                  a line number stands for all its lines. Each applies on all nodes.
                items:
                  maxLength: 256
                  minLength: 1
                  type: string
                maxItems: 128
                type: array
                x-kubernetes-list-type: set
              clusterName:
                description: 'Name of the cluster in corosync.conf: 1 to 15 letters,
                  digits and inner dashes. Defaults to the name of this object. Immutable.'
                maxLength: 15
                minLength: 1
                nullable: true
                pattern: ^[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?$
                type: string
              deletionPolicy:
                default: Orphan
                description: 'What happens to the Proxmox VE cluster when this object
                  is deleted. `Orphan`: it keeps running unchanged. `Dissolve`: its
                  hosts become standalone one at a time and keep their guests. Each
                  of these separations waits for `kubectl pvecm approve`.'
                enum:
                - Orphan
                - Dissolve
                type: string
              fileHistory:
                description: The history of /etc/pve on each host. It is on if unset.
                nullable: true
                properties:
                  enabled:
                    description: Whether the agents record it. Defaults to true. Without
                      it, they cannot find or restore lost writes. Switching it off
                      deletes nothing.
                    nullable: true
                    type: boolean
                  maxAgeDays:
                    description: How long a version is kept after it was replaced,
                      1 to 3650 days. Defaults to 30.
                    format: int32
                    maximum: 3650
                    minimum: 1
                    nullable: true
                    type: integer
                  maxSizeMiB:
                    description: The size of the history on each host, 1 to 65536
                      MiB. Defaults to 256. The oldest versions are deleted first.
                    format: int32
                    maximum: 65536
                    minimum: 1
                    nullable: true
                    type: integer
                type: object
              links:
                description: The complete list of corosync links, numbered 0 to 7.
                  A link that is not listed is removed. If unset, the links follow
                  from the nodes' `addresses`, and none is removed.
                items:
                  description: A corosync link.
                  properties:
                    limits:
                      description: Maximum latency and packet loss between any two
                        nodes on this link. They are measured before the link is added
                        or moved, and before a node joins. The change is refused if
                        a measurement exceeds its limit.
                      nullable: true
                      properties:
                        lossPercent:
                          description: Maximum packet loss in percent, 0 to 100. Defaults
                            to 1.
                          format: int32
                          maximum: 100
                          minimum: 0
                          nullable: true
                          type: integer
                        roundTripMillis:
                          description: Maximum median round-trip time in milliseconds,
                            1 to 1000. Defaults to 10. Proxmox VE recommends less
                            than 5. Above 10, a cluster of more than three nodes is
                            unlikely to be stable.
                          format: int32
                          maximum: 1000
                          minimum: 1
                          nullable: true
                          type: integer
                      type: object
                    network:
                      description: The link's network in CIDR form. Each node uses
                        its host's address in this network. If a host has several,
                        set one in the node's `addresses`. If unset, every node needs
                        an entry for this link in `addresses`. Changing it moves the
                        link to the new network while the cluster runs.
                      maxLength: 43
                      minLength: 1
                      nullable: true
                      type: string
                      x-kubernetes-validations:
                      - message: must be a network in CIDR form without host bits,
                          such as 10.0.0.0/24
                        rule: isCIDR(self) && cidr(self) == cidr(self).masked()
                    number:
                      description: The link's number, 0 to 7.
                      format: int32
                      maximum: 7
                      minimum: 0
                      type: integer
                    pingIntervalMillis:
                      description: Milliseconds between pings on this link, 1 to 3600000.
                        Must be less than `pingTimeoutMillis`, typically half of it.
                        Set both fields or neither. One alone is applied, with a warning
                        in `status.warnings`. Not managed if unset; corosync derives
                        its default from the token timeout.
                      format: int32
                      maximum: 3600000
                      minimum: 1
                      nullable: true
                      type: integer
                    pingPrecision:
                      description: Number of latency samples that are averaged, 1
                        to 65535.
                      format: int32
                      maximum: 65535
                      minimum: 1
                      nullable: true
                      type: integer
                    pingTimeoutMillis:
                      description: Milliseconds without a reply after which the link
                        is marked down, 1 to 3600000. Not managed if unset; corosync
                        derives its default from the token timeout.
                      format: int32
                      maximum: 3600000
                      minimum: 1
                      nullable: true
                      type: integer
                    pongCount:
                      description: Consecutive ping replies after which the link is
                        marked up, 1 to 255. Not managed if unset; corosync's default
                        is 2.
                      format: int32
                      maximum: 255
                      minimum: 1
                      nullable: true
                      type: integer
                    port:
                      description: UDP port of this link, 1 to 65535. Not managed
                        if unset; corosync's default is 5405 plus the link number.
                        While the port changes, another link carries the traffic.
                      format: int32
                      maximum: 65535
                      minimum: 1
                      nullable: true
                      type: integer
                    priority:
                      description: Link priority, 0 to 255; 0 counts as 1. The connected
                        link with the highest priority is preferred, and the lowest
                        link number breaks ties. Not managed if unset; corosync's
                        default is 1.
                      format: int32
                      maximum: 255
                      minimum: 0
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
                - message: the networks of two links overlap; give each link its own
                    `network`
                  rule: self.all(a, !has(a.network) || !isCIDR(a.network) || self.all(b,
                    b.number == a.number || !has(b.network) || !isCIDR(b.network)
                    || !cidr(a.network).containsCIDR(cidr(b.network))))
              logging:
                description: corosync's logging. Changes take effect without a restart.
                nullable: true
                properties:
                  debug:
                    description: 'Debug messages in corosync''s log. `Disabled`: none.
                      `Enabled`: debug messages. `Trace`: also every function call,
                      which is very verbose. Not managed if unset; a new cluster gets
                      `Disabled`.'
                    enum:
                    - Disabled
                    - Enabled
                    - Trace
                    nullable: true
                    type: string
                  syslogPriority:
                    description: The lowest severity that is logged to syslog. Not
                      managed if unset; corosync's default is `Info`, or all messages
                      while `debug` is enabled.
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
                    description: Whether to log to syslog, and so to the journal.
                      Not managed if unset; a new cluster gets true.
                    nullable: true
                    type: boolean
                type: object
              maintenanceRun:
                description: Requests an upgrade or a reboot of the nodes, one at
                  a time. It waits for `kubectl pvecm maintenance resume`.
                nullable: true
                properties:
                  generation:
                    description: Raise it to request a run. The run checks all nodes,
                      and then waits for approval.
                    format: int64
                    maximum: 9007199254740991
                    minimum: 1
                    type: integer
                  kind:
                    description: '`Upgrade`: install the new packages, and reboot
                      the nodes that need it. `Reboot`: reboot each node.'
                    enum:
                    - Upgrade
                    - Reboot
                    type: string
                  nodes:
                    description: The nodes, in their order. If unset, all that are
                      not declared away or dead.
                    items:
                      maxLength: 63
                      minLength: 1
                      type: string
                    maxItems: 64
                    type: array
                  options:
                    default: {}
                    description: The harm that you accept. Without an option, a run
                      that would do that harm is refused.
                    properties:
                      allowQuorumLoss:
                        description: Of two nodes without a QDevice and without HA,
                          one may go down. The other has no quorum meanwhile.
                        type: boolean
                      allowRestart:
                        description: Containers may restart on another node, and again
                          on their own node afterwards.
                        type: boolean
                      allowShutdown:
                        description: A reboot may shut down the guests that cannot
                          migrate. They are started again afterwards.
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
                        description: Disks on local storages are copied to the other
                          node, and back.
                        type: boolean
                    type: object
                  timeoutSeconds:
                    description: The run stops after this time without progress. A
                      running task counts as progress. 900 if unset.
                    format: int64
                    maximum: 86400
                    minimum: 30
                    nullable: true
                    type: integer
                required:
                - generation
                - kind
                type: object
              management:
                description: The management network. The hosts must allow host edits.
                  The use of the new addresses and the removal of the old ones each
                  wait for approval.
                nullable: true
                properties:
                  gateway:
                    description: The default gateway, an address in `network`. Not
                      managed if unset.
                    maxLength: 45
                    minLength: 2
                    nullable: true
                    type: string
                  network:
                    description: The network in CIDR form. A node outside it moves
                      there, and keeps its interface and the host part of its address.
                      Not managed if unset.
                    maxLength: 43
                    minLength: 1
                    nullable: true
                    type: string
                    x-kubernetes-validations:
                    - message: must be a network in CIDR form without host bits, such
                        as 10.0.0.0/24
                      rule: isCIDR(self) && cidr(self) == cidr(self).masked()
                type: object
              migration:
                description: 'Network and encryption for guest migration: the `migration`
                  line in /etc/pve/datacenter.cfg. Not managed if unset.'
                nullable: true
                properties:
                  network:
                    description: 'The network in CIDR form. Every node must have exactly
                      one address in it. `None`: use the address that the target''s
                      host name resolves to. Not managed if unset.'
                    maxLength: 43
                    minLength: 1
                    nullable: true
                    type: string
                    x-kubernetes-validations:
                    - message: must be None, or a network in CIDR form with a mask
                        of at least 8 bits, such as 10.0.0.0/24
                      rule: self == 'None' || (isCIDR(self) && cidr(self).prefixLength()
                        >= 8)
                  type:
                    description: '`Secure`: use an SSH tunnel. `Insecure`: no encryption;
                      use it only on a fully private network. `Default`: remove the
                      line from datacenter.cfg. Proxmox VE then uses `Secure` for
                      migration, and the migration settings for replication.'
                    enum:
                    - Secure
                    - Insecure
                    - Default
                    type: string
                  unencryptedTraffic:
                    description: 'Required with `type: Insecure`, and has no other
                      effect. `Accepted` acknowledges that an eavesdropper on that
                      network can read the guests'' memory, including passwords and
                      keys.'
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
                - message: '`type` Insecure sends guest memory, including passwords
                    and keys, over the network unencrypted: it needs `unencryptedTraffic:
                    Accepted`'
                  rule: self.type != 'Insecure' || has(self.unencryptedTraffic)
              networks:
                description: Networks in which the agents give every node an address,
                  for links and for migration. The hosts must allow host edits. An
                  address stays when its entry is removed.
                items:
                  description: A network in which every node is to have an address.
                  properties:
                    interface:
                      description: The interface that gets the address. It must exist,
                        and must not be a port of a bridge or bond.
                      maxLength: 15
                      minLength: 1
                      pattern: ^[a-zA-Z0-9][a-zA-Z0-9_.-]*$
                      type: string
                    mtuBytes:
                      description: The interface's MTU, 1280 to 65535. It cannot change
                        while a corosync link uses the interface. Not managed if unset.
                      format: int32
                      maximum: 65535
                      minimum: 1280
                      nullable: true
                      type: integer
                    network:
                      description: The network in CIDR form. A node without an address
                        in it gets one with the host part of its management address.
                      maxLength: 43
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: must be a network in CIDR form without host bits,
                          such as 10.0.0.0/24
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
                description: The complete list of members, 1 to 64. A node that you
                  add joins the cluster, and a node that you remove leaves it.
                items:
                  description: A member of the cluster.
                  properties:
                    addresses:
                      description: The node's link addresses. Required on links without
                        a `network`, and if the host has several addresses in the
                        link's network.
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
                            maximum: 7
                            minimum: 0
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
                      description: The `PveHost` of this machine. Defaults to the
                        node name in lower case.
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
                      description: The IP address that the node's name is to resolve
                        to, in `management.network` or else in its present network.
                        The host must allow host edits. Not managed if unset.
                      maxLength: 45
                      minLength: 2
                      nullable: true
                      type: string
                    name:
                      description: 'The node name: the machine''s host name up to
                        the first dot.'
                      maxLength: 63
                      minLength: 1
                      pattern: ^[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?$
                      type: string
                    nodeId:
                      description: corosync node ID, 1 to 65535. If unset, a member
                        keeps its ID, and a joining node gets the lowest ID that was
                        never used. A member's ID cannot be changed.
                      format: int32
                      maximum: 65535
                      minimum: 1
                      nullable: true
                      type: integer
                    previousName:
                      description: A host with this name is renamed to `name`, with
                        its guests. Set `hostRef` too, because the `PveHost` keeps
                        its name. The host must allow host edits, and the change waits
                        for approval.
                      maxLength: 63
                      minLength: 1
                      nullable: true
                      pattern: ^[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?$
                      type: string
                    votes:
                      description: Votes of this node, 0 to 255. With a QDevice, every
                        node must have 1. Not managed if unset; a joining node gets
                        1.
                      format: int32
                      maximum: 255
                      minimum: 0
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
                description: Notifications about problems, which the agents send through
                  Proxmox VE's notification system. They are on if unset.
                nullable: true
                properties:
                  delaySeconds:
                    description: How long a problem must last before it is announced,
                      10 to 86400 seconds. Defaults to 30. Lost quorum is always announced
                      after 5 seconds.
                    format: int32
                    maximum: 86400
                    minimum: 10
                    nullable: true
                    type: integer
                  enabled:
                    default: true
                    description: Whether the agents send them.
                    type: boolean
                type: object
              outsideCopy:
                description: An encrypted copy of /etc/pve and of the nodes' own files,
                  from which the cluster can be rebuilt. If unset, the nodes keep
                  the last settings.
                nullable: true
                properties:
                  enabled:
                    description: '`false` ends the copies. Removing this section does
                      not: the nodes then keep its last settings.'
                    nullable: true
                    type: boolean
                  keepDaily:
                    description: The number of days whose last copy is kept, 1 to
                      3650. Defaults to 30. Days without a copy do not count, and
                      the ten newest copies are always kept.
                    format: int32
                    maximum: 3650
                    minimum: 1
                    nullable: true
                    type: integer
                  recipient:
                    description: The public key for which the copies are encrypted,
                      as `age-keygen` prints it. Its private key can read every secret
                      in /etc/pve.
                    maxLength: 62
                    minLength: 62
                    pattern: ^age1[a-z0-9]*$
                    type: string
                  storage:
                    description: The ID of a Proxmox VE storage that has a directory,
                      such as an NFS share. It must not be on a system disk, in the
                      cluster's own Ceph, or on a share that a node serves.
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
                    description: The QDevice, which adds votes from a machine outside
                      the cluster. Not managed if unset. While corosync.conf has an
                      unmanaged QDevice, members and votes cannot be changed.
                    nullable: true
                    properties:
                      address:
                        description: 'IP address at which the nodes reach QNetd on
                          TCP port 5403. Optional with `type: Managed` if the witness
                          has only one address.'
                        maxLength: 45
                        minLength: 2
                        nullable: true
                        type: string
                        x-kubernetes-validations:
                        - message: must be an IP address
                          rule: isIP(self)
                      algorithm:
                        description: 'The voting algorithm. `Auto` (default): `FFSplit`
                          with an even number of nodes, and no QDevice with an odd
                          number. `FFSplit`: one vote, given to one of two halves;
                          refused with an odd number of nodes. `LMS`: one vote less
                          than the number of nodes. Even the last node keeps quorum,
                          but no node may fail while the QDevice is down.'
                        enum:
                        - Auto
                        - FFSplit
                        - LMS
                        nullable: true
                        type: string
                      certificateGeneration:
                        description: 'Raise it to replace the certificates. With `type:
                          Managed`, every node generates a new key and gets a new
                          certificate from the witness. With `type: External`, every
                          node installs the current contents of the `Secret`. A lower
                          value is ignored. Defaults to 0.'
                        format: int32
                        maximum: 2147483647
                        minimum: 0
                        nullable: true
                        type: integer
                      certificatesSecretRef:
                        description: 'For `type: External`: a `Secret` with two keys.
                          `qnetd-cacert.crt` is the CA certificate of QNetd. `qdevice-net-node.p12`
                          is the cluster''s key and certificate as PKCS#12 without
                          a password.'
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
                        description: 'For `type: Managed`: the witness, a `PveHost`
                          with the role `Witness`.'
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
                        description: '`Managed`: use a witness, a host that runs pvecm-agent
                          and corosync-qnetd. Needs `hostRef`. `External`: use a QNetd
                          that the operator does not manage. Needs `address` and `certificatesSecretRef`.
                          `None`: no QDevice; an existing one is removed.'
                        enum:
                        - None
                        - Managed
                        - External
                        type: string
                    required:
                    - type
                    type: object
                    x-kubernetes-validations:
                    - message: '`hostRef` must be given with `type` Managed and with
                        no other'
                      rule: (self.type == 'Managed') == has(self.hostRef)
                    - message: '`address` and `certificatesSecretRef` must be given
                        with `type` External, the latter with no other'
                      rule: (self.type == 'External') == has(self.certificatesSecretRef)
                        && (self.type != 'External' || has(self.address))
                    - message: '`address` needs `type` Managed or External'
                      rule: self.type != 'None' || !has(self.address)
                    - message: '`algorithm` needs `type` Managed or External'
                      rule: self.type != 'None' || !has(self.algorithm)
                    - message: '`certificateGeneration` needs `type` Managed or External'
                      rule: self.type != 'None' || !has(self.certificateGeneration)
                type: object
              repairs:
                description: Repairs of pmxcfs, SSH keys, certificates and changed
                  addresses, the return of a reinstalled node, and separation without
                  quorum. They are planned if unset.
                nullable: true
                properties:
                  chosenConfig:
                    description: 'The corosync.conf that counts if the nodes have
                      no quorum and their files differ: the first 12 or more digits
                      of its SHA-256.'
                    maxLength: 64
                    minLength: 12
                    nullable: true
                    type: string
                  enabled:
                    default: true
                    description: Whether the operator plans them. Each is a `PveChange`
                      that waits for approval.
                    type: boolean
                  keepCurrent:
                    description: The IDs of lost writes that are given up, so that
                      /etc/pve stays as it is.
                    items:
                      maxLength: 64
                      minLength: 1
                      type: string
                    maxItems: 256
                    type: array
                  keepLost:
                    description: The IDs of lost writes that are to replace a conflicting
                      version. Each `PveHost` lists its lost writes in `status.health.lostWrites`.
                    items:
                      maxLength: 64
                      minLength: 1
                      type: string
                    maxItems: 256
                    type: array
                  reissueAuthority:
                    description: Whether the operator plans to reissue a certificate
                      authority that strict clients reject. One that expires needs
                      no such request.
                    type: boolean
                  restoreGuests:
                    description: The IDs of earlier configurations of guests that
                      are to be restored. Each `PveHost` offers them in `status.health.guestChanges`.
                      An ID works once, and is ignored afterwards.
                    items:
                      maxLength: 64
                      minLength: 1
                      type: string
                    maxItems: 64
                    type: array
                type: object
              replication:
                description: 'Network and encryption for storage replication: the
                  `replication` line in /etc/pve/datacenter.cfg. Not managed if unset.'
                nullable: true
                properties:
                  network:
                    description: 'The network in CIDR form. Every node must have exactly
                      one address in it. `None`: use the address that the target''s
                      host name resolves to. Not managed if unset.'
                    maxLength: 43
                    minLength: 1
                    nullable: true
                    type: string
                    x-kubernetes-validations:
                    - message: must be None, or a network in CIDR form with a mask
                        of at least 8 bits, such as 10.0.0.0/24
                      rule: self == 'None' || (isCIDR(self) && cidr(self).prefixLength()
                        >= 8)
                  type:
                    description: '`Secure`: use an SSH tunnel. `Insecure`: no encryption;
                      use it only on a fully private network. `Default`: remove the
                      line from datacenter.cfg. Proxmox VE then uses `Secure` for
                      migration, and the migration settings for replication.'
                    enum:
                    - Secure
                    - Insecure
                    - Default
                    type: string
                  unencryptedTraffic:
                    description: 'Required with `type: Insecure`, and has no other
                      effect. `Accepted` acknowledges that an eavesdropper on that
                      network can read the guests'' memory, including passwords and
                      keys.'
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
                - message: '`type` Insecure sends guest memory, including passwords
                    and keys, over the network unencrypted: it needs `unencryptedTraffic:
                    Accepted`'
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
                    description: 'Whether changes start automatically. `Automatic`:
                      changes up to `maxRisk` start without approval. `Manual`: every
                      change waits for `kubectl pvecm approve`.'
                    enum:
                    - Automatic
                    - Manual
                    type: string
                  confirmTimeoutSeconds:
                    default: 30
                    description: Timeout in seconds for each stage of a change, 5
                      to 600. The hosts roll back a stage that is not confirmed on
                      every host in time. Some stages, such as restarting corosync
                      on all hosts, automatically get longer. While HA is active,
                      a reload is refused if this is above 40.
                    format: int32
                    maximum: 600
                    minimum: 5
                    type: integer
                  drift:
                    default: Correct
                    description: 'What to do if a managed setting is edited manually,
                      or if a host''s local corosync.conf or running daemon differs
                      from /etc/pve. `Correct`: revert the difference. `Report`: only
                      show it in the status, until the spec requests a change.'
                    enum:
                    - Correct
                    - Report
                    type: string
                  highAvailability:
                    default: Disarm
                    description: 'What to do if a host may lose quorum during a change,
                      and the HA watchdog would then reset it. `Disarm`: HA is disarmed
                      before the change and re-armed afterwards. This needs pve-ha-manager
                      5.1.3 or later on all hosts. `RequireIdle`: the change waits
                      until you stop the HA daemons or remove all HA resources.'
                    enum:
                    - RequireIdle
                    - Disarm
                    type: string
                  maxRisk:
                    default: Live
                    description: 'The highest risk that starts automatically. A riskier
                      change waits for `kubectl pvecm approve`. `Live`: nothing stops.
                      `NodeRestart`: corosync stops or restarts on one host at a time.
                      `Outage`: the whole cluster temporarily loses quorum.'
                    enum:
                    - Live
                    - NodeRestart
                    - Outage
                    type: string
                  paused:
                    default: false
                    description: If true, no new change starts. A running change stops
                      after the first stage that leaves no quorum vote missing. Set
                      by `kubectl pvecm pause` and `kubectl pvecm resume`.
                    type: boolean
                  removal:
                    default: RefuseIfReferenced
                    description: 'What to do if storages, HA rules or HA groups still
                      name a leaving node. `RefuseIfReferenced`: the removal waits
                      until you remove the node from them. `CleanReferences`: the
                      operator removes the node from those that also name other nodes.
                      An entry that names only this node still blocks the removal.'
                    enum:
                    - RefuseIfReferenced
                    - CleanReferences
                    type: string
                  removedSettings:
                    description: 'What to do if a setting that the operator has changed
                      leaves the spec. `Revert` (default): an ordinary change restores
                      the earlier value. Addresses are never reverted, and encryption
                      is never switched off. `Keep`: the hosts keep its value, and
                      `status.problems` names it. Only an explicit `Revert` also covers
                      the settings that were kept earlier.'
                    enum:
                    - Keep
                    - Revert
                    nullable: true
                    type: string
                type: object
              totem:
                description: Transport, timing, encryption and compression of corosync's
                  traffic, and its authkey.
                nullable: true
                properties:
                  compression:
                    description: Compression of corosync's traffic.
                    nullable: true
                    properties:
                      level:
                        description: Compression level, -100 to 100. Its meaning depends
                          on the algorithm.
                        format: int32
                        maximum: 100
                        minimum: -100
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
                        description: Only packets larger than this many bytes are
                          compressed, 0 to 65536.
                        format: int32
                        maximum: 65536
                        minimum: 0
                        nullable: true
                        type: integer
                    required:
                    - model
                    type: object
                  consensusMillis:
                    description: Milliseconds to wait for consensus on a new membership
                      before starting another round, 36 to 720000. Not managed if
                      unset; corosync's default is 1.2 times the token timeout.
                    format: int32
                    maximum: 720000
                    minimum: 36
                    nullable: true
                    type: integer
                  crypto:
                    description: 'Encryption of corosync''s traffic. To disable it,
                      set both fields to `None`. Not managed if unset; a new cluster
                      gets AES256 and SHA256. Changing it has the risk `NodeRestart`:
                      no daemon restarts, but a host that reloads a few milliseconds
                      late drops out of the membership until the stage is rolled back.'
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
                        description: The hash for message authentication. `None` is
                          only allowed without a cipher.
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
                    description: 'The address family for resolving host names. `IPv4`
                      and `IPv6`: only that family. `IPv4-6`: IPv4 first, then IPv6.
                      `IPv6-4`: IPv6 first, then IPv4. Not managed if unset; a new
                      cluster gets `IPv4-6`. Changing it stops corosync on all hosts
                      at once (risk `Outage`).'
                    enum:
                    - IPv4
                    - IPv6
                    - IPv4-6
                    - IPv6-4
                    nullable: true
                    type: string
                  keyGeneration:
                    description: Generation of the authkey, the key that all members
                      share. Raise it above `status.authkey.generation` to rotate
                      the key once, while corosync runs. The risk is the same as for
                      changing `crypto`. Lowering it withdraws a rotation that has
                      not begun, and never brings an earlier key back. Defaults to
                      0, the cluster's original key.
                    format: int32
                    maximum: 2147483647
                    minimum: 0
                    nullable: true
                    type: integer
                  linkMode:
                    description: 'How knet uses several links. `Passive`: the connected
                      link with the highest priority carries all traffic. `Active`:
                      every connected link carries all traffic. `RoundRobin`: the
                      connected links with the highest priority take turns. Not managed
                      if unset; a new cluster gets `Passive`. Changing it restarts
                      corosync on one host at a time (risk `NodeRestart`).'
                    enum:
                    - Passive
                    - Active
                    - RoundRobin
                    nullable: true
                    type: string
                  mtuBytes:
                    description: MTU of knet in bytes, 576 to 65536, or 0 for automatic
                      path MTU discovery. Not managed if unset; corosync's default
                      is 0.
                    format: int32
                    maximum: 65536
                    minimum: 0
                    nullable: true
                    type: integer
                  obsoleteKeys:
                    description: 'What to do with the keys of corosync 2 that knet
                      ignores, such as `bindnetaddr` and `rrp_mode`. `Keep` (default):
                      they stay in the file. `Remove`: one reload removes them, and
                      replaces `ringnumber` with `linknumber`.'
                    enum:
                    - Keep
                    - Remove
                    nullable: true
                    type: string
                  tokenCoefficientMillis:
                    description: Milliseconds added to the token timeout for each
                      node above two, 0 to 600000. Not managed if unset; a new cluster
                      gets 125.
                    format: int32
                    maximum: 600000
                    minimum: 0
                    nullable: true
                    type: integer
                  tokenMillis:
                    description: 'Token timeout in milliseconds, 126 to 600000: a
                      member that does not pass on the token in this time counts as
                      failed. `tokenCoefficientMillis` is added for each node above
                      two. Not managed if unset. corosync refuses values below 126,
                      which would leave less than 30 ms between retransmits.'
                    format: int32
                    maximum: 600000
                    minimum: 126
                    nullable: true
                    type: integer
                  transport:
                    description: 'corosync''s transport. `Knet`: up to eight links,
                      with encryption. `Udp` (multicast) and `Udpu` (unicast): one
                      link and no encryption; while a cluster uses them, only the
                      transport can be changed. Not managed if unset; a new cluster
                      gets `Knet`. Changing it stops corosync on all hosts at once
                      (risk `Outage`).'
                    enum:
                    - Knet
                    - Udp
                    - Udpu
                    nullable: true
                    type: string
                type: object
                x-kubernetes-validations:
                - message: '`crypto` needs the transport Knet'
                  rule: '!has(self.transport) || self.transport == ''Knet'' || !has(self.crypto)
                    || self.crypto.cipher == ''None'''
            required:
            - nodes
            type: object
            x-kubernetes-validations:
            - message: every `nodeId` must be given to one node only
              rule: self.nodes.all(n, !has(n.nodeId) || self.nodes.exists_one(m, has(m.nodeId)
                && m.nodeId == n.nodeId))
            - message: 'every node needs a `PveHost` of its own: `hostRef`, else its
                name in lower case'
              rule: 'self.nodes.all(n, self.nodes.exists_one(m, (has(m.hostRef) ?
                m.hostRef.name : m.name.lowerAscii()) == (has(n.hostRef) ? n.hostRef.name
                : n.name.lowerAscii())))'
            - message: '`addresses` must name links that are listed in `links`'
              rule: '!has(self.links) || self.links.size() == 0 || self.nodes.all(n,
                !has(n.addresses) || n.addresses.all(a, self.links.exists(l, l.number
                == a.link)))'
            - message: a link without `network` needs an address in every node's `addresses`
              rule: '!has(self.links) || self.links.all(l, has(l.network) || self.nodes.all(n,
                has(n.addresses) && n.addresses.exists(a, a.link == l.number)))'
            - message: the transports Udp and Udpu have one link only
              rule: '!has(self.totem) || !has(self.totem.transport) || self.totem.transport
                == ''Knet'' || ((!has(self.links) || self.links.size() <= 1) && self.nodes.all(n,
                !has(n.addresses) || n.addresses.size() <= 1))'
            - message: '`priority` needs the transport Knet'
              rule: '!has(self.totem) || !has(self.totem.transport) || self.totem.transport
                == ''Knet'' || !has(self.links) || self.links.all(l, !has(l.priority))'
            - message: '`quorum.device.hostRef` must not be one of the `nodes`'
              rule: '!has(self.quorum) || !has(self.quorum.device) || !has(self.quorum.device.hostRef)
                || self.nodes.all(n, (has(n.hostRef) ? n.hostRef.name : n.name.lowerAscii())
                != self.quorum.device.hostRef.name)'
          status:
            default:
              observedGeneration: 0
            description: The observed state of the cluster.
            nullable: true
            properties:
              authkey:
                description: Identifies the authkey that all members share. Never
                  contains the key itself.
                nullable: true
                properties:
                  fingerprint:
                    description: Fingerprint of the key, 16 hexadecimal digits. Absent
                      while the members have different keys.
                    maxLength: 16
                    minLength: 16
                    nullable: true
                    type: string
                  generation:
                    description: The key's generation, as in `spec.totem.keyGeneration`.
                      0 if it was never rotated.
                    format: int32
                    maximum: 2147483647
                    minimum: 0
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
                    description: The current stage, counted from 1. 0 before the first
                      stage.
                    format: int32
                    maximum: 64
                    minimum: 0
                    type: integer
                  stages:
                    description: Number of stages.
                    format: int32
                    maximum: 64
                    minimum: 1
                    type: integer
                required:
                - name
                - sentence
                - stage
                - stages
                type: object
                x-kubernetes-map-type: atomic
              changedSettings:
                description: The settings that the spec has changed or is about to
                  change, with their earlier values. See `spec.rollout.removedSettings`.
                items:
                  description: A setting that the spec has changed.
                  properties:
                    before:
                      description: Its value before the first change. Absent if it
                        was not set.
                      maxLength: 512
                      nullable: true
                      type: string
                    field:
                      description: Its path, such as `spec.links[1].priority`.
                      maxLength: 128
                      minLength: 1
                      type: string
                    revertsByDefault:
                      description: Whether it is reverted while `spec.rollout.removedSettings`
                        is unset. It is not if it has left the spec under `Keep`,
                        or before version 0.4.0.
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
                description: '`Ready`, `Reconciling`, `Stalled`, `Quorate`, `HostsConnected`,
                  `LinksHealthy`, `Drifted`, `Paused`, `Healthy`.'
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: lastTransitionTime is the last time the condition
                        transitioned from one status to another. This should be when
                        the underlying condition changed.  If that is not known, then
                        using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: message is a human readable message indicating
                        details about the transition. This may be an empty string.
                      type: string
                    observedGeneration:
                      description: observedGeneration represents the .metadata.generation
                        that the condition was set based upon. For instance, if .metadata.generation
                        is currently 12, but the .status.conditions[x].observedGeneration
                        is 9, the condition is out of date with respect to the current
                        state of the instance.
                      format: int64
                      type: integer
                    reason:
                      description: reason contains a programmatic identifier indicating
                        the reason for the condition's last transition. Producers
                        of specific condition types may define expected values and
                        meanings for this field, and whether the values are considered
                        a guaranteed API. The value should be a CamelCase string.
                        This field may not be empty.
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
                maximum: 9007199254740991
                minimum: 0
                nullable: true
                type: integer
              drift:
                description: Settings that were changed outside the operator, one
                  entry per key.
                items:
                  description: A setting that was changed outside the operator, with
                    its value in the spec, in /etc/pve, on the local disk and in the
                    running daemon. An absent value means that it is not set there.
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
                      description: The key, such as `totem.interface[1].knet_link_priority`;
                        `corosync.conf` is the whole file.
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
                      description: The value in the spec. Absent if the spec does
                        not manage this key.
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
                description: Configured links between two nodes that are disconnected,
                  slow or lossy.
                items:
                  description: A link between two nodes that is not connected, slow
                    or lossy.
                  properties:
                    class:
                      default: Broken
                      description: '`Broken`: the link is not connected. `Slow`: the
                        round-trip time is above half of the limit in the link''s
                        `limits`. `Lossy`: packet loss is above the limit.'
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
                      maximum: 7
                      minimum: 0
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
                description: The permission for one node to go down, which the annotation
                  `pvecm.io/maintenance=NODE` requests.
                nullable: true
                properties:
                  before:
                    description: What ran when the permission was given. The maintenance
                      ends when all of it runs again.
                    nullable: true
                    properties:
                      at:
                        description: When this was recorded.
                        format: date-time
                        type: string
                      cephDaemons:
                        description: The daemons of the Ceph cluster, if the node
                          runs one of them.
                        items:
                          maxLength: 80
                          type: string
                        maxItems: 4096
                        type: array
                      guests:
                        description: The IDs of the node's guests.
                        items:
                          format: int32
                          maximum: 2147483647
                          minimum: 1
                          type: integer
                        maxItems: 4096
                        type: array
                      otherGuests:
                        description: The IDs of the other nodes' guests.
                        items:
                          format: int32
                          maximum: 2147483647
                          minimum: 1
                          type: integer
                        maxItems: 16384
                        type: array
                      stayingOff:
                        description: Those of them that have no `onboot` and that
                          HA does not manage. A boot does not start them.
                        items:
                          format: int32
                          maximum: 2147483647
                          minimum: 1
                          type: integer
                        maxItems: 4096
                        type: array
                    required:
                    - at
                    type: object
                  guests:
                    description: What happens to the node's guests, besides those
                      that HA moves.
                    nullable: true
                    properties:
                      keptOff:
                        description: The stopped guests with `onboot`, which the boot
                          must not start.
                        items:
                          format: int32
                          maximum: 2147483647
                          minimum: 1
                          type: integer
                        maxItems: 4096
                        type: array
                      moves:
                        description: The guests that ran on the node. Each runs there
                          again when the maintenance ends.
                        items:
                          description: How one guest gets through its node's maintenance.
                          properties:
                            guest:
                              description: Its ID.
                              format: int32
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                            method:
                              description: '`Live`, `LiveWithDisks` or `Offline`:
                                it migrates. `Restart`: it restarts on the target.
                                `Shutdown`: it stays, and is started after a reboot.
                                `ShutdownByHa`: HA does that.'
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
                          description: One action on one node. The agent carries out
                            each ID once per boot.
                          properties:
                            action:
                              description: '`Check`: look for what speaks against
                                a reboot. `CheckPackages`: also update the lists of
                                packages. `Download` and `Install`: the upgrade. `Reboot`.
                                `Migrate`, `MigrateWithDisks` and `Start`: of a guest.
                                `LeaveRules` and `LeaveSettings`: the edits before
                                the node''s removal.'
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
                              description: The guest to migrate or start. For `Reboot`,
                                the guests that it may shut down.
                              items:
                                format: int32
                                maximum: 2147483647
                                minimum: 1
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
                    description: 'What the operator waits for. With `Granted`: why
                      the permission would not be given now.'
                    maxLength: 1024
                    type: string
                  missing:
                    description: The guests and Ceph daemons that are not back although
                      the node is, or `ceph` if Ceph does not answer. Those in the
                      annotation `pvecm.io/maintenance-without` are not waited for.
                    items:
                      maxLength: 80
                      type: string
                    maxItems: 256
                    type: array
                  movesHaGuests:
                    default: false
                    description: Whether the node is put into the maintenance mode
                      of HA.
                    type: boolean
                  node:
                    description: The node.
                    maxLength: 63
                    type: string
                  nooutOsds:
                    description: The OSDs on which the node's agent has set that flag,
                      by its last report.
                    items:
                      maxLength: 80
                      type: string
                    maxItems: 256
                    type: array
                  setsNoout:
                    description: Whether the node's OSDs get Ceph's flag `noout`.
                      The annotation `pvecm.io/maintenance-noout=false` prevents that.
                    type: boolean
                  since:
                    description: When this state began.
                    format: date-time
                    type: string
                  state:
                    description: '`Refused`: the node must stay up for now. `Checking`:
                      its agent has not answered yet. `Evacuating`: its guests move
                      away. `Granted`: it may go down. `Returning`: the request was
                      withdrawn, and the node is not healthy yet. `Overdue`: that
                      has lasted 15 minutes.'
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
                    maximum: 9007199254740991
                    minimum: 0
                    type: integer
                  bootId:
                    description: The boot of that node that the reboot ends.
                    maxLength: 64
                    nullable: true
                    type: string
                  guests:
                    description: The guests that ran on the present node before its
                      turn.
                    items:
                      format: int32
                      maximum: 2147483647
                      minimum: 1
                      type: integer
                    maxItems: 4096
                    type: array
                  isAborted:
                    description: It ends once the present node's guests are home.
                    type: boolean
                  isAnnounced:
                    description: 'Its result is sent as a notification: it was approved,
                      or the spec has requested it.'
                    type: boolean
                  message:
                    description: What it waits for, or why it has stopped.
                    maxLength: 1024
                    type: string
                  orders:
                    description: What the agents have to do in this step.
                    items:
                      description: One action on one node. The agent carries out each
                        ID once per boot.
                      properties:
                        action:
                          description: '`Check`: look for what speaks against a reboot.
                            `CheckPackages`: also update the lists of packages. `Download`
                            and `Install`: the upgrade. `Reboot`. `Migrate`, `MigrateWithDisks`
                            and `Start`: of a guest. `LeaveRules` and `LeaveSettings`:
                            the edits before the node''s removal.'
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
                          description: The guest to migrate or start. For `Reboot`,
                            the guests that it may shut down.
                          items:
                            format: int32
                            maximum: 2147483647
                            minimum: 1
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
                    description: The plan until its approval, the obstacles after
                      a refusal, and otherwise the results.
                    items:
                      maxLength: 1024
                      type: string
                    maxItems: 256
                    type: array
                  request:
                    description: What was requested.
                    properties:
                      generation:
                        description: Raise it to request a run. The run checks all
                          nodes, and then waits for approval.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 1
                        type: integer
                      kind:
                        description: '`Upgrade`: install the new packages, and reboot
                          the nodes that need it. `Reboot`: reboot each node.'
                        enum:
                        - Upgrade
                        - Reboot
                        type: string
                      nodes:
                        description: The nodes, in their order. If unset, all that
                          are not declared away or dead.
                        items:
                          maxLength: 63
                          minLength: 1
                          type: string
                        maxItems: 64
                        type: array
                      options:
                        default: {}
                        description: The harm that you accept. Without an option,
                          a run that would do that harm is refused.
                        properties:
                          allowQuorumLoss:
                            description: Of two nodes without a QDevice and without
                              HA, one may go down. The other has no quorum meanwhile.
                            type: boolean
                          allowRestart:
                            description: Containers may restart on another node, and
                              again on their own node afterwards.
                            type: boolean
                          allowShutdown:
                            description: A reboot may shut down the guests that cannot
                              migrate. They are started again afterwards.
                            type: boolean
                          ignoreCeph:
                            description: The node may go down although Ceph objects.
                            type: boolean
                          noHa:
                            description: HA does not move its guests away.
                            type: boolean
                          noMigration:
                            description: The guests that HA does not manage are not
                              migrated.
                            type: boolean
                          noNoout:
                            description: The node's OSDs do not get Ceph's flag `noout`.
                            type: boolean
                          withLocalDisks:
                            description: Disks on local storages are copied to the
                              other node, and back.
                            type: boolean
                        type: object
                      timeoutSeconds:
                        description: The run stops after this time without progress.
                          A running task counts as progress. 900 if unset.
                        format: int64
                        maximum: 86400
                        minimum: 30
                        nullable: true
                        type: integer
                    required:
                    - generation
                    - kind
                    type: object
                  sinceSeconds:
                    description: The last progress, in seconds since 1970.
                    format: int64
                    maximum: 9007199254740991
                    minimum: 0
                    type: integer
                  specGeneration:
                    default: 0
                    description: The highest generation that the spec has requested.
                    format: int64
                    maximum: 9007199254740991
                    minimum: 0
                    type: integer
                  state:
                    description: '`Checking`, `WaitingForApproval`, `Running` or `Stopped`.
                      At its end `Done`, `Refused` or `Aborted`.'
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
                    description: '`Download` on all nodes. Then `Check`, `Empty`,
                      `Install`, `Reboot` and `Return` for each node.'
                    enum:
                    - Download
                    - Check
                    - Empty
                    - Install
                    - Reboot
                    - Return
                    type: string
                  stoppedGuests:
                    description: The guests that the plan restarts or shuts down.
                      The run stops no other guest.
                    items:
                      format: int32
                      maximum: 2147483647
                      minimum: 1
                      type: integer
                    maxItems: 16384
                    type: array
                  token:
                    description: The value of the annotation `pvecm.io/maintenance-resume`,
                      which approves or resumes the run, and of `pvecm.io/maintenance-abort`.
                      It grows with each use.
                    format: int64
                    maximum: 9007199254740991
                    minimum: 0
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
                description: The last spec and corosync.conf that matched each other.
                  Any later difference that the operator did not cause is a manual
                  edit.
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
                    maximum: 9007199254740991
                    minimum: 0
                    type: integer
                  spec:
                    description: The spec as JSON, to which `kubectl pvecm undo` returns.
                      Absent if it is too long.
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
                      description: An administrator's declaration that the machine
                        is powered off, unless it has expired.
                      nullable: true
                      properties:
                        because:
                          description: How you know that the machine is off, such
                            as "PDU port 7 off".
                          maxLength: 1024
                          minLength: 1
                          type: string
                        kind:
                          description: '`Away`: the machine will return and stays
                            a member. `Dead`: it will not return as this node, and
                            is removed from the cluster.'
                          enum:
                          - Away
                          - Dead
                          type: string
                        until:
                          description: 'When the declaration expires. If unset, it
                            is valid until withdrawn. Expiry does not reverse a removal:
                            the agent still blocks corosync when a removed machine
                            boots.'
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
                            maximum: 7
                            minimum: 0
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
                      maximum: 4294967295
                      minimum: 1
                      nullable: true
                      type: integer
                    online:
                      description: Whether the node is in the membership that the
                        quorate hosts see.
                      type: boolean
                    votes:
                      description: The node's votes.
                      format: int64
                      maximum: 4294967295
                      minimum: 0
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
                description: The `metadata.generation` that this status describes.
                  0 until the operator first reports.
                format: int64
                maximum: 9007199254740991
                minimum: 0
                nullable: true
                type: integer
              pageUrl:
                description: The address of the web page, from the operator's `--page-url`.
                  Notifications link to it.
                maxLength: 512
                nullable: true
                type: string
              plan:
                description: The next planned change, and what it waits for.
                nullable: true
                properties:
                  notes:
                    description: The entries of `waiting` that only inform, and stand
                      for no work.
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
                description: The link that carries corosync's traffic wherever it
                  is connected. Absent with a single link, and unless the link mode
                  is passive.
                format: int32
                maximum: 7
                minimum: 0
                nullable: true
                type: integer
              problemHistory:
                description: The last 100 problems that ended within 30 days, the
                  newest first. Risks are left out.
                items:
                  description: Something that is wrong, with one next step.
                  properties:
                    code:
                      description: The kind of problem, such as `NodeOffline`. A code
                        never changes, and later versions add more.
                      maxLength: 64
                      minLength: 1
                      type: string
                    component:
                      description: The unit, file, name or port that it is about,
                        or `witness`. For a reboot, its time in seconds since 1970.
                      maxLength: 256
                      nullable: true
                      type: string
                    evidence:
                      description: The values that were seen. For a reboot, one line
                        for each event that led to it. The history keeps it only for
                        reboots.
                      maxLength: 1024
                      type: string
                    headline:
                      description: One line that names the cause.
                      maxLength: 256
                      type: string
                    link:
                      description: The link that it is about.
                      format: int32
                      maximum: 7
                      minimum: 0
                      nullable: true
                      type: integer
                    localTime:
                      description: The node's local time of a reboot, as in `headline`.
                      maxLength: 64
                      nullable: true
                      type: string
                    next:
                      description: The next step. Commands are between backticks.
                        The history keeps it only for reboots.
                      maxLength: 1024
                      type: string
                    node:
                      description: The node that it is about. Absent if it is about
                        a whole link or the cluster.
                      maxLength: 64
                      nullable: true
                      type: string
                    peer:
                      description: The other node, if it is about a pair.
                      maxLength: 64
                      nullable: true
                      type: string
                    recentEdits:
                      description: The edits of related files in the 15 minutes before
                        it began, the newest first. They need not be its cause. The
                        history does not keep them.
                      items:
                        description: One edit of a file in /etc/pve, from a host's
                          file history.
                        properties:
                          change:
                            description: '`created`, `changed`, `deleted` or `restored`.'
                            maxLength: 16
                            type: string
                          digest:
                            description: For corosync.conf, the SHA-256 of the new
                              file.
                            maxLength: 64
                            minLength: 64
                            nullable: true
                            type: string
                          keys:
                            description: The keys or entries that it has changed.
                              Those of corosync.conf have their values.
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
                            description: How to take it back. Commands are between
                              backticks.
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
                      description: '`Critical`: the cluster has no quorum because
                        of it, or has a split brain. `Warning`: something does not
                        work. `Risk`: everything works, but fewer failures are survived.'
                      enum:
                      - Critical
                      - Warning
                      - Risk
                      type: string
                    since:
                      description: When the operator first saw it. Absent in a host's
                        status.
                      format: date-time
                      nullable: true
                      type: string
                    steps:
                      description: The parts of `next`, for programs.
                      items:
                        description: A part of a problem's next step. Without a command,
                          it is work that its text describes.
                        properties:
                          command:
                            description: The arguments of a `kubectl pvecm` command.
                            items:
                              maxLength: 1024
                              type: string
                            maxItems: 64
                            type: array
                          nodes:
                            description: The nodes on which to run the shell command.
                              Absent if any member will do.
                            items:
                              maxLength: 1024
                              type: string
                            maxItems: 64
                            type: array
                          preconditions:
                            description: 'What has to hold first: `Quorum`, `NoRunningChange`,
                              or `WritableDisk` on the problem''s node.'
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
                        description: An event that has led to a reboot, or a remark
                          on those events.
                        properties:
                          text:
                            description: What has happened.
                            maxLength: 256
                            type: string
                          time:
                            description: The node's local time, such as `03:12:20`.
                              Absent for a remark.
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
                description: What is wrong with the cluster, the most urgent first.
                  A cause hides its symptoms.
                items:
                  description: Something that is wrong, with one next step.
                  properties:
                    code:
                      description: The kind of problem, such as `NodeOffline`. A code
                        never changes, and later versions add more.
                      maxLength: 64
                      minLength: 1
                      type: string
                    component:
                      description: The unit, file, name or port that it is about,
                        or `witness`. For a reboot, its time in seconds since 1970.
                      maxLength: 256
                      nullable: true
                      type: string
                    evidence:
                      description: The values that were seen. For a reboot, one line
                        for each event that led to it. The history keeps it only for
                        reboots.
                      maxLength: 1024
                      type: string
                    headline:
                      description: One line that names the cause.
                      maxLength: 256
                      type: string
                    link:
                      description: The link that it is about.
                      format: int32
                      maximum: 7
                      minimum: 0
                      nullable: true
                      type: integer
                    localTime:
                      description: The node's local time of a reboot, as in `headline`.
                      maxLength: 64
                      nullable: true
                      type: string
                    next:
                      description: The next step. Commands are between backticks.
                        The history keeps it only for reboots.
                      maxLength: 1024
                      type: string
                    node:
                      description: The node that it is about. Absent if it is about
                        a whole link or the cluster.
                      maxLength: 64
                      nullable: true
                      type: string
                    peer:
                      description: The other node, if it is about a pair.
                      maxLength: 64
                      nullable: true
                      type: string
                    recentEdits:
                      description: The edits of related files in the 15 minutes before
                        it began, the newest first. They need not be its cause. The
                        history does not keep them.
                      items:
                        description: One edit of a file in /etc/pve, from a host's
                          file history.
                        properties:
                          change:
                            description: '`created`, `changed`, `deleted` or `restored`.'
                            maxLength: 16
                            type: string
                          digest:
                            description: For corosync.conf, the SHA-256 of the new
                              file.
                            maxLength: 64
                            minLength: 64
                            nullable: true
                            type: string
                          keys:
                            description: The keys or entries that it has changed.
                              Those of corosync.conf have their values.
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
                            description: How to take it back. Commands are between
                              backticks.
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
                      description: '`Critical`: the cluster has no quorum because
                        of it, or has a split brain. `Warning`: something does not
                        work. `Risk`: everything works, but fewer failures are survived.'
                      enum:
                      - Critical
                      - Warning
                      - Risk
                      type: string
                    since:
                      description: When the operator first saw it. Absent in a host's
                        status.
                      format: date-time
                      nullable: true
                      type: string
                    steps:
                      description: The parts of `next`, for programs.
                      items:
                        description: A part of a problem's next step. Without a command,
                          it is work that its text describes.
                        properties:
                          command:
                            description: The arguments of a `kubectl pvecm` command.
                            items:
                              maxLength: 1024
                              type: string
                            maxItems: 64
                            type: array
                          nodes:
                            description: The nodes on which to run the shell command.
                              Absent if any member will do.
                            items:
                              maxLength: 1024
                              type: string
                            maxItems: 64
                            type: array
                          preconditions:
                            description: 'What has to hold first: `Quorum`, `NoRunningChange`,
                              or `WritableDisk` on the problem''s node.'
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
                        description: An event that has led to a reboot, or a remark
                          on those events.
                        properties:
                          text:
                            description: What has happened.
                            maxLength: 256
                            type: string
                          time:
                            description: The node's local time, such as `03:12:20`.
                              Absent for a remark.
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
                    description: QDevice votes that are present. Absent without a
                      QDevice.
                    format: int64
                    maximum: 4294967295
                    minimum: 0
                    nullable: true
                    type: integer
                  deviceMissingOn:
                    description: Members that are configured with a QDevice but do
                      not count its votes.
                    items:
                      maxLength: 63
                      minLength: 1
                      type: string
                    maxItems: 64
                    type: array
                  expected:
                    description: 'Expected votes: the total with all nodes online.'
                    format: int64
                    maximum: 4294967295
                    minimum: 0
                    type: integer
                  failuresSurvived:
                    description: How many more nodes can fail before quorum is lost,
                      if those with the most votes fail first.
                    format: int32
                    maximum: 64
                    minimum: 0
                    type: integer
                  failuresSurvivedWithoutDevice:
                    description: Like `failuresSurvived`, but without the QDevice's
                      votes. Absent without a QDevice.
                    format: int32
                    maximum: 64
                    minimum: 0
                    nullable: true
                    type: integer
                  needed:
                    description: Votes that are needed for quorum.
                    format: int64
                    maximum: 4294967295
                    minimum: 0
                    type: integer
                  present:
                    description: Votes that are present.
                    format: int64
                    maximum: 4294967295
                    minimum: 0
                    type: integer
                required:
                - expected
                - failuresSurvived
                - needed
                - present
                type: object
                x-kubernetes-map-type: atomic
              trials:
                description: What works between the nodes, by function and node. A
                  failure stays here even if a problem explains it or is accepted.
                  Absent if no agent runs trials.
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
                      description: '`Proxy`: the web interface''s TLS handshake with
                        port 8006. `Login`: root''s SSH login at the management address.
                        `Transfer`: that login on the network for migration or replication.'
                      enum:
                      - Proxy
                      - Login
                      - Transfer
                      type: string
                    passed:
                      description: The number of nodes at which the trial has passed.
                      format: int32
                      maximum: 64
                      minimum: 0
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
                description: Entries of the spec that are valid but probably mistaken,
                  such as an accepted problem with an unknown code. They stop no change.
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
        - message: the cluster's name (`spec.clusterName`, else `metadata.name`) is
            immutable, unless its hosts have another one
          rule: '(has(self.spec.clusterName) ? self.spec.clusterName : self.metadata.name)
            == (has(oldSelf.spec.clusterName) ? oldSelf.spec.clusterName : oldSelf.metadata.name)
            || has(oldSelf.status) && has(oldSelf.status.conditions) && oldSelf.status.conditions.exists(c,
            c.reason == ''ForeignCluster'')'
        - message: '`spec.clusterName` is needed where `metadata.name` has dots or
            more than 15 characters; `metadata.name` must not have more than 63 characters'
          rule: self.metadata.name.size() <= 63 && (has(self.spec.clusterName) ||
            (self.metadata.name.size() <= 15 && !self.metadata.name.contains('.')))
    served: true
    storage: true
    subresources:
      status: {}
---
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
            description: The administrator's settings for one machine.
            properties:
              absence:
                description: Declares that this machine is powered off and stays off.
                  Set by `kubectl pvecm host away` and `kubectl pvecm host dead`,
                  and withdrawn by `kubectl pvecm host back`.
                nullable: true
                properties:
                  because:
                    description: How you know that the machine is off, such as "PDU
                      port 7 off".
                    maxLength: 1024
                    minLength: 1
                    type: string
                  kind:
                    description: '`Away`: the machine will return and stays a member.
                      `Dead`: it will not return as this node, and is removed from
                      the cluster.'
                    enum:
                    - Away
                    - Dead
                    type: string
                  until:
                    description: 'When the declaration expires. If unset, it is valid
                      until withdrawn. Expiry does not reverse a removal: the agent
                      still blocks corosync when a removed machine boots.'
                    format: date-time
                    nullable: true
                    type: string
                required:
                - because
                - kind
                type: object
              acceptedLosses:
                description: Conflicts that do not stop a join with guests, by the
                  names that the refusal and `kubectl pvecm merge-check` print, such
                  as `alias/web`. The plan lists each one that applies.
                items:
                  maxLength: 256
                  minLength: 1
                  type: string
                maxItems: 256
                type: array
                x-kubernetes-list-type: set
              afterRemoval:
                default: PutAway
                description: 'What the machine does after its removal from the cluster.
                  `PutAway`: it archives the cluster''s files and becomes an empty
                  host. `LiveAlone`: it becomes standalone and keeps its own configuration
                  and guests. Set this before you remove the node from the `PveCluster`.'
                enum:
                - PutAway
                - LiveAlone
                type: string
              importGuests:
                description: If true, the machine keeps its guests, their firewall
                  rules and its local storages when it joins a cluster. That join
                  always needs approval. If false, a machine with guests cannot join.
                type: boolean
              measure:
                default: 0
                description: Increment it to make the agent measure the network to
                  the other members once, and try their SSH and web interface. The
                  results appear in `status.measured` and `status.health`. `kubectl
                  pvecm check` and `kubectl pvecm status CLUSTER --links --measure`
                  do this on all members. A value that is not above `status.measured.request`
                  is ignored.
                format: int64
                maximum: 9007199254740991
                minimum: 0
                type: integer
              paused:
                default: false
                description: If true, the agent starts no work on this host, and a
                  change that needs the host waits. A running stage is still finished
                  or rolled back. The pause lasts across restarts, but an agent that
                  cannot read this object within 30 seconds of its start may restart
                  corosync.
                type: boolean
              rehearsal:
                description: Makes the agent try a move or a rename on copies of its
                  files, and search for other users of the former values. It changes
                  nothing. The result appears in `status.health.rehearsals`. `kubectl
                  pvecm` sets it before it shows such a plan.
                nullable: true
                properties:
                  intent:
                    description: What is to change.
                    properties:
                      accepted:
                        description: The cluster's `spec.acceptedUses`.
                        items:
                          maxLength: 256
                          minLength: 1
                          type: string
                        maxItems: 128
                        type: array
                      gateway:
                        description: The new default gateway.
                        maxLength: 45
                        minLength: 2
                        nullable: true
                        type: string
                      moves:
                        description: The management addresses, each with its prefix
                          length.
                        items:
                          description: A node's present and future value.
                          properties:
                            from:
                              description: The present value.
                              maxLength: 63
                              minLength: 1
                              type: string
                            node:
                              description: The node's present name.
                              maxLength: 63
                              minLength: 1
                              type: string
                            to:
                              description: The future value.
                              maxLength: 63
                              minLength: 1
                              type: string
                          required:
                          - from
                          - node
                          - to
                          type: object
                        maxItems: 128
                        type: array
                      renames:
                        description: The names.
                        items:
                          description: A node's present and future value.
                          properties:
                            from:
                              description: The present value.
                              maxLength: 63
                              minLength: 1
                              type: string
                            node:
                              description: The node's present name.
                              maxLength: 63
                              minLength: 1
                              type: string
                            to:
                              description: The future value.
                              maxLength: 63
                              minLength: 1
                              type: string
                          required:
                          - from
                          - node
                          - to
                          type: object
                        maxItems: 64
                        type: array
                    type: object
                  request:
                    description: The agent answers once for each value.
                    format: int64
                    maximum: 9007199254740991
                    minimum: 1
                    type: integer
                required:
                - intent
                - request
                type: object
              role:
                default: Member
                description: '`Member`: the machine is or will be a cluster node.
                  `Witness`: it runs corosync-qnetd for a QDevice, and never becomes
                  a member.'
                enum:
                - Member
                - Witness
                type: string
              sharedStorages:
                description: 'Storages that this machine may keep sharing with the
                  other nodes after it becomes standalone, through `afterRemoval:
                  LiveAlone` or because the cluster is dissolved. Proxmox VE''s locks
                  do not work between the two sides, so make sure that they never
                  use the same disk.'
                items:
                  maxLength: 128
                  minLength: 1
                  type: string
                maxItems: 64
                type: array
                x-kubernetes-list-type: set
              testNotification:
                description: Raise it to make the agent send a test notification.
                  The result appears in `status.health.notificationTest`. `kubectl
                  pvecm notify test` does this.
                format: int64
                maximum: 9007199254740991
                minimum: 1
                nullable: true
                type: integer
            type: object
          status:
            default:
              observedGeneration: 0
            description: The observed state of this machine. The operator writes `cluster`,
              `clusters` and the condition `Connected`. The agent writes everything
              else.
            nullable: true
            properties:
              addresses:
                description: Addresses of the machine's network interfaces.
                items:
                  description: An address of a network interface.
                  properties:
                    cidr:
                      description: The address with its prefix length.
                      maxLength: 43
                      minLength: 1
                      type: string
                    interface:
                      description: The interface name.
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
                    maximum: 9007199254740991
                    minimum: 1
                    type: integer
                  changeDigest:
                    description: Digest of the change's plan, which distinguishes
                      plans with the same number.
                    maxLength: 64
                    minLength: 64
                    type: string
                  message:
                    description: Details of the result. May be empty.
                    maxLength: 1024
                    type: string
                  result:
                    description: 'How far the host got with the stage: `Prepared`,
                      `Acting`, `Confirmed`, `RolledBack`, `Refused` or `Failed`,
                      as in the status of the `PveChange`.'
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
                    maximum: 64
                    minimum: 1
                    type: integer
                  unusablePath:
                    description: The host has refused the stage because a network
                      path or an address is unusable. The operator does not retry
                      such a change.
                    type: boolean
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
                    description: 'Fingerprint of the key: 64 bits of a hash, 16 lower-case
                      hexadecimal digits.'
                    maxLength: 16
                    minLength: 16
                    type: string
                  generation:
                    description: The generation of the last key that this host received.
                      0 if no change installed one.
                    format: int32
                    maximum: 2147483647
                    minimum: 0
                    type: integer
                required:
                - fingerprint
                - generation
                type: object
                x-kubernetes-map-type: atomic
              bootId:
                description: The kernel's boot ID, which changes with every reboot.
                maxLength: 64
                nullable: true
                type: string
              catalog:
                description: What /etc/pve defines, and what this machine's guests
                  refer to. It is compared with the cluster's before a join, and has
                  no secrets.
                nullable: true
                properties:
                  complete:
                    description: The agent has read the files. The lists are unknown
                      until then.
                    type: boolean
                  definitions:
                    description: The storages, aliases and other things that guests
                      can refer to.
                    items:
                      description: Something that a guest can refer to.
                      properties:
                        name:
                          description: Its kind and name.
                          maxLength: 256
                          type: string
                        settings:
                          description: Its settings, each as `KEY=VALUE`. A digest
                            replaces a long value or a possible secret.
                          items:
                            maxLength: 256
                            type: string
                          maxItems: 128
                          type: array
                      required:
                      - name
                      type: object
                    maxItems: 2048
                    type: array
                  error:
                    description: Why the agent could not read them.
                    maxLength: 1024
                    nullable: true
                    type: string
                  stale:
                    description: The jobs, pools and other entries that name guest
                      IDs which no node has, with these IDs.
                    items:
                      description: An entry with the guests that it concerns.
                      properties:
                        guests:
                          description: The guest IDs.
                          items:
                            format: int32
                            maximum: 2147483647
                            minimum: 1
                            type: integer
                          maxItems: 4096
                          type: array
                        name:
                          description: Its kind and name.
                          maxLength: 256
                          type: string
                      required:
                      - name
                      type: object
                    maxItems: 2048
                    type: array
                  unimported:
                    description: Descriptions of the configuration that no join imports,
                      such as users.
                    items:
                      maxLength: 512
                      type: string
                    maxItems: 64
                    type: array
                  uses:
                    description: The names that this machine refers to, each with
                      the guests that do.
                    items:
                      description: An entry with the guests that it concerns.
                      properties:
                        guests:
                          description: The guest IDs.
                          items:
                            format: int32
                            maximum: 2147483647
                            minimum: 1
                            type: integer
                          maxItems: 4096
                          type: array
                        name:
                          description: Its kind and name.
                          maxLength: 256
                          type: string
                      required:
                      - name
                      type: object
                    maxItems: 2048
                    type: array
                type: object
                x-kubernetes-map-type: atomic
              cluster:
                description: The `PveCluster` that manages this host. Written by the
                  operator. The first `PveCluster` to claim a host keeps it until
                  it releases the claim.
                nullable: true
                properties:
                  accepted:
                    description: The cluster's accepted problems and risks, for `pvecm-agent
                      doctor`.
                    items:
                      description: A kind of warning or risk that the administrator
                        wants to live with.
                      properties:
                        at:
                          description: 'For a reboot, such as `NodeCrashed`: its `since`
                            in `status.problems`. Only that reboot is dismissed. Without
                            it, all later ones are hidden too.'
                          format: date-time
                          nullable: true
                          type: string
                        code:
                          description: The problem's code, such as `SshStopped`.
                          maxLength: 64
                          minLength: 1
                          type: string
                        node:
                          description: The node for which it is accepted. If unset,
                            it is accepted for all.
                          maxLength: 64
                          minLength: 1
                          nullable: true
                          type: string
                      required:
                      - code
                      type: object
                    maxItems: 160
                    type: array
                  configDigest:
                    description: Digest of the corosync.conf that the operator already
                      has. The agent omits that file's contents from its status.
                    maxLength: 64
                    minLength: 64
                    nullable: true
                    type: string
                  endsOutsideCopy:
                    description: 'The cluster''s spec has `outsideCopy.enabled: false`.'
                    type: boolean
                  failedTrials:
                    description: The other nodes' trials that fail at this node, for
                      `pvecm-agent doctor`.
                    items:
                      description: The results of one function from one node to the
                        others.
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
                          description: '`Proxy`: the web interface''s TLS handshake
                            with port 8006. `Login`: root''s SSH login at the management
                            address. `Transfer`: that login on the network for migration
                            or replication.'
                          enum:
                          - Proxy
                          - Login
                          - Transfer
                          type: string
                        passed:
                          description: The number of nodes at which the trial has
                            passed.
                          format: int32
                          maximum: 64
                          minimum: 0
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
                  fileHistory:
                    description: The cluster's `spec.fileHistory`.
                    nullable: true
                    properties:
                      enabled:
                        description: Whether the agents record it. Defaults to true.
                          Without it, they cannot find or restore lost writes. Switching
                          it off deletes nothing.
                        nullable: true
                        type: boolean
                      maxAgeDays:
                        description: How long a version is kept after it was replaced,
                          1 to 3650 days. Defaults to 30.
                        format: int32
                        maximum: 3650
                        minimum: 1
                        nullable: true
                        type: integer
                      maxSizeMiB:
                        description: The size of the history on each host, 1 to 65536
                          MiB. Defaults to 256. The oldest versions are deleted first.
                        format: int32
                        maximum: 65536
                        minimum: 1
                        nullable: true
                        type: integer
                    type: object
                  limits:
                    description: Latency and loss limits for links on which the cluster's
                      spec overrides the defaults.
                    items:
                      description: The latency and loss limits of one link.
                      properties:
                        link:
                          description: The link's number.
                          format: int32
                          maximum: 7
                          minimum: 0
                          type: integer
                        lossPercent:
                          description: Maximum packet loss in percent.
                          format: int32
                          maximum: 100
                          minimum: 0
                          type: integer
                        roundTripMillis:
                          description: Maximum median round-trip time in milliseconds.
                          format: int32
                          maximum: 1000
                          minimum: 1
                          type: integer
                      required:
                      - link
                      - lossPercent
                      - roundTripMillis
                      type: object
                    maxItems: 8
                    type: array
                  maintenance:
                    description: What the operator asks the agent of a node in maintenance.
                    enum:
                    - Check
                    - Evacuate
                    - Return
                    - ReturnToHa
                    nullable: true
                    type: string
                  maintenanceCeph:
                    description: Present throughout this node's maintenance. Without
                      it, the agent clears the flags that it has set in Ceph.
                    nullable: true
                    properties:
                      listsDaemons:
                        default: false
                        description: Report the daemons that are up, even if the node
                          runs none.
                        type: boolean
                      setsNoout:
                        default: false
                        description: Keep the flag `noout` on the node's OSDs, until
                          they are up again after the maintenance.
                        type: boolean
                    type: object
                  maintenanceWork:
                    description: Present on all nodes while one is in maintenance,
                      or a run is at work.
                    nullable: true
                    properties:
                      excusedNode:
                        description: The node that has the permission to be down.
                        maxLength: 63
                        nullable: true
                        type: string
                      keptOff:
                        description: The stopped guests whose `onboot` is switched
                          off for now, so that a boot does not start them.
                        items:
                          format: int32
                          maximum: 2147483647
                          minimum: 1
                          type: integer
                        maxItems: 4096
                        type: array
                      orders:
                        description: The orders for this node.
                        items:
                          description: One action on one node. The agent carries out
                            each ID once per boot.
                          properties:
                            action:
                              description: '`Check`: look for what speaks against
                                a reboot. `CheckPackages`: also update the lists of
                                packages. `Download` and `Install`: the upgrade. `Reboot`.
                                `Migrate`, `MigrateWithDisks` and `Start`: of a guest.
                                `LeaveRules` and `LeaveSettings`: the edits before
                                the node''s removal.'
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
                              description: The guest to migrate or start. For `Reboot`,
                                the guests that it may shut down.
                              items:
                                format: int32
                                maximum: 2147483647
                                minimum: 1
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
                        maxItems: 128
                        type: array
                    type: object
                  memory:
                    description: What the agent is to keep for a later `PveCluster`.
                      If this is absent, it keeps what it has.
                    nullable: true
                    properties:
                      changedSettings:
                        description: The cluster's `status.changedSettings`.
                        items:
                          description: A setting that the spec has changed.
                          properties:
                            before:
                              description: Its value before the first change. Absent
                                if it was not set.
                              maxLength: 512
                              nullable: true
                              type: string
                            field:
                              description: Its path, such as `spec.links[1].priority`.
                              maxLength: 128
                              minLength: 1
                              type: string
                            revertsByDefault:
                              description: Whether it is reverted while `spec.rollout.removedSettings`
                                is unset. It is not if it has left the spec under
                                `Keep`, or before version 0.4.0.
                              type: boolean
                          required:
                          - field
                          type: object
                        maxItems: 1024
                        type: array
                      clusterName:
                        description: Name of the cluster in corosync.
                        maxLength: 253
                        type: string
                      hold:
                        description: 'Why the next change needs approval: an earlier
                          `PveCluster` has held changes back.'
                        maxLength: 1024
                        nullable: true
                        type: string
                      maintenance:
                        description: The node in maintenance.
                        maxLength: 63
                        nullable: true
                        type: string
                      paused:
                        description: The cluster's `spec.rollout.paused`.
                        type: boolean
                      pausedHosts:
                        description: The hosts that have `spec.paused`.
                        items:
                          maxLength: 63
                          minLength: 1
                          type: string
                        maxItems: 128
                        type: array
                      revision:
                        description: Grows with each update, also from one `PveCluster`
                          to the next. A host that was off has a lower one.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      uid:
                        description: '`metadata.uid` of the `PveCluster`.'
                        maxLength: 64
                        type: string
                    required:
                    - clusterName
                    - revision
                    - uid
                    type: object
                  missedRollback:
                    description: Other hosts have rolled back the stage that this
                      host still works on. A joining host learns that here if the
                      `PveChange` was lost, as after a restore of the API server.
                    nullable: true
                    properties:
                      applied:
                        description: The report of the first of these hosts.
                        properties:
                          change:
                            description: Number of the change.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 1
                            type: integer
                          changeDigest:
                            description: Digest of the change's plan, which distinguishes
                              plans with the same number.
                            maxLength: 64
                            minLength: 64
                            type: string
                          message:
                            description: Details of the result. May be empty.
                            maxLength: 1024
                            type: string
                          result:
                            description: 'How far the host got with the stage: `Prepared`,
                              `Acting`, `Confirmed`, `RolledBack`, `Refused` or `Failed`,
                              as in the status of the `PveChange`.'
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
                            maximum: 64
                            minimum: 1
                            type: integer
                          unusablePath:
                            description: The host has refused the stage because a
                              network path or an address is unusable. The operator
                              does not retry such a change.
                            type: boolean
                        required:
                        - change
                        - changeDigest
                        - result
                        - stage
                        type: object
                      hosts:
                        description: The hosts that have rolled the stage back or
                          refused it.
                        items:
                          maxLength: 63
                          minLength: 1
                          type: string
                        maxItems: 64
                        minItems: 1
                        type: array
                    required:
                    - applied
                    - hosts
                    type: object
                  name:
                    description: Name of the `PveCluster`.
                    maxLength: 253
                    minLength: 1
                    type: string
                  notifications:
                    description: Present if the cluster's agents send notifications.
                    nullable: true
                    properties:
                      accepted:
                        description: The entries of the cluster's `spec.acceptedProblems`
                          that hide a kind of problem.
                        items:
                          description: A kind of warning or risk that the administrator
                            wants to live with.
                          properties:
                            at:
                              description: 'For a reboot, such as `NodeCrashed`: its
                                `since` in `status.problems`. Only that reboot is
                                dismissed. Without it, all later ones are hidden too.'
                              format: date-time
                              nullable: true
                              type: string
                            code:
                              description: The problem's code, such as `SshStopped`.
                              maxLength: 64
                              minLength: 1
                              type: string
                            node:
                              description: The node for which it is accepted. If unset,
                                it is accepted for all.
                              maxLength: 64
                              minLength: 1
                              nullable: true
                              type: string
                          required:
                          - code
                          type: object
                        maxItems: 128
                        type: array
                      announcement:
                        description: The result of the last upgrade or rolling reboot.
                        nullable: true
                        properties:
                          atSeconds:
                            description: When that was, in seconds since 1970. One
                              message is sent for each time.
                            format: int64
                            maximum: 9007199254740991
                            minimum: 0
                            type: integer
                          isFailure:
                            description: The run was refused.
                            type: boolean
                          lines:
                            description: The lines of the body.
                            items:
                              maxLength: 1024
                              type: string
                            maxItems: 257
                            type: array
                          subject:
                            description: The subject.
                            maxLength: 1024
                            type: string
                        required:
                        - atSeconds
                        - subject
                        type: object
                      delaySeconds:
                        description: How long a problem must last.
                        format: int32
                        maximum: 86400
                        minimum: 0
                        type: integer
                      pageUrl:
                        description: The cluster's `status.pageUrl`.
                        maxLength: 512
                        nullable: true
                        type: string
                      problems:
                        description: The problems that only the operator can see,
                          and a change that waits for approval.
                        items:
                          description: Something that is wrong, with one next step.
                          properties:
                            code:
                              description: The kind of problem, such as `NodeOffline`.
                                A code never changes, and later versions add more.
                              maxLength: 64
                              minLength: 1
                              type: string
                            component:
                              description: The unit, file, name or port that it is
                                about, or `witness`. For a reboot, its time in seconds
                                since 1970.
                              maxLength: 256
                              nullable: true
                              type: string
                            evidence:
                              description: The values that were seen. For a reboot,
                                one line for each event that led to it. The history
                                keeps it only for reboots.
                              maxLength: 1024
                              type: string
                            headline:
                              description: One line that names the cause.
                              maxLength: 256
                              type: string
                            link:
                              description: The link that it is about.
                              format: int32
                              maximum: 7
                              minimum: 0
                              nullable: true
                              type: integer
                            localTime:
                              description: The node's local time of a reboot, as in
                                `headline`.
                              maxLength: 64
                              nullable: true
                              type: string
                            next:
                              description: The next step. Commands are between backticks.
                                The history keeps it only for reboots.
                              maxLength: 1024
                              type: string
                            node:
                              description: The node that it is about. Absent if it
                                is about a whole link or the cluster.
                              maxLength: 64
                              nullable: true
                              type: string
                            peer:
                              description: The other node, if it is about a pair.
                              maxLength: 64
                              nullable: true
                              type: string
                            recentEdits:
                              description: The edits of related files in the 15 minutes
                                before it began, the newest first. They need not be
                                its cause. The history does not keep them.
                              items:
                                description: One edit of a file in /etc/pve, from
                                  a host's file history.
                                properties:
                                  change:
                                    description: '`created`, `changed`, `deleted`
                                      or `restored`.'
                                    maxLength: 16
                                    type: string
                                  digest:
                                    description: For corosync.conf, the SHA-256 of
                                      the new file.
                                    maxLength: 64
                                    minLength: 64
                                    nullable: true
                                    type: string
                                  keys:
                                    description: The keys or entries that it has changed.
                                      Those of corosync.conf have their values.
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
                                    description: How to take it back. Commands are
                                      between backticks.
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
                              description: '`Critical`: the cluster has no quorum
                                because of it, or has a split brain. `Warning`: something
                                does not work. `Risk`: everything works, but fewer
                                failures are survived.'
                              enum:
                              - Critical
                              - Warning
                              - Risk
                              type: string
                            since:
                              description: When the operator first saw it. Absent
                                in a host's status.
                              format: date-time
                              nullable: true
                              type: string
                            steps:
                              description: The parts of `next`, for programs.
                              items:
                                description: A part of a problem's next step. Without
                                  a command, it is work that its text describes.
                                properties:
                                  command:
                                    description: The arguments of a `kubectl pvecm`
                                      command.
                                    items:
                                      maxLength: 1024
                                      type: string
                                    maxItems: 64
                                    type: array
                                  nodes:
                                    description: The nodes on which to run the shell
                                      command. Absent if any member will do.
                                    items:
                                      maxLength: 1024
                                      type: string
                                    maxItems: 64
                                    type: array
                                  preconditions:
                                    description: 'What has to hold first: `Quorum`,
                                      `NoRunningChange`, or `WritableDisk` on the
                                      problem''s node.'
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
                              description: The lines of a reboot's `evidence`, for
                                programs.
                              items:
                                description: An event that has led to a reboot, or
                                  a remark on those events.
                                properties:
                                  text:
                                    description: What has happened.
                                    maxLength: 256
                                    type: string
                                  time:
                                    description: The node's local time, such as `03:12:20`.
                                      Absent for a remark.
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
                        maxItems: 32
                        type: array
                      quietNodes:
                        description: The nodes about which nothing is sent, because
                          they are expected to be down.
                        items:
                          maxLength: 64
                          minLength: 1
                          type: string
                        maxItems: 64
                        type: array
                    required:
                    - delaySeconds
                    type: object
                  outsideCopy:
                    description: The cluster's `spec.outsideCopy`, unless that ends
                      the copies.
                    nullable: true
                    properties:
                      enabled:
                        description: '`false` ends the copies. Removing this section
                          does not: the nodes then keep its last settings.'
                        nullable: true
                        type: boolean
                      keepDaily:
                        description: The number of days whose last copy is kept, 1
                          to 3650. Defaults to 30. Days without a copy do not count,
                          and the ten newest copies are always kept.
                        format: int32
                        maximum: 3650
                        minimum: 1
                        nullable: true
                        type: integer
                      recipient:
                        description: The public key for which the copies are encrypted,
                          as `age-keygen` prints it. Its private key can read every
                          secret in /etc/pve.
                        maxLength: 62
                        minLength: 62
                        pattern: ^age1[a-z0-9]*$
                        type: string
                      storage:
                        description: The ID of a Proxmox VE storage that has a directory,
                          such as an NFS share. It must not be on a system disk, in
                          the cluster's own Ceph, or on a share that a node serves.
                        maxLength: 64
                        minLength: 2
                        pattern: ^[A-Za-z][A-Za-z0-9._-]*$
                        type: string
                    required:
                    - recipient
                    - storage
                    type: object
                  rehearsal:
                    description: The addresses and names that the cluster's spec takes
                      away from its nodes. The agent answers as for `spec.rehearsal`,
                      and repeats that while the question stands.
                    nullable: true
                    properties:
                      accepted:
                        description: The cluster's `spec.acceptedUses`.
                        items:
                          maxLength: 256
                          minLength: 1
                          type: string
                        maxItems: 128
                        type: array
                      gateway:
                        description: The new default gateway.
                        maxLength: 45
                        minLength: 2
                        nullable: true
                        type: string
                      moves:
                        description: The management addresses, each with its prefix
                          length.
                        items:
                          description: A node's present and future value.
                          properties:
                            from:
                              description: The present value.
                              maxLength: 63
                              minLength: 1
                              type: string
                            node:
                              description: The node's present name.
                              maxLength: 63
                              minLength: 1
                              type: string
                            to:
                              description: The future value.
                              maxLength: 63
                              minLength: 1
                              type: string
                          required:
                          - from
                          - node
                          - to
                          type: object
                        maxItems: 128
                        type: array
                      renames:
                        description: The names.
                        items:
                          description: A node's present and future value.
                          properties:
                            from:
                              description: The present value.
                              maxLength: 63
                              minLength: 1
                              type: string
                            node:
                              description: The node's present name.
                              maxLength: 63
                              minLength: 1
                              type: string
                            to:
                              description: The future value.
                              maxLength: 63
                              minLength: 1
                              type: string
                          required:
                          - from
                          - node
                          - to
                          type: object
                        maxItems: 64
                        type: array
                    type: object
                  removedAsDead:
                    description: The cluster removed this host as dead. The guests
                      in the host's own database are outdated copies, so the agent
                      may replace that database.
                    type: boolean
                  rootKeys:
                    description: Root's public SSH keys on the cluster's hosts. The
                      agent uses them to revoke the right key when a node leaves.
                    items:
                      description: Root's public SSH key on one node.
                      properties:
                        digest:
                          description: '`rootKeyDigest` in the status of the node''s
                            `PveHost`.'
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
                description: 'On a witness: the clusters that it votes for. Written
                  by the operator. A cluster name belongs to the first cluster that
                  registers it.'
                items:
                  description: A cluster that a witness votes for.
                  properties:
                    clusterName:
                      description: The cluster name in corosync.conf, by which QNetd
                        identifies the cluster.
                      maxLength: 15
                      minLength: 1
                      type: string
                    name:
                      description: Name of the `PveCluster`.
                      maxLength: 253
                      minLength: 1
                      type: string
                    refused:
                      description: 'Revoked certificates in PEM: those of nodes that
                        were removed as dead.'
                      items:
                        maxLength: 8192
                        minLength: 1
                        type: string
                      maxItems: 64
                      type: array
                    requests:
                      description: The signing requests of its nodes, in PEM.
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
                description: '`Ready`, `Applied`, `Quorate`, `LinksHealthy`, `Drifted`,
                  and the operator''s `Connected`.'
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: lastTransitionTime is the last time the condition
                        transitioned from one status to another. This should be when
                        the underlying condition changed.  If that is not known, then
                        using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: message is a human readable message indicating
                        details about the transition. This may be an empty string.
                      type: string
                    observedGeneration:
                      description: observedGeneration represents the .metadata.generation
                        that the condition was set based upon. For instance, if .metadata.generation
                        is currently 12, but the .status.conditions[x].observedGeneration
                        is 9, the condition is out of date with respect to the current
                        state of the instance.
                      format: int64
                      type: integer
                    reason:
                      description: reason contains a programmatic identifier indicating
                        the reason for the condition's last transition. Producers
                        of specific condition types may define expected values and
                        meanings for this field, and whether the values are considered
                        a guaranteed API. The value should be a CamelCase string.
                        This field may not be empty.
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
              corosyncFeatures:
                description: The build options that `corosync -v` lists, such as `enforce_encryption`
                  and `without_udpu`. Absent if they are unknown.
                items:
                  maxLength: 64
                  minLength: 1
                  type: string
                maxItems: 64
                nullable: true
                type: array
              corosyncVersion:
                description: Version of corosync.
                maxLength: 64
                nullable: true
                type: string
              datacenter:
                description: /etc/pve/datacenter.cfg; absent while /etc/pve is not
                  mounted.
                nullable: true
                properties:
                  digest:
                    description: SHA-256 of the file, 64 lower-case hexadecimal digits.
                      A missing file counts as empty.
                    maxLength: 64
                    minLength: 64
                    type: string
                  migration:
                    description: The `migration` line. Absent if there is none.
                    nullable: true
                    properties:
                      ignored:
                        description: Why Proxmox VE ignores the line.
                        maxLength: 512
                        nullable: true
                        type: string
                      network:
                        description: The network. Absent means the address that the
                          target's host name resolves to.
                        maxLength: 64
                        nullable: true
                        type: string
                      type:
                        description: The transport for migration or replication traffic.
                        enum:
                        - Secure
                        - Insecure
                        - Default
                        nullable: true
                        type: string
                    type: object
                  replication:
                    description: The `replication` line. Absent if there is none.
                    nullable: true
                    properties:
                      ignored:
                        description: Why Proxmox VE ignores the line.
                        maxLength: 512
                        nullable: true
                        type: string
                      network:
                        description: The network. Absent means the address that the
                          target's host name resolves to.
                        maxLength: 64
                        nullable: true
                        type: string
                      type:
                        description: The transport for migration or replication traffic.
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
                description: This host's QDevice state. Absent if it has no QDevice.
                nullable: true
                properties:
                  alive:
                    default: false
                    description: corosync reports the QDevice as alive.
                    type: boolean
                  casts:
                    default: false
                    description: corosync counts the QDevice's votes.
                    type: boolean
                  certificate:
                    description: The certificate that corosync-qdevice starts with.
                      Absent if there is none.
                    nullable: true
                    properties:
                      authority:
                        description: SHA-256 of the issuing CA certificate, 64 lower-case
                          hexadecimal digits.
                        maxLength: 64
                        minLength: 64
                        type: string
                      generation:
                        description: The `certificateGeneration` for which it was
                          requested. 0 if no change installed it.
                        format: int32
                        maximum: 2147483647
                        minimum: 0
                        type: integer
                    required:
                    - authority
                    - generation
                    type: object
                  enabled:
                    default: false
                    description: corosync-qdevice is enabled at boot.
                    type: boolean
                  issued:
                    description: The certificate in use, in PEM. The witness rejects
                      it once this node is removed as dead.
                    maxLength: 8192
                    minLength: 1
                    nullable: true
                    type: string
                  laid:
                    description: The next certificate. It is staged next to the current
                      one until the daemon starts with it.
                    nullable: true
                    properties:
                      authority:
                        description: SHA-256 of the issuing CA certificate, 64 lower-case
                          hexadecimal digits.
                        maxLength: 64
                        minLength: 64
                        type: string
                      generation:
                        description: The `certificateGeneration` for which it was
                          requested. 0 if no change installed it.
                        format: int32
                        maximum: 2147483647
                        minimum: 0
                        type: integer
                    required:
                    - authority
                    - generation
                    type: object
                  request:
                    description: The signing request for the next certificate, in
                      PEM, until the witness has signed it.
                    maxLength: 4096
                    minLength: 1
                    nullable: true
                    type: string
                  unreachable:
                    description: The agent cannot connect to QNetd. corosync may count
                      the QDevice's votes for a few more seconds.
                    type: boolean
                type: object
                x-kubernetes-map-type: atomic
              drift:
                description: Settings that have differed for several seconds between
                  /etc/pve, the local disk and the running daemon, outside of a change.
                items:
                  description: A key that differs between this host's files and its
                    daemon. An absent value means that it is not set there.
                  properties:
                    disk:
                      description: The value in /etc/corosync/corosync.conf.
                      maxLength: 128
                      nullable: true
                      type: string
                    key:
                      description: The key, such as `totem.interface[1].knet_link_priority`;
                        `corosync.conf` is the whole file.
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
                  required:
                  - key
                  type: object
                maxItems: 16
                type: array
              features:
                description: '`Qdevice` if corosync-qdevice is installed. `FormerMember`
                  if the host was made standalone manually.'
                items:
                  maxLength: 64
                  minLength: 1
                  type: string
                maxItems: 64
                type: array
              files:
                description: The two copies of corosync.conf.
                nullable: true
                properties:
                  disk:
                    description: /etc/corosync/corosync.conf; absent when there is
                      none.
                    nullable: true
                    properties:
                      digest:
                        description: SHA-256 of the file, 64 lower-case hexadecimal
                          digits.
                        maxLength: 64
                        minLength: 64
                        type: string
                      text:
                        description: The file's contents. Only present if its digest
                          differs from `cluster.configDigest`.
                        maxLength: 196608
                        nullable: true
                        type: string
                      version:
                        description: '`config_version` as corosync reads it. Absent
                          if it is missing or not a number.'
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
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
                        description: SHA-256 of the file, 64 lower-case hexadecimal
                          digits.
                        maxLength: 64
                        minLength: 64
                        type: string
                      text:
                        description: The file's contents. Only present if its digest
                          differs from `cluster.configDigest`.
                        maxLength: 196608
                        nullable: true
                        type: string
                      version:
                        description: '`config_version` as corosync reads it. Absent
                          if it is missing or not a number.'
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        nullable: true
                        type: integer
                    required:
                    - digest
                    type: object
                  running:
                    description: The file that corosync runs. Only present if /etc/pve
                      has had another file, or none, for five seconds.
                    nullable: true
                    properties:
                      digest:
                        description: SHA-256 of the file, 64 lower-case hexadecimal
                          digits.
                        maxLength: 64
                        minLength: 64
                        type: string
                      text:
                        description: The file's contents. Only present if its digest
                          differs from `cluster.configDigest`.
                        maxLength: 196608
                        nullable: true
                        type: string
                      version:
                        description: '`config_version` as corosync reads it. Absent
                          if it is missing or not a number.'
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        nullable: true
                        type: integer
                    required:
                    - digest
                    type: object
                type: object
                x-kubernetes-map-type: atomic
              guests:
                description: IDs of the guests configured on this machine. A standalone
                  host lists every guest in its database.
                items:
                  format: int32
                  maximum: 2147483647
                  minimum: 1
                  type: integer
                maxItems: 4096
                type: array
              guestsUnknown:
                description: /etc/pve is mounted, but its list of guests cannot be
                  read. `guests`, `references`, `nodeSettings` and `sharedStorages`
                  are then unknown, as they are while `pmxcfs.mounted` is false.
                type: boolean
              ha:
                description: Proxmox VE's high availability on this host.
                nullable: true
                properties:
                  canDisarm:
                    default: false
                    description: '`ha-manager` is installed and supports `disarm-ha`.'
                    type: boolean
                  disarmObstacle:
                    description: Why `disarm-ha` would not finish, as one host sees
                      it.
                    enum:
                    - LrmStopped
                    - CrmStopped
                    - ResourcesBusy
                    nullable: true
                    type: string
                  state:
                    description: The HA state of this host. `Active` means that a
                      watchdog is open or about to be opened.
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
              health:
                description: The results of the agent's health checks.
                nullable: true
                properties:
                  bootedAt:
                    description: When the host has booted.
                    format: date-time
                    nullable: true
                    type: string
                  database:
                    description: The database of /etc/pve, while it is a member's
                      and does not accept writes.
                    nullable: true
                    properties:
                      unshared:
                        description: The changes that some nodes may lack, with the
                          guests first.
                        items:
                          description: A change that not all nodes are known to have
                            got.
                          properties:
                            item:
                              description: What was changed.
                              properties:
                                file:
                                  description: The path below /etc/pve.
                                  maxLength: 256
                                  minLength: 1
                                  nullable: true
                                  type: string
                                guest:
                                  description: The guest's ID.
                                  format: int64
                                  maximum: 4294967295
                                  minimum: 0
                                  nullable: true
                                  type: integer
                              type: object
                            nodeIds:
                              description: The nodes that may lack it.
                              items:
                                format: int64
                                maximum: 4294967295
                                minimum: 0
                                type: integer
                              maxItems: 64
                              type: array
                          required:
                          - item
                          - nodeIds
                          type: object
                        maxItems: 64
                        type: array
                      version:
                        description: The number of its writes. When databases meet,
                          pmxcfs keeps the one with the most.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                    required:
                    - version
                    type: object
                  earlierConfig:
                    description: corosync.conf before the last of those edits that
                      has changed it. Absent if it is too long.
                    maxLength: 16384
                    nullable: true
                    type: string
                  fileEdits:
                    description: The last edits of the cluster's settings in this
                      host's file history, the newest first.
                    items:
                      description: One edit of a file in /etc/pve, from a host's file
                        history.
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
                          description: The keys or entries that it has changed. Those
                            of corosync.conf have their values.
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
                    maxItems: 12
                    type: array
                  findings:
                    description: What the agent finds wrong at this moment. The `PveCluster`
                      lists the findings that last, and that no other problem explains.
                    items:
                      description: Something that is wrong, with one next step.
                      properties:
                        code:
                          description: The kind of problem, such as `NodeOffline`.
                            A code never changes, and later versions add more.
                          maxLength: 64
                          minLength: 1
                          type: string
                        component:
                          description: The unit, file, name or port that it is about,
                            or `witness`. For a reboot, its time in seconds since
                            1970.
                          maxLength: 256
                          nullable: true
                          type: string
                        evidence:
                          description: The values that were seen. For a reboot, one
                            line for each event that led to it. The history keeps
                            it only for reboots.
                          maxLength: 1024
                          type: string
                        headline:
                          description: One line that names the cause.
                          maxLength: 256
                          type: string
                        link:
                          description: The link that it is about.
                          format: int32
                          maximum: 7
                          minimum: 0
                          nullable: true
                          type: integer
                        localTime:
                          description: The node's local time of a reboot, as in `headline`.
                          maxLength: 64
                          nullable: true
                          type: string
                        next:
                          description: The next step. Commands are between backticks.
                            The history keeps it only for reboots.
                          maxLength: 1024
                          type: string
                        node:
                          description: The node that it is about. Absent if it is
                            about a whole link or the cluster.
                          maxLength: 64
                          nullable: true
                          type: string
                        peer:
                          description: The other node, if it is about a pair.
                          maxLength: 64
                          nullable: true
                          type: string
                        recentEdits:
                          description: The edits of related files in the 15 minutes
                            before it began, the newest first. They need not be its
                            cause. The history does not keep them.
                          items:
                            description: One edit of a file in /etc/pve, from a host's
                              file history.
                            properties:
                              change:
                                description: '`created`, `changed`, `deleted` or `restored`.'
                                maxLength: 16
                                type: string
                              digest:
                                description: For corosync.conf, the SHA-256 of the
                                  new file.
                                maxLength: 64
                                minLength: 64
                                nullable: true
                                type: string
                              keys:
                                description: The keys or entries that it has changed.
                                  Those of corosync.conf have their values.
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
                                description: How to take it back. Commands are between
                                  backticks.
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
                          description: '`Critical`: the cluster has no quorum because
                            of it, or has a split brain. `Warning`: something does
                            not work. `Risk`: everything works, but fewer failures
                            are survived.'
                          enum:
                          - Critical
                          - Warning
                          - Risk
                          type: string
                        since:
                          description: When the operator first saw it. Absent in a
                            host's status.
                          format: date-time
                          nullable: true
                          type: string
                        steps:
                          description: The parts of `next`, for programs.
                          items:
                            description: A part of a problem's next step. Without
                              a command, it is work that its text describes.
                            properties:
                              command:
                                description: The arguments of a `kubectl pvecm` command.
                                items:
                                  maxLength: 1024
                                  type: string
                                maxItems: 64
                                type: array
                              nodes:
                                description: The nodes on which to run the shell command.
                                  Absent if any member will do.
                                items:
                                  maxLength: 1024
                                  type: string
                                maxItems: 64
                                type: array
                              preconditions:
                                description: 'What has to hold first: `Quorum`, `NoRunningChange`,
                                  or `WritableDisk` on the problem''s node.'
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
                            description: An event that has led to a reboot, or a remark
                              on those events.
                            properties:
                              text:
                                description: What has happened.
                                maxLength: 256
                                type: string
                              time:
                                description: The node's local time, such as `03:12:20`.
                                  Absent for a remark.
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
                    maxItems: 32
                    type: array
                  guestChanges:
                    description: The last changes of the cluster's guests in this
                      host's file history, the newest first.
                    items:
                      description: One change of a guest's configuration.
                      properties:
                        followsGap:
                          description: The host was off or cut off before it, so this
                            may stand for several changes.
                          type: boolean
                        guest:
                          description: The guest's ID.
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        kind:
                          description: '`Created`, `Changed`, `Moved` to another node,
                            `Deleted`, or `Restored` from the history.'
                          enum:
                          - Created
                          - Changed
                          - Moved
                          - Deleted
                          - Restored
                          type: string
                        name:
                          description: The guest's name.
                          maxLength: 64
                          nullable: true
                          type: string
                        node:
                          description: The guest's node after the change, or before
                            its deletion.
                          maxLength: 64
                          type: string
                        obstacle:
                          description: Why that configuration cannot be restored now.
                          maxLength: 1024
                          nullable: true
                          type: string
                        restore:
                          description: The offer to restore the configuration from
                            before this change.
                          nullable: true
                          properties:
                            id:
                              description: The name for `spec.repairs.restoreGuests`
                                of the `PveCluster`. It is valid until the guest's
                                configuration is next written.
                              maxLength: 64
                              minLength: 1
                              type: string
                            settings:
                              description: The names of the settings in which it differs
                                from the present configuration.
                              items:
                                maxLength: 32
                                type: string
                              maxItems: 16
                              type: array
                            warnings:
                              description: How it may not fit the storage, which a
                                restore does not change.
                              items:
                                maxLength: 256
                                type: string
                              maxItems: 8
                              type: array
                          required:
                          - id
                          type: object
                        settings:
                          description: The names of the changed settings.
                          items:
                            maxLength: 32
                            type: string
                          maxItems: 16
                          type: array
                        time:
                          description: The time of the change.
                          format: date-time
                          type: string
                      required:
                      - guest
                      - kind
                      - node
                      - time
                      type: object
                    maxItems: 64
                    type: array
                  guestTable:
                    description: What the guests need from the node on which they
                      start. Absent if that is unknown.
                    nullable: true
                    properties:
                      ha:
                        description: What in HA's status keeps it from recovering
                          a guest. Absent if nothing does.
                        nullable: true
                        properties:
                          failed:
                            description: The listed guests that are in the state `error`.
                            items:
                              format: int32
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                            maxItems: 4096
                            type: array
                          frozen:
                            description: The listed guests that are in the state `freeze`.
                            items:
                              format: int32
                              maximum: 2147483647
                              minimum: 1
                              type: integer
                            maxItems: 4096
                            type: array
                          hasResources:
                            description: HA manages a guest on any node.
                            type: boolean
                          inMaintenance:
                            description: The nodes in HA's maintenance mode.
                            items:
                              maxLength: 64
                              type: string
                            maxItems: 64
                            type: array
                          unknown:
                            description: Why the agent does not understand the status.
                            maxLength: 256
                            nullable: true
                            type: string
                        type: object
                      interfaces:
                        description: This host's network interfaces, without those
                          of guests. Absent if they are unknown.
                        items:
                          maxLength: 15
                          type: string
                        maxItems: 1024
                        nullable: true
                        type: array
                      nodes:
                        description: This node and the nodes that it misses, with
                          at most 4096 guests together.
                        items:
                          description: The guests of one node, without its templates.
                          properties:
                            containers:
                              description: Those that are containers.
                              items:
                                format: int32
                                maximum: 2147483647
                                minimum: 1
                                type: integer
                              maxItems: 4096
                              type: array
                            guests:
                              description: The IDs of its guests.
                              items:
                                format: int32
                                maximum: 2147483647
                                minimum: 1
                                type: integer
                              maxItems: 4096
                              type: array
                            inBackup:
                              description: The virtual machines with the lock of a
                                backup. It starts a process for one that is stopped.
                              items:
                                format: int32
                                maximum: 2147483647
                                minimum: 1
                                type: integer
                              maxItems: 4096
                              type: array
                            name:
                              description: The node's name.
                              maxLength: 64
                              type: string
                            names:
                              description: The names of its guests. A host reports
                                at most 512.
                              items:
                                description: The name of a guest.
                                properties:
                                  id:
                                    description: The guest's ID.
                                    format: int32
                                    maximum: 2147483647
                                    minimum: 1
                                    type: integer
                                  name:
                                    description: The name of a virtual machine, or
                                      the host name of a container.
                                    maxLength: 63
                                    type: string
                                required:
                                - id
                                - name
                                type: object
                              maxItems: 512
                              type: array
                            needs:
                              description: What limits the nodes on which they start.
                              items:
                                description: Something that limits the nodes on which
                                  guests start.
                                properties:
                                  guests:
                                    description: The guests that have it.
                                    items:
                                      format: int32
                                      maximum: 2147483647
                                      minimum: 1
                                      type: integer
                                    maxItems: 4096
                                    type: array
                                  kind:
                                    description: '`Lock`: a lock that no task holds.
                                      `StrictRule`, `PreferenceRule` and `SeparationRule`:
                                      a rule of HA. `Storage` and `Mapping`: one that
                                      only `nodes` have. `LocalDisk`: a local storage,
                                      with replicas on `nodes`. `Bridge`. `LocalResource`:
                                      a device or a file of the node. `NoLiveMigration`:
                                      a device that prevents that. `HostProcessor`:
                                      the CPU type `host` or `max`. `Unknown`: any
                                      need that is not listed, or not understood.'
                                    enum:
                                    - Unknown
                                    - Lock
                                    - StrictRule
                                    - PreferenceRule
                                    - SeparationRule
                                    - Storage
                                    - LocalDisk
                                    - Mapping
                                    - Bridge
                                    - LocalResource
                                    - NoLiveMigration
                                    - HostProcessor
                                    type: string
                                  name:
                                    description: Its name. For `Unknown`, the reason.
                                    maxLength: 256
                                    type: string
                                  nodes:
                                    description: The nodes that meet it. In a rule,
                                      a colon and a priority may follow the name.
                                    items:
                                      maxLength: 72
                                      type: string
                                    maxItems: 64
                                    type: array
                                required:
                                - kind
                                - name
                                type: object
                              maxItems: 256
                              type: array
                            startedAtBoot:
                              description: Those that have `onboot` and that HA does
                                not manage.
                              items:
                                format: int32
                                maximum: 2147483647
                                minimum: 1
                                type: integer
                              maxItems: 4096
                              type: array
                            startedByHa:
                              description: Those that HA keeps running.
                              items:
                                format: int32
                                maximum: 2147483647
                                minimum: 1
                                type: integer
                              maxItems: 4096
                              type: array
                          required:
                          - name
                          type: object
                        maxItems: 64
                        type: array
                    type: object
                  interfaces:
                    description: The network interfaces, without loopback and those
                      of guests. Empty if they are unknown.
                    items:
                      description: A network interface of a host.
                      properties:
                        name:
                          description: Its name.
                          maxLength: 64
                          minLength: 1
                          type: string
                        portOf:
                          description: The bridge or bond whose port it is. A port
                            can have no address.
                          maxLength: 64
                          nullable: true
                          type: string
                      required:
                      - name
                      type: object
                    maxItems: 256
                    type: array
                  knownCopy:
                    description: The key and the settings of the outside copy, on
                      every node. They outlast a disabled copy.
                    nullable: true
                    properties:
                      isEnabled:
                        description: Whether copies are written.
                        type: boolean
                      isWithoutSpec:
                        description: They are written by earlier settings, because
                          no spec has `outsideCopy`.
                        type: boolean
                      settings:
                        description: The present settings, or the last ones of a disabled
                          copy.
                        properties:
                          enabled:
                            description: '`false` ends the copies. Removing this section
                              does not: the nodes then keep its last settings.'
                            nullable: true
                            type: boolean
                          keepDaily:
                            description: The number of days whose last copy is kept,
                              1 to 3650. Defaults to 30. Days without a copy do not
                              count, and the ten newest copies are always kept.
                            format: int32
                            maximum: 3650
                            minimum: 1
                            nullable: true
                            type: integer
                          recipient:
                            description: The public key for which the copies are encrypted,
                              as `age-keygen` prints it. Its private key can read
                              every secret in /etc/pve.
                            maxLength: 62
                            minLength: 62
                            pattern: ^age1[a-z0-9]*$
                            type: string
                          storage:
                            description: The ID of a Proxmox VE storage that has a
                              directory, such as an NFS share. It must not be on a
                              system disk, in the cluster's own Ceph, or on a share
                              that a node serves.
                            maxLength: 64
                            minLength: 2
                            pattern: ^[A-Za-z][A-Za-z0-9._-]*$
                            type: string
                        required:
                        - recipient
                        - storage
                        type: object
                      signer:
                        description: The public key with which they are signed, once
                          that exists.
                        maxLength: 64
                        nullable: true
                        type: string
                      source:
                        description: The storage's share as `mount` takes it, or else
                          its directory.
                        maxLength: 1024
                        nullable: true
                        type: string
                    required:
                    - isEnabled
                    - settings
                    type: object
                  longTasks:
                    description: The types of the running tasks that must not be interrupted,
                      such as `vzdump` and `qmigrate`. A stage that stops corosync
                      or pmxcfs waits for them.
                    items:
                      maxLength: 64
                      type: string
                    maxItems: 64
                    type: array
                  lostWrites:
                    description: The changes to /etc/pve that a merge of databases
                      has undone, with the guests first.
                    items:
                      description: Changes that pmxcfs has dropped when it merged
                        two databases, or the files of a deleted directory.
                      properties:
                        conflict:
                          description: Why a lost write is not restored without asking.
                          enum:
                          - BothChanged
                          - IdInUse
                          nullable: true
                          type: string
                        current:
                          description: The last change to what /etc/pve has instead.
                          nullable: true
                          properties:
                            node:
                              description: The node, if it is known.
                              maxLength: 64
                              nullable: true
                              type: string
                            time:
                              description: The time.
                              format: date-time
                              type: string
                          required:
                          - time
                          type: object
                        deleted:
                          description: The lost change had deleted the guest or the
                            file. The agent deletes a guest only while it is stopped.
                          type: boolean
                        id:
                          description: The name for `spec.repairs.keepLost` and `keepCurrent`
                            of the `PveCluster`.
                          maxLength: 64
                          minLength: 1
                          type: string
                        item:
                          description: What was changed.
                          properties:
                            file:
                              description: The path below /etc/pve.
                              maxLength: 256
                              minLength: 1
                              nullable: true
                              type: string
                            guest:
                              description: The guest's ID.
                              format: int64
                              maximum: 4294967295
                              minimum: 0
                              nullable: true
                              type: integer
                          type: object
                        lost:
                          description: The last of the lost changes.
                          properties:
                            node:
                              description: The node, if it is known.
                              maxLength: 64
                              nullable: true
                              type: string
                            time:
                              description: The time.
                              format: date-time
                              type: string
                          required:
                          - time
                          type: object
                        movedTo:
                          description: The node to which the lost change had moved
                            the guest. The agent repeats that only while the guest
                            runs on no other node.
                          maxLength: 64
                          nullable: true
                          type: string
                      required:
                      - id
                      - item
                      - lost
                      type: object
                    maxItems: 256
                    type: array
                  maintenance:
                    description: The answer to `status.cluster.maintenance`.
                    nullable: true
                    properties:
                      awaitsHa:
                        description: The node is back, and the obstacle is that HA
                          has not finished.
                        type: boolean
                      cephObjects:
                        description: Whether the obstacle is an objection of Ceph.
                        nullable: true
                        type: boolean
                      obstacle:
                        description: Why the task is not done. Absent if it is.
                        maxLength: 1024
                        nullable: true
                        type: string
                      task:
                        description: The task in `status.cluster.maintenance`.
                        enum:
                        - Check
                        - Evacuate
                        - Return
                        - ReturnToHa
                        type: string
                    required:
                    - task
                    type: object
                  maintenanceCeph:
                    description: Ceph during this node's maintenance. Absent on a
                      node without Ceph.
                    nullable: true
                    properties:
                      daemons:
                        description: The daemons of the whole Ceph cluster that are
                          up. Absent if that is unknown.
                        items:
                          maxLength: 80
                          type: string
                        maxItems: 4096
                        nullable: true
                        type: array
                      nooutOsds:
                        description: The OSDs on which the agent has set `noout`.
                          Absent unless that was asked for and has worked.
                        items:
                          maxLength: 80
                          type: string
                        maxItems: 256
                        nullable: true
                        type: array
                      objection:
                        description: Why Ceph cannot do without the node, or the call
                          that has failed.
                        maxLength: 1024
                        nullable: true
                        type: string
                    type: object
                  maintenanceWork:
                    description: The answer to `status.cluster.maintenanceWork`.
                    nullable: true
                    properties:
                      busy:
                        description: The work on this node that a reboot would abort.
                        maxLength: 1024
                        nullable: true
                        type: string
                      capacity:
                        description: The node's room for guests. Absent if that is
                          unknown.
                        nullable: true
                        properties:
                          freeMebibytes:
                            description: The memory that further guests could use.
                            format: int32
                            maximum: 2147483647
                            minimum: 0
                            type: integer
                          guests:
                            description: The memory that the running guests use.
                            items:
                              description: The memory that a guest uses.
                              properties:
                                guest:
                                  description: The guest's ID.
                                  format: int32
                                  maximum: 2147483647
                                  minimum: 1
                                  type: integer
                                mebibytes:
                                  description: The amount, rounded up.
                                  format: int32
                                  maximum: 2147483647
                                  minimum: 0
                                  type: integer
                              required:
                              - guest
                              - mebibytes
                              type: object
                            maxItems: 4096
                            type: array
                          processor:
                            description: Its model.
                            maxLength: 128
                            type: string
                          vendor:
                            description: The vendor of the processor.
                            maxLength: 128
                            type: string
                        required:
                        - freeMebibytes
                        - processor
                        - vendor
                        type: object
                      isInstalling:
                        description: A program holds the lock of dpkg.
                        type: boolean
                      isWorking:
                        description: An order runs, which may have been withdrawn.
                        type: boolean
                      keptOff:
                        description: The guests whose `onboot` the agent has switched
                          off.
                        items:
                          format: int32
                          maximum: 2147483647
                          minimum: 1
                          type: integer
                        maxItems: 4096
                        type: array
                      results:
                        description: The answers to its orders.
                        items:
                          description: An agent's answer to an order.
                          properties:
                            findings:
                              description: What a check or an upgrade has found.
                              nullable: true
                              properties:
                                backupDueSeconds:
                                  description: When a backup job starts on this node,
                                    in seconds since 1970, if that is within 30 minutes.
                                  format: int64
                                  maximum: 9007199254740991
                                  minimum: 0
                                  nullable: true
                                  type: integer
                                cephObjection:
                                  description: Why Ceph cannot do without the node.
                                  maxLength: 1024
                                  nullable: true
                                  type: string
                                keptFiles:
                                  description: The edited configuration files that
                                    the upgrade has not replaced with their new versions.
                                  items:
                                    maxLength: 256
                                    type: string
                                  maxItems: 64
                                  type: array
                                needsReboot:
                                  default: false
                                  description: Another kernel would boot, or a package
                                    has asked for a reboot.
                                  type: boolean
                                packages:
                                  default: 0
                                  description: The number of packages that the upgrade
                                    installs or completes.
                                  format: int32
                                  maximum: 2147483647
                                  minimum: 0
                                  type: integer
                              type: object
                            id:
                              description: The order's ID.
                              maxLength: 80
                              type: string
                            message:
                              description: Why it waits or has failed.
                              maxLength: 1024
                              type: string
                            state:
                              description: '`Waiting`, `Running`, `Done` or `Failed`.'
                              enum:
                              - Waiting
                              - Running
                              - Done
                              - Failed
                              type: string
                          required:
                          - id
                          - state
                          type: object
                        maxItems: 128
                        type: array
                    type: object
                  newestGuests:
                    description: 'While the host misses other nodes: the guests in
                      its /etc/pve whose configurations were written last. They show
                      whether several partitions have changed guests.'
                    items:
                      description: When a guest's configuration was written.
                      properties:
                        id:
                          description: The guest's ID.
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        writtenSeconds:
                          description: The time, in seconds since 1970.
                          format: int64
                          maximum: 9007199254740991
                          minimum: 0
                          type: integer
                      required:
                      - id
                      - writtenSeconds
                      type: object
                    maxItems: 64
                    nullable: true
                    type: array
                  notificationTest:
                    description: The result of the last test that `spec.testNotification`
                      requested.
                    nullable: true
                    properties:
                      accepted:
                        description: Whether the host's notification system or mail
                          server accepted it.
                        type: boolean
                      message:
                        description: Where it went, or why it failed.
                        maxLength: 1024
                        type: string
                      request:
                        description: The value of `spec.testNotification` that requested
                          it.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                    required:
                    - accepted
                    - message
                    - request
                    type: object
                  oldMachineIds:
                    description: The machine IDs that the nodes had before the cluster
                      was rebuilt. The plugin enrols none of them.
                    items:
                      maxLength: 64
                      type: string
                    maxItems: 256
                    type: array
                  outages:
                    description: The links that have gone down and come back at least
                      four times in seven days.
                    items:
                      description: The outages of one link to one node, during which
                        both kept their membership.
                      properties:
                        count:
                          description: The number of outages.
                          format: int32
                          maximum: 1000
                          minimum: 0
                          type: integer
                        lastEnded:
                          description: The end of the last one.
                          format: date-time
                          type: string
                        link:
                          description: The link's number.
                          format: int32
                          maximum: 7
                          minimum: 0
                          type: integer
                        nodeId:
                          description: The other node.
                          format: int64
                          maximum: 4294967295
                          minimum: 1
                          type: integer
                        recent:
                          description: Whether that was less than a minute ago.
                          type: boolean
                      required:
                      - count
                      - lastEnded
                      - link
                      - nodeId
                      - recent
                      type: object
                    maxItems: 512
                    type: array
                  outsideCopy:
                    description: The outside copy, on the node that writes it.
                    nullable: true
                    properties:
                      failure:
                        description: Why the attempt has failed.
                        maxLength: 1024
                        nullable: true
                        type: string
                      recipient:
                        description: Its recipient.
                        maxLength: 62
                        type: string
                      rehearsalFailure:
                        description: Why its last attempt at that has failed.
                        maxLength: 1024
                        nullable: true
                        type: string
                      rehearsedAt:
                        description: When the node last restored the copy on a private
                          pmxcfs, and found it complete.
                        format: date-time
                        nullable: true
                        type: string
                      signer:
                        description: The public key with which it is signed, for the
                          recovery sheet.
                        maxLength: 64
                        nullable: true
                        type: string
                      storage:
                        description: The storage of that attempt.
                        maxLength: 64
                        type: string
                      writtenAt:
                        description: When the newest copy was written. A cluster that
                          does not change gets no new one.
                        format: date-time
                        nullable: true
                        type: string
                    required:
                    - recipient
                    - storage
                    type: object
                  pathTests:
                    description: Tests of the paths on which corosync is not connected,
                      and paths that drop large packets.
                    items:
                      description: The result of sending small and large packets to
                        a node's address on a link.
                      properties:
                        link:
                          description: The link's number.
                          format: int32
                          maximum: 7
                          minimum: 0
                          type: integer
                        mtuBytes:
                          description: 'With `OnlySmall`: the route''s MTU.'
                          format: int32
                          maximum: 65535
                          minimum: 0
                          nullable: true
                          type: integer
                        nodeId:
                          description: The other node.
                          format: int64
                          maximum: 4294967295
                          minimum: 1
                          type: integer
                        passingBytes:
                          description: 'With `OnlySmall`: the largest tested size
                            that was answered.'
                          format: int32
                          maximum: 65535
                          minimum: 0
                          nullable: true
                          type: integer
                        result:
                          description: '`Answers`: both were answered. `OnlySmall`:
                            packets of the route''s MTU were lost. `Silent`: nothing
                            was answered. `NoRoute`: nothing could be sent.'
                          enum:
                          - Answers
                          - OnlySmall
                          - Silent
                          - NoRoute
                          type: string
                      required:
                      - link
                      - nodeId
                      - result
                      type: object
                    maxItems: 512
                    type: array
                  pveVersion:
                    description: Version of the pve-manager package, which is that
                      of Proxmox VE.
                    maxLength: 64
                    nullable: true
                    type: string
                  rehearsals:
                    description: What the agent has found before a move or a rename.
                    nullable: true
                    properties:
                      answers:
                        description: One answer for each open question.
                        items:
                          description: What the agent has found when it tried an intent
                            on copies of its files, and searched for other users.
                          properties:
                            gatewayRefusal:
                              description: Why the host needs `spec.management.gateway`.
                              maxLength: 1024
                              nullable: true
                              type: string
                            intent:
                              description: The question.
                              properties:
                                accepted:
                                  description: The cluster's `spec.acceptedUses`.
                                  items:
                                    maxLength: 256
                                    minLength: 1
                                    type: string
                                  maxItems: 128
                                  type: array
                                gateway:
                                  description: The new default gateway.
                                  maxLength: 45
                                  minLength: 2
                                  nullable: true
                                  type: string
                                moves:
                                  description: The management addresses, each with
                                    its prefix length.
                                  items:
                                    description: A node's present and future value.
                                    properties:
                                      from:
                                        description: The present value.
                                        maxLength: 63
                                        minLength: 1
                                        type: string
                                      node:
                                        description: The node's present name.
                                        maxLength: 63
                                        minLength: 1
                                        type: string
                                      to:
                                        description: The future value.
                                        maxLength: 63
                                        minLength: 1
                                        type: string
                                    required:
                                    - from
                                    - node
                                    - to
                                    type: object
                                  maxItems: 128
                                  type: array
                                renames:
                                  description: The names.
                                  items:
                                    description: A node's present and future value.
                                    properties:
                                      from:
                                        description: The present value.
                                        maxLength: 63
                                        minLength: 1
                                        type: string
                                      node:
                                        description: The node's present name.
                                        maxLength: 63
                                        minLength: 1
                                        type: string
                                      to:
                                        description: The future value.
                                        maxLength: 63
                                        minLength: 1
                                        type: string
                                    required:
                                    - from
                                    - node
                                    - to
                                    type: object
                                  maxItems: 64
                                  type: array
                              type: object
                            refusals:
                              description: Why the host would refuse its edits.
                              items:
                                maxLength: 1024
                                type: string
                              maxItems: 16
                              type: array
                            shutsOutFormerNetwork:
                              description: After the move, the host's firewall no
                                longer admits its former network.
                              type: boolean
                            uses:
                              description: The first places that have a former address
                                or name, and are not accepted.
                              items:
                                description: A place that has a former address or
                                  name. The rest of the line never leaves the host.
                                properties:
                                  place:
                                    description: A file and its line, or an entry
                                      of the kernel such as `socket:ceph-osd`.
                                    maxLength: 256
                                    type: string
                                  what:
                                    description: The address, network or name.
                                    maxLength: 256
                                    type: string
                                required:
                                - place
                                - what
                                type: object
                              maxItems: 64
                              type: array
                          required:
                          - intent
                          type: object
                        maxItems: 2
                        type: array
                      request:
                        description: The last value of `spec.rehearsal.request` that
                          the agent has answered, or 0.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                    required:
                    - request
                    type: object
                  runningGuests:
                    description: The IDs of the guests that run on this host. Absent
                      if that is unknown.
                    items:
                      format: int32
                      maximum: 2147483647
                      minimum: 1
                      type: integer
                    maxItems: 4096
                    nullable: true
                    type: array
                  runsServer:
                    description: The pvecm-server to which the agent reports runs
                      on this host.
                    type: boolean
                  trialResults:
                    description: This node's rows of the cluster's `status.trials`.
                    items:
                      description: The results of one function from one node to the
                        others.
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
                          description: '`Proxy`: the web interface''s TLS handshake
                            with port 8006. `Login`: root''s SSH login at the management
                            address. `Transfer`: that login on the network for migration
                            or replication.'
                          enum:
                          - Proxy
                          - Login
                          - Transfer
                          type: string
                        passed:
                          description: The number of nodes at which the trial has
                            passed.
                          format: int32
                          maximum: 64
                          minimum: 0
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
                    maxItems: 3
                    type: array
                  trials:
                    description: How far the agent has come with trying SSH and port
                      8006 of the other nodes. Failures are among the findings. Absent
                      on a host without Proxmox VE's tools.
                    nullable: true
                    properties:
                      change:
                        description: The number of the change, or 0.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      isBrokenByChange:
                        description: A trial that passed before a change has failed
                          ever since.
                        type: boolean
                      isRunning:
                        description: A trial is due and has no result yet.
                        type: boolean
                      request:
                        description: The value of `spec.measure`.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                    required:
                    - change
                    - request
                    type: object
                  warnings:
                    description: The rare warnings that corosync, pmxcfs and the QDevice's
                      daemons have logged around the last change of this host's links,
                      membership or findings. The problems quote them.
                    items:
                      description: A warning that a daemon has logged.
                      properties:
                        count:
                          description: The number of lines that differ from it only
                            in their numbers, including itself.
                          format: int32
                          maximum: 1000
                          minimum: 1
                          type: integer
                        daemon:
                          description: The name of the daemon's program.
                          maxLength: 32
                          type: string
                        text:
                          description: Its last such line, shortened, and without
                            anything that looks like a secret.
                          maxLength: 256
                          type: string
                      required:
                      - count
                      - daemon
                      - text
                      type: object
                    maxItems: 16
                    type: array
                type: object
                x-kubernetes-map-type: atomic
              hostname:
                description: The machine's host name up to the first dot.
                maxLength: 64
                nullable: true
                type: string
              lacksSsh:
                description: Nothing listens on SSH port 22, which the nodes use to
                  reach each other.
                type: boolean
              ledger:
                description: Values from the ledger, the agent's persistent state
                  on this host's disk.
                nullable: true
                properties:
                  askedBy:
                    description: The spec that requested that change.
                    nullable: true
                    properties:
                      clusterUid:
                        description: '`metadata.uid` of the `PveCluster`.'
                        maxLength: 64
                        minLength: 1
                        type: string
                      generation:
                        description: '`metadata.generation` of the `PveCluster`. If
                          the API server has a lower one, it was restored from a backup.'
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                    required:
                    - clusterUid
                    - generation
                    type: object
                  highestChange:
                    description: The highest change number that this host has accepted,
                      or 0.
                    format: int64
                    maximum: 9007199254740991
                    minimum: 0
                    type: integer
                required:
                - highestChange
                type: object
                x-kubernetes-map-type: atomic
              leftoverDirectories:
                description: Directories in /etc/pve/nodes of nodes that are not in
                  the nodelist.
                items:
                  description: The directory of a former node in /etc/pve/nodes.
                  properties:
                    guestCount:
                      description: The number of guest configurations in it.
                      format: int32
                      maximum: 2147483647
                      minimum: 0
                      type: integer
                    name:
                      description: The node's name.
                      maxLength: 64
                      minLength: 1
                      type: string
                  required:
                  - guestCount
                  - name
                  type: object
                  x-kubernetes-map-type: atomic
                maxItems: 64
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              linkFaults:
                description: Configured links to other members that are disconnected,
                  slow or lossy.
                items:
                  description: A configured link to another member that is disconnected,
                    slow or lossy.
                  properties:
                    class:
                      default: Broken
                      description: '`Broken`: not connected. `Slow` and `Lossy` are
                        derived from corosync''s own pings over several minutes.'
                      enum:
                      - Good
                      - Slow
                      - Lossy
                      - Broken
                      type: string
                    flaps:
                      description: The link counts as `Lossy` because it keeps going
                        down.
                      type: boolean
                    link:
                      description: The link's number, 0 to 7.
                      format: int32
                      maximum: 7
                      minimum: 0
                      type: integer
                    message:
                      description: The cause, if known, and what to do.
                      maxLength: 1024
                      nullable: true
                      type: string
                    nodeId:
                      description: Node ID of the peer.
                      format: int64
                      maximum: 4294967295
                      minimum: 1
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
                description: The result of the last measurement that `spec.measure`
                  requested, if any.
                nullable: true
                properties:
                  duplicates:
                    description: Addresses of this host that another machine uses
                      too, or that could not be checked.
                    items:
                      description: An address of this host that another machine uses
                        too.
                      properties:
                        address:
                          description: The address.
                          maxLength: 255
                          minLength: 1
                          type: string
                        link:
                          description: The link's number, 0 to 7.
                          format: int32
                          maximum: 7
                          minimum: 0
                          type: integer
                        message:
                          description: The machine that uses it, or why the check
                            failed.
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
                    description: The value of `spec.measure` that requested it.
                    format: int64
                    maximum: 9007199254740991
                    minimum: 0
                    type: integer
                  ways:
                    description: The network paths to the other members, on every
                      link.
                    items:
                      description: The measurements of one network path. They are
                        absent if no ping got a reply.
                      properties:
                        class:
                          description: The overall quality of the path.
                          enum:
                          - Good
                          - Slow
                          - Lossy
                          - Broken
                          type: string
                        link:
                          description: The link's number, 0 to 7.
                          format: int32
                          maximum: 7
                          minimum: 0
                          type: integer
                        lossPerMille:
                          description: Packet loss in thousandths.
                          format: int32
                          maximum: 1000
                          minimum: 0
                          nullable: true
                          type: integer
                        message:
                          description: Why the path is unsuitable for corosync. Absent
                            if it is within all limits.
                          maxLength: 1024
                          nullable: true
                          type: string
                        nodeId:
                          description: Node ID of the peer.
                          format: int64
                          maximum: 4294967295
                          minimum: 1
                          type: integer
                        p50Micros:
                          description: Median round-trip time in microseconds.
                          format: int32
                          maximum: 2147483647
                          minimum: 0
                          nullable: true
                          type: integer
                        p99Micros:
                          description: 99th percentile of the round-trip time in microseconds.
                          format: int32
                          maximum: 2147483647
                          minimum: 0
                          nullable: true
                          type: integer
                        pathMtuBytes:
                          description: The largest tested packet size in bytes that
                            got through unfragmented.
                          format: int32
                          maximum: 65535
                          minimum: 0
                          nullable: true
                          type: integer
                        worstMicros:
                          description: Maximum round-trip time in microseconds.
                          format: int32
                          maximum: 2147483647
                          minimum: 0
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
                description: The current corosync membership. Absent while corosync
                  is not running.
                nullable: true
                properties:
                  localNodeId:
                    description: This host's node ID.
                    format: int64
                    maximum: 4294967295
                    minimum: 1
                    type: integer
                  members:
                    description: Node IDs of the members, in ascending order.
                    items:
                      format: int64
                      maximum: 4294967295
                      minimum: 1
                      type: integer
                    maxItems: 384
                    type: array
                  ringId:
                    description: The ring ID. Hosts with the same ring ID have the
                      same membership.
                    maxLength: 64
                    minLength: 1
                    type: string
                required:
                - localNodeId
                - members
                - ringId
                type: object
                x-kubernetes-map-type: atomic
              memory:
                description: The last `cluster.memory` that the agent has stored.
                  It outlasts this object.
                nullable: true
                properties:
                  changedSettings:
                    description: The cluster's `status.changedSettings`.
                    items:
                      description: A setting that the spec has changed.
                      properties:
                        before:
                          description: Its value before the first change. Absent if
                            it was not set.
                          maxLength: 512
                          nullable: true
                          type: string
                        field:
                          description: Its path, such as `spec.links[1].priority`.
                          maxLength: 128
                          minLength: 1
                          type: string
                        revertsByDefault:
                          description: Whether it is reverted while `spec.rollout.removedSettings`
                            is unset. It is not if it has left the spec under `Keep`,
                            or before version 0.4.0.
                          type: boolean
                      required:
                      - field
                      type: object
                    maxItems: 1024
                    type: array
                  clusterName:
                    description: Name of the cluster in corosync.
                    maxLength: 253
                    type: string
                  hold:
                    description: 'Why the next change needs approval: an earlier `PveCluster`
                      has held changes back.'
                    maxLength: 1024
                    nullable: true
                    type: string
                  maintenance:
                    description: The node in maintenance.
                    maxLength: 63
                    nullable: true
                    type: string
                  paused:
                    description: The cluster's `spec.rollout.paused`.
                    type: boolean
                  pausedHosts:
                    description: The hosts that have `spec.paused`.
                    items:
                      maxLength: 63
                      minLength: 1
                      type: string
                    maxItems: 128
                    type: array
                  revision:
                    description: Grows with each update, also from one `PveCluster`
                      to the next. A host that was off has a lower one.
                    format: int64
                    maximum: 9007199254740991
                    minimum: 0
                    type: integer
                  uid:
                    description: '`metadata.uid` of the `PveCluster`.'
                    maxLength: 64
                    type: string
                required:
                - clusterName
                - revision
                - uid
                type: object
                x-kubernetes-map-type: atomic
              missing:
                description: Members that are offline as seen from this machine, if
                  it has quorum. Their own status may be outdated.
                items:
                  description: The guests and references that /etc/pve has for an
                    offline member.
                  properties:
                    guests:
                      description: IDs of the guests configured on it.
                      items:
                        format: int32
                        maximum: 2147483647
                        minimum: 1
                        type: integer
                      maxItems: 4096
                      type: array
                    name:
                      description: The node's name.
                      maxLength: 64
                      minLength: 1
                      type: string
                    nodeSettings:
                      description: SDN settings, resource mappings and jobs in vzdump.cron
                        that name it.
                      items:
                        description: A setting in /etc/pve that names a node, and
                          that the operator never edits.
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
                            - MultipathLun
                            type: string
                          name:
                            description: The name of its section, or the line number
                              in vzdump.cron.
                            maxLength: 128
                            type: string
                        required:
                        - kind
                        - name
                        type: object
                      maxItems: 64
                      type: array
                    references:
                      description: Entries in /etc/pve that name it.
                      items:
                        description: A section of a file in /etc/pve that names a
                          node.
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
                            description: The same list also names other nodes, so
                              this node can be removed from it.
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
                description: The addresses that the machine resolves its own host
                  name to. Absent if not known yet, and empty if the name does not
                  resolve.
                items:
                  maxLength: 45
                  minLength: 2
                  type: string
                maxItems: 16
                nullable: true
                type: array
              neverJoined:
                description: Nodes in the nodelist that are offline, and have neither
                  a certificate nor guests in /etc/pve/nodes.
                items:
                  maxLength: 64
                  minLength: 1
                  type: string
                maxItems: 64
                type: array
              nodeSettings:
                description: SDN settings, resource mappings and jobs in vzdump.cron
                  that name this machine's node.
                items:
                  description: A setting in /etc/pve that names a node, and that the
                    operator never edits.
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
                      - MultipathLun
                      type: string
                    name:
                      description: The name of its section, or the line number in
                        vzdump.cron.
                      maxLength: 128
                      type: string
                  required:
                  - kind
                  - name
                  type: object
                maxItems: 64
                type: array
              observedGeneration:
                description: The `metadata.generation` that the agent has seen. 0
                  until the agent first reports.
                format: int64
                maximum: 9007199254740991
                minimum: 0
                nullable: true
                type: integer
              pendingImport:
                description: Present while guests or storages that this machine brought
                  into its join are not in /etc/pve yet. `guests` includes those guests.
                nullable: true
                properties:
                  error:
                    description: Why the last attempt to write them failed.
                    maxLength: 1024
                    nullable: true
                    type: string
                type: object
                x-kubernetes-map-type: atomic
              pmxcfs:
                description: The cluster file system at /etc/pve.
                nullable: true
                properties:
                  mounted:
                    description: /etc/pve is mounted.
                    type: boolean
                  version:
                    description: Version of the pve-cluster package.
                    maxLength: 64
                    nullable: true
                    type: string
                  writable:
                    description: /etc/pve is writable.
                    type: boolean
                required:
                - mounted
                - writable
                type: object
                x-kubernetes-map-type: atomic
              protocolLevel:
                description: The level of the plans and messages that the agent knows.
                  A change starts only if each of its hosts has the operator's level.
                  Absent from agents before 0.4.0.
                format: int32
                maximum: 65535
                minimum: 0
                nullable: true
                type: integer
              quorum:
                description: Quorum and votes. Absent while corosync is not running.
                nullable: true
                properties:
                  expectedVotes:
                    description: 'Expected votes: the total with all nodes online.'
                    format: int64
                    maximum: 4294967295
                    minimum: 0
                    type: integer
                  quorate:
                    description: This host is in the quorate partition.
                    type: boolean
                  quorumVotes:
                    description: Votes that are needed for quorum.
                    format: int64
                    maximum: 4294967295
                    minimum: 0
                    type: integer
                  totalVotes:
                    description: Votes that are present.
                    format: int64
                    maximum: 4294967295
                    minimum: 0
                    type: integer
                required:
                - expectedVotes
                - quorate
                - quorumVotes
                - totalVotes
                type: object
                x-kubernetes-map-type: atomic
              references:
                description: Entries in /etc/pve that name this machine's node.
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
                      description: The same list also names other nodes, so this node
                        can be removed from it.
                      type: boolean
                  required:
                  - kind
                  - name
                  type: object
                maxItems: 64
                type: array
              rootKeyDigest:
                description: SHA-256 of the base64 data in `/root/.ssh/id_rsa.pub`;
                  absent when there is no such key.
                maxLength: 64
                minLength: 64
                nullable: true
                type: string
              running:
                description: The running corosync daemon. Absent while corosync is
                  not running.
                nullable: true
                properties:
                  configVersion:
                    description: '`totem.config_version` of the running daemon.'
                    format: int64
                    maximum: 9007199254740991
                    minimum: 0
                    type: integer
                  startedWith:
                    description: The startup values of the keys that a reload cannot
                      change. If corosync.conf or cmap now has another value, it takes
                      effect at the next restart.
                    items:
                      description: A setting that the daemon was started with.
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
                description: Secrets that this host encrypted for other hosts, kept
                  until they are received.
                items:
                  description: A secret that is encrypted for one other host.
                  properties:
                    change:
                      description: Number of the change that requested it.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 1
                      type: integer
                    data:
                      description: The encrypted data, ASCII-armoured.
                      maxLength: 16384
                      minLength: 1
                      type: string
                    to:
                      description: Name of the `PveHost` that can decrypt it.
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
                description: Public key to which secrets for this host are encrypted
                  (age recipient).
                maxLength: 256
                nullable: true
                type: string
              settings:
                description: The host's network configuration. Only reported if the
                  host allows host edits.
                nullable: true
                properties:
                  gateways:
                    description: The configured default gateways.
                    items:
                      maxLength: 45
                      minLength: 2
                      type: string
                    maxItems: 8
                    type: array
                  knownNames:
                    description: The names in /etc/hosts. They show whether the host
                      has missed another node's new name or address.
                    items:
                      description: A name in /etc/hosts.
                      properties:
                        address:
                          description: Its address.
                          maxLength: 45
                          minLength: 2
                          type: string
                        name:
                          description: The name without its domain.
                          maxLength: 63
                          minLength: 1
                          type: string
                      required:
                      - address
                      - name
                      type: object
                    maxItems: 256
                    type: array
                  moving:
                    description: The management addresses during a move. The one in
                      use comes first.
                    items:
                      maxLength: 45
                      minLength: 2
                      type: string
                    maxItems: 8
                    type: array
                  mtus:
                    description: The interfaces that have a configured MTU.
                    items:
                      description: The configured MTU of an interface.
                      properties:
                        bytes:
                          description: Its MTU.
                          format: int64
                          maximum: 4294967295
                          minimum: 0
                          type: integer
                        interface:
                          description: The interface.
                          maxLength: 64
                          minLength: 1
                          type: string
                      required:
                      - bytes
                      - interface
                      type: object
                    maxItems: 64
                    type: array
                  nameAddress:
                    description: The address of the host's name in /etc/hosts.
                    maxLength: 45
                    minLength: 2
                    nullable: true
                    type: string
                  renaming:
                    description: The host has its new name, and has yet to move its
                      files in /etc/pve.
                    type: boolean
                type: object
                x-kubernetes-map-type: atomic
              sharedStorages:
                description: Storages of /etc/pve/storage.cfg that this machine and
                  another node use.
                items:
                  maxLength: 128
                  minLength: 1
                  type: string
                maxItems: 64
                type: array
              storageServers:
                description: The storage servers in /etc/pve/storage.cfg that this
                  machine uses, by IP address.
                items:
                  description: A storage that is reached over the network.
                  properties:
                    address:
                      description: The server's IP address.
                      maxLength: 45
                      minLength: 2
                      type: string
                    name:
                      description: The name of one storage on this server.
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
              storages:
                description: The entries of /etc/pve/storage.cfg. They are compared
                  when a host joins with its guests.
                items:
                  description: An entry of /etc/pve/storage.cfg.
                  properties:
                    content:
                      description: Its content types that a guest's configuration
                        can refer to.
                      items:
                        maxLength: 32
                        minLength: 1
                        type: string
                      maxItems: 16
                      type: array
                    digest:
                      description: SHA-256 of its type and of the keys that locate
                        its volumes.
                      maxLength: 64
                      minLength: 64
                      type: string
                    name:
                      description: The storage ID.
                      maxLength: 128
                      type: string
                    scope:
                      description: Where it keeps its data.
                      enum:
                      - Local
                      - Shared
                      - Ceph
                      type: string
                    used:
                      description: It is enabled, and available on this machine.
                      type: boolean
                  required:
                  - digest
                  - name
                  - scope
                  type: object
                maxItems: 256
                type: array
              strayNames:
                description: Names of other nodes that this machine resolves to a
                  different address than those nodes do.
                items:
                  description: A node name that this machine resolves to a different
                    address than that node does.
                  properties:
                    here:
                      description: The addresses that this machine resolves it to.
                      items:
                        maxLength: 45
                        minLength: 2
                        type: string
                      maxItems: 16
                      minItems: 1
                      type: array
                    name:
                      description: The node name.
                      maxLength: 64
                      minLength: 1
                      type: string
                    own:
                      description: The node's own address for its name, as reported
                        by pmxcfs.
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
                description: When the agent's token expires unless it is renewed.
                format: date-time
                nullable: true
                type: string
              tombstones:
                description: Nodes that have left the cluster, according to this agent's
                  state file. Their node IDs are never reused.
                items:
                  description: A node that has left the cluster.
                  properties:
                    keepsKey:
                      description: The generation of the authkey that the machine
                        still has. The members must rotate that key.
                      format: int32
                      maximum: 2147483647
                      minimum: 0
                      nullable: true
                      type: integer
                    livesAlone:
                      description: The node became standalone with its guests, so
                        the cluster's copies of their configuration are obsolete.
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
                      maximum: 4294967295
                      minimum: 1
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
                description: The state of corosync-qnetd on a witness. Absent on other
                  hosts.
                nullable: true
                properties:
                  authority:
                    description: The CA certificate of the witness, in PEM.
                    maxLength: 8192
                    minLength: 1
                    nullable: true
                    type: string
                  certificates:
                    description: The certificates that it issued for the requests
                      in `clusters`.
                    items:
                      description: A certificate that a witness issued.
                      properties:
                        certificate:
                          description: The certificate in PEM.
                          maxLength: 8192
                          minLength: 1
                          type: string
                        request:
                          description: SHA-256 of the signing request, 64 lower-case
                            hexadecimal digits.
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
                    description: SHA-256 of that certificate, 64 lower-case hexadecimal
                      digits.
                    maxLength: 64
                    minLength: 64
                    nullable: true
                    type: string
                  serves:
                    description: corosync-qnetd is running.
                    type: boolean
                  voters:
                    description: The nodes that are connected to its `QNetd`.
                    items:
                      description: The nodes of one cluster that are connected to
                        a `QNetd`.
                      properties:
                        addresses:
                          description: The IP addresses that the nodes connect from.
                          items:
                            maxLength: 45
                            minLength: 2
                            type: string
                          maxItems: 64
                          type: array
                        clusterName:
                          description: The cluster name that the nodes report.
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
---
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
  name: pvecm-operator
  namespace: pvecm-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
  name: pvecm-operator-lease
  namespace: pvecm-system
rules:
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  verbs:
  - create
- apiGroups:
  - coordination.k8s.io
  resourceNames:
  - pvecm-operator
  resources:
  - leases
  verbs:
  - get
  - update
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
  name: pvecm-operator
rules:
- apiGroups:
  - pvecm.io
  resources:
  - pveclusters
  - pvehosts
  verbs:
  - get
  - list
  - watch
  - patch
- apiGroups:
  - pvecm.io
  resources:
  - pveclusters/status
  - pvehosts/status
  verbs:
  - get
  - patch
- apiGroups:
  - pvecm.io
  resources:
  - pvechanges
  verbs:
  - get
  - list
  - watch
  - create
  - patch
  - delete
- apiGroups:
  - pvecm.io
  resources:
  - pvechanges/status
  verbs:
  - get
  - patch
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - ""
  resources:
  - serviceaccounts
  verbs:
  - patch
- apiGroups:
  - rbac.authorization.k8s.io
  resources:
  - roles
  - rolebindings
  verbs:
  - patch
- apiGroups:
  - events.k8s.io
  resources:
  - events
  verbs:
  - create
  - patch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
  name: pvecm-operator-admin
rules:
- apiGroups:
  - pvecm.io
  resources:
  - pvechanges
  verbs:
  - patch
  - delete
  - approve
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
  name: pvecm-operator-approver
rules:
- apiGroups:
  - pvecm.io
  resources:
  - pveclusters
  - pvehosts
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - pvecm.io
  resources:
  - pvechanges
  verbs:
  - get
  - list
  - watch
  - patch
  - delete
  - approve
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
  name: pvecm-operator-edit
rules:
- apiGroups:
  - pvecm.io
  resources:
  - pveclusters
  - pvehosts
  verbs:
  - create
  - update
  - patch
  - delete
  - deletecollection
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
  name: pvecm-operator-enroller
rules:
- apiGroups:
  - pvecm.io
  resources:
  - pvehosts
  verbs:
  - get
  - list
  - watch
  - create
  - patch
- apiGroups:
  - pvecm.io
  resources:
  - pvehosts/status
  verbs:
  - get
  - patch
- apiGroups:
  - pvecm.io
  resources:
  - pveclusters
  - pvechanges
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - coordination.k8s.io
  resources:
  - leases
  verbs:
  - get
  - create
  - patch
- apiGroups:
  - ""
  resources:
  - serviceaccounts
  - secrets
  verbs:
  - create
  - patch
  - delete
- apiGroups:
  - ""
  resources:
  - serviceaccounts/token
  verbs:
  - create
- apiGroups:
  - ""
  resourceNames:
  - kube-root-ca.crt
  resources:
  - configmaps
  verbs:
  - get
- apiGroups:
  - rbac.authorization.k8s.io
  resources:
  - roles
  - rolebindings
  verbs:
  - get
  - create
  - patch
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-view: "true"
  name: pvecm-operator-view
rules:
- apiGroups:
  - pvecm.io
  resources:
  - pveclusters
  - pvehosts
  - pvechanges
  verbs:
  - get
  - list
  - watch
- apiGroups:
  - coordination.k8s.io
  resourceNames:
  - pvecm-operator
  resources:
  - leases
  verbs:
  - list
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
  name: pvecm-operator-lease
  namespace: pvecm-system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: pvecm-operator-lease
subjects:
- kind: ServiceAccount
  name: pvecm-operator
  namespace: pvecm-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
  name: pvecm-operator
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: pvecm-operator
subjects:
- kind: ServiceAccount
  name: pvecm-operator
  namespace: pvecm-system
---
apiVersion: v1
kind: Service
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
  name: pvecm-operator
  namespace: pvecm-system
spec:
  ports:
  - name: http
    port: 8080
    targetPort: http
  selector:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/name: pvecm-operator
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
  name: pvecm-operator
  namespace: pvecm-system
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/instance: pvecm-operator
      app.kubernetes.io/name: pvecm-operator
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: pvecm-operator
        app.kubernetes.io/managed-by: kustomize
        app.kubernetes.io/name: pvecm-operator
        app.kubernetes.io/version: 0.4.0
    spec:
      automountServiceAccountToken: true
      containers:
      - args:
        - --listen=[::]:8080
        - --log-format=json
        - --lease-duration=15
        - --lease-renew-deadline=10
        - --lease-retry-period=2
        env:
        - name: RUST_LOG
          value: info
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        image: pvecm-operator:0.4.0
        imagePullPolicy: IfNotPresent
        livenessProbe:
          httpGet:
            path: /live
            port: http
        name: operator
        ports:
        - containerPort: 8080
          name: http
        readinessProbe:
          httpGet:
            path: /ready
            port: http
        resources:
          limits:
            memory: 256Mi
          requests:
            cpu: 20m
            memory: 32Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
      nodeSelector:
        kubernetes.io/arch: amd64
      securityContext:
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: pvecm-operator
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
  name: pvecm-operator-accounts
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username.startsWith('system:serviceaccount:') &&
      request.userInfo.username.endsWith(':pvecm-operator')
    name: has-operator-name
  - expression: authorizer.group('pvecm.io').resource('pveclusters').subresource('status')
      .namespace(request.namespace).check('patch').allowed()
    name: writes-status
  - expression: '!authorizer.group(''admissionregistration.k8s.io'').resource(''validatingadmissionpolicybindings'')
      .check(''delete'').allowed()'
    name: is-not-administrator
  matchConstraints:
    resourceRules:
    - apiGroups:
      - ""
      apiVersions:
      - '*'
      operations:
      - UPDATE
      resources:
      - serviceaccounts
    - apiGroups:
      - rbac.authorization.k8s.io
      apiVersions:
      - '*'
      operations:
      - UPDATE
      resources:
      - roles
      - rolebindings
  validations:
  - expression: request.name.startsWith('pvecm-host-') && ['rules', 'subjects', 'roleRef',
      'secrets', 'imagePullSecrets', 'automountServiceAccountToken'] .all(field, dyn(object)[?field]
      == dyn(oldObject)[?field]) && ['labels', 'annotations', 'finalizers'] .all(field,
      dyn(object.metadata)[?field] == dyn(oldObject.metadata)[?field]) && dyn(object.metadata).?ownerReferences.orValue([])
      .all(owner, owner.kind == 'PveHost' && 'pvecm-host-' + owner.name == request.name)
    message: the operator may change only whether a PveHost owns its account
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
  name: pvecm-operator-agents
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: has(request.userInfo.username) && request.userInfo.username.matches('^system:serviceaccount:[^:]+:pvecm-host-.+$')
    name: agent
  matchConstraints:
    resourceRules:
    - apiGroups:
      - '*'
      apiVersions:
      - '*'
      operations:
      - '*'
      resources:
      - '*/*'
  validations:
  - expression: (variables.what == 'pvecm.io/pvehosts/status' && request.operation
      == 'UPDATE' && variables.host) || (variables.what == 'coordination.k8s.io/leases'
      && request.operation in ['CREATE', 'UPDATE'] && variables.host) || (variables.what
      == '/serviceaccounts/token' && variables.name == variables.account[3]) || (variables.what
      == '/secrets' && request.operation == 'DELETE' && variables.name == variables.account[3])
    messageExpression: request.userInfo.username + ' belongs to a host and may write
      only its own status, Lease and token, not ' + variables.what
    reason: Forbidden
  - expression: variables.what != 'pvecm.io/pvehosts/status' || (object.?status.?cluster
      == oldObject.?status.?cluster && object.?status.?clusters == oldObject.?status.?clusters
      && object.?status.?conditions.orValue([]).filter(c, c.type == 'Connected') ==
      oldObject.?status.?conditions.orValue([]).filter(c, c.type == 'Connected'))
    message: an agent may not change `cluster`, `clusters` or the `Connected` condition
      of its host
    reason: Forbidden
  variables:
  - expression: request.userInfo.username.split(':')
    name: account
  - expression: 'request.resource.group + ''/'' + request.resource.resource + (has(request.subResource)
      && request.subResource != '''' ? ''/'' + request.subResource : '''')'
    name: what
  - expression: 'has(request.namespace) && request.namespace == variables.account[2]
      && has(request.name) ? request.name : '''''
    name: name
  - expression: variables.name != '' && 'pvecm-host-' + variables.name == variables.account[3]
    name: host
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
  name: pvecm-operator-approval
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups:
      - pvecm.io
      apiVersions:
      - '*'
      operations:
      - CREATE
      - UPDATE
      resources:
      - pvechanges
  validations:
  - expression: '!variables.approves || authorizer.group(''pvecm.io'').resource(''pvechanges'').namespace(object.metadata.namespace)
      .name(object.metadata.name).check(''approve'').allowed()'
    messageExpression: 'request.userInfo.username + '' may not approve '' + object.metadata.name
      + '': that needs the verb approve on pvechanges'''
    reason: Forbidden
  variables:
  - expression: has(object.spec.approved) && object.spec.approved && !(oldObject !=
      null && has(oldObject.spec.approved) && oldObject.spec.approved)
    name: approves
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
  name: pvecm-operator-finalizer
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username.startsWith('system:serviceaccount:') &&
      request.userInfo.username.endsWith(':pvecm-operator')
    name: has-operator-name
  - expression: authorizer.group('pvecm.io').resource('pveclusters').subresource('status')
      .namespace(request.namespace).check('patch').allowed()
    name: writes-status
  - expression: '!authorizer.group(''admissionregistration.k8s.io'').resource(''validatingadmissionpolicybindings'')
      .check(''delete'').allowed()'
    name: is-not-administrator
  matchConstraints:
    resourceRules:
    - apiGroups:
      - pvecm.io
      apiVersions:
      - '*'
      operations:
      - CREATE
      - UPDATE
      resources:
      - pveclusters
      - pvehosts
      - pvehosts/status
      - pvechanges/status
  validations:
  - expression: variables.resource == 'pvechanges' || oldObject != null && object.spec
      == oldObject.spec
    message: the operator may not write the spec of a PveCluster or PveHost
    reason: Forbidden
  - expression: variables.resource == 'pvechanges' || oldObject != null && ['ownerReferences',
      'labels', 'annotations'].all(field, dyn(object.metadata)[?field] == dyn(oldObject.metadata)[?field])
    message: the operator may change only the finalizers of a PveCluster or PveHost
    reason: Forbidden
  - expression: variables.resource != 'pvehosts' || [variables.before, variables.after].all(status,
      status.all(field, field in variables.ownFields || variables.before[?field] ==
      variables.after[?field])) && variables.before.?conditions.orValue([]).filter(c,
      c.type != 'Connected') == variables.after.?conditions.orValue([]).filter(c,
      c.type != 'Connected')
    message: the operator may change only `cluster`, `clusters` and `Connected` in
      a host's status
    reason: Forbidden
  - expression: variables.resource != 'pvechanges' || !has(variables.before.outcome)
      || has(variables.after.outcome)
    message: the operator may not remove the outcome of a PveChange
    reason: Forbidden
  variables:
  - expression: request.resource.resource
    name: resource
  - expression: dyn(oldObject).?status.orValue({})
    name: before
  - expression: dyn(object).?status.orValue({})
    name: after
  - expression: '[''cluster'', ''clusters'', ''conditions'']'
    name: ownFields
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
  name: pvecm-operator-rollout
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: oldObject.?status.?releasedStage.orValue(0) == 0 && object.?status.?releasedStage.orValue(0)
      > 0 && !object.?status.?outcome.hasValue() && !object.spec.?approved.orValue(false)
    name: starts-without-approval
  matchConstraints:
    resourceRules:
    - apiGroups:
      - pvecm.io
      apiVersions:
      - '*'
      operations:
      - UPDATE
      resources:
      - pvechanges/status
  paramKind:
    apiVersion: pvecm.io/v1alpha1
    kind: PveCluster
  validations:
  - expression: '!variables.applies || params.spec.?rollout.?approval.orValue(''Automatic'')
      == ''Automatic'''
    messageExpression: variables.needsApproval + ' has rollout.approval Manual'
    reason: Forbidden
  - expression: '!variables.applies || variables.stages.all(s, s.risk in variables.allowedRisks)'
    messageExpression: variables.needsApproval + ' has rollout.maxRisk ' + variables.maxRisk
    reason: Forbidden
  - expression: '!variables.applies || variables.stages.all(s, s.?actions.orValue([]).all(h,
      h.actions.all(a, !has(a.sealAuthkey) || a.sealAuthkey.to in variables.hosts)))'
    messageExpression: variables.needsApproval + ' does not list the receiver of the
      authkey'
    reason: Forbidden
  - expression: '!variables.applies || variables.stages.all(s, s.?actions.orValue([]).all(h,
      h.actions.all(a, !has(a.editHost) || has(a.editHost.edit.addAddress))))'
    messageExpression: variables.needsApproval + ' has a host whose address or name
      it would replace'
    reason: Forbidden
  variables:
  - expression: object.spec.plan.stages
    name: stages
  - expression: params.spec.nodes.map(n, n.?hostRef.?name.orValue(n.name.lowerAscii()))
    name: hosts
  - expression: params.spec.?clusterName.orValue(params.metadata.name)
    name: corosyncName
  - expression: variables.stages.exists(s, s.course == 'Start' && s.?joining.orValue([]).exists(m,
      m.host in variables.hosts) || s.course == 'Local' && s.?actions.orValue([]).exists(h,
      h.host in variables.hosts && h.actions.exists(a, has(a.formCluster) || has(a.receiveAuthkey)
      || has(a.join))))
    name: enlistsHost
  - expression: variables.stages.exists(s, s.config.text.contains(variables.corosyncName)
      && s.config.text.matches('cluster_name\\W*' + variables.corosyncName + '([^\\w-]|$)'))
    name: configuresCluster
  - expression: object.spec.clusterRef.name == params.metadata.name || variables.enlistsHost
      || variables.configuresCluster
    name: applies
  - expression: params.spec.?rollout.?maxRisk.orValue('Live')
    name: maxRisk
  - expression: '{''Live'': [''Live''], ''NodeRestart'': [''Live'', ''NodeRestart''],
      ''Outage'': [''Live'', ''NodeRestart'', ''Outage'']}[variables.maxRisk]'
    name: allowedRisks
  - expression: object.metadata.name + ' needs approval (kubectl pvecm approve ' +
      object.metadata.name + '), because PveCluster ' + params.metadata.name
    name: needsApproval
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
  name: pvecm-operator-accounts
spec:
  policyName: pvecm-operator-accounts
  validationActions:
  - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
  name: pvecm-operator-agents
spec:
  policyName: pvecm-operator-agents
  validationActions:
  - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
  name: pvecm-operator-approval
spec:
  policyName: pvecm-operator-approval
  validationActions:
  - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
  name: pvecm-operator-finalizer
spec:
  policyName: pvecm-operator-finalizer
  validationActions:
  - Deny
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
  name: pvecm-operator-rollout
spec:
  paramRef:
    parameterNotFoundAction: Allow
    selector: {}
  policyName: pvecm-operator-rollout
  validationActions:
  - Deny
