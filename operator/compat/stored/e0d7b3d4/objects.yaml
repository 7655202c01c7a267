# Objects as the types of commit e0d7b3d4 write them. Together they set every field, so their values do not describe
# one real moment. The annotation `digest` is the digest of the plan.
items:
- apiVersion: pvecm.io/v1alpha1
  kind: PveCluster
  metadata:
    generation: 3
    name: prod
    uid: 6ff18716-d5f8-418e-938e-d8cbf9dad94d
  spec:
    acceptedProblems:
    - code: SshStopped
      node: n2
    - at: 2026-12-19T19:05:51Z
      code: NodeCrashed
      node: n3
    acceptedRisks:
    - SharedCard
    acceptedUses:
    - /etc/fstab:7
    clusterName: prod
    deletionPolicy: Dissolve
    fileHistory:
      enabled: true
      maxAgeDays: 90
      maxSizeMiB: 512
    links:
    - limits:
        lossPercent: 2
        roundTripMillis: 8
      network: 10.0.0.0/24
      number: 0
      pingIntervalMillis: 750
      pingPrecision: 2048
      pingTimeoutMillis: 1500
      pongCount: 3
      port: 5405
      priority: 20
    - limits:
        lossPercent: 2
        roundTripMillis: 8
      network: 10.0.1.0/24
      number: 1
      pingIntervalMillis: 750
      pingPrecision: 2048
      pingTimeoutMillis: 1500
      pongCount: 3
      port: 5406
      priority: 10
    logging:
      debug: Enabled
      syslogPriority: Notice
      toSyslog: true
    migration:
      network: 10.0.1.0/24
      type: Insecure
      unencryptedTraffic: Accepted
    nodes:
    - addresses:
      - address: 10.0.0.1
        link: 0
      - address: 10.0.1.1
        link: 1
      hostRef:
        name: n1
      name: n1
      nodeId: 1
      votes: 1
    - addresses:
      - address: 10.0.0.2
        link: 0
      - address: 10.0.1.2
        link: 1
      hostRef:
        name: n2
      name: n2
      nodeId: 2
      votes: 1
    - addresses:
      - address: 10.0.0.3
        link: 0
      - address: 10.0.1.3
        link: 1
      hostRef:
        name: n3
      name: n3
      nodeId: 3
      votes: 1
    notifications:
      delaySeconds: 120
      enabled: true
    outsideCopy:
      keepDaily: 14
      recipient: age1sdr3tk0wg60smz59wjl6pskwac459nzt333jfzfspr5hpq5f0cmshz5gp8
      storage: nas
    quorum:
      device:
        address: 10.0.9.9
        algorithm: LMS
        certificateGeneration: 2
        hostRef:
          name: w1
        type: Managed
    replication:
      network: 10.0.1.0/24
      type: Insecure
      unencryptedTraffic: Accepted
    rollout:
      approval: Manual
      confirmTimeoutSeconds: 45
      drift: Report
      highAvailability: Disarm
      maxRisk: NodeRestart
      paused: true
      removal: CleanReferences
      removedSettings: Revert
    totem:
      compression:
        level: 3
        model: Zstd
        thresholdBytes: 200
      consensusMillis: 9000
      crypto:
        cipher: AES256
        hash: SHA256
      ipVersion: IPv4-6
      keyGeneration: 2
      linkMode: Passive
      mtuBytes: 1400
      obsoleteKeys: Remove
      tokenCoefficientMillis: 125
      tokenMillis: 5000
      transport: Knet
  status:
    authkey:
      fingerprint: 4cd05b4b9fde0b02
      generation: 1
    change:
      name: prod-7
      sentence: waits for approval
      stage: 0
      stages: 7
    changedSettings:
    - before: '5'
      field: spec.links[1].priority
    - field: spec.totem.tokenMillis
    clusterName: prod
    conditions:
    - lastTransitionTime: 2026-12-19T19:05:51Z
      message: prod-7 waits for approval
      observedGeneration: 3
      reason: WaitingForApproval
      status: 'False'
      type: Ready
    - lastTransitionTime: 2026-12-19T19:05:51Z
      message: prod-7 waits for approval
      observedGeneration: 3
      reason: WaitingForApproval
      status: 'True'
      type: Reconciling
    - lastTransitionTime: 2026-12-19T19:05:51Z
      message: the cluster has quorum
      observedGeneration: 3
      reason: Quorate
      status: 'True'
      type: Quorate
    configVersion: 7
    drift:
    - disk: '4000'
      hosts:
      - n1
      key: totem.token
      pmxcfs: '3000'
      running: '3000'
      spec: '5000'
    links:
    - class: Slow
      from: n1
      message: round trips take 12 ms
      number: 0
      to: n2
    maintenance:
      before:
        at: 2026-12-19T19:05:51Z
        cephDaemons:
        - mon.n2
        - osd.1
        guests:
        - 102
        - 103
        otherGuests:
        - 100
        - 101
        stayingOff:
        - 103
      message: n3 is away
      missing:
      - '102'
      - osd.1
      movesHaGuests: true
      node: n2
      nooutOsds:
      - osd.1
      setsNoout: true
      since: 2026-12-19T19:05:51Z
      state: Refused
    met:
      configDigest: 2a57bd1d73d574ac74bc5b9aeb1d7a2824c885559cec9c6e0ee8d4e952da2125
      generation: 2
      spec: '{"nodes":[{"name":"n1"},{"name":"n2"},{"name":"n3"}]}'
    nodes:
    - addresses:
      - address: 10.0.0.1
        link: 0
      - address: 10.0.1.1
        link: 1
      name: n1
      nodeId: 1
      online: true
      votes: 1
    - addresses:
      - address: 10.0.0.2
        link: 0
      - address: 10.0.1.2
        link: 1
      name: n2
      nodeId: 2
      online: true
      votes: 1
    - absence:
        because: in repair
        kind: Away
        until: 2099-01-01T00:00:00Z
      addresses:
      - address: 10.0.0.3
        link: 0
      - address: 10.0.1.3
        link: 1
      message: declared away
      name: n3
      nodeId: 3
      online: false
      votes: 1
    nodesReady: 2/3
    observedGeneration: 3
    pageUrl: https://10.0.0.1:8016/
    plan:
      notes:
      - n3 to return
      sentence: prod-7 waits for approval
      waiting:
      - n3 to return
    preferredLink: 0
    problemHistory:
    - code: LinkSlow
      component: eth0
      evidence: From n1 to n2, round trips take 12 ms.
      headline: Link 0 between n1 and n2 is slow
      link: 0
      next: run `kubectl pvecm status prod --links`, and on n1, n2 run `corosync-cfgtool -s`
      node: n1
      peer: n2
      severity: Warning
      since: 2026-12-19T19:05:51Z
      steps:
      - command:
        - status
        - prod
        - --links
        preconditions:
        - Quorum
        - NoRunningChange
        text: 'run '
      - nodes:
        - n1
        - n2
        preconditions:
        - WritableDisk
        shellCommand: corosync-cfgtool -s
        text: ', and on n1, n2 run '
      timeline:
      - text: corosync logged that the token was lost
        time: '19:05:51'
      - text: The log ends here
      until: 2026-12-19T19:06:36Z
    - code: NoQuorum
      headline: The cluster has no quorum
      severity: Critical
      since: 2026-12-19T19:05:51Z
      until: 2026-12-19T19:06:36Z
    problems:
    - code: LinkFlaps
      component: eth1
      evidence: It came back each time, and no node was restarted.
      headline: Link 1 between n1 and n2 went down 4 times this week
      link: 1
      next: run `kubectl pvecm status prod --links`, and on n1, n2 run `corosync-cfgtool -s`
      node: n1
      peer: n2
      severity: Risk
      since: 2026-12-19T19:05:51Z
      steps:
      - command:
        - status
        - prod
        - --links
        preconditions:
        - Quorum
        - NoRunningChange
        text: 'run '
      - nodes:
        - n1
        - n2
        preconditions:
        - WritableDisk
        shellCommand: corosync-cfgtool -s
        text: ', and on n1, n2 run '
      timeline:
      - text: corosync logged that the token was lost
        time: '19:05:51'
      - text: The log ends here
      until: 2026-12-19T19:06:36Z
    - code: RebootPending
      evidence: It runs the kernel 6.14.8-2-pve, and would start 6.14.11-1-pve.
      headline: n2 needs a reboot
      next: run `kubectl pvecm maintenance begin n2`, and reboot it
      node: n2
      severity: Risk
      since: 2026-12-19T19:05:51Z
    quorum:
      device: 2
      deviceMissingOn:
      - n2
      expected: 5
      failuresSurvived: 1
      failuresSurvivedWithoutDevice: 0
      needed: 3
      present: 4
    trials:
    - from: n1
      function: Proxy
      passed: 1
      unknown:
      - n3
    - failed:
      - n2
      from: n1
      function: Login
      passed: 0
      unknown:
      - n3
    - from: n1
      function: Transfer
      passed: 2
    warnings:
    - spec.acceptedRisks has the unknown code SingelLink
