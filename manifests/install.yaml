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
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .spec.plan.summary
      name: Summary
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: One change of a Proxmox VE cluster, planned by the operator,
          carried out by the hosts.
        properties:
          spec:
            description: What the operator means to do, in full.
            properties:
              approved:
                default: false
                description: |-
                  Whether somebody has approved this change, with `kubectl pvecm approve`. Only a change that waits for approval
                  needs it. It can only go from false to true.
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
                  refuse one that they have passed.
                format: int64
                maximum: 9007199254740991
                minimum: 1
                type: integer
                x-kubernetes-validations:
                - message: '`number` is immutable'
                  rule: self == oldSelf
              plan:
                description: Everything that will be done. It never changes.
                properties:
                  generation:
                    description: '`metadata.generation` of the spec that asked for
                      it.'
                    format: int64
                    maximum: 9007199254740991
                    minimum: 0
                    type: integer
                  parent:
                    description: 'The file in force that this starts from; absent:
                      there is no cluster yet.'
                    nullable: true
                    properties:
                      configVersion:
                        description: Its `config_version`.
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                      digest:
                        description: SHA-256 of its bytes, 64 lower-case hexadecimal
                          digits.
                        maxLength: 64
                        minLength: 64
                        type: string
                    required:
                    - configVersion
                    - digest
                    type: object
                  risk:
                    description: |-
                      The highest risk of all stages. `Live`: nothing stops. `NodeRestart`: corosync stops or restarts on one host at
                      a time. `Outage`: the whole cluster is without quorum for a while. `Recovery`: quorum is lost, and nodes that
                      were declared dead lose their votes. `Dissolution`: the cluster ends, and its hosts are separated.
                    enum:
                    - Live
                    - NodeRestart
                    - Outage
                    - Recovery
                    - Dissolution
                    type: string
                  stages:
                    description: The steps in their order; each is confirmed on every
                      host before the next.
                    items:
                      description: One step that is safe for the whole cluster.
                      properties:
                        actions:
                          description: What single hosts do.
                          items:
                            description: What one host does in a stage.
                            properties:
                              actions:
                                description: In this order.
                                items:
                                  description: 'One action of one host: exactly one
                                    of these.'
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
                                    - refreshStaleConfig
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
                                  properties:
                                    armHa:
                                      description: Have Proxmox VE's high availability
                                        armed again.
                                      type: object
                                    bury:
                                      description: Remember who has left, once the
                                        text without that node is in force.
                                      properties:
                                        keepsKey:
                                          description: 'The generation of the authkey
                                            that its machine still has: the members
                                            owe themselves another one.'
                                          format: int32
                                          maximum: 2147483647
                                          minimum: 0
                                          nullable: true
                                          type: integer
                                        livesAlone:
                                          description: 'It went on alone with its
                                            guests: what is configured for them in
                                            the cluster is theirs no more.'
                                          type: boolean
                                        machineId:
                                          description: /etc/machine-id of its machine,
                                            where that is known.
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
                                          maximum: 4294967295
                                          minimum: 1
                                          type: integer
                                      required:
                                      - name
                                      - nodeId
                                      type: object
                                    cleanReferences:
                                      description: Take a node that is to leave out
                                        of these lists in the cluster's own files.
                                      properties:
                                        node:
                                          description: The node's name.
                                          maxLength: 63
                                          minLength: 1
                                          type: string
                                        references:
                                          description: What names it, and names others
                                            as well.
                                          items:
                                            description: A part of a file below /etc/pve
                                              that names a node.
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
                                                description: Its name among those
                                                  of its kind.
                                                maxLength: 128
                                                type: string
                                              namesOthers:
                                                description: 'It names other nodes
                                                  as well, in the same list: this
                                                  one can be taken out of it.'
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
                                      description: |-
                                        Have Proxmox VE release its watchdogs in the whole cluster, and remember that they are to be armed
                                        again.
                                      type: object
                                    exchangeAuthkey:
                                      description: |-
                                        With the whole group, before the text is written: put the authkey that was laid beside the one in
                                        force in its place.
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
                                      description: Make the authkey if there is none,
                                        put `config` in place, start corosync, then
                                        pmxcfs.
                                      type: object
                                    importCertificate:
                                      description: |-
                                        Take the key and certificate that were sealed for this host, those of the whole cluster, and lay them beside
                                        the ones in use.
                                      properties:
                                        authority:
                                          description: The certificate of the `QNetd`,
                                            in PEM.
                                          maxLength: 8192
                                          minLength: 1
                                          type: string
                                        cluster:
                                          description: 'What the certificate is of:
                                            the name in corosync.conf.'
                                          maxLength: 15
                                          minLength: 1
                                          type: string
                                        generation:
                                          description: Which certificate it is of
                                            this node.
                                          format: int32
                                          maximum: 2147483647
                                          minimum: 0
                                          type: integer
                                        recipient:
                                          description: The sealing key of this host
                                            (age recipient).
                                          maxLength: 128
                                          minLength: 1
                                          type: string
                                        witness:
                                          description: The IP address at which that
                                            is reached.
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
                                    join:
                                      description: |-
                                        Put `config` on the own disk, set the own configuration database aside, start corosync and,
                                        when this host is quorate, pmxcfs.
                                      properties:
                                        tombstones:
                                          description: 'Who has left the cluster before:
                                            this host remembers them as well, once
                                            it is a member.'
                                          items:
                                            description: Who has left a cluster.
                                            properties:
                                              keepsKey:
                                                description: 'The generation of the
                                                  authkey that its machine still has:
                                                  the members owe themselves another
                                                  one.'
                                                format: int32
                                                maximum: 2147483647
                                                minimum: 0
                                                nullable: true
                                                type: integer
                                              livesAlone:
                                                description: 'It went on alone with
                                                  its guests: what is configured for
                                                  them in the cluster is theirs no
                                                  more.'
                                                type: boolean
                                              machineId:
                                                description: /etc/machine-id of its
                                                  machine, where that is known.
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
                                      description: Take the authkey that was sealed
                                        for this host and lay it beside the one in
                                        force.
                                      type: object
                                    leaveCluster:
                                      description: Move all that this host has of
                                        the cluster aside.
                                      type: object
                                    makeAuthkey:
                                      description: Make another authkey, lay it beside
                                        the one in force, and encrypt it for the other
                                        members.
                                      properties:
                                        receivers:
                                          description: The other members.
                                          items:
                                            description: A host for which a secret
                                              is encrypted.
                                            properties:
                                              recipient:
                                                description: Its sealing key (age
                                                  recipient) as the plan saw it.
                                                maxLength: 256
                                                minLength: 1
                                                type: string
                                              to:
                                                description: Name of the `PveHost`
                                                  that will be able to read it.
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
                                      description: Move all certificates of the device
                                        aside.
                                      type: object
                                    receiveAuthkey:
                                      description: Take the authkey that was sealed
                                        for this host and put it where corosync reads
                                        it.
                                      properties:
                                        generation:
                                          description: The generation of that key.
                                          format: int32
                                          maximum: 2147483647
                                          minimum: 0
                                          type: integer
                                      type: object
                                    refreshStaleConfig:
                                      description: Take the cluster's file, which
                                        is `config`, over the own disk's.
                                      type: object
                                    reload:
                                      description: Have every member read its own
                                        file again, until this host's daemon runs
                                        what it says.
                                      type: object
                                    requestCertificate:
                                      description: Make a key and a request for a
                                        certificate of this witness, and lay them
                                        beside those in use.
                                      properties:
                                        authority:
                                          description: The certificate of the witness,
                                            in PEM.
                                          maxLength: 8192
                                          minLength: 1
                                          type: string
                                        cluster:
                                          description: 'What the certificate is to
                                            be of: the name in corosync.conf.'
                                          maxLength: 15
                                          minLength: 1
                                          type: string
                                        generation:
                                          description: Which certificate it is of
                                            this node.
                                          format: int32
                                          maximum: 2147483647
                                          minimum: 0
                                          type: integer
                                        witness:
                                          description: The IP address at which the
                                            witness is reached.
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
                                      description: Stop corosync and start it again
                                        with the text that lies on the disk.
                                      type: object
                                    sealAuthkey:
                                      description: Encrypt the authkey to a joining
                                        host's sealing key and publish the result.
                                      properties:
                                        recipient:
                                          description: Its sealing key (age recipient)
                                            as the plan saw it.
                                          maxLength: 256
                                          minLength: 1
                                          type: string
                                        to:
                                          description: Name of the `PveHost` that
                                            will be able to read it.
                                          maxLength: 63
                                          minLength: 1
                                          type: string
                                      required:
                                      - recipient
                                      - to
                                      type: object
                                    separate:
                                      description: |-
                                        Take the cluster out of this host's own database, with all that is of the other nodes, and go on alone
                                        with it.
                                      properties:
                                        sharedStorages:
                                          description: The storages that both sides
                                            may go on using, by a person's word.
                                          items:
                                            maxLength: 128
                                            minLength: 1
                                            type: string
                                          maxItems: 64
                                          type: array
                                      type: object
                                    setExpectedVotes:
                                      description: |-
                                        Have corosync expect no more votes than those who are left have, and count none of a device, as long as nobody
                                        sees one of the dead.
                                      properties:
                                        dead:
                                          description: The numbers of the listed nodes
                                            whose machines a person declared dead.
                                          items:
                                            format: int64
                                            maximum: 4294967295
                                            minimum: 1
                                            type: integer
                                          maxItems: 64
                                          minItems: 1
                                          type: array
                                        votes:
                                          description: The votes of those who are
                                            left.
                                          format: int32
                                          maximum: 2147483647
                                          minimum: 1
                                          type: integer
                                      required:
                                      - dead
                                      - votes
                                      type: object
                                    startDevice:
                                      description: Have corosync-qdevice run with
                                        the newest certificate, until corosync counts
                                        its votes.
                                      type: object
                                    stopCorosync:
                                      description: Stop corosync and pmxcfs, since
                                        this host leaves, as long as every other member
                                        is there.
                                      type: object
                                    stopDevice:
                                      description: Have corosync-qdevice run no more,
                                        until corosync counts none of its votes.
                                      type: object
                                    stopToSeparate:
                                      description: |-
                                        Stop corosync and pmxcfs, since this host goes on alone with its guests, as long as every other member is
                                        there.
                                      properties:
                                        sharedStorages:
                                          description: The storages that both sides
                                            may go on using, by a person's word.
                                          items:
                                            maxLength: 128
                                            minLength: 1
                                            type: string
                                          maxItems: 64
                                          type: array
                                      type: object
                                    sweep:
                                      description: 'Put away what the cluster''s own
                                        files keep of a node that has left: its folder,
                                        and its keys.'
                                      properties:
                                        keepsKey:
                                          description: 'The generation of the authkey
                                            that its machine still has: the members
                                            owe themselves another one.'
                                          format: int32
                                          maximum: 2147483647
                                          minimum: 0
                                          nullable: true
                                          type: integer
                                        livesAlone:
                                          description: 'It went on alone with its
                                            guests: what is configured for them in
                                            the cluster is theirs no more.'
                                          type: boolean
                                        machineId:
                                          description: /etc/machine-id of its machine,
                                            where that is known.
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
                                          maximum: 4294967295
                                          minimum: 1
                                          type: integer
                                      required:
                                      - name
                                      - nodeId
                                      type: object
                                    takeCertificate:
                                      description: Take the certificate that the witness
                                        issued, and lay it beside the one in use.
                                      type: object
                                    writeDatacenterConfig:
                                      description: 'With the whole group: change these
                                        lines of datacenter.cfg.'
                                      properties:
                                        migration:
                                          description: The line `migration`, if it
                                            changes.
                                          nullable: true
                                          properties:
                                            network:
                                              description: 'Over which network; absent:
                                                the cluster''s own.'
                                              maxLength: 64
                                              minLength: 1
                                              nullable: true
                                              type: string
                                            type:
                                              description: 'How guests travel; Default:
                                                the line is taken out.'
                                              enum:
                                              - Secure
                                              - Insecure
                                              - Default
                                              type: string
                                          required:
                                          - type
                                          type: object
                                        parent:
                                          description: SHA-256 of the file that it
                                            starts from, 64 lower-case hexadecimal
                                            digits.
                                          maxLength: 64
                                          minLength: 64
                                          type: string
                                        replication:
                                          description: The line `replication`, if
                                            it changes.
                                          nullable: true
                                          properties:
                                            network:
                                              description: 'Over which network; absent:
                                                the cluster''s own.'
                                              maxLength: 64
                                              minLength: 1
                                              nullable: true
                                              type: string
                                            type:
                                              description: 'How guests travel; Default:
                                                the line is taken out.'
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
                                minItems: 1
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
                          description: |-
                            What is written over `config` when the stage is undone: the old content under a higher
                            number. Absent where undoing leaves no cluster behind.
                          nullable: true
                          properties:
                            digest:
                              description: SHA-256 of the text's bytes, 64 lower-case
                                hexadecimal digits.
                              maxLength: 64
                              minLength: 64
                              type: string
                            text:
                              description: The whole file.
                              maxLength: 196608
                              type: string
                            version:
                              description: '`config_version` inside the text.'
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
                          description: corosync.conf as it is when the stage is over.
                          properties:
                            digest:
                              description: SHA-256 of the text's bytes, 64 lower-case
                                hexadecimal digits.
                              maxLength: 64
                              minLength: 64
                              type: string
                            text:
                              description: The whole file.
                              maxLength: 196608
                              type: string
                            version:
                              description: '`config_version` inside the text.'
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
                          description: Seconds from the start of acting until the
                            hosts undo the stage.
                          format: int32
                          maximum: 3600
                          minimum: 1
                          type: integer
                        course:
                          description: How the hosts go through it.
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
                            Empty for a local stage.
                          items:
                            description: A host under its number in corosync.
                            properties:
                              host:
                                description: Name of the `PveHost`.
                                maxLength: 63
                                minLength: 1
                                type: string
                              nodeId:
                                description: The node's number in corosync.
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
                            description: A host under its number in corosync.
                            properties:
                              host:
                                description: Name of the `PveHost`.
                                maxLength: 63
                                minLength: 1
                                type: string
                              nodeId:
                                description: The node's number in corosync.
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
                          description: What the ways of a link may be like before
                            it is used, where the spec says another thing than the
                            usual.
                          items:
                            description: What the ways of one link may be like.
                            properties:
                              link:
                                description: The link's number.
                                format: int32
                                maximum: 7
                                minimum: 0
                                type: integer
                              lossPercent:
                                description: Packets of a hundred that may be lost.
                                format: int32
                                maximum: 100
                                minimum: 0
                                type: integer
                              roundTripMillis:
                                description: Milliseconds that half of the round trips
                                  may take.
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
                          description: What must hold on every host at the end.
                          items:
                            description: 'What must hold on every host at the end
                              of a stage: exactly one of these.'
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
                                description: |-
                                  The authkey of the exchange lies where corosync read it, and every link has outlived since then the
                                  time in which one end notices that the other does not understand it.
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
                                description: These node ids, and no others, are in
                                  the membership.
                                properties:
                                  nodes:
                                    description: The ids.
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
                                description: 'The running daemon has this value under
                                  this cmap key; no value: the key must be gone.'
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
                                description: |-
                                  On the hosts that start in this stage: their daemon was started with this value of a key that
                                  no reload changes.
                                properties:
                                  key:
                                    description: The key, as cmap calls it.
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
                          description: The worst that this stage may do.
                          enum:
                          - Live
                          - NodeRestart
                          - Outage
                          - Recovery
                          - Dissolution
                          type: string
                        summary:
                          description: What is done, in one sentence.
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
                    description: What is done, in one sentence.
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
            description: How far the change got. Written by the operator.
            nullable: true
            properties:
              certificates:
                description: Certificates that a witness issued for hosts of this
                  change, until those have them.
                items:
                  description: A certificate for one host.
                  properties:
                    certificate:
                      description: In PEM.
                      maxLength: 8192
                      minLength: 1
                      type: string
                    host:
                      description: Name of the `PveHost` that asked for it.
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
              hosts:
                description: How far each host got.
                items:
                  description: How far one host got.
                  properties:
                    host:
                      description: Name of the `PveHost`.
                      maxLength: 63
                      minLength: 1
                      type: string
                    message:
                      description: One sentence for people; empty when there is nothing
                        to say.
                      maxLength: 1024
                      type: string
                    result:
                      description: |-
                        `Prepared`: nothing is changed yet. `Acting`: the host is at work, or waits until the result is proven.
                        `Confirmed`: the stage is in force on every host. `RolledBack`: it was undone. `Refused`: it did not begin, and
                        nothing was changed. `Failed`: it is neither in force nor undone, and a person is needed.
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
                description: |-
                  Set while the released stage starts a joining host: the time, by that host's own clock, at which the members
                  stop waiting for it. The host does not begin the stage after that time.
                format: date-time
                nullable: true
                type: string
              message:
                description: Why it ended so, in one sentence.
                maxLength: 1024
                nullable: true
                type: string
              outcome:
                description: |-
                  How the change ended. `Succeeded`: every stage is in force on every host. `RolledBack`: one stage failed and was
                  undone; the stages before it are in force. `Superseded`: it never began, because something newer is wanted.
                  `Failed`: it is neither in force nor undone, and a person is needed.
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
                description: 'The stage that the hosts may work on, counted from 1;
                  0: none yet. It never goes down.'
                format: int32
                maximum: 64
                minimum: 0
                type: integer
              sealed:
                description: Secrets on their way, each readable by its receiver alone;
                  gone once it has them.
                items:
                  description: A secret for one host.
                  properties:
                    data:
                      description: The encrypted bytes in armoured form.
                      maxLength: 16384
                      minLength: 1
                      type: string
                    host:
                      description: Name of the `PveHost` that can read it.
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
                description: 'Released stage and number of stages, for people: `2/4`.'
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
    - jsonPath: .status.nodesReady
      name: Nodes
      type: string
    - jsonPath: .status.conditions[?(@.type=="Quorate")].status
      name: Quorate
      type: string
    - jsonPath: .status.plan.sentence
      name: Plan
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.configVersion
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
        description: A Proxmox VE cluster.
        properties:
          spec:
            description: 'The cluster that you want. A setting that is left out is
              not managed: it stays on the hosts as it is.'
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
                          description: 'Highest packet loss in percent, 0 to 100.
                            Left out: 1.'
                          format: int32
                          maximum: 100
                          minimum: 0
                          nullable: true
                          type: integer
                        roundTripMillis:
                          description: |-
                            Highest median round trip time in milliseconds, 1 to 1000. Left out: 10. Proxmox VE advises less than 5; above
                            10, a cluster of more than three nodes is hardly stable.
                          format: int32
                          maximum: 1000
                          minimum: 1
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
                      description: |-
                        Milliseconds between two pings on this link, 1 to 3600000. It must be less than `pingTimeoutMillis`, as a rule
                        half of it. Left out: it stays as it is; by default it follows from the token timeout. Set both fields or none.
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
                      description: |-
                        Milliseconds without an answer after which the link counts as down, 1 to 3600000. Left out: it stays as it is;
                        by default it follows from the token timeout.
                      format: int32
                      maximum: 3600000
                      minimum: 1
                      nullable: true
                      type: integer
                    pongCount:
                      description: |-
                        Number of answers in a row after which the link counts as up, 1 to 255. Left out: it stays as it is; corosync's
                        default is 2.
                      format: int32
                      maximum: 255
                      minimum: 1
                      nullable: true
                      type: integer
                    port:
                      description: |-
                        UDP port of this link, 1 to 65535. Left out: it stays as it is; corosync's default is 5405 for link 0, 5406 for
                        link 1, and so on. If you change it, another link carries the traffic while this one moves.
                      format: int32
                      maximum: 65535
                      minimum: 1
                      nullable: true
                      type: integer
                    priority:
                      description: |-
                        Priority of the link, 0 to 255; 0 counts as 1. The connected link with the highest priority is preferred, and of
                        several equal ones the link with the lowest number. Left out: it stays as it is; corosync's default is 1.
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
              logging:
                description: What corosync writes to its log. Changes take effect
                  while corosync runs.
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
                    description: 'Whether messages go to syslog, and with it to the
                      journal. Left out: it stays as it is; a new cluster gets true.'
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
                    - message: must be None, or a network in CIDR form with a mask
                        of 8 bits at least, such as 10.0.0.0/24
                      rule: self == 'None' || (isCIDR(self) && cidr(self).prefixLength()
                        >= 8)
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
                - message: '`type` Insecure sends the memory of guests through the
                    network as it is, with the passwords and keys in it: it needs
                    `unencryptedTraffic: Accepted`'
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
                      description: 'The `PveHost` of this machine. Left out: the one
                        that has the node''s name in lower case.'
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
                      description: 'The host''s own name: its host name up to the
                        first dot.'
                      maxLength: 63
                      minLength: 1
                      pattern: ^[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?$
                      type: string
                    nodeId:
                      description: |-
                        Node ID in corosync, 1 to 65535. Left out: a member keeps its ID, and a node that joins gets the lowest one that
                        no node has or had. The ID of a member cannot be changed.
                      format: int32
                      maximum: 65535
                      minimum: 1
                      nullable: true
                      type: integer
                    votes:
                      description: |-
                        Number of votes of this node, 0 to 255; with a QDevice every node must have 1. Left out: it stays as it is, and
                        a node that joins gets 1.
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
                        maximum: 2147483647
                        minimum: 0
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
                        description: '`Managed`: the `PveHost` of role `Witness` that
                          votes.'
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
                    - message: must be None, or a network in CIDR form with a mask
                        of 8 bits at least, such as 10.0.0.0/24
                      rule: self == 'None' || (isCIDR(self) && cidr(self).prefixLength()
                        >= 8)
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
                - message: '`type` Insecure sends the memory of guests through the
                    network as it is, with the passwords and keys in it: it needs
                    `unencryptedTraffic: Accepted`'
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
                    maximum: 600
                    minimum: 5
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
                description: Transport, timing, encryption and compression of corosync's
                  traffic, and its authkey.
                nullable: true
                properties:
                  compression:
                    description: Compression of corosync's traffic.
                    nullable: true
                    properties:
                      level:
                        description: Level as the method counts it, -100 to 100.
                        format: int32
                        maximum: 100
                        minimum: -100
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
                    description: |-
                      Milliseconds that the members have to agree on a new membership before they start another round, 36 to 720000.
                      Left out: it stays as it is; corosync's default is 1.2 times the token timeout.
                    format: int32
                    maximum: 720000
                    minimum: 36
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
                    maximum: 2147483647
                    minimum: 0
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
                    maximum: 65536
                    minimum: 0
                    nullable: true
                    type: integer
                  tokenCoefficientMillis:
                    description: |-
                      Milliseconds that are added to the token timeout for each node above two, 0 to 600000. Left out: it stays as it
                      is; a new cluster gets 125.
                    format: int32
                    maximum: 600000
                    minimum: 0
                    nullable: true
                    type: integer
                  tokenMillis:
                    description: |-
                      Milliseconds without the token after which a member counts as lost, 126 to 600000. `tokenCoefficientMillis` is
                      added for each node above two. Left out: it stays as it is. corosync refuses less than 126, since less than 30
                      ms would remain between retransmits.
                    format: int32
                    maximum: 600000
                    minimum: 126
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
            - message: '`addresses` must name links that stand in `links`'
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
            - message: '`totem.keyGeneration` must not go down, nor be left out once
                it was more than 0'
              rule: '(has(self.totem) && has(self.totem.keyGeneration) ? self.totem.keyGeneration
                : 0) >= (has(oldSelf.totem) && has(oldSelf.totem.keyGeneration) ?
                oldSelf.totem.keyGeneration : 0)'
          status:
            default:
              observedGeneration: 0
            description: What is so, as far as the operator knows.
            nullable: true
            properties:
              authkey:
                description: 'The authkey, the key that all members share: which one
                  it is, never the key itself.'
                nullable: true
                properties:
                  fingerprint:
                    description: What tells it from others, 16 hexadecimal digits;
                      absent while it is not the same on all members.
                    maxLength: 16
                    minLength: 16
                    nullable: true
                    type: string
                  generation:
                    description: 'Which one it is, by `spec.totem.keyGeneration`;
                      0: it was never exchanged.'
                    format: int32
                    maximum: 2147483647
                    minimum: 0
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
                    description: The stage that is released, counted from 1; 0 before
                      the first.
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
              clusterName:
                description: Name of the cluster in corosync.
                maxLength: 15
                nullable: true
                type: string
              conditions:
                description: '`Ready`, `Reconciling`, `Stalled`, `Quorate`, `HostsConnected`,
                  `LinksHealthy`, `Drifted`, `Paused`.'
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
                description: '`config_version` in force on all hosts.'
                format: int64
                maximum: 9007199254740991
                minimum: 0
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
                      description: The key, such as `totem.interface[1].knet_link_priority`;
                        `corosync.conf` is the whole file.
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
                      description: What the spec wants; absent where it does not speak
                        of this key.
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
                description: Links between two nodes that are configured and not connected,
                  or not good.
                items:
                  description: A link between two nodes that is not connected, slow
                    or lossy.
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
                    maximum: 9007199254740991
                    minimum: 0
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
                      description: A person's statement that the machine is powered
                        off, while it may be acted upon.
                      nullable: true
                      properties:
                        because:
                          description: 'How the person knows, in words: "PDU port
                            7 off".'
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
                      description: What is wrong with the host, in one sentence; absent
                        when nothing is.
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
                description: 'Healthy and wanted nodes, for people: `3/3`.'
                maxLength: 16
                nullable: true
                type: string
              observedGeneration:
                description: '`metadata.generation` that everything here speaks of;
                  0: the operator has said nothing yet.'
                format: int64
                maximum: 9007199254740991
                minimum: 0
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
                    description: Votes of the device that are present; absent without
                      a device.
                    format: int64
                    maximum: 4294967295
                    minimum: 0
                    nullable: true
                    type: integer
                  deviceMissingOn:
                    description: The members that run with a device and do not count
                      its votes.
                    items:
                      maxLength: 63
                      minLength: 1
                      type: string
                    maxItems: 64
                    type: array
                  expected:
                    description: Votes that there would be with everybody present.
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
                    description: The same when the device's votes are gone as well;
                      absent without a device.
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
            type: object
        required:
        - spec
        title: PveCluster
        type: object
        x-kubernetes-validations:
        - message: the cluster's name (`spec.clusterName`, else `metadata.name`) is
            immutable
          rule: '(has(self.spec.clusterName) ? self.spec.clusterName : self.metadata.name)
            == (has(oldSelf.spec.clusterName) ? oldSelf.spec.clusterName : oldSelf.metadata.name)'
        - message: '`spec.clusterName` is needed where `metadata.name` has dots or
            more than 15 characters, and more than 63 it must not have'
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
                maximum: 9007199254740991
                minimum: 0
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
                    maximum: 9007199254740991
                    minimum: 1
                    type: integer
                  changeDigest:
                    description: 'Digest of the change''s plan: under one number there
                      is only one plan.'
                    maxLength: 64
                    minLength: 64
                    type: string
                  message:
                    description: One sentence for people; empty when there is nothing
                      to say.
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
                    maximum: 64
                    minimum: 1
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
                    description: 'What tells it from others: 64 bits of a hash, 16
                      lower-case hexadecimal digits.'
                    maxLength: 16
                    minLength: 16
                    type: string
                  generation:
                    description: 'The generation that this host was given last; 0:
                      none by a change.'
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
                description: 'The kernel''s boot id: another one means that the machine
                  was started again.'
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
                    description: 'Digest of the corosync.conf whose text the operator
                      has: the agent need not send that one.'
                    maxLength: 64
                    minLength: 64
                    nullable: true
                    type: string
                  limits:
                    description: What the ways of a link may be like, where the cluster's
                      spec says another thing than the usual.
                    items:
                      description: What the ways of one link may be like.
                      properties:
                        link:
                          description: The link's number.
                          format: int32
                          maximum: 7
                          minimum: 0
                          type: integer
                        lossPercent:
                          description: Packets of a hundred that may be lost.
                          format: int32
                          maximum: 100
                          minimum: 0
                          type: integer
                        roundTripMillis:
                          description: Milliseconds that half of the round trips may
                            take.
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
                    description: The root keys of the cluster's hosts. The agent uses
                      them to revoke the right key when a node leaves.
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
                  by the operator; a name is of the first that has it.'
                items:
                  description: A cluster that a witness votes for.
                  properties:
                    clusterName:
                      description: Its name in corosync.conf, by which `QNetd` tells
                        clusters apart.
                      maxLength: 15
                      minLength: 1
                      type: string
                    name:
                      description: Name of the `PveCluster`.
                      maxLength: 253
                      minLength: 1
                      type: string
                    refused:
                      description: 'With which certificates it lets nobody in any
                        more, in PEM: those of nodes that were taken off the list
                        as dead.'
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
                    description: SHA-256 of the bytes, 64 lower-case hexadecimal digits.
                      A file that is missing is an empty one.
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
                description: This host's part of the `QDevice`; absent when it has
                  none.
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
                    description: The certificate that the daemon starts with; absent
                      when there is none.
                    nullable: true
                    properties:
                      authority:
                        description: SHA-256 of the certificate of the witness that
                          issues it, 64 lower-case hexadecimal digits.
                        maxLength: 64
                        minLength: 64
                        type: string
                      generation:
                        description: 'Which of those that this host was asked to have;
                          0: none by a change.'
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
                    description: corosync-qdevice is started with the machine.
                    type: boolean
                  issued:
                    description: The certificate in use, in PEM. Once this node is
                      removed from the cluster as dead, the witness refuses it.
                    maxLength: 8192
                    minLength: 1
                    nullable: true
                    type: string
                  laid:
                    description: The next certificate. It is stored beside the one
                      in use until the daemon starts with it.
                    nullable: true
                    properties:
                      authority:
                        description: SHA-256 of the certificate of the witness that
                          issues it, 64 lower-case hexadecimal digits.
                        maxLength: 64
                        minLength: 64
                        type: string
                      generation:
                        description: 'Which of those that this host was asked to have;
                          0: none by a change.'
                        format: int32
                        maximum: 2147483647
                        minimum: 0
                        type: integer
                    required:
                    - authority
                    - generation
                    type: object
                  request:
                    description: The request for the next certificate, in PEM, until
                      a witness has signed it.
                    maxLength: 4096
                    minLength: 1
                    nullable: true
                    type: string
                  unreachable:
                    description: The agent cannot connect to QNetd. corosync may count
                      the device's votes for some more seconds.
                    type: boolean
                type: object
                x-kubernetes-map-type: atomic
              drift:
                description: |-
                  Settings that differ between /etc/pve, this host's disk and its running daemon, and have done so for some
                  seconds outside of a change.
                items:
                  description: A key in which the places of this host differ. What
                    is absent is not there.
                  properties:
                    disk:
                      description: In /etc/corosync/corosync.conf.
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
                    description: /etc/corosync/corosync.conf; absent when there is
                      none.
                    nullable: true
                    properties:
                      digest:
                        description: SHA-256 of the bytes, 64 lower-case hexadecimal
                          digits.
                        maxLength: 64
                        minLength: 64
                        type: string
                      text:
                        description: The text; only where its digest differs from
                          `cluster.configDigest`.
                        maxLength: 196608
                        nullable: true
                        type: string
                      version:
                        description: '`config_version` as corosync reads it; absent:
                          missing or not a number.'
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
                        description: SHA-256 of the bytes, 64 lower-case hexadecimal
                          digits.
                        maxLength: 64
                        minLength: 64
                        type: string
                      text:
                        description: The text; only where its digest differs from
                          `cluster.configDigest`.
                        maxLength: 196608
                        nullable: true
                        type: string
                      version:
                        description: '`config_version` as corosync reads it; absent:
                          missing or not a number.'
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
                description: Ids of the guests configured on this machine. A standalone
                  host lists every guest in its database.
                items:
                  format: int32
                  maximum: 999999999
                  minimum: 100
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
                description: Nothing takes connections on port 22, by which nodes
                  reach each other.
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
                        description: '`metadata.generation` of it. An API server whose
                          `PveCluster` has a lower one was restored from a backup.'
                        format: int64
                        maximum: 9007199254740991
                        minimum: 0
                        type: integer
                    required:
                    - clusterUid
                    - generation
                    type: object
                  highestChange:
                    description: 'The highest number of a change that this host ever
                      accepted; 0: none.'
                    format: int64
                    maximum: 9007199254740991
                    minimum: 0
                    type: integer
                required:
                - highestChange
                type: object
                x-kubernetes-map-type: atomic
              linkFaults:
                description: Links to other members that are configured and not connected,
                  or not good.
                items:
                  description: A link to another member that is configured and not
                    as it should be.
                  properties:
                    class:
                      default: Broken
                      description: 'What it is like: `Broken` is not connected; of
                        the others corosync''s own pings tell, over minutes.'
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
                    message:
                      description: Why, as far as it was found out, and what to do.
                      maxLength: 1024
                      nullable: true
                      type: string
                    nodeId:
                      description: Node id of the other end.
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
                description: What was found when `spec.measure` was counted up last;
                  absent when it never was.
                nullable: true
                properties:
                  duplicates:
                    description: This host's own addresses that another machine has
                      as well, or may have.
                    items:
                      description: An address of this host that another machine has
                        as well.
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
                    maximum: 9007199254740991
                    minimum: 0
                    type: integer
                  ways:
                    description: The ways to the other members on every link.
                    items:
                      description: One way as it was. Figures are absent where nothing
                        came back.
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
                          maximum: 7
                          minimum: 0
                          type: integer
                        lossPerMille:
                          description: Packets of a thousand that were lost.
                          format: int32
                          maximum: 1000
                          minimum: 0
                          nullable: true
                          type: integer
                        message:
                          description: What makes it unfit, in words; absent when
                            nothing does.
                          maxLength: 1024
                          nullable: true
                          type: string
                        nodeId:
                          description: Node id of the other end.
                          format: int64
                          maximum: 4294967295
                          minimum: 1
                          type: integer
                        p50Micros:
                          description: Microseconds that half of the round trips took
                            at most.
                          format: int32
                          maximum: 2147483647
                          minimum: 0
                          nullable: true
                          type: integer
                        p99Micros:
                          description: Microseconds that ninety-nine of a hundred
                            round trips took at most.
                          format: int32
                          maximum: 2147483647
                          minimum: 0
                          nullable: true
                          type: integer
                        pathMtuBytes:
                          description: The largest packets in bytes that got through
                            whole, of those that were tried.
                          format: int32
                          maximum: 65535
                          minimum: 0
                          nullable: true
                          type: integer
                        worstMicros:
                          description: Microseconds of the longest round trip.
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
                description: Who is in the current membership; absent while corosync
                  does not run.
                nullable: true
                properties:
                  localNodeId:
                    description: This host's own node id.
                    format: int64
                    maximum: 4294967295
                    minimum: 1
                    type: integer
                  members:
                    description: Node ids of the members, ascending.
                    items:
                      format: int64
                      maximum: 4294967295
                      minimum: 1
                      type: integer
                    maxItems: 384
                    type: array
                  ringId:
                    description: 'Representative and number of the ring: equal ids
                      are equal membership.'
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
                description: Members that this machine, which has quorum, does not
                  see. What they told of themselves last may be old.
                items:
                  description: What the cluster's own files have of a member that
                    is not there.
                  properties:
                    guests:
                      description: Ids of the guests that are configured on it.
                      items:
                        format: int32
                        maximum: 999999999
                        minimum: 100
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
                      description: What names it.
                      items:
                        description: A part of a file below /etc/pve that names a
                          node.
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
                            description: 'It names other nodes as well, in the same
                              list: this one can be taken out of it.'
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
                description: '`metadata.generation` of the spec that the agent has
                  seen; 0: it has said nothing yet.'
                format: int64
                maximum: 9007199254740991
                minimum: 0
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
                    maximum: 4294967295
                    minimum: 0
                    type: integer
                  quorate:
                    description: This host is in the quorate part.
                    type: boolean
                  quorumVotes:
                    description: Votes that are needed.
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
                description: What in the cluster's own files names this machine's
                  node.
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
                      description: 'It names other nodes as well, in the same list:
                        this one can be taken out of it.'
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
                description: The running daemon; absent while corosync does not run.
                nullable: true
                properties:
                  configVersion:
                    description: '`totem.config_version` that the daemon holds.'
                    format: int64
                    maximum: 9007199254740991
                    minimum: 0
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
                description: Secrets that this host encrypted for other hosts, until
                  those have them.
                items:
                  description: A secret that only one other host can read.
                  properties:
                    change:
                      description: Number of the change that asked for it.
                      format: int64
                      maximum: 9007199254740991
                      minimum: 1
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
                description: Public key to which secrets for this host are encrypted
                  (age recipient).
                maxLength: 256
                nullable: true
                type: string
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
                description: The servers of /etc/pve/storage.cfg that this machine
                  reaches at an address.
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
                description: Names of other nodes that resolve on this machine to
                  another address than on those nodes.
                items:
                  description: A node's name that this machine takes for another address
                    than that node itself.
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
                description: Nodes that have left the cluster, as this host remembers
                  them. Their node IDs are never used again.
                items:
                  description: Who has left a cluster.
                  properties:
                    keepsKey:
                      description: 'The generation of the authkey that its machine
                        still has: the members owe themselves another one.'
                      format: int32
                      maximum: 2147483647
                      minimum: 0
                      nullable: true
                      type: integer
                    livesAlone:
                      description: 'It went on alone with its guests: what is configured
                        for them in the cluster is theirs no more.'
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
                    description: The certificates that it issued for the requests
                      in `clusters`.
                    items:
                      description: A certificate that a witness issued.
                      properties:
                        certificate:
                          description: In PEM.
                          maxLength: 8192
                          minLength: 1
                          type: string
                        request:
                          description: SHA-256 of the request as it was asked, 64
                            lower-case hexadecimal digits.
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
                    description: corosync-qnetd runs.
                    type: boolean
                  voters:
                    description: The nodes that are connected to its `QNetd`.
                    items:
                      description: The nodes of one cluster that are connected to
                        a `QNetd`.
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
---
apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.1.0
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
    app.kubernetes.io/version: 0.1.0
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
    app.kubernetes.io/version: 0.1.0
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
- apiGroups:
  - pvecm.io
  resources:
  - pveclusters
  verbs:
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
    app.kubernetes.io/version: 0.1.0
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
    app.kubernetes.io/version: 0.1.0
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
    app.kubernetes.io/version: 0.1.0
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
    app.kubernetes.io/version: 0.1.0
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
    app.kubernetes.io/version: 0.1.0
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
    app.kubernetes.io/version: 0.1.0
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
    app.kubernetes.io/version: 0.1.0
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
    app.kubernetes.io/version: 0.1.0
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
        app.kubernetes.io/version: 0.1.0
    spec:
      containers:
      - args:
        - --listen=0.0.0.0:8080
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
        image: pvecm-operator:0.1.0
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
    app.kubernetes.io/version: 0.1.0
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
      == '/serviceaccounts/token' && variables.name == variables.account[3])
    messageExpression: 'request.userInfo.username + '' is the account of a host: it
      writes status, Lease and token of that host, and not '' + variables.what'
    reason: Forbidden
  - expression: variables.what != 'pvecm.io/pvehosts/status' || (object.?status.?cluster
      == oldObject.?status.?cluster && object.?status.?clusters == oldObject.?status.?clusters
      && object.?status.?conditions.orValue([]).filter(c, c.type == 'Connected') ==
      oldObject.?status.?conditions.orValue([]).filter(c, c.type == 'Connected'))
    message: an agent writes neither `cluster` nor `clusters` nor the condition `Connected`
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
    app.kubernetes.io/version: 0.1.0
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
    app.kubernetes.io/version: 0.1.0
  name: pvecm-operator-finalizer
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.userInfo.username.startsWith('system:serviceaccount:') &&
      request.userInfo.username.endsWith(':pvecm-operator')
    name: operator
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
  validations:
  - expression: oldObject != null && object.spec == oldObject.spec
    message: the operator writes no spec of a PveCluster
    reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.1.0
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
    app.kubernetes.io/version: 0.1.0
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
    app.kubernetes.io/version: 0.1.0
  name: pvecm-operator-finalizer
spec:
  policyName: pvecm-operator-finalizer
  validationActions:
  - Deny
