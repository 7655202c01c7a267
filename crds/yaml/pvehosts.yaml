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
                description: Declares that this machine is powered off and stays off. Set by `kubectl pvecm host away` and `kubectl pvecm host dead`, and withdrawn by `kubectl pvecm host back`.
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
              acceptedLosses:
                description: Conflicts that do not stop a join with guests, by the names that the refusal and `kubectl pvecm merge-check` print, such as `alias/web`. The plan lists each one that applies.
                items:
                  maxLength: 256
                  minLength: 1
                  type: string
                maxItems: 256
                type: array
                x-kubernetes-list-type: set
              afterRemoval:
                default: PutAway
                description: 'What the machine does after its removal from the cluster. `PutAway`: it archives the cluster''s files and becomes an empty host. `LiveAlone`: it becomes standalone and keeps its own configuration and guests. Set this before you remove the node from the `PveCluster`.'
                enum:
                - PutAway
                - LiveAlone
                type: string
              importGuests:
                description: If true, the machine keeps its guests, their firewall rules and its local storages when it joins a cluster. That join always needs approval. If false, a machine with guests cannot join.
                type: boolean
              measure:
                default: 0
                description: Increment it to make the agent measure the network to the other members once, and try their SSH and web interface. The results appear in `status.measured` and `status.health`. `kubectl pvecm check` and `kubectl pvecm status CLUSTER --links --measure` do this on all members. A value that is not above `status.measured.request` is ignored.
                format: int64
                maximum: 9007199254740991.0
                minimum: 0.0
                type: integer
              paused:
                default: false
                description: If true, the agent starts no work on this host, and a change that needs the host waits. A running stage is still finished or rolled back. The pause lasts across restarts, but an agent that cannot read this object within 30 seconds of its start may restart corosync.
                type: boolean
              rehearsal:
                description: Makes the agent try a move or a rename on copies of its files, and search for other users of the former values. It changes nothing. The result appears in `status.health.rehearsals`. `kubectl pvecm` sets it before it shows such a plan.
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
                        description: The management addresses, each with its prefix length.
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
                    maximum: 9007199254740991.0
                    minimum: 1.0
                    type: integer
                required:
                - intent
                - request
                type: object
              role:
                default: Member
                description: '`Member`: the machine is or will be a cluster node. `Witness`: it runs corosync-qnetd for a QDevice, and never becomes a member.'
                enum:
                - Member
                - Witness
                type: string
              sharedStorages:
                description: 'Storages that this machine may keep sharing with the other nodes after it becomes standalone, through `afterRemoval: LiveAlone` or because the cluster is dissolved. Proxmox VE''s locks do not work between the two sides, so make sure that they never use the same disk.'
                items:
                  maxLength: 128
                  minLength: 1
                  type: string
                maxItems: 64
                type: array
                x-kubernetes-list-type: set
              testNotification:
                description: Raise it to make the agent send a test notification. The result appears in `status.health.notificationTest`. `kubectl pvecm notify test` does this.
                format: int64
                maximum: 9007199254740991.0
                minimum: 1.0
                nullable: true
                type: integer
            type: object
          status:
            default:
              observedGeneration: 0
            description: The observed state of this machine. The operator writes `cluster`, `clusters` and the condition `Connected`. The agent writes everything else.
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
                    maximum: 9007199254740991.0
                    minimum: 1.0
                    type: integer
                  changeDigest:
                    description: Digest of the change's plan, which distinguishes plans with the same number.
                    maxLength: 64
                    minLength: 64
                    type: string
                  message:
                    description: Details of the result. May be empty.
                    maxLength: 1024
                    type: string
                  result:
                    description: 'How far the host got with the stage: `Prepared`, `Acting`, `Confirmed`, `RolledBack`, `Refused` or `Failed`, as in the status of the `PveChange`.'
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
                  unusablePath:
                    description: The host has refused the stage because a network path or an address is unusable. The operator does not retry such a change.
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
                    description: 'Fingerprint of the key: 64 bits of a hash, 16 lower-case hexadecimal digits.'
                    maxLength: 16
                    minLength: 16
                    type: string
                  generation:
                    description: The generation of the last key that this host received. 0 if no change installed one.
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
                description: The kernel's boot ID, which changes with every reboot.
                maxLength: 64
                nullable: true
                type: string
              catalog:
                description: What /etc/pve defines, and what this machine's guests refer to. It is compared with the cluster's before a join, and has no secrets.
                nullable: true
                properties:
                  complete:
                    description: The agent has read the files. The lists are unknown until then.
                    type: boolean
                  definitions:
                    description: The storages, aliases and other things that guests can refer to.
                    items:
                      description: Something that a guest can refer to.
                      properties:
                        name:
                          description: Its kind and name.
                          maxLength: 256
                          type: string
                        settings:
                          description: Its settings, each as `KEY=VALUE`. A digest replaces a long value or a possible secret.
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
                    description: The jobs, pools and other entries that name guest IDs which no node has, with these IDs.
                    items:
                      description: An entry with the guests that it concerns.
                      properties:
                        guests:
                          description: The guest IDs.
                          items:
                            format: int32
                            maximum: 2147483647.0
                            minimum: 1.0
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
                    description: Descriptions of the configuration that no join imports, such as users.
                    items:
                      maxLength: 512
                      type: string
                    maxItems: 64
                    type: array
                  uses:
                    description: The names that this machine refers to, each with the guests that do.
                    items:
                      description: An entry with the guests that it concerns.
                      properties:
                        guests:
                          description: The guest IDs.
                          items:
                            format: int32
                            maximum: 2147483647.0
                            minimum: 1.0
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
                description: The `PveCluster` that manages this host. Written by the operator. The first `PveCluster` to claim a host keeps it until it releases the claim.
                nullable: true
                properties:
                  accepted:
                    description: The cluster's accepted problems and risks, for `pvecm-agent doctor`.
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
                    maxItems: 160
                    type: array
                  configDigest:
                    description: Digest of the corosync.conf that the operator already has. The agent omits that file's contents from its status.
                    maxLength: 64
                    minLength: 64
                    nullable: true
                    type: string
                  endsOutsideCopy:
                    description: 'The cluster''s spec has `outsideCopy.enabled: false`.'
                    type: boolean
                  failedTrials:
                    description: The other nodes' trials that fail at this node, for `pvecm-agent doctor`.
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
                  fileHistory:
                    description: The cluster's `spec.fileHistory`.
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
                  limits:
                    description: Latency and loss limits for links on which the cluster's spec overrides the defaults.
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
                    description: Present throughout this node's maintenance. Without it, the agent clears the flags that it has set in Ceph.
                    nullable: true
                    properties:
                      listsDaemons:
                        default: false
                        description: Report the daemons that are up, even if the node runs none.
                        type: boolean
                      setsNoout:
                        default: false
                        description: Keep the flag `noout` on the node's OSDs, until they are up again after the maintenance.
                        type: boolean
                    type: object
                  maintenanceWork:
                    description: Present on all nodes while one is in maintenance, or a run is at work.
                    nullable: true
                    properties:
                      excusedNode:
                        description: The node that has the permission to be down.
                        maxLength: 63
                        nullable: true
                        type: string
                      keptOff:
                        description: The stopped guests whose `onboot` is switched off for now, so that a boot does not start them.
                        items:
                          format: int32
                          maximum: 2147483647.0
                          minimum: 1.0
                          type: integer
                        maxItems: 4096
                        type: array
                      orders:
                        description: The orders for this node.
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
                        maxItems: 128
                        type: array
                    type: object
                  memory:
                    description: What the agent is to keep for a later `PveCluster`. If this is absent, it keeps what it has.
                    nullable: true
                    properties:
                      changedSettings:
                        description: The cluster's `status.changedSettings`.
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
                        maxLength: 253
                        type: string
                      hold:
                        description: 'Why the next change needs approval: an earlier `PveCluster` has held changes back.'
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
                        description: Grows with each update, also from one `PveCluster` to the next. A host that was off has a lower one.
                        format: int64
                        maximum: 9007199254740991.0
                        minimum: 0.0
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
                    description: Other hosts have rolled back the stage that this host still works on. A joining host learns that here if the `PveChange` was lost, as after a restore of the API server.
                    nullable: true
                    properties:
                      applied:
                        description: The report of the first of these hosts.
                        properties:
                          change:
                            description: Number of the change.
                            format: int64
                            maximum: 9007199254740991.0
                            minimum: 1.0
                            type: integer
                          changeDigest:
                            description: Digest of the change's plan, which distinguishes plans with the same number.
                            maxLength: 64
                            minLength: 64
                            type: string
                          message:
                            description: Details of the result. May be empty.
                            maxLength: 1024
                            type: string
                          result:
                            description: 'How far the host got with the stage: `Prepared`, `Acting`, `Confirmed`, `RolledBack`, `Refused` or `Failed`, as in the status of the `PveChange`.'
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
                          unusablePath:
                            description: The host has refused the stage because a network path or an address is unusable. The operator does not retry such a change.
                            type: boolean
                        required:
                        - change
                        - changeDigest
                        - result
                        - stage
                        type: object
                      hosts:
                        description: The hosts that have rolled the stage back or refused it.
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
                        description: The entries of the cluster's `spec.acceptedProblems` that hide a kind of problem.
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
                      announcement:
                        description: The result of the last upgrade or rolling reboot.
                        nullable: true
                        properties:
                          atSeconds:
                            description: When that was, in seconds since 1970. One message is sent for each time.
                            format: int64
                            maximum: 9007199254740991.0
                            minimum: 0.0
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
                        maximum: 86400.0
                        minimum: 0.0
                        type: integer
                      pageUrl:
                        description: The cluster's `status.pageUrl`.
                        maxLength: 512
                        nullable: true
                        type: string
                      problems:
                        description: The problems that only the operator can see, and a change that waits for approval.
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
                        maxItems: 32
                        type: array
                      quietNodes:
                        description: The nodes about which nothing is sent, because they are expected to be down.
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
                    description: The cluster's `spec.outsideCopy`, unless that ends the copies.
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
                  rehearsal:
                    description: The addresses and names that the cluster's spec takes away from its nodes. The agent answers as for `spec.rehearsal`, and repeats that while the question stands.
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
                        description: The management addresses, each with its prefix length.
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
                    description: The cluster removed this host as dead. The guests in the host's own database are outdated copies, so the agent may replace that database.
                    type: boolean
                  rootKeys:
                    description: Root's public SSH keys on the cluster's hosts. The agent uses them to revoke the right key when a node leaves.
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
                description: 'On a witness: the clusters that it votes for. Written by the operator. A cluster name belongs to the first cluster that registers it.'
                items:
                  description: A cluster that a witness votes for.
                  properties:
                    clusterName:
                      description: The cluster name in corosync.conf, by which QNetd identifies the cluster.
                      maxLength: 15
                      minLength: 1
                      type: string
                    name:
                      description: Name of the `PveCluster`.
                      maxLength: 253
                      minLength: 1
                      type: string
                    refused:
                      description: 'Revoked certificates in PEM: those of nodes that were removed as dead.'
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
              corosyncFeatures:
                description: The build options that `corosync -v` lists, such as `enforce_encryption` and `without_udpu`. Absent if they are unknown.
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
                description: /etc/pve/datacenter.cfg; absent while /etc/pve is not mounted.
                nullable: true
                properties:
                  digest:
                    description: SHA-256 of the file, 64 lower-case hexadecimal digits. A missing file counts as empty.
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
                        description: The network. Absent means the address that the target's host name resolves to.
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
                        description: The network. Absent means the address that the target's host name resolves to.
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
                    description: The certificate that corosync-qdevice starts with. Absent if there is none.
                    nullable: true
                    properties:
                      authority:
                        description: SHA-256 of the issuing CA certificate, 64 lower-case hexadecimal digits.
                        maxLength: 64
                        minLength: 64
                        type: string
                      generation:
                        description: The `certificateGeneration` for which it was requested. 0 if no change installed it.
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
                    description: corosync-qdevice is enabled at boot.
                    type: boolean
                  issued:
                    description: The certificate in use, in PEM. The witness rejects it once this node is removed as dead.
                    maxLength: 8192
                    minLength: 1
                    nullable: true
                    type: string
                  laid:
                    description: The next certificate. It is staged next to the current one until the daemon starts with it.
                    nullable: true
                    properties:
                      authority:
                        description: SHA-256 of the issuing CA certificate, 64 lower-case hexadecimal digits.
                        maxLength: 64
                        minLength: 64
                        type: string
                      generation:
                        description: The `certificateGeneration` for which it was requested. 0 if no change installed it.
                        format: int32
                        maximum: 2147483647.0
                        minimum: 0.0
                        type: integer
                    required:
                    - authority
                    - generation
                    type: object
                  request:
                    description: The signing request for the next certificate, in PEM, until the witness has signed it.
                    maxLength: 4096
                    minLength: 1
                    nullable: true
                    type: string
                  unreachable:
                    description: The agent cannot connect to QNetd. corosync may count the QDevice's votes for a few more seconds.
                    type: boolean
                type: object
                x-kubernetes-map-type: atomic
              drift:
                description: Settings that have differed for several seconds between /etc/pve, the local disk and the running daemon, outside of a change.
                items:
                  description: A key that differs between this host's files and its daemon. An absent value means that it is not set there.
                  properties:
                    disk:
                      description: The value in /etc/corosync/corosync.conf.
                      maxLength: 128
                      nullable: true
                      type: string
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
                  required:
                  - key
                  type: object
                maxItems: 16
                type: array
              features:
                description: '`Qdevice` if corosync-qdevice is installed. `FormerMember` if the host was made standalone manually.'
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
                    description: /etc/corosync/corosync.conf; absent when there is none.
                    nullable: true
                    properties:
                      digest:
                        description: SHA-256 of the file, 64 lower-case hexadecimal digits.
                        maxLength: 64
                        minLength: 64
                        type: string
                      text:
                        description: The file's contents. Only present if its digest differs from `cluster.configDigest`.
                        maxLength: 196608
                        nullable: true
                        type: string
                      version:
                        description: '`config_version` as corosync reads it. Absent if it is missing or not a number.'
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
                        description: SHA-256 of the file, 64 lower-case hexadecimal digits.
                        maxLength: 64
                        minLength: 64
                        type: string
                      text:
                        description: The file's contents. Only present if its digest differs from `cluster.configDigest`.
                        maxLength: 196608
                        nullable: true
                        type: string
                      version:
                        description: '`config_version` as corosync reads it. Absent if it is missing or not a number.'
                        format: int64
                        maximum: 9007199254740991.0
                        minimum: 0.0
                        nullable: true
                        type: integer
                    required:
                    - digest
                    type: object
                  running:
                    description: The file that corosync runs. Only present if /etc/pve has had another file, or none, for five seconds.
                    nullable: true
                    properties:
                      digest:
                        description: SHA-256 of the file, 64 lower-case hexadecimal digits.
                        maxLength: 64
                        minLength: 64
                        type: string
                      text:
                        description: The file's contents. Only present if its digest differs from `cluster.configDigest`.
                        maxLength: 196608
                        nullable: true
                        type: string
                      version:
                        description: '`config_version` as corosync reads it. Absent if it is missing or not a number.'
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
                description: IDs of the guests configured on this machine. A standalone host lists every guest in its database.
                items:
                  format: int32
                  maximum: 2147483647.0
                  minimum: 1.0
                  type: integer
                maxItems: 4096
                type: array
              guestsUnknown:
                description: /etc/pve is mounted, but its list of guests cannot be read. `guests`, `references`, `nodeSettings` and `sharedStorages` are then unknown, as they are while `pmxcfs.mounted` is false.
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
                    description: Why `disarm-ha` would not finish, as one host sees it.
                    enum:
                    - LrmStopped
                    - CrmStopped
                    - ResourcesBusy
                    nullable: true
                    type: string
                  state:
                    description: The HA state of this host. `Active` means that a watchdog is open or about to be opened.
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
                    description: The database of /etc/pve, while it is a member's and does not accept writes.
                    nullable: true
                    properties:
                      unshared:
                        description: The changes that some nodes may lack, with the guests first.
                        items:
                          description: A change that not all nodes are known to have got.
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
                                  maximum: 4294967295.0
                                  minimum: 0.0
                                  nullable: true
                                  type: integer
                              type: object
                            nodeIds:
                              description: The nodes that may lack it.
                              items:
                                format: int64
                                maximum: 4294967295.0
                                minimum: 0.0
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
                        description: The number of its writes. When databases meet, pmxcfs keeps the one with the most.
                        format: int64
                        maximum: 9007199254740991.0
                        minimum: 0.0
                        type: integer
                    required:
                    - version
                    type: object
                  earlierConfig:
                    description: corosync.conf before the last of those edits that has changed it. Absent if it is too long.
                    maxLength: 16384
                    nullable: true
                    type: string
                  fileEdits:
                    description: The last edits of the cluster's settings in this host's file history, the newest first.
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
                    maxItems: 12
                    type: array
                  findings:
                    description: What the agent finds wrong at this moment. The `PveCluster` lists the findings that last, and that no other problem explains.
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
                    maxItems: 32
                    type: array
                  guestChanges:
                    description: The last changes of the cluster's guests in this host's file history, the newest first.
                    items:
                      description: One change of a guest's configuration.
                      properties:
                        followsGap:
                          description: The host was off or cut off before it, so this may stand for several changes.
                          type: boolean
                        guest:
                          description: The guest's ID.
                          format: int64
                          maximum: 4294967295.0
                          minimum: 0.0
                          type: integer
                        kind:
                          description: '`Created`, `Changed`, `Moved` to another node, `Deleted`, or `Restored` from the history.'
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
                          description: The guest's node after the change, or before its deletion.
                          maxLength: 64
                          type: string
                        obstacle:
                          description: Why that configuration cannot be restored now.
                          maxLength: 1024
                          nullable: true
                          type: string
                        restore:
                          description: The offer to restore the configuration from before this change.
                          nullable: true
                          properties:
                            id:
                              description: The name for `spec.repairs.restoreGuests` of the `PveCluster`. It is valid until the guest's configuration is next written.
                              maxLength: 64
                              minLength: 1
                              type: string
                            settings:
                              description: The names of the settings in which it differs from the present configuration.
                              items:
                                maxLength: 32
                                type: string
                              maxItems: 16
                              type: array
                            warnings:
                              description: How it may not fit the storage, which a restore does not change.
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
                    description: What the guests need from the node on which they start. Absent if that is unknown.
                    nullable: true
                    properties:
                      ha:
                        description: What in HA's status keeps it from recovering a guest. Absent if nothing does.
                        nullable: true
                        properties:
                          failed:
                            description: The listed guests that are in the state `error`.
                            items:
                              format: int32
                              maximum: 2147483647.0
                              minimum: 1.0
                              type: integer
                            maxItems: 4096
                            type: array
                          frozen:
                            description: The listed guests that are in the state `freeze`.
                            items:
                              format: int32
                              maximum: 2147483647.0
                              minimum: 1.0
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
                        description: This host's network interfaces, without those of guests. Absent if they are unknown.
                        items:
                          maxLength: 15
                          type: string
                        maxItems: 1024
                        nullable: true
                        type: array
                      nodes:
                        description: This node and the nodes that it misses, with at most 4096 guests together.
                        items:
                          description: The guests of one node, without its templates.
                          properties:
                            containers:
                              description: Those that are containers.
                              items:
                                format: int32
                                maximum: 2147483647.0
                                minimum: 1.0
                                type: integer
                              maxItems: 4096
                              type: array
                            guests:
                              description: The IDs of its guests.
                              items:
                                format: int32
                                maximum: 2147483647.0
                                minimum: 1.0
                                type: integer
                              maxItems: 4096
                              type: array
                            inBackup:
                              description: The virtual machines with the lock of a backup. It starts a process for one that is stopped.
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
                              type: string
                            names:
                              description: The names of its guests. A host reports at most 512.
                              items:
                                description: The name of a guest.
                                properties:
                                  id:
                                    description: The guest's ID.
                                    format: int32
                                    maximum: 2147483647.0
                                    minimum: 1.0
                                    type: integer
                                  name:
                                    description: The name of a virtual machine, or the host name of a container.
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
                                description: Something that limits the nodes on which guests start.
                                properties:
                                  guests:
                                    description: The guests that have it.
                                    items:
                                      format: int32
                                      maximum: 2147483647.0
                                      minimum: 1.0
                                      type: integer
                                    maxItems: 4096
                                    type: array
                                  kind:
                                    description: '`Lock`: a lock that no task holds. `StrictRule`, `PreferenceRule` and `SeparationRule`: a rule of HA. `Storage` and `Mapping`: one that only `nodes` have. `LocalDisk`: a local storage, with replicas on `nodes`. `Bridge`. `LocalResource`: a device or a file of the node. `NoLiveMigration`: a device that prevents that. `HostProcessor`: the CPU type `host` or `max`. `Unknown`: any need that is not listed, or not understood.'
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
                                    description: The nodes that meet it. In a rule, a colon and a priority may follow the name.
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
                              description: Those that have `onboot` and that HA does not manage.
                              items:
                                format: int32
                                maximum: 2147483647.0
                                minimum: 1.0
                                type: integer
                              maxItems: 4096
                              type: array
                            startedByHa:
                              description: Those that HA keeps running.
                              items:
                                format: int32
                                maximum: 2147483647.0
                                minimum: 1.0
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
                    description: The network interfaces, without loopback and those of guests. Empty if they are unknown.
                    items:
                      description: A network interface of a host.
                      properties:
                        name:
                          description: Its name.
                          maxLength: 64
                          minLength: 1
                          type: string
                        portOf:
                          description: The bridge or bond whose port it is. A port can have no address.
                          maxLength: 64
                          nullable: true
                          type: string
                      required:
                      - name
                      type: object
                    maxItems: 256
                    type: array
                  knownCopy:
                    description: The key and the settings of the outside copy, on every node. They outlast a disabled copy.
                    nullable: true
                    properties:
                      isEnabled:
                        description: Whether copies are written.
                        type: boolean
                      isWithoutSpec:
                        description: They are written by earlier settings, because no spec has `outsideCopy`.
                        type: boolean
                      settings:
                        description: The present settings, or the last ones of a disabled copy.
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
                      signer:
                        description: The public key with which they are signed, once that exists.
                        maxLength: 64
                        nullable: true
                        type: string
                      source:
                        description: The storage's share as `mount` takes it, or else its directory.
                        maxLength: 1024
                        nullable: true
                        type: string
                    required:
                    - isEnabled
                    - settings
                    type: object
                  longTasks:
                    description: The types of the running tasks that must not be interrupted, such as `vzdump` and `qmigrate`. A stage that stops corosync or pmxcfs waits for them.
                    items:
                      maxLength: 64
                      type: string
                    maxItems: 64
                    type: array
                  lostWrites:
                    description: The changes to /etc/pve that a merge of databases has undone, with the guests first.
                    items:
                      description: Changes that pmxcfs has dropped when it merged two databases, or the files of a deleted directory.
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
                          description: The lost change had deleted the guest or the file. The agent deletes a guest only while it is stopped.
                          type: boolean
                        id:
                          description: The name for `spec.repairs.keepLost` and `keepCurrent` of the `PveCluster`.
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
                              maximum: 4294967295.0
                              minimum: 0.0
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
                          description: The node to which the lost change had moved the guest. The agent repeats that only while the guest runs on no other node.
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
                        description: The node is back, and the obstacle is that HA has not finished.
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
                    description: Ceph during this node's maintenance. Absent on a node without Ceph.
                    nullable: true
                    properties:
                      daemons:
                        description: The daemons of the whole Ceph cluster that are up. Absent if that is unknown.
                        items:
                          maxLength: 80
                          type: string
                        maxItems: 4096
                        nullable: true
                        type: array
                      nooutOsds:
                        description: The OSDs on which the agent has set `noout`. Absent unless that was asked for and has worked.
                        items:
                          maxLength: 80
                          type: string
                        maxItems: 256
                        nullable: true
                        type: array
                      objection:
                        description: Why Ceph cannot do without the node, or the call that has failed.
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
                        description: The node's room for guests. Absent if that is unknown.
                        nullable: true
                        properties:
                          freeMebibytes:
                            description: The memory that further guests could use.
                            format: int32
                            maximum: 2147483647.0
                            minimum: 0.0
                            type: integer
                          guests:
                            description: The memory that the running guests use.
                            items:
                              description: The memory that a guest uses.
                              properties:
                                guest:
                                  description: The guest's ID.
                                  format: int32
                                  maximum: 2147483647.0
                                  minimum: 1.0
                                  type: integer
                                mebibytes:
                                  description: The amount, rounded up.
                                  format: int32
                                  maximum: 2147483647.0
                                  minimum: 0.0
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
                        description: The guests whose `onboot` the agent has switched off.
                        items:
                          format: int32
                          maximum: 2147483647.0
                          minimum: 1.0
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
                                  description: When a backup job starts on this node, in seconds since 1970, if that is within 30 minutes.
                                  format: int64
                                  maximum: 9007199254740991.0
                                  minimum: 0.0
                                  nullable: true
                                  type: integer
                                cephObjection:
                                  description: Why Ceph cannot do without the node.
                                  maxLength: 1024
                                  nullable: true
                                  type: string
                                keptFiles:
                                  description: The edited configuration files that the upgrade has not replaced with their new versions.
                                  items:
                                    maxLength: 256
                                    type: string
                                  maxItems: 64
                                  type: array
                                needsReboot:
                                  default: false
                                  description: Another kernel would boot, or a package has asked for a reboot.
                                  type: boolean
                                packages:
                                  default: 0
                                  description: The number of packages that the upgrade installs or completes.
                                  format: int32
                                  maximum: 2147483647.0
                                  minimum: 0.0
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
                    description: 'While the host misses other nodes: the guests in its /etc/pve whose configurations were written last. They show whether several partitions have changed guests.'
                    items:
                      description: When a guest's configuration was written.
                      properties:
                        id:
                          description: The guest's ID.
                          format: int64
                          maximum: 4294967295.0
                          minimum: 0.0
                          type: integer
                        writtenSeconds:
                          description: The time, in seconds since 1970.
                          format: int64
                          maximum: 9007199254740991.0
                          minimum: 0.0
                          type: integer
                      required:
                      - id
                      - writtenSeconds
                      type: object
                    maxItems: 64
                    nullable: true
                    type: array
                  notificationTest:
                    description: The result of the last test that `spec.testNotification` requested.
                    nullable: true
                    properties:
                      accepted:
                        description: Whether the host's notification system or mail server accepted it.
                        type: boolean
                      message:
                        description: Where it went, or why it failed.
                        maxLength: 1024
                        type: string
                      request:
                        description: The value of `spec.testNotification` that requested it.
                        format: int64
                        maximum: 9007199254740991.0
                        minimum: 0.0
                        type: integer
                    required:
                    - accepted
                    - message
                    - request
                    type: object
                  oldMachineIds:
                    description: The machine IDs that the nodes had before the cluster was rebuilt. The plugin enrols none of them.
                    items:
                      maxLength: 64
                      type: string
                    maxItems: 256
                    type: array
                  outages:
                    description: The links that have gone down and come back at least four times in seven days.
                    items:
                      description: The outages of one link to one node, during which both kept their membership.
                      properties:
                        count:
                          description: The number of outages.
                          format: int32
                          maximum: 1000.0
                          minimum: 0.0
                          type: integer
                        lastEnded:
                          description: The end of the last one.
                          format: date-time
                          type: string
                        link:
                          description: The link's number.
                          format: int32
                          maximum: 7.0
                          minimum: 0.0
                          type: integer
                        nodeId:
                          description: The other node.
                          format: int64
                          maximum: 4294967295.0
                          minimum: 1.0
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
                        description: When the node last restored the copy on a private pmxcfs, and found it complete.
                        format: date-time
                        nullable: true
                        type: string
                      signer:
                        description: The public key with which it is signed, for the recovery sheet.
                        maxLength: 64
                        nullable: true
                        type: string
                      storage:
                        description: The storage of that attempt.
                        maxLength: 64
                        type: string
                      writtenAt:
                        description: When the newest copy was written. A cluster that does not change gets no new one.
                        format: date-time
                        nullable: true
                        type: string
                    required:
                    - recipient
                    - storage
                    type: object
                  pathTests:
                    description: Tests of the paths on which corosync is not connected, and paths that drop large packets.
                    items:
                      description: The result of sending small and large packets to a node's address on a link.
                      properties:
                        link:
                          description: The link's number.
                          format: int32
                          maximum: 7.0
                          minimum: 0.0
                          type: integer
                        mtuBytes:
                          description: 'With `OnlySmall`: the route''s MTU.'
                          format: int32
                          maximum: 65535.0
                          minimum: 0.0
                          nullable: true
                          type: integer
                        nodeId:
                          description: The other node.
                          format: int64
                          maximum: 4294967295.0
                          minimum: 1.0
                          type: integer
                        passingBytes:
                          description: 'With `OnlySmall`: the largest tested size that was answered.'
                          format: int32
                          maximum: 65535.0
                          minimum: 0.0
                          nullable: true
                          type: integer
                        result:
                          description: '`Answers`: both were answered. `OnlySmall`: packets of the route''s MTU were lost. `Silent`: nothing was answered. `NoRoute`: nothing could be sent.'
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
                    description: Version of the pve-manager package, which is that of Proxmox VE.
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
                          description: What the agent has found when it tried an intent on copies of its files, and searched for other users.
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
                                  description: The management addresses, each with its prefix length.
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
                              description: After the move, the host's firewall no longer admits its former network.
                              type: boolean
                            uses:
                              description: The first places that have a former address or name, and are not accepted.
                              items:
                                description: A place that has a former address or name. The rest of the line never leaves the host.
                                properties:
                                  place:
                                    description: A file and its line, or an entry of the kernel such as `socket:ceph-osd`.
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
                        description: The last value of `spec.rehearsal.request` that the agent has answered, or 0.
                        format: int64
                        maximum: 9007199254740991.0
                        minimum: 0.0
                        type: integer
                    required:
                    - request
                    type: object
                  runningGuests:
                    description: The IDs of the guests that run on this host. Absent if that is unknown.
                    items:
                      format: int32
                      maximum: 2147483647.0
                      minimum: 1.0
                      type: integer
                    maxItems: 4096
                    nullable: true
                    type: array
                  runsServer:
                    description: The pvecm-server to which the agent reports runs on this host.
                    type: boolean
                  trialResults:
                    description: This node's rows of the cluster's `status.trials`.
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
                    maxItems: 3
                    type: array
                  trials:
                    description: How far the agent has come with trying SSH and port 8006 of the other nodes. Failures are among the findings. Absent on a host without Proxmox VE's tools.
                    nullable: true
                    properties:
                      change:
                        description: The number of the change, or 0.
                        format: int64
                        maximum: 9007199254740991.0
                        minimum: 0.0
                        type: integer
                      isBrokenByChange:
                        description: A trial that passed before a change has failed ever since.
                        type: boolean
                      isRunning:
                        description: A trial is due and has no result yet.
                        type: boolean
                      request:
                        description: The value of `spec.measure`.
                        format: int64
                        maximum: 9007199254740991.0
                        minimum: 0.0
                        type: integer
                    required:
                    - change
                    - request
                    type: object
                  warnings:
                    description: The rare warnings that corosync, pmxcfs and the QDevice's daemons have logged around the last change of this host's links, membership or findings. The problems quote them.
                    items:
                      description: A warning that a daemon has logged.
                      properties:
                        count:
                          description: The number of lines that differ from it only in their numbers, including itself.
                          format: int32
                          maximum: 1000.0
                          minimum: 1.0
                          type: integer
                        daemon:
                          description: The name of the daemon's program.
                          maxLength: 32
                          type: string
                        text:
                          description: Its last such line, shortened, and without anything that looks like a secret.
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
                description: Nothing listens on SSH port 22, which the nodes use to reach each other.
                type: boolean
              ledger:
                description: Values from the ledger, the agent's persistent state on this host's disk.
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
                        description: '`metadata.generation` of the `PveCluster`. If the API server has a lower one, it was restored from a backup.'
                        format: int64
                        maximum: 9007199254740991.0
                        minimum: 0.0
                        type: integer
                    required:
                    - clusterUid
                    - generation
                    type: object
                  highestChange:
                    description: The highest change number that this host has accepted, or 0.
                    format: int64
                    maximum: 9007199254740991.0
                    minimum: 0.0
                    type: integer
                required:
                - highestChange
                type: object
                x-kubernetes-map-type: atomic
              leftoverDirectories:
                description: Directories in /etc/pve/nodes of nodes that are not in the nodelist.
                items:
                  description: The directory of a former node in /etc/pve/nodes.
                  properties:
                    guestCount:
                      description: The number of guest configurations in it.
                      format: int32
                      maximum: 2147483647.0
                      minimum: 0.0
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
                description: Configured links to other members that are disconnected, slow or lossy.
                items:
                  description: A configured link to another member that is disconnected, slow or lossy.
                  properties:
                    class:
                      default: Broken
                      description: '`Broken`: not connected. `Slow` and `Lossy` are derived from corosync''s own pings over several minutes.'
                      enum:
                      - Good
                      - Slow
                      - Lossy
                      - Broken
                      type: string
                    flaps:
                      description: The link counts as `Lossy` because it keeps going down.
                      type: boolean
                    link:
                      description: The link's number, 0 to 7.
                      format: int32
                      maximum: 7.0
                      minimum: 0.0
                      type: integer
                    message:
                      description: The cause, if known, and what to do.
                      maxLength: 1024
                      nullable: true
                      type: string
                    nodeId:
                      description: Node ID of the peer.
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
                description: The result of the last measurement that `spec.measure` requested, if any.
                nullable: true
                properties:
                  duplicates:
                    description: Addresses of this host that another machine uses too, or that could not be checked.
                    items:
                      description: An address of this host that another machine uses too.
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
                          description: The machine that uses it, or why the check failed.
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
                    maximum: 9007199254740991.0
                    minimum: 0.0
                    type: integer
                  ways:
                    description: The network paths to the other members, on every link.
                    items:
                      description: The measurements of one network path. They are absent if no ping got a reply.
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
                          maximum: 7.0
                          minimum: 0.0
                          type: integer
                        lossPerMille:
                          description: Packet loss in thousandths.
                          format: int32
                          maximum: 1000.0
                          minimum: 0.0
                          nullable: true
                          type: integer
                        message:
                          description: Why the path is unsuitable for corosync. Absent if it is within all limits.
                          maxLength: 1024
                          nullable: true
                          type: string
                        nodeId:
                          description: Node ID of the peer.
                          format: int64
                          maximum: 4294967295.0
                          minimum: 1.0
                          type: integer
                        p50Micros:
                          description: Median round-trip time in microseconds.
                          format: int32
                          maximum: 2147483647.0
                          minimum: 0.0
                          nullable: true
                          type: integer
                        p99Micros:
                          description: 99th percentile of the round-trip time in microseconds.
                          format: int32
                          maximum: 2147483647.0
                          minimum: 0.0
                          nullable: true
                          type: integer
                        pathMtuBytes:
                          description: The largest tested packet size in bytes that got through unfragmented.
                          format: int32
                          maximum: 65535.0
                          minimum: 0.0
                          nullable: true
                          type: integer
                        worstMicros:
                          description: Maximum round-trip time in microseconds.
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
                description: The current corosync membership. Absent while corosync is not running.
                nullable: true
                properties:
                  localNodeId:
                    description: This host's node ID.
                    format: int64
                    maximum: 4294967295.0
                    minimum: 1.0
                    type: integer
                  members:
                    description: Node IDs of the members, in ascending order.
                    items:
                      format: int64
                      maximum: 4294967295.0
                      minimum: 1.0
                      type: integer
                    maxItems: 384
                    type: array
                  ringId:
                    description: The ring ID. Hosts with the same ring ID have the same membership.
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
                description: The last `cluster.memory` that the agent has stored. It outlasts this object.
                nullable: true
                properties:
                  changedSettings:
                    description: The cluster's `status.changedSettings`.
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
                    maxLength: 253
                    type: string
                  hold:
                    description: 'Why the next change needs approval: an earlier `PveCluster` has held changes back.'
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
                    description: Grows with each update, also from one `PveCluster` to the next. A host that was off has a lower one.
                    format: int64
                    maximum: 9007199254740991.0
                    minimum: 0.0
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
                description: Members that are offline as seen from this machine, if it has quorum. Their own status may be outdated.
                items:
                  description: The guests and references that /etc/pve has for an offline member.
                  properties:
                    guests:
                      description: IDs of the guests configured on it.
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
                            - MultipathLun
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
                      description: Entries in /etc/pve that name it.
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
                description: The addresses that the machine resolves its own host name to. Absent if not known yet, and empty if the name does not resolve.
                items:
                  maxLength: 45
                  minLength: 2
                  type: string
                maxItems: 16
                nullable: true
                type: array
              neverJoined:
                description: Nodes in the nodelist that are offline, and have neither a certificate nor guests in /etc/pve/nodes.
                items:
                  maxLength: 64
                  minLength: 1
                  type: string
                maxItems: 64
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
                      - MultipathLun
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
                description: The `metadata.generation` that the agent has seen. 0 until the agent first reports.
                format: int64
                maximum: 9007199254740991.0
                minimum: 0.0
                nullable: true
                type: integer
              pendingImport:
                description: Present while guests or storages that this machine brought into its join are not in /etc/pve yet. `guests` includes those guests.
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
                description: The level of the plans and messages that the agent knows. A change starts only if each of its hosts has the operator's level. Absent from agents before 0.4.0.
                format: int32
                maximum: 65535.0
                minimum: 0.0
                nullable: true
                type: integer
              quorum:
                description: Quorum and votes. Absent while corosync is not running.
                nullable: true
                properties:
                  expectedVotes:
                    description: 'Expected votes: the total with all nodes online.'
                    format: int64
                    maximum: 4294967295.0
                    minimum: 0.0
                    type: integer
                  quorate:
                    description: This host is in the quorate partition.
                    type: boolean
                  quorumVotes:
                    description: Votes that are needed for quorum.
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
                      description: The same list also names other nodes, so this node can be removed from it.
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
                description: The running corosync daemon. Absent while corosync is not running.
                nullable: true
                properties:
                  configVersion:
                    description: '`totem.config_version` of the running daemon.'
                    format: int64
                    maximum: 9007199254740991.0
                    minimum: 0.0
                    type: integer
                  startedWith:
                    description: The startup values of the keys that a reload cannot change. If corosync.conf or cmap now has another value, it takes effect at the next restart.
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
                description: Secrets that this host encrypted for other hosts, kept until they are received.
                items:
                  description: A secret that is encrypted for one other host.
                  properties:
                    change:
                      description: Number of the change that requested it.
                      format: int64
                      maximum: 9007199254740991.0
                      minimum: 1.0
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
                description: Public key to which secrets for this host are encrypted (age recipient).
                maxLength: 256
                nullable: true
                type: string
              settings:
                description: The host's network configuration. Only reported if the host allows host edits.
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
                    description: The names in /etc/hosts. They show whether the host has missed another node's new name or address.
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
                    description: The management addresses during a move. The one in use comes first.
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
                          maximum: 4294967295.0
                          minimum: 0.0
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
                    description: The host has its new name, and has yet to move its files in /etc/pve.
                    type: boolean
                type: object
                x-kubernetes-map-type: atomic
              sharedStorages:
                description: Storages of /etc/pve/storage.cfg that this machine and another node use.
                items:
                  maxLength: 128
                  minLength: 1
                  type: string
                maxItems: 64
                type: array
              storageServers:
                description: The storage servers in /etc/pve/storage.cfg that this machine uses, by IP address.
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
                description: The entries of /etc/pve/storage.cfg. They are compared when a host joins with its guests.
                items:
                  description: An entry of /etc/pve/storage.cfg.
                  properties:
                    content:
                      description: Its content types that a guest's configuration can refer to.
                      items:
                        maxLength: 32
                        minLength: 1
                        type: string
                      maxItems: 16
                      type: array
                    digest:
                      description: SHA-256 of its type and of the keys that locate its volumes.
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
                description: Names of other nodes that this machine resolves to a different address than those nodes do.
                items:
                  description: A node name that this machine resolves to a different address than that node does.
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
                      description: The node's own address for its name, as reported by pmxcfs.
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
                description: Nodes that have left the cluster, according to this agent's state file. Their node IDs are never reused.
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
                  x-kubernetes-map-type: atomic
                maxItems: 256
                type: array
                x-kubernetes-list-map-keys:
                - nodeId
                x-kubernetes-list-type: map
              witness:
                description: The state of corosync-qnetd on a witness. Absent on other hosts.
                nullable: true
                properties:
                  authority:
                    description: The CA certificate of the witness, in PEM.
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
                          description: The certificate in PEM.
                          maxLength: 8192
                          minLength: 1
                          type: string
                        request:
                          description: SHA-256 of the signing request, 64 lower-case hexadecimal digits.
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
                    description: corosync-qnetd is running.
                    type: boolean
                  voters:
                    description: The nodes that are connected to its `QNetd`.
                    items:
                      description: The nodes of one cluster that are connected to a `QNetd`.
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