- apiVersion: pvecm.io/v1alpha1
  kind: PveCluster
  metadata:
    name: external
  spec:
    deletionPolicy: Orphan
    links:
    - network: 10.1.0.0/24
      number: 0
    management:
      gateway: 10.1.6.254
      network: 10.1.6.0/24
    networks:
    - interface: eth1
      mtuBytes: 9000
      network: 10.1.0.0/24
    nodes:
    - name: e1
    - interfaces:
      - address: 10.1.0.22
        name: eth2
        network: 10.1.0.0/24
      managementAddress: 10.1.6.22
      name: e2
      previousName: e9
    quorum:
      device:
        address: 10.1.9.9
        certificatesSecretRef:
          name: qnetd
        type: External
    repairs:
      chosenConfig: 2a57bd1d73d5
      enabled: true
      keepCurrent:
      - 5d1c0a7be394
      keepLost:
      - c47e19f2ab08
      reissueAuthority: true
      restoreGuests:
      - 7be3945d1c0a
    rollout:
      approval: Automatic
      confirmTimeoutSeconds: 30
      drift: Correct
      highAvailability: RequireIdle
      maxRisk: Live
      paused: false
      removal: RefuseIfReferenced
      removedSettings: Keep
  status:
    observedGeneration: 0
- apiVersion: pvecm.io/v1alpha1
  kind: PveHost
  metadata:
    name: n1
  spec:
    afterRemoval: PutAway
    measure: 4
    paused: false
    rehearsal:
      intent:
        accepted:
        - /etc/fstab:7
        gateway: 10.0.6.254
        moves:
        - from: 10.0.0.1/24
          node: n1
          to: 10.0.6.1/24
        renames:
        - from: n1
          node: n1
          to: b1
      request: 2
    role: Member
    testNotification: 2
  status:
    addresses:
    - cidr: 10.0.0.1/24
      interface: eth0
    - cidr: 10.0.1.1/24
      interface: eth1
    agentVersion: 0.2.0
    applied:
      change: 6
      changeDigest: e7f6c011776e8db7cd330b54174fd76f7d0216b612387a5ffcfb81e6f0919683
      message: link 1 did not connect
      result: RolledBack
      stage: 1
    authkey:
      fingerprint: 4cd05b4b9fde0b02
      generation: 1
    bootId: 38b84369-4541-41ba-8534-e674d34a47d1
    catalog:
      complete: true
      definitions:
      - name: alias/web
        settings:
        - cidr=10.0.5.1
      stale:
      - guests:
        - 900
        name: pool/old
      unimported:
      - users (ann@pve)
      uses:
      - guests:
        - 100
        name: alias/web
    cluster:
      accepted:
      - at: 2026-12-19T19:05:51Z
        code: NodeCrashed
        node: n3
      configDigest: 2a57bd1d73d574ac74bc5b9aeb1d7a2824c885559cec9c6e0ee8d4e952da2125
      failedTrials:
      - failed:
        - n1
        from: n2
        function: Login
        passed: 0
        unknown:
        - n3
      fileHistory:
        enabled: true
        maxAgeDays: 90
        maxSizeMiB: 512
      limits:
      - link: 0
        lossPercent: 2
        roundTripMillis: 8
      maintenance: Check
      maintenanceCeph:
        listsDaemons: true
        setsNoout: true
      memory:
        changedSettings:
        - before: '5'
          field: spec.links[1].priority
        - field: spec.totem.tokenMillis
        clusterName: prod
        hold: an earlier PveCluster was paused
        maintenance: n2
        paused: true
        pausedHosts:
        - n3
        revision: 4
        uid: 6ff18716-d5f8-418e-938e-d8cbf9dad94d
      missedRollback:
        applied:
          change: 6
          changeDigest: e7f6c011776e8db7cd330b54174fd76f7d0216b612387a5ffcfb81e6f0919683
          message: link 1 did not connect
          result: RolledBack
          stage: 1
        hosts:
        - n2
      name: prod
      notifications:
        accepted:
        - code: SshStopped
          node: n2
        - at: 2026-12-19T19:05:51Z
          code: NodeCrashed
          node: n3
        delaySeconds: 120
        pageUrl: https://10.0.0.1:8016/
        problems:
        - code: LinkSlow
          component: eth0
          evidence: From n1 to n2, round trips take 12 ms.
          headline: Link 0 between n1 and n2 is slow
          link: 0
          next: run `kubectl pvecm status prod --links`, and on n1, n2 run `corosync-cfgtool -s`
          node: n1
          peer: n2
          severity: Warning
          since: 2026-12-19T19:05:51Z
          steps:
          - command:
            - status
            - prod
            - --links
            preconditions:
            - Quorum
            - NoRunningChange
            text: 'run '
          - nodes:
            - n1
            - n2
            preconditions:
            - WritableDisk
            shellCommand: corosync-cfgtool -s
            text: ', and on n1, n2 run '
          timeline:
          - text: corosync logged that the token was lost
            time: '19:05:51'
          - text: The log ends here
          until: 2026-12-19T19:06:36Z
        quietNodes:
        - n3
      outsideCopy:
        keepDaily: 14
        recipient: age1sdr3tk0wg60smz59wjl6pskwac459nzt333jfzfspr5hpq5f0cmshz5gp8
        storage: nas
      rehearsal:
        accepted:
        - /etc/fstab:7
        gateway: 10.0.6.254
        moves:
        - from: 10.0.0.1/24
          node: n1
          to: 10.0.6.1/24
        renames:
        - from: n1
          node: n1
          to: b1
      rootKeys:
      - digest: a3df5054aeeab74438a1b779e7099e589e3ce170a8b87253628fa131083070d7
        machineId: 87b6aa6bd1f2409e8372eb54e78480f1
        node: n1
      uid: 6ff18716-d5f8-418e-938e-d8cbf9dad94d
    conditions:
    - lastTransitionTime: 2026-12-19T19:05:51Z
      message: the agent's heartbeat is fresh
      observedGeneration: 3
      reason: HeartbeatFresh
      status: 'True'
      type: Connected
    corosyncFeatures:
    - nozzle
    - systemd
    corosyncVersion: 3.1.9-pve2
    datacenter:
      digest: 295ad660f1c1126ccd7391b1ca0d91329f08f564765a51cbaf0438ae37d73138
      migration:
        ignored: unknown option
        network: 10.0.1.0/24
        type: Insecure
      replication:
        ignored: unknown option
        network: 10.0.1.0/24
        type: Insecure
    device:
      alive: true
      casts: true
      certificate:
        authority: 11ae7078fe7cf3a30c6d9a0295653303eb57ac6d952ab93ffc1e7d47bfd839fa
        generation: 1
      enabled: true
      issued: c48959541627be850bc1ad18b9aa85902697d6c3bbd30c8f9ae4bb5421e4b29e
      laid:
        authority: 11ae7078fe7cf3a30c6d9a0295653303eb57ac6d952ab93ffc1e7d47bfd839fa
        generation: 2
      request: |
        -----BEGIN CERTIFICATE REQUEST-----
        MIICUzCCATsCAQAwDjEMMAoGA1UEAxMDbGFiMIIBIjANBgkqhkiG9w0BAQEFAAOC
        AQ8AMIIBCgKCAQEAuiD9dbFgHwSLTd1L9aFnXtKXzD6neUyAz1Cj0XtWlGoKb2l3
        zsRu51gM/CDMzelLTNnWyfeSC3Dk7lA5LOq9ccNam/UxLOFnusUMLJKwGxZAWgrY
        zRDrnzT/RCTdaSCC5egGLFuahWinCWj6+TD2DuGkgfuD7qUgXYwuvP2LdMjWBZN0
        Y28eXEtnHtUzWAisGPHsswRi2seoW7KzEnFySYL0YNR65YBDA6abAXeJ0ph6FqFK
        MtAeR5tPmAZg854fEjE+yLH3IvNx1dWpGS3IP1wP3XRF3+uFrD6+mXSvqV1jQ/+N
        1diBakggGVH6qvVIDnyE62F33WQPNgGHg/+QKwIDAQABoAAwDQYJKoZIhvcNAQEL
        BQADggEBAFAFWuCuCMnfVQMUd1jjMdJLrA+4kGzsqix2ailIpG4rDgCsLYofrSAK
        4n7zmzaFMsSz0lvxasWT3vhHfLPPZxr8Okc3lJEpUlW8AFxoxHRiV8fllSPQifgo
        HHNWT1RwFr5+sS9eWJ0PdYIBgS0oYWg4KKQiHAnPQ9bem4CmMjrnOK06fghu4pIi
        AXPraLXBuBZQIiRVhEGj4GAnrcZJjNVpDqJ1V2VWrTI6jGf7PTj9GXNxPwCmp9h3
        09jatcAMlpgq8GqUntkpdxdfH9pt85vBnKitra/PelmmZJPm6oQAkFSjcRl29bXY
        yFx8I7JCFjRrMpfnIbNowLlO6c9708A=
        -----END CERTIFICATE REQUEST-----
      unreachable: true
    drift:
    - disk: '4000'
      key: totem.token
      pmxcfs: '3000'
      running: '3000'
    features:
    - CertificateImport
    - JointFormation
    - ConfigRestore
    - MemberRejoin
    - RescueLink
    - GuestImport
    - PackageCheck
    - Qdevice
    - Repairs
    - HostEdits
    - FileHistory
    - RenumberedRejoin
    - AuthorityReissue
    files:
      disk:
        digest: 2a57bd1d73d574ac74bc5b9aeb1d7a2824c885559cec9c6e0ee8d4e952da2125
        text: |
          logging {
            debug: off
            to_syslog: yes
          }

          nodelist {
            node {
              name: n1
              nodeid: 1
              quorum_votes: 1
              ring0_addr: 10.0.0.1
              ring1_addr: 10.0.1.1
            }
            node {
              name: n2
              nodeid: 2
              quorum_votes: 1
              ring0_addr: 10.0.0.2
              ring1_addr: 10.0.1.2
            }
            node {
              name: n3
              nodeid: 3
              quorum_votes: 1
              ring0_addr: 10.0.0.3
              ring1_addr: 10.0.1.3
            }
          }

          quorum {
            provider: corosync_votequorum
          }

          totem {
            cluster_name: prod
            config_version: 7
            interface {
              linknumber: 0
            }
            interface {
              linknumber: 1
            }
            ip_version: ipv4-6
            link_mode: passive
            secauth: on
            version: 2
          }
        version: 7
      pmxcfs:
        digest: 2a57bd1d73d574ac74bc5b9aeb1d7a2824c885559cec9c6e0ee8d4e952da2125
        text: |
          logging {
            debug: off
            to_syslog: yes
          }

          nodelist {
            node {
              name: n1
              nodeid: 1
              quorum_votes: 1
              ring0_addr: 10.0.0.1
              ring1_addr: 10.0.1.1
            }
            node {
              name: n2
              nodeid: 2
              quorum_votes: 1
              ring0_addr: 10.0.0.2
              ring1_addr: 10.0.1.2
            }
            node {
              name: n3
              nodeid: 3
              quorum_votes: 1
              ring0_addr: 10.0.0.3
              ring1_addr: 10.0.1.3
            }
          }

          quorum {
            provider: corosync_votequorum
          }

          totem {
            cluster_name: prod
            config_version: 7
            interface {
              linknumber: 0
            }
            interface {
              linknumber: 1
            }
            ip_version: ipv4-6
            link_mode: passive
            secauth: on
            version: 2
          }
        version: 7
      running:
        digest: 2a57bd1d73d574ac74bc5b9aeb1d7a2824c885559cec9c6e0ee8d4e952da2125
        text: |
          logging {
            debug: off
            to_syslog: yes
          }

          nodelist {
            node {
              name: n1
              nodeid: 1
              quorum_votes: 1
              ring0_addr: 10.0.0.1
              ring1_addr: 10.0.1.1
            }
            node {
              name: n2
              nodeid: 2
              quorum_votes: 1
              ring0_addr: 10.0.0.2
              ring1_addr: 10.0.1.2
            }
            node {
              name: n3
              nodeid: 3
              quorum_votes: 1
              ring0_addr: 10.0.0.3
              ring1_addr: 10.0.1.3
            }
          }

          quorum {
            provider: corosync_votequorum
          }

          totem {
            cluster_name: prod
            config_version: 7
            interface {
              linknumber: 0
            }
            interface {
              linknumber: 1
            }
            ip_version: ipv4-6
            link_mode: passive
            secauth: on
            version: 2
          }
        version: 7
    guests:
    - 100
    - 101
    ha:
      canDisarm: true
      disarmObstacle: LrmStopped
      state: Active
    health:
      bootedAt: 2026-12-19T19:05:51Z
      database:
        unshared:
        - item:
            guest: 101
          nodeIds:
          - 3
        - item:
            file: jobs.cfg
          nodeIds:
          - 3
        version: 4711
      findings:
      - code: LinkSlow
        component: eth0
        evidence: From n1 to n2, round trips take 12 ms.
        headline: Link 0 between n1 and n2 is slow
        link: 0
        next: run `kubectl pvecm status prod --links`, and on n1, n2 run `corosync-cfgtool -s`
        node: n1
        peer: n2
        severity: Warning
        since: 2026-12-19T19:05:51Z
        steps:
        - command:
          - status
          - prod
          - --links
          preconditions:
          - Quorum
          - NoRunningChange
          text: 'run '
        - nodes:
          - n1
          - n2
          preconditions:
          - WritableDisk
          shellCommand: corosync-cfgtool -s
          text: ', and on n1, n2 run '
        timeline:
        - text: corosync logged that the token was lost
          time: '19:05:51'
        - text: The log ends here
        until: 2026-12-19T19:06:36Z
      guestChanges:
      - guest: 100
        kind: Changed
        name: web
        node: n1
        restore:
          id: 7be3945d1c0a
          settings:
          - memory
          warnings:
          - local:100/vm-100-disk-1.raw no longer exists
        settings:
        - memory
        time: 2026-12-19T19:05:51Z
      - followsGap: true
        guest: 105
        kind: Deleted
        node: n1
        obstacle: another guest has its ID
        time: 2026-12-19T19:05:51Z
      - guest: 106
        kind: Moved
        node: n1
        time: 2026-12-19T19:05:51Z
      - guest: 107
        kind: Restored
        node: n1
        time: 2026-12-19T19:05:51Z
      - guest: 108
        kind: Created
        node: n1
        time: 2026-12-19T19:05:51Z
      guestTable:
        interfaces:
        - vmbr0
        nodes:
        - containers:
          - 101
          guests:
          - 100
          - 101
          inBackup:
          - 100
          name: n1
          needs:
          - guests:
            - 101
            kind: Unknown
            name: unreadable
          - guests:
            - 101
            kind: Lock
            name: backup
          - guests:
            - 100
            kind: StrictRule
            name: only-n1-n2
            nodes:
            - n1
            - n2
          - guests:
            - 100
            kind: PreferenceRule
            name: near-n1
            nodes:
            - n1
          - guests:
            - 100
            kind: SeparationRule
            name: apart
          - guests:
            - 100
            kind: Storage
            name: nfs
            nodes:
            - n1
            - n2
          - guests:
            - 101
            kind: LocalDisk
            name: local-lvm
          - guests:
            - 101
            kind: Mapping
            name: gpu
            nodes:
            - n1
          - guests:
            - 100
            kind: Bridge
            name: vmbr0
          - guests:
            - 101
            kind: LocalResource
            name: usb0
          startedAtBoot:
          - 101
          startedByHa:
          - 100
      interfaces:
      - name: eno1
        portOf: vmbr0
      - name: vmbr0
      knownCopy:
        isEnabled: true
        isWithoutSpec: true
        settings:
          keepDaily: 14
          recipient: age1sdr3tk0wg60smz59wjl6pskwac459nzt333jfzfspr5hpq5f0cmshz5gp8
          storage: nas
        signer: s76XtQEtoOJSMmtHSBiD98FfQGk+4vrBrlt5dH+Xcko=
        source: 192.0.2.9:/pve
      lostWrites:
      - conflict: BothChanged
        current:
          node: n2
          time: 2026-12-19T19:06:36Z
        id: c47e19f2ab08
        item:
          guest: 100
        lost:
          node: n1
          time: 2026-12-19T19:05:51Z
      - conflict: IdInUse
        id: 5d1c0a7be394
        item:
          guest: 102
        lost:
          time: 2026-12-19T19:05:51Z
      - id: 9e03b6d871fc
        item:
          file: jobs.cfg
        lost:
          node: n1
          time: 2026-12-19T19:05:51Z
      - deleted: true
        id: 0b6d871fc9e3
        item:
          guest: 103
        lost:
          node: n1
          time: 2026-12-19T19:05:51Z
      - id: 71fc9e30b6d8
        item:
          guest: 104
        lost:
          node: n1
          time: 2026-12-19T19:05:51Z
        movedTo: n2
      maintenance:
        cephObjects: false
        obstacle: a backup is running
        task: Check
      maintenanceCeph:
        daemons:
        - mon.n2
        - osd.1
        nooutOsds:
        - osd.1
        objection: osd.1 is not safe to stop
      newestGuests:
      - id: 100
        writtenSeconds: 1797707151
      notificationTest:
        accepted: true
        message: Proxmox VE has accepted the message
        request: 2
      oldMachineIds:
      - 0d4c7e2a9b1f4e68a3c5d7f9b2e4a6c8
      outages:
      - count: 4
        lastEnded: 2026-12-19T19:05:51Z
        link: 1
        nodeId: 2
        recent: true
      outsideCopy:
        failure: the storage nas is not mounted
        recipient: age1sdr3tk0wg60smz59wjl6pskwac459nzt333jfzfspr5hpq5f0cmshz5gp8
        signer: s76XtQEtoOJSMmtHSBiD98FfQGk+4vrBrlt5dH+Xcko=
        storage: nas
        writtenAt: 2026-12-19T19:05:51Z
      pathTests:
      - link: 0
        nodeId: 2
        result: Answers
      - link: 0
        nodeId: 3
        result: Silent
      - link: 1
        mtuBytes: 9000
        nodeId: 2
        passingBytes: 1500
        result: OnlySmall
      - link: 1
        nodeId: 3
        result: NoRoute
      pveVersion: 9.1.6
      rehearsals:
        answers:
        - intent:
            accepted:
            - /etc/fstab:7
            gateway: 10.0.6.254
            moves:
            - from: 10.0.0.1/24
              node: n1
              to: 10.0.6.1/24
            renames:
            - from: n1
              node: n1
              to: b1
          refusals:
          - the host has no interface vmbr6
          shutsOutFormerNetwork: true
          uses:
          - place: /etc/ceph/ceph.conf:5
            what: 10.0.0.1
        request: 2
      runningGuests:
      - 100
      runsServer: true
      trialResults:
      - from: n1
        function: Proxy
        passed: 1
        unknown:
        - n3
      - failed:
        - n2
        from: n1
        function: Login
        passed: 0
        unknown:
        - n3
      - from: n1
        function: Transfer
        passed: 2
      trials:
        change: 6
        isBrokenByChange: true
        isRunning: true
        request: 4
      warnings:
      - count: 12
        daemon: corosync
        text: 'Retransmit List: 1f'
    hostname: n1
    lacksSsh: true
    ledger:
      askedBy:
        clusterUid: 6ff18716-d5f8-418e-938e-d8cbf9dad94d
        generation: 2
      highestChange: 6
    leftoverDirectories:
    - guestCount: 1
      name: n5
    linkFaults:
    - class: Slow
      link: 0
      message: round trips take 12 ms
      nodeId: 2
    machineId: 87b6aa6bd1f2409e8372eb54e78480f1
    measured:
      duplicates:
      - address: 10.0.1.1
        link: 1
        message: another machine answers
      request: 4
      ways:
      - class: Slow
        link: 0
        lossPerMille: 5
        message: round trips take 12 ms
        nodeId: 2
        p50Micros: 12000
        p99Micros: 24000
        pathMtuBytes: 1500
        worstMicros: 36000
      - class: Good
        link: 1
        lossPerMille: 5
        nodeId: 2
        p50Micros: 200
        p99Micros: 400
        pathMtuBytes: 1500
        worstMicros: 600
    membership:
      localNodeId: 1
      members:
      - 1
      - 2
      ringId: '1.11'
    memory:
      changedSettings:
      - before: '5'
        field: spec.links[1].priority
      - field: spec.totem.tokenMillis
      clusterName: prod
      hold: an earlier PveCluster was paused
      maintenance: n2
      paused: true
      pausedHosts:
      - n3
      revision: 4
      uid: 6ff18716-d5f8-418e-938e-d8cbf9dad94d
    missing:
    - guests:
      - 300
      name: n3
      nodeSettings:
      - kind: SdnZone
        name: zone
      references:
      - kind: ReplicationJob
        name: 100-0
        namesOthers: true
      sharedStorages:
      - nfs
    nameAddresses:
    - 10.0.0.1
    neverJoined:
    - n6
    nodeSettings:
    - kind: SdnZone
      name: zone
    - kind: SdnExitNode
      name: evpn
    - kind: SdnController
      name: bgp
    - kind: SdnFabric
      name: fabric
    - kind: PciMapping
      name: gpu
    - kind: UsbMapping
      name: dongle
    - kind: DirectoryMapping
      name: share
    - kind: CronBackupJob
      name: '3'
    observedGeneration: 3
    pmxcfs:
      mounted: true
      version: 9.0.6
      writable: true
    quorum:
      expectedVotes: 3
      quorate: true
      quorumVotes: 2
      totalVotes: 2
    references:
    - kind: ReplicationJob
      name: 100-0
      namesOthers: true
    - kind: HaRule
      name: rule
      namesOthers: true
    - kind: HaGroup
      name: group
      namesOthers: true
    - kind: Storage
      name: nfs
      namesOthers: true
    - kind: BackupJob
      name: daily
      namesOthers: true
    - kind: HaResource
      name: vm:100
      namesOthers: true
    - kind: CephService
      name: mon
      namesOthers: true
    rootKeyDigest: a3df5054aeeab74438a1b779e7099e589e3ce170a8b87253628fa131083070d7
    running:
      configVersion: 7
      startedWith:
      - key: totem.ip_version
        value: ipv4-6
      - key: totem.link_mode
        value: passive
      - key: totem.transport
        value: knet
    sealed:
    - change: 6
      data: |
        -----BEGIN AGE ENCRYPTED FILE-----
        YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSBDdTY5aVYxSUc4eXd0VmJE
        WnZkMWp4U3MzY0FUUnRNTHBZZ1h3Qy9lYWtZCkVjTjBYdlhhRXVHN2N1UjM3R2wv
        azdHb3Y4M0hZOHFOWFpGaGk4UWR1Um8KLT4gUmNDcFYtZ3JlYXNlIGkpYENBbWBN
        IHIgaDQgaU0idkwKVllJWGl5U0lxeDkxUmljcXgxMXhSMWc4Vk0zbUljNmZObHFX
        N0VGaTBXeHRrTGtpaXR4OWhXbDRZTituT1RNcApqZmFPbmw4ZmNCODdNakNsQStH
        UkpBCi0tLSB0d2ZZU21xcG9qZzY1OGtDN2p2dW1XRlc4TmhSbnBJamE2TG1Zckor
        dEc4CnaORatPvQ1JDO7u4Q6kjsQlxaCcWuUONIAyUvNqTenUivEAbMke8Xl434dg
        vEg=
        -----END AGE ENCRYPTED FILE-----
      to: n2
    sealingKey: age1wqtzu98ny25k07eft9qz3yw6tahmltrl7hf904cn2w8dj7f5ycysaywuv5
    settings:
      gateways:
      - 10.0.0.254
      knownNames:
      - address: 10.0.0.2
        name: n2
      moving:
      - 10.0.0.1
      - 10.0.6.1
      mtus:
      - bytes: 9000
        interface: eth1
      nameAddress: 10.0.0.1
      renaming: true
    sharedStorages:
    - nfs
    storageServers:
    - address: 10.0.1.99
      name: nfs
    storages:
    - content:
      - images
      digest: f213b25bbf12a87f15c5a72754bdadd63d659ce5e122cd2bdd423b4f625919d2
      name: local-lvm
      scope: Local
      used: true
    - content:
      - images
      digest: b5c257740f3b8158e130205bd1903e4ab855d307324847619d06cee686b5b85f
      name: nfs
      scope: Shared
      used: true
    - content:
      - images
      digest: 163ee7bd6f7744b41b83cbf40feacf656a8e8e92c2de85b77c3b4685f4708258
      name: rbd
      scope: Ceph
      used: true
    strayNames:
    - here:
      - 10.0.1.9
      name: n1-ring1
      own: 10.0.1.1
    tokenExpiry: 2027-03-19T19:05:51Z
    tombstones:
    - keepsKey: 1
      livesAlone: true
      machineId: dbda3573fc9c4a8894b31537a7ddbde1
      name: n4
      nodeId: 4
