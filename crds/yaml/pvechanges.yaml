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
        description: One change of a Proxmox VE cluster, planned by the operator, carried out by the hosts.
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
                description: Number of the change, counted per cluster from 1. Hosts refuse one that they have passed.
                format: int64
                maximum: 9007199254740991.0
                minimum: 1.0
                type: integer
                x-kubernetes-validations:
                - message: '`number` is immutable'
                  rule: self == oldSelf
              plan:
                description: Everything that will be done. It never changes.
                properties:
                  generation:
                    description: '`metadata.generation` of the spec that asked for it.'
                    format: int64
                    maximum: 9007199254740991.0
                    minimum: 0.0
                    type: integer
                  parent:
                    description: 'The file in force that this starts from; absent: there is no cluster yet.'
                    nullable: true
                    properties:
                      configVersion:
                        description: Its `config_version`.
                        format: int64
                        maximum: 9007199254740991.0
                        minimum: 0.0
                        type: integer
                      digest:
                        description: SHA-256 of its bytes, 64 lower-case hexadecimal digits.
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
                    description: The steps in their order; each is confirmed on every host before the next.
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
                                  description: 'One action of one host: exactly one of these.'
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
                                      description: Have Proxmox VE's high availability armed again.
                                      type: object
                                    bury:
                                      description: Remember who has left, once the text without that node is in force.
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
                                    cleanReferences:
                                      description: Take a node that is to leave out of these lists in the cluster's own files.
                                      properties:
                                        node:
                                          description: The node's name.
                                          maxLength: 63
                                          minLength: 1
                                          type: string
                                        references:
                                          description: What names it, and names others as well.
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
                                          maximum: 2147483647.0
                                          minimum: 1.0
                                          type: integer
                                      required:
                                      - generation
                                      type: object
                                    formCluster:
                                      description: Make the authkey if there is none, put `config` in place, start corosync, then pmxcfs.
                                      type: object
                                    importCertificate:
                                      description: |-
                                        Take the key and certificate that were sealed for this host, those of the whole cluster, and lay them beside
                                        the ones in use.
                                      properties:
                                        authority:
                                          description: The certificate of the `QNetd`, in PEM.
                                          maxLength: 8192
                                          minLength: 1
                                          type: string
                                        cluster:
                                          description: 'What the certificate is of: the name in corosync.conf.'
                                          maxLength: 15
                                          minLength: 1
                                          type: string
                                        generation:
                                          description: Which certificate it is of this node.
                                          format: int32
                                          maximum: 2147483647.0
                                          minimum: 0.0
                                          type: integer
                                        recipient:
                                          description: The sealing key of this host (age recipient).
                                          maxLength: 128
                                          minLength: 1
                                          type: string
                                        witness:
                                          description: The IP address at which that is reached.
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
                                          description: 'Who has left the cluster before: this host remembers them as well, once it is a member.'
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
                                          maxItems: 256
                                          type: array
                                      type: object
                                    layAuthkey:
                                      description: Take the authkey that was sealed for this host and lay it beside the one in force.
                                      type: object
                                    leaveCluster:
                                      description: Move all that this host has of the cluster aside.
                                      type: object
                                    makeAuthkey:
                                      description: Make another authkey, lay it beside the one in force, and encrypt it for the other members.
                                      properties:
                                        receivers:
                                          description: The other members.
                                          items:
                                            description: A host for which a secret is encrypted.
                                            properties:
                                              recipient:
                                                description: Its sealing key (age recipient) as the plan saw it.
                                                maxLength: 256
                                                minLength: 1
                                                type: string
                                              to:
                                                description: Name of the `PveHost` that will be able to read it.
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
                                      description: Move all certificates of the device aside.
                                      type: object
                                    receiveAuthkey:
                                      description: Take the authkey that was sealed for this host and put it where corosync reads it.
                                      properties:
                                        generation:
                                          description: The generation of that key.
                                          format: int32
                                          maximum: 2147483647.0
                                          minimum: 0.0
                                          type: integer
                                      type: object
                                    refreshStaleConfig:
                                      description: Take the cluster's file, which is `config`, over the own disk's.
                                      type: object
                                    reload:
                                      description: Have every member read its own file again, until this host's daemon runs what it says.
                                      type: object
                                    requestCertificate:
                                      description: Make a key and a request for a certificate of this witness, and lay them beside those in use.
                                      properties:
                                        authority:
                                          description: The certificate of the witness, in PEM.
                                          maxLength: 8192
                                          minLength: 1
                                          type: string
                                        cluster:
                                          description: 'What the certificate is to be of: the name in corosync.conf.'
                                          maxLength: 15
                                          minLength: 1
                                          type: string
                                        generation:
                                          description: Which certificate it is of this node.
                                          format: int32
                                          maximum: 2147483647.0
                                          minimum: 0.0
                                          type: integer
                                        witness:
                                          description: The IP address at which the witness is reached.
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
                                      description: Stop corosync and start it again with the text that lies on the disk.
                                      type: object
                                    sealAuthkey:
                                      description: Encrypt the authkey to a joining host's sealing key and publish the result.
                                      properties:
                                        recipient:
                                          description: Its sealing key (age recipient) as the plan saw it.
                                          maxLength: 256
                                          minLength: 1
                                          type: string
                                        to:
                                          description: Name of the `PveHost` that will be able to read it.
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
                                          description: The storages that both sides may go on using, by a person's word.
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
                                          description: The numbers of the listed nodes whose machines a person declared dead.
                                          items:
                                            format: int64
                                            maximum: 4294967295.0
                                            minimum: 1.0
                                            type: integer
                                          maxItems: 64
                                          minItems: 1
                                          type: array
                                        votes:
                                          description: The votes of those who are left.
                                          format: int32
                                          maximum: 2147483647.0
                                          minimum: 1.0
                                          type: integer
                                      required:
                                      - dead
                                      - votes
                                      type: object
                                    startDevice:
                                      description: Have corosync-qdevice run with the newest certificate, until corosync counts its votes.
                                      type: object
                                    stopCorosync:
                                      description: Stop corosync and pmxcfs, since this host leaves, as long as every other member is there.
                                      type: object
                                    stopDevice:
                                      description: Have corosync-qdevice run no more, until corosync counts none of its votes.
                                      type: object
                                    stopToSeparate:
                                      description: |-
                                        Stop corosync and pmxcfs, since this host goes on alone with its guests, as long as every other member is
                                        there.
                                      properties:
                                        sharedStorages:
                                          description: The storages that both sides may go on using, by a person's word.
                                          items:
                                            maxLength: 128
                                            minLength: 1
                                            type: string
                                          maxItems: 64
                                          type: array
                                      type: object
                                    sweep:
                                      description: 'Put away what the cluster''s own files keep of a node that has left: its folder, and its keys.'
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
                                    takeCertificate:
                                      description: Take the certificate that the witness issued, and lay it beside the one in use.
                                      type: object
                                    writeDatacenterConfig:
                                      description: 'With the whole group: change these lines of datacenter.cfg.'
                                      properties:
                                        migration:
                                          description: The line `migration`, if it changes.
                                          nullable: true
                                          properties:
                                            network:
                                              description: 'Over which network; absent: the cluster''s own.'
                                              maxLength: 64
                                              minLength: 1
                                              nullable: true
                                              type: string
                                            type:
                                              description: 'How guests travel; Default: the line is taken out.'
                                              enum:
                                              - Secure
                                              - Insecure
                                              - Default
                                              type: string
                                          required:
                                          - type
                                          type: object
                                        parent:
                                          description: SHA-256 of the file that it starts from, 64 lower-case hexadecimal digits.
                                          maxLength: 64
                                          minLength: 64
                                          type: string
                                        replication:
                                          description: The line `replication`, if it changes.
                                          nullable: true
                                          properties:
                                            network:
                                              description: 'Over which network; absent: the cluster''s own.'
                                              maxLength: 64
                                              minLength: 1
                                              nullable: true
                                              type: string
                                            type:
                                              description: 'How guests travel; Default: the line is taken out.'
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
                              description: SHA-256 of the text's bytes, 64 lower-case hexadecimal digits.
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
                              maximum: 9007199254740991.0
                              minimum: 0.0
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
                              description: SHA-256 of the text's bytes, 64 lower-case hexadecimal digits.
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
                              maximum: 9007199254740991.0
                              minimum: 0.0
                              type: integer
                          required:
                          - digest
                          - text
                          - version
                          type: object
                        confirmTimeoutSeconds:
                          description: Seconds from the start of acting until the hosts undo the stage.
                          format: int32
                          maximum: 3600.0
                          minimum: 1.0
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
                          description: The members that prepare and confirm together. Empty for a local stage.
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
                          description: What the ways of a link may be like before it is used, where the spec says another thing than the usual.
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
                        probes:
                          description: What must hold on every host at the end.
                          items:
                            description: 'What must hold on every host at the end of a stage: exactly one of these.'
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
                                description: These node ids, and no others, are in the membership.
                                properties:
                                  nodes:
                                    description: The ids.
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
                                description: 'The running daemon has this value under this cmap key; no value: the key must be gone.'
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
                description: Certificates that a witness issued for hosts of this change, until those have them.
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
                      description: One sentence for people; empty when there is nothing to say.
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
                description: 'The stage that the hosts may work on, counted from 1; 0: none yet. It never goes down.'
                format: int32
                maximum: 64.0
                minimum: 0.0
                type: integer
              sealed:
                description: Secrets on their way, each readable by its receiver alone; gone once it has them.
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
          rule: '!has(oldSelf.status) || (has(self.status) && self.status.releasedStage >= oldSelf.status.releasedStage)'
    selectableFields:
    - jsonPath: .spec.clusterRef.name
    served: true
    storage: true
    subresources:
      status: {}