- apiVersion: pvecm.io/v1alpha1
  kind: PveHost
  metadata:
    name: n2
  spec:
    afterRemoval: PutAway
    measure: 4
    paused: false
    role: Member
  status:
    addresses:
    - cidr: 10.0.0.2/24
      interface: eth0
    - cidr: 10.0.1.2/24
      interface: eth1
    agentVersion: 0.2.0
    authkey:
      fingerprint: 4cd05b4b9fde0b02
      generation: 1
    bootId: 38b84369-4541-41ba-8534-e674d34a47d2
    cluster:
      configDigest: 2a57bd1d73d574ac74bc5b9aeb1d7a2824c885559cec9c6e0ee8d4e952da2125
      name: prod
      uid: 6ff18716-d5f8-418e-938e-d8cbf9dad94d
    conditions:
    - lastTransitionTime: 2026-12-19T19:05:51Z
      message: the agent's heartbeat is fresh
      observedGeneration: 3
      reason: HeartbeatFresh
      status: 'True'
      type: Connected
    corosyncVersion: 3.1.9-pve2
    datacenter:
      digest: e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855
    files:
      disk:
        digest: 2a57bd1d73d574ac74bc5b9aeb1d7a2824c885559cec9c6e0ee8d4e952da2125
        text: |
          logging {
            debug: off
            to_syslog: yes
          }

          nodelist {
            node {
              name: n1
              nodeid: 1
              quorum_votes: 1
              ring0_addr: 10.0.0.1
              ring1_addr: 10.0.1.1
            }
            node {
              name: n2
              nodeid: 2
              quorum_votes: 1
              ring0_addr: 10.0.0.2
              ring1_addr: 10.0.1.2
            }
            node {
              name: n3
              nodeid: 3
              quorum_votes: 1
              ring0_addr: 10.0.0.3
              ring1_addr: 10.0.1.3
            }
          }

          quorum {
            provider: corosync_votequorum
          }

          totem {
            cluster_name: prod
            config_version: 7
            interface {
              linknumber: 0
            }
            interface {
              linknumber: 1
            }
            ip_version: ipv4-6
            link_mode: passive
            secauth: on
            version: 2
          }
        version: 7
      pmxcfs:
        digest: 2a57bd1d73d574ac74bc5b9aeb1d7a2824c885559cec9c6e0ee8d4e952da2125
        text: |
          logging {
            debug: off
            to_syslog: yes
          }

          nodelist {
            node {
              name: n1
              nodeid: 1
              quorum_votes: 1
              ring0_addr: 10.0.0.1
              ring1_addr: 10.0.1.1
            }
            node {
              name: n2
              nodeid: 2
              quorum_votes: 1
              ring0_addr: 10.0.0.2
              ring1_addr: 10.0.1.2
            }
            node {
              name: n3
              nodeid: 3
              quorum_votes: 1
              ring0_addr: 10.0.0.3
              ring1_addr: 10.0.1.3
            }
          }

          quorum {
            provider: corosync_votequorum
          }

          totem {
            cluster_name: prod
            config_version: 7
            interface {
              linknumber: 0
            }
            interface {
              linknumber: 1
            }
            ip_version: ipv4-6
            link_mode: passive
            secauth: on
            version: 2
          }
        version: 7
    ha:
      canDisarm: true
      state: Active
    hostname: n2
    ledger:
      highestChange: 6
    machineId: 87b6aa6bd1f2409e8372eb54e78480f2
    measured:
      request: 4
      ways:
      - class: Good
        link: 0
        lossPerMille: 5
        nodeId: 1
        p50Micros: 300
        p99Micros: 600
        pathMtuBytes: 1500
        worstMicros: 900
      - class: Good
        link: 1
        lossPerMille: 5
        nodeId: 1
        p50Micros: 200
        p99Micros: 400
        pathMtuBytes: 1500
        worstMicros: 600
    membership:
      localNodeId: 2
      members:
      - 1
      - 2
      ringId: '1.11'
    nameAddresses:
    - 10.0.0.2
    observedGeneration: 3
    pmxcfs:
      mounted: true
      version: 9.0.6
      writable: true
    quorum:
      expectedVotes: 3
      quorate: true
      quorumVotes: 2
      totalVotes: 2
    running:
      configVersion: 7
      startedWith:
      - key: totem.ip_version
        value: ipv4-6
      - key: totem.link_mode
        value: passive
      - key: totem.transport
        value: knet
    tokenExpiry: 2027-03-19T19:05:51Z
- apiVersion: pvecm.io/v1alpha1
  kind: PveHost
  metadata:
    name: n3
  spec:
    absence:
      because: in repair
      kind: Away
      until: 2099-01-01T00:00:00Z
    acceptedLosses:
    - alias/web
    afterRemoval: LiveAlone
    importGuests: true
    measure: 0
    paused: true
    role: Member
    sharedStorages:
    - nfs
  status:
    addresses:
    - cidr: 10.0.0.3/24
      interface: eth0
    - cidr: 10.0.1.3/24
      interface: eth1
    agentVersion: 0.2.0
    authkey:
      fingerprint: 4cd05b4b9fde0b02
      generation: 1
    bootId: 38b84369-4541-41ba-8534-e674d34a47d3
    catalog:
      error: /etc/pve is not mounted
    cluster:
      configDigest: 2a57bd1d73d574ac74bc5b9aeb1d7a2824c885559cec9c6e0ee8d4e952da2125
      name: prod
      removedAsDead: true
      uid: 6ff18716-d5f8-418e-938e-d8cbf9dad94d
    conditions:
    - lastTransitionTime: 2026-12-19T19:05:51Z
      message: the agent's heartbeat is old
      observedGeneration: 3
      reason: HeartbeatStale
      status: 'False'
      type: Connected
    corosyncVersion: 3.1.9-pve2
    datacenter:
      digest: e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855
    files:
      disk:
        digest: 2a57bd1d73d574ac74bc5b9aeb1d7a2824c885559cec9c6e0ee8d4e952da2125
        text: |
          logging {
            debug: off
            to_syslog: yes
          }

          nodelist {
            node {
              name: n1
              nodeid: 1
              quorum_votes: 1
              ring0_addr: 10.0.0.1
              ring1_addr: 10.0.1.1
            }
            node {
              name: n2
              nodeid: 2
              quorum_votes: 1
              ring0_addr: 10.0.0.2
              ring1_addr: 10.0.1.2
            }
            node {
              name: n3
              nodeid: 3
              quorum_votes: 1
              ring0_addr: 10.0.0.3
              ring1_addr: 10.0.1.3
            }
          }

          quorum {
            provider: corosync_votequorum
          }

          totem {
            cluster_name: prod
            config_version: 7
            interface {
              linknumber: 0
            }
            interface {
              linknumber: 1
            }
            ip_version: ipv4-6
            link_mode: passive
            secauth: on
            version: 2
          }
        version: 7
      pmxcfs:
        digest: 2a57bd1d73d574ac74bc5b9aeb1d7a2824c885559cec9c6e0ee8d4e952da2125
        text: |
          logging {
            debug: off
            to_syslog: yes
          }

          nodelist {
            node {
              name: n1
              nodeid: 1
              quorum_votes: 1
              ring0_addr: 10.0.0.1
              ring1_addr: 10.0.1.1
            }
            node {
              name: n2
              nodeid: 2
              quorum_votes: 1
              ring0_addr: 10.0.0.2
              ring1_addr: 10.0.1.2
            }
            node {
              name: n3
              nodeid: 3
              quorum_votes: 1
              ring0_addr: 10.0.0.3
              ring1_addr: 10.0.1.3
            }
          }

          quorum {
            provider: corosync_votequorum
          }

          totem {
            cluster_name: prod
            config_version: 7
            interface {
              linknumber: 0
            }
            interface {
              linknumber: 1
            }
            ip_version: ipv4-6
            link_mode: passive
            secauth: on
            version: 2
          }
        version: 7
    guestsUnknown: true
    ha:
      canDisarm: true
      state: Active
    hostname: n3
    ledger:
      highestChange: 6
    machineId: 87b6aa6bd1f2409e8372eb54e78480f3
    membership:
      localNodeId: 3
      members:
      - 1
      - 2
      - 3
      ringId: 1.d
    nameAddresses:
    - 10.0.0.3
    observedGeneration: 3
    pendingImport:
      error: guest 300 is locked; wait for its task to end, or unlock it
    pmxcfs:
      mounted: true
      version: 9.0.6
      writable: true
    quorum:
      expectedVotes: 3
      quorate: true
      quorumVotes: 2
      totalVotes: 3
    running:
      configVersion: 7
      startedWith:
      - key: totem.ip_version
        value: ipv4-6
      - key: totem.link_mode
        value: passive
      - key: totem.transport
        value: knet
    tokenExpiry: 2027-03-19T19:05:51Z
- apiVersion: pvecm.io/v1alpha1
  kind: PveHost
  metadata:
    name: w1
  spec:
    afterRemoval: PutAway
    measure: 0
    paused: false
    role: Witness
  status:
    addresses:
    - cidr: 10.0.9.9/24
      interface: eth0
    agentVersion: 0.2.0
    clusters:
    - clusterName: prod
      name: prod
      refused:
      - 1fa1288d57580a8d3adcfac4259500b45e52686d449b9a62a6bbd38eee942e24
      requests:
      - |
        -----BEGIN CERTIFICATE REQUEST-----
        MIICUzCCATsCAQAwDjEMMAoGA1UEAxMDbGFiMIIBIjANBgkqhkiG9w0BAQEFAAOC
        AQ8AMIIBCgKCAQEAuiD9dbFgHwSLTd1L9aFnXtKXzD6neUyAz1Cj0XtWlGoKb2l3
        zsRu51gM/CDMzelLTNnWyfeSC3Dk7lA5LOq9ccNam/UxLOFnusUMLJKwGxZAWgrY
        zRDrnzT/RCTdaSCC5egGLFuahWinCWj6+TD2DuGkgfuD7qUgXYwuvP2LdMjWBZN0
        Y28eXEtnHtUzWAisGPHsswRi2seoW7KzEnFySYL0YNR65YBDA6abAXeJ0ph6FqFK
        MtAeR5tPmAZg854fEjE+yLH3IvNx1dWpGS3IP1wP3XRF3+uFrD6+mXSvqV1jQ/+N
        1diBakggGVH6qvVIDnyE62F33WQPNgGHg/+QKwIDAQABoAAwDQYJKoZIhvcNAQEL
        BQADggEBAFAFWuCuCMnfVQMUd1jjMdJLrA+4kGzsqix2ailIpG4rDgCsLYofrSAK
        4n7zmzaFMsSz0lvxasWT3vhHfLPPZxr8Okc3lJEpUlW8AFxoxHRiV8fllSPQifgo
        HHNWT1RwFr5+sS9eWJ0PdYIBgS0oYWg4KKQiHAnPQ9bem4CmMjrnOK06fghu4pIi
        AXPraLXBuBZQIiRVhEGj4GAnrcZJjNVpDqJ1V2VWrTI6jGf7PTj9GXNxPwCmp9h3
        09jatcAMlpgq8GqUntkpdxdfH9pt85vBnKitra/PelmmZJPm6oQAkFSjcRl29bXY
        yFx8I7JCFjRrMpfnIbNowLlO6c9708A=
        -----END CERTIFICATE REQUEST-----
      uid: 6ff18716-d5f8-418e-938e-d8cbf9dad94d
    conditions:
    - lastTransitionTime: 2026-12-19T19:05:51Z
      message: the agent's heartbeat is fresh
      observedGeneration: 3
      reason: HeartbeatFresh
      status: 'True'
      type: Connected
    hostname: w1
    witness:
      authority: |
        -----BEGIN CERTIFICATE-----
        MIICtzCCAZ+gAwIBAgIBZTANBgkqhkiG9w0BAQsFADASMRAwDgYDVQQDEwdRTmV0
        IENBMCAXDTI2MTEyODAyMTIzNVoYDzIxMjYxMTI4MDIxMjM1WjASMRAwDgYDVQQD
        EwdRTmV0IENBMIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKCAQEA9OexuFsq
        gb7ZyQy+lqABpgwT5krYSWPYVrWUE73gVABBT2RVt3kEpkqmkG46aIu+0dikCZHI
        fDdwke3WFyDtRzeJ5waki7HNXRjNCmEei9iqqA1P3Z9AcgyrVElpMVd21Nz9UVts
        BigZ+ANgPwhSuMEY8l9YsvNcM2JnUbCo3CQwdhengFkD22MTlMj5/xVktfrDNpTA
        dmhqOna9fk/+3s2X+3L4vxvOBuOC9v8yFS6U9heHpBql/FDAjpOqWQ/RYWTLAhzU
        xQ2v2hCxzrxK1R4Xl7SFz62jGje7bx2pd3D78agYEm2nGXWVKu4iy7EKB8i8Q5tr
        Ig+/lKabfajWMwIDAQABoxYwFDASBgNVHRMBAf8ECDAGAQH/AgEAMA0GCSqGSIb3
        DQEBCwUAA4IBAQC2ZXqPyyhO08xWnDIHQRMZDQUIjA+dR0Ca3OayzwypDp/SQoLh
        OcIQN64FvVvlR/QgvZYVxAH0G3K7GpKwTWXlUk32FwAyTlfVq5hfDZ40YpSIAEzL
        BjdaVZ+G0qKiW7AiWIqmhezBYa3PQFAuUiOEFF2okTVK/2XSKoP5dTuv9M6iUCPM
        /k0ts12eA+JhtJZN97/pULLFl6VBRa/3vVJJD99vmMeMmjJSECPlCYBeWr3qUvd3
        LSD4I+tb5Re8CdaLAvsIIXcT1om5ncXS7xtYiWkh5w2yk8fmeN2K6m+Qtq23C/Qr
        sSKD/RLmldaz1e2V5e3L8jed8PB7R+wnFLX0
        -----END CERTIFICATE-----
      certificates:
      - certificate: |
          -----BEGIN CERTIFICATE-----
          MIICmzCCAYOgAwIBAgIBZzANBgkqhkiG9w0BAQsFADASMRAwDgYDVQQDEwdRTmV0
          IENBMCAXDTI2MTEyODA1MTY1OVoYDzIxMjYxMTI4MDUxNjU5WjAOMQwwCgYDVQQD
          EwNsYWIwggEiMA0GCSqGSIb3DQEBAQUAA4IBDwAwggEKAoIBAQC6IP11sWAfBItN
          3Uv1oWde0pfMPqd5TIDPUKPRe1aUagpvaXfOxG7nWAz8IMzN6UtM2dbJ95ILcOTu
          UDks6r1xw1qb9TEs4We6xQwskrAbFkBaCtjNEOufNP9EJN1pIILl6AYsW5qFaKcJ
          aPr5MPYO4aSB+4PupSBdjC68/Yt0yNYFk3Rjbx5cS2ce1TNYCKwY8eyzBGLax6hb
          srMScXJJgvRg1HrlgEMDppsBd4nSmHoWoUoy0B5Hm0+YBmDznh8SMT7Isfci83HV
          1akZLcg/XA/ddEXf64WsPr6ZdK+pXWND/43V2IFqSCAZUfqq9UgOfITrYXfdZA82
          AYeD/5ArAgMBAAEwDQYJKoZIhvcNAQELBQADggEBAFhztZNCf7Mn5gtd+8vxbeeP
          5iqjgYUDXlsdoQhbjiRtberYol/I0QKNpqNqMNE8wSHtMUvxaX1f3upLRDAKw6wN
          wxStCnlxbNV5XtMA9sYvM0vYWwV9oEH45Z/cpp0M6doGPn/zD66nzhySd2BNxdWe
          r4J2nRfMbAzY8c2iK8AcTieiWiKzBec2l57mYcmPvzhs2O7M+CVXgspRtcsk26zJ
          +u95ayba4QMD0cwJmY70hLbyCvskmfryWTEL6dp6G9j1RlKcePuIif1gYXJXWglT
          Hcb7+aARY3JKLX7s+rTnylDXz4Uap9urxUFdWDZu58frIKpEmZmnxAjRnrWgENg=
          -----END CERTIFICATE-----
        request: d283d7cb40fb8c5ff0c26b5df7f43768f71805048ffb180c2cf61992cce072ac
      fingerprint: 11ae7078fe7cf3a30c6d9a0295653303eb57ac6d952ab93ffc1e7d47bfd839fa
      serves: true
      voters:
      - addresses:
        - 10.0.0.1
        clusterName: prod
- apiVersion: pvecm.io/v1alpha1
  kind: PveChange
  metadata:
    annotations:
      digest: aab19b51a3b4c6807fda8dec2a0ba1adda5fb74d291f88af54f2deb316af7141
    labels:
      pvecm.io/cluster: prod
    name: prod-6
  spec:
    approved: true
    clusterRef:
      name: prod
      uid: 6ff18716-d5f8-418e-938e-d8cbf9dad94d
    number: 6
    plan:
      generation: 3
      parent:
        configVersion: 7
        digest: 2a57bd1d73d574ac74bc5b9aeb1d7a2824c885559cec9c6e0ee8d4e952da2125
      risk: Outage
      stages:
      - back:
          digest: 1355889bab076e2e6f75fd3b4943fd398a7d54c034c17e12474741720cfbf4ba
          text: |
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.0.0.1
                ring1_addr: 10.0.1.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.0.0.2
                ring1_addr: 10.0.1.2
              }
              node {
                name: n3
                nodeid: 3
                quorum_votes: 1
                ring0_addr: 10.0.0.3
                ring1_addr: 10.0.1.3
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: prod
              config_version: 9
              interface {
                linknumber: 0
              }
              interface {
                linknumber: 1
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              version: 2
            }
          version: 9
        config:
          digest: c300e433740885757be5070a55319e56d4bd654ea069baddd6260fa9136fc351
          text: |
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.0.0.1
                ring1_addr: 10.0.1.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.0.0.2
                ring1_addr: 10.0.1.2
              }
              node {
                name: n3
                nodeid: 3
                quorum_votes: 1
                ring0_addr: 10.0.0.3
                ring1_addr: 10.0.1.3
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: prod
              config_version: 8
              interface {
                linknumber: 0
              }
              interface {
                linknumber: 1
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              version: 2
            }
          version: 8
        confirmTimeoutSeconds: 45
        course: Outage
        group:
        - host: n1
          nodeId: 1
        - host: n2
          nodeId: 2
        risk: Outage
        summary: A stage of type Outage
      summary: Change the transport
  status:
    hosts:
    - host: n1
      message: link 1 did not connect
      result: RolledBack
      stage: 1
    message: 'n1: link 1 did not connect'
    outcome: RolledBack
    releasedStage: 1
    stage: 1/1
- apiVersion: pvecm.io/v1alpha1
  kind: PveChange
  metadata:
    annotations:
      digest: 6c006f7c14511fca317fc8e0598f09d6a7579ddadc8338dc5b3601dce358fa54
    labels:
      pvecm.io/cluster: prod
    name: prod-7
  spec:
    approved: false
    clusterRef:
      name: prod
      uid: 6ff18716-d5f8-418e-938e-d8cbf9dad94d
    number: 7
    plan:
      generation: 3
      parent:
        configVersion: 7
        digest: 2a57bd1d73d574ac74bc5b9aeb1d7a2824c885559cec9c6e0ee8d4e952da2125
      risk: Dissolution
      stages:
      - actions:
        - actions:
          - formCluster: {}
          - sealAuthkey:
              recipient: age1wqtzu98ny25k07eft9qz3yw6tahmltrl7hf904cn2w8dj7f5ycysaywuv5
              to: n3
          - makeAuthkey:
              receivers:
              - recipient: age1wqtzu98ny25k07eft9qz3yw6tahmltrl7hf904cn2w8dj7f5ycysaywuv5
                to: n2
          - refreshStaleConfig: {}
          - reload: {}
          - disarmHa: {}
          - armHa: {}
          - cleanReferences:
              node: n4
              references:
              - kind: ReplicationJob
                name: 100-0
                namesOthers: true
              - kind: HaRule
                name: rule
                namesOthers: true
              - kind: HaGroup
                name: group
                namesOthers: true
              - kind: Storage
                name: nfs
                namesOthers: true
              - kind: BackupJob
                name: daily
                namesOthers: true
              - kind: HaResource
                name: vm:100
                namesOthers: true
              - kind: CephService
                name: mon
                namesOthers: true
          - sweep:
              keepsKey: 1
              livesAlone: true
              machineId: dbda3573fc9c4a8894b31537a7ddbde1
              name: n4
              nodeId: 4
          host: n1
        - actions:
          - layAuthkey: {}
          - requestCertificate:
              authority: |
                -----BEGIN CERTIFICATE-----
                MIICtzCCAZ+gAwIBAgIBZTANBgkqhkiG9w0BAQsFADASMRAwDgYDVQQDEwdRTmV0
                IENBMCAXDTI2MTEyODAyMTIzNVoYDzIxMjYxMTI4MDIxMjM1WjASMRAwDgYDVQQD
                EwdRTmV0IENBMIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKCAQEA9OexuFsq
                gb7ZyQy+lqABpgwT5krYSWPYVrWUE73gVABBT2RVt3kEpkqmkG46aIu+0dikCZHI
                fDdwke3WFyDtRzeJ5waki7HNXRjNCmEei9iqqA1P3Z9AcgyrVElpMVd21Nz9UVts
                BigZ+ANgPwhSuMEY8l9YsvNcM2JnUbCo3CQwdhengFkD22MTlMj5/xVktfrDNpTA
                dmhqOna9fk/+3s2X+3L4vxvOBuOC9v8yFS6U9heHpBql/FDAjpOqWQ/RYWTLAhzU
                xQ2v2hCxzrxK1R4Xl7SFz62jGje7bx2pd3D78agYEm2nGXWVKu4iy7EKB8i8Q5tr
                Ig+/lKabfajWMwIDAQABoxYwFDASBgNVHRMBAf8ECDAGAQH/AgEAMA0GCSqGSIb3
                DQEBCwUAA4IBAQC2ZXqPyyhO08xWnDIHQRMZDQUIjA+dR0Ca3OayzwypDp/SQoLh
                OcIQN64FvVvlR/QgvZYVxAH0G3K7GpKwTWXlUk32FwAyTlfVq5hfDZ40YpSIAEzL
                BjdaVZ+G0qKiW7AiWIqmhezBYa3PQFAuUiOEFF2okTVK/2XSKoP5dTuv9M6iUCPM
                /k0ts12eA+JhtJZN97/pULLFl6VBRa/3vVJJD99vmMeMmjJSECPlCYBeWr3qUvd3
                LSD4I+tb5Re8CdaLAvsIIXcT1om5ncXS7xtYiWkh5w2yk8fmeN2K6m+Qtq23C/Qr
                sSKD/RLmldaz1e2V5e3L8jed8PB7R+wnFLX0
                -----END CERTIFICATE-----
              cluster: prod
              generation: 2
              witness: 10.0.9.9
          - takeCertificate: {}
          - importCertificate:
              authority: |
                -----BEGIN CERTIFICATE-----
                MIICtzCCAZ+gAwIBAgIBZTANBgkqhkiG9w0BAQsFADASMRAwDgYDVQQDEwdRTmV0
                IENBMCAXDTI2MTEyODAyMTIzNVoYDzIxMjYxMTI4MDIxMjM1WjASMRAwDgYDVQQD
                EwdRTmV0IENBMIIBIjANBgkqhkiG9w0BAQEFAAOCAQ8AMIIBCgKCAQEA9OexuFsq
                gb7ZyQy+lqABpgwT5krYSWPYVrWUE73gVABBT2RVt3kEpkqmkG46aIu+0dikCZHI
                fDdwke3WFyDtRzeJ5waki7HNXRjNCmEei9iqqA1P3Z9AcgyrVElpMVd21Nz9UVts
                BigZ+ANgPwhSuMEY8l9YsvNcM2JnUbCo3CQwdhengFkD22MTlMj5/xVktfrDNpTA
                dmhqOna9fk/+3s2X+3L4vxvOBuOC9v8yFS6U9heHpBql/FDAjpOqWQ/RYWTLAhzU
                xQ2v2hCxzrxK1R4Xl7SFz62jGje7bx2pd3D78agYEm2nGXWVKu4iy7EKB8i8Q5tr
                Ig+/lKabfajWMwIDAQABoxYwFDASBgNVHRMBAf8ECDAGAQH/AgEAMA0GCSqGSIb3
                DQEBCwUAA4IBAQC2ZXqPyyhO08xWnDIHQRMZDQUIjA+dR0Ca3OayzwypDp/SQoLh
                OcIQN64FvVvlR/QgvZYVxAH0G3K7GpKwTWXlUk32FwAyTlfVq5hfDZ40YpSIAEzL
                BjdaVZ+G0qKiW7AiWIqmhezBYa3PQFAuUiOEFF2okTVK/2XSKoP5dTuv9M6iUCPM
                /k0ts12eA+JhtJZN97/pULLFl6VBRa/3vVJJD99vmMeMmjJSECPlCYBeWr3qUvd3
                LSD4I+tb5Re8CdaLAvsIIXcT1om5ncXS7xtYiWkh5w2yk8fmeN2K6m+Qtq23C/Qr
                sSKD/RLmldaz1e2V5e3L8jed8PB7R+wnFLX0
                -----END CERTIFICATE-----
              cluster: prod
              generation: 2
              recipient: age1wqtzu98ny25k07eft9qz3yw6tahmltrl7hf904cn2w8dj7f5ycysaywuv5
              witness: 10.0.9.9
          - startDevice: {}
          - stopDevice: {}
          - putDeviceAway: {}
          host: n2
        - actions:
          - receiveAuthkey:
              generation: 1
          - checkImport:
              guests:
              - 300
              storages:
              - local-lvm
          - importGuests:
              guests:
              - 300
              storages:
              - local-lvm
          - restoreLocalConfig:
              rejected: 63cfadab72d427e411bb653f1b61fc64197555091142fa07c4cac2393944a17b
              unmanaged: true
          - restoreClusterConfig:
              rejected: 63cfadab72d427e411bb653f1b61fc64197555091142fa07c4cac2393944a17b
          - rejoinCluster:
              generation: 1
          - checkRescueLink: {}
          - addRescueLink: {}
          host: n3
        config:
          digest: c300e433740885757be5070a55319e56d4bd654ea069baddd6260fa9136fc351
          text: |
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.0.0.1
                ring1_addr: 10.0.1.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.0.0.2
                ring1_addr: 10.0.1.2
              }
              node {
                name: n3
                nodeid: 3
                quorum_votes: 1
                ring0_addr: 10.0.0.3
                ring1_addr: 10.0.1.3
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: prod
              config_version: 8
              interface {
                linknumber: 0
              }
              interface {
                linknumber: 1
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              version: 2
            }
          version: 8
        confirmTimeoutSeconds: 45
        course: Local
        risk: Live
        summary: A stage of type Local
      - actions:
        - actions:
          - exchangeAuthkey:
              generation: 2
          - setExpectedVotes:
              dead:
              - 4
              votes: 2
          - bury:
              keepsKey: 1
              livesAlone: true
              machineId: dbda3573fc9c4a8894b31537a7ddbde1
              name: n4
              nodeId: 4
          host: n1
        back:
          digest: 1355889bab076e2e6f75fd3b4943fd398a7d54c034c17e12474741720cfbf4ba
          text: |
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.0.0.1
                ring1_addr: 10.0.1.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.0.0.2
                ring1_addr: 10.0.1.2
              }
              node {
                name: n3
                nodeid: 3
                quorum_votes: 1
                ring0_addr: 10.0.0.3
                ring1_addr: 10.0.1.3
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: prod
              config_version: 9
              interface {
                linknumber: 0
              }
              interface {
                linknumber: 1
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              version: 2
            }
          version: 9
        config:
          digest: c300e433740885757be5070a55319e56d4bd654ea069baddd6260fa9136fc351
          text: |
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.0.0.1
                ring1_addr: 10.0.1.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.0.0.2
                ring1_addr: 10.0.1.2
              }
              node {
                name: n3
                nodeid: 3
                quorum_votes: 1
                ring0_addr: 10.0.0.3
                ring1_addr: 10.0.1.3
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: prod
              config_version: 8
              interface {
                linknumber: 0
              }
              interface {
                linknumber: 1
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              version: 2
            }
          version: 8
        confirmTimeoutSeconds: 45
        course: Write
        group:
        - host: n1
          nodeId: 1
        - host: n2
          nodeId: 2
        limits:
        - link: 0
          lossPercent: 2
          roundTripMillis: 8
        probes:
        - runningValue:
            key: totem.token
            value: '5000'
        - linkConnected:
            link: 1
        - startedWith:
            key: totem.link_mode
            value: passive
        - authkeyTaken: {}
        - membership:
            nodes:
            - 1
            - 2
        - runningValue:
            key: totem.netmtu
        risk: Recovery
        summary: A stage of type Write
      - actions:
        - actions:
          - join:
              tombstones:
              - keepsKey: 1
                livesAlone: true
                machineId: dbda3573fc9c4a8894b31537a7ddbde1
                name: n4
                nodeId: 4
          host: n3
        back:
          digest: 1355889bab076e2e6f75fd3b4943fd398a7d54c034c17e12474741720cfbf4ba
          text: |
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.0.0.1
                ring1_addr: 10.0.1.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.0.0.2
                ring1_addr: 10.0.1.2
              }
              node {
                name: n3
                nodeid: 3
                quorum_votes: 1
                ring0_addr: 10.0.0.3
                ring1_addr: 10.0.1.3
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: prod
              config_version: 9
              interface {
                linknumber: 0
              }
              interface {
                linknumber: 1
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              version: 2
            }
          version: 9
        config:
          digest: c300e433740885757be5070a55319e56d4bd654ea069baddd6260fa9136fc351
          text: |
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.0.0.1
                ring1_addr: 10.0.1.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.0.0.2
                ring1_addr: 10.0.1.2
              }
              node {
                name: n3
                nodeid: 3
                quorum_votes: 1
                ring0_addr: 10.0.0.3
                ring1_addr: 10.0.1.3
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: prod
              config_version: 8
              interface {
                linknumber: 0
              }
              interface {
                linknumber: 1
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              version: 2
            }
          version: 8
        confirmTimeoutSeconds: 45
        course: Start
        group:
        - host: n1
          nodeId: 1
        - host: n2
          nodeId: 2
        joining:
        - host: n3
          nodeId: 3
        risk: Live
        summary: A stage of type Start
      - actions:
        - actions:
          - restartCorosync: {}
          host: n3
        back:
          digest: 1355889bab076e2e6f75fd3b4943fd398a7d54c034c17e12474741720cfbf4ba
          text: |
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.0.0.1
                ring1_addr: 10.0.1.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.0.0.2
                ring1_addr: 10.0.1.2
              }
              node {
                name: n3
                nodeid: 3
                quorum_votes: 1
                ring0_addr: 10.0.0.3
                ring1_addr: 10.0.1.3
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: prod
              config_version: 9
              interface {
                linknumber: 0
              }
              interface {
                linknumber: 1
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              version: 2
            }
          version: 9
        config:
          digest: c300e433740885757be5070a55319e56d4bd654ea069baddd6260fa9136fc351
          text: |
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.0.0.1
                ring1_addr: 10.0.1.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.0.0.2
                ring1_addr: 10.0.1.2
              }
              node {
                name: n3
                nodeid: 3
                quorum_votes: 1
                ring0_addr: 10.0.0.3
                ring1_addr: 10.0.1.3
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: prod
              config_version: 8
              interface {
                linknumber: 0
              }
              interface {
                linknumber: 1
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              version: 2
            }
          version: 8
        confirmTimeoutSeconds: 45
        course: Restart
        group:
        - host: n1
          nodeId: 1
        - host: n2
          nodeId: 2
        joining:
        - host: n3
          nodeId: 3
        risk: NodeRestart
        summary: A stage of type Restart
      - back:
          digest: 1355889bab076e2e6f75fd3b4943fd398a7d54c034c17e12474741720cfbf4ba
          text: |
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.0.0.1
                ring1_addr: 10.0.1.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.0.0.2
                ring1_addr: 10.0.1.2
              }
              node {
                name: n3
                nodeid: 3
                quorum_votes: 1
                ring0_addr: 10.0.0.3
                ring1_addr: 10.0.1.3
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: prod
              config_version: 9
              interface {
                linknumber: 0
              }
              interface {
                linknumber: 1
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              version: 2
            }
          version: 9
        config:
          digest: c300e433740885757be5070a55319e56d4bd654ea069baddd6260fa9136fc351
          text: |
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.0.0.1
                ring1_addr: 10.0.1.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.0.0.2
                ring1_addr: 10.0.1.2
              }
              node {
                name: n3
                nodeid: 3
                quorum_votes: 1
                ring0_addr: 10.0.0.3
                ring1_addr: 10.0.1.3
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: prod
              config_version: 8
              interface {
                linknumber: 0
              }
              interface {
                linknumber: 1
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              version: 2
            }
          version: 8
        confirmTimeoutSeconds: 45
        course: Outage
        group:
        - host: n1
          nodeId: 1
        - host: n2
          nodeId: 2
        risk: Outage
        summary: A stage of type Outage
      - actions:
        - actions:
          - writeDatacenterConfig:
              migration:
                network: 10.0.1.0/24
                type: Insecure
              parent: e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855
              replication:
                network: 10.0.1.0/24
                type: Insecure
          host: n1
        - actions:
          - writeDatacenterConfig:
              migration:
                type: Secure
              parent: e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855
              replication:
                type: Default
          host: n2
        config:
          digest: c300e433740885757be5070a55319e56d4bd654ea069baddd6260fa9136fc351
          text: |
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.0.0.1
                ring1_addr: 10.0.1.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.0.0.2
                ring1_addr: 10.0.1.2
              }
              node {
                name: n3
                nodeid: 3
                quorum_votes: 1
                ring0_addr: 10.0.0.3
                ring1_addr: 10.0.1.3
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: prod
              config_version: 8
              interface {
                linknumber: 0
              }
              interface {
                linknumber: 1
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              version: 2
            }
          version: 8
        confirmTimeoutSeconds: 45
        course: Datacenter
        group:
        - host: n1
          nodeId: 1
        - host: n2
          nodeId: 2
        risk: Live
        summary: A stage of type Datacenter
      - actions:
        - actions:
          - stopCorosync: {}
          - leaveCluster: {}
          - editHost:
              edit:
                addAddress:
                  address: 10.0.6.1/24
                  gateway: 10.0.6.254
                  interface: eth0
                  mtuBytes: 9000
                  peers:
                  - 10.0.6.2
                  replaces: 10.0.0.1
              onlyChecks: false
          - editHost:
              edit:
                useAddress:
                  from:
                  - 10.0.0.1
                  gateway: 10.0.6.254
                  node: n1
                  to: 10.0.6.1
              onlyChecks: false
          - editHost:
              edit:
                removeAddresses:
                  addresses:
                  - 10.0.0.1
              onlyChecks: true
          - editHost:
              edit:
                rename:
                  from: n1
                  to: b1
              onlyChecks: false
          host: n1
        - actions:
          - stopToSeparate:
              sharedStorages:
              - nfs
          - separate:
              sharedStorages:
              - nfs
          - repair:
              restartPmxcfs: {}
          - repair:
              replaceDatabase: {}
          - repair:
              correctHosts:
                moves:
                - from: 10.0.7.2
                  node: n2
                  to: 10.0.0.2
          - repair:
              announceAddress: {}
          - repair:
              updateTrust:
                renewsCertificate: true
          - repair:
              checkReunion: {}
          - repair:
              reunite: {}
          - repair:
              detach:
                sharedStorages:
                - nfs
                withAll: true
          - repair:
              trustMachine:
                host: n3
                recipient: age1wqtzu98ny25k07eft9qz3yw6tahmltrl7hf904cn2w8dj7f5ycysaywuv5
          - repair:
              restoreFiles:
                dismiss:
                - 5d1c0a7be394
                overwrite:
                - c47e19f2ab08
                restore:
                - 71a8c5e0d2b6
          - repair:
              reissueAuthority: {}
          host: n2
        config:
          digest: c300e433740885757be5070a55319e56d4bd654ea069baddd6260fa9136fc351
          text: |
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.0.0.1
                ring1_addr: 10.0.1.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.0.0.2
                ring1_addr: 10.0.1.2
              }
              node {
                name: n3
                nodeid: 3
                quorum_votes: 1
                ring0_addr: 10.0.0.3
                ring1_addr: 10.0.1.3
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: prod
              config_version: 8
              interface {
                linknumber: 0
              }
              interface {
                linknumber: 1
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              version: 2
            }
          version: 8
        confirmTimeoutSeconds: 45
        course: Local
        risk: Dissolution
        summary: A stage of type Local
      summary: Every action, probe and stage type
  status:
    certificates:
    - certificate: |
        -----BEGIN CERTIFICATE-----
        MIICmzCCAYOgAwIBAgIBZzANBgkqhkiG9w0BAQsFADASMRAwDgYDVQQDEwdRTmV0
        IENBMCAXDTI2MTEyODA1MTY1OVoYDzIxMjYxMTI4MDUxNjU5WjAOMQwwCgYDVQQD
        EwNsYWIwggEiMA0GCSqGSIb3DQEBAQUAA4IBDwAwggEKAoIBAQC6IP11sWAfBItN
        3Uv1oWde0pfMPqd5TIDPUKPRe1aUagpvaXfOxG7nWAz8IMzN6UtM2dbJ95ILcOTu
        UDks6r1xw1qb9TEs4We6xQwskrAbFkBaCtjNEOufNP9EJN1pIILl6AYsW5qFaKcJ
        aPr5MPYO4aSB+4PupSBdjC68/Yt0yNYFk3Rjbx5cS2ce1TNYCKwY8eyzBGLax6hb
        srMScXJJgvRg1HrlgEMDppsBd4nSmHoWoUoy0B5Hm0+YBmDznh8SMT7Isfci83HV
        1akZLcg/XA/ddEXf64WsPr6ZdK+pXWND/43V2IFqSCAZUfqq9UgOfITrYXfdZA82
        AYeD/5ArAgMBAAEwDQYJKoZIhvcNAQELBQADggEBAFhztZNCf7Mn5gtd+8vxbeeP
        5iqjgYUDXlsdoQhbjiRtberYol/I0QKNpqNqMNE8wSHtMUvxaX1f3upLRDAKw6wN
        wxStCnlxbNV5XtMA9sYvM0vYWwV9oEH45Z/cpp0M6doGPn/zD66nzhySd2BNxdWe
        r4J2nRfMbAzY8c2iK8AcTieiWiKzBec2l57mYcmPvzhs2O7M+CVXgspRtcsk26zJ
        +u95ayba4QMD0cwJmY70hLbyCvskmfryWTEL6dp6G9j1RlKcePuIif1gYXJXWglT
        Hcb7+aARY3JKLX7s+rTnylDXz4Uap9urxUFdWDZu58frIKpEmZmnxAjRnrWgENg=
        -----END CERTIFICATE-----
      host: n1
    conditions:
    - lastTransitionTime: 2026-12-19T19:05:51Z
      message: prod-7 waits for approval
      observedGeneration: 1
      reason: WaitingForApproval
      status: 'True'
      type: Waiting
    joinDeadline: 2026-12-19T19:06:36Z
    releasedStage: 0
    sealed:
    - data: |
        -----BEGIN AGE ENCRYPTED FILE-----
        YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSBDdTY5aVYxSUc4eXd0VmJE
        WnZkMWp4U3MzY0FUUnRNTHBZZ1h3Qy9lYWtZCkVjTjBYdlhhRXVHN2N1UjM3R2wv
        azdHb3Y4M0hZOHFOWFpGaGk4UWR1Um8KLT4gUmNDcFYtZ3JlYXNlIGkpYENBbWBN
        IHIgaDQgaU0idkwKVllJWGl5U0lxeDkxUmljcXgxMXhSMWc4Vk0zbUljNmZObHFX
        N0VGaTBXeHRrTGtpaXR4OWhXbDRZTituT1RNcApqZmFPbmw4ZmNCODdNakNsQStH
        UkpBCi0tLSB0d2ZZU21xcG9qZzY1OGtDN2p2dW1XRlc4TmhSbnBJamE2TG1Zckor
        dEc4CnaORatPvQ1JDO7u4Q6kjsQlxaCcWuUONIAyUvNqTenUivEAbMke8Xl434dg
        vEg=
        -----END AGE ENCRYPTED FILE-----
      host: n1
    stage: 0/7
