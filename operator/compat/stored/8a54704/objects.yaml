# Objects as commit 8a54704 stored them, read from a lab. The annotation `digest` is the digest of the plan.
items:
- apiVersion: pvecm.io/v1alpha1
  kind: PveCluster
  metadata:
    name: three-nodes
  spec:
    deletionPolicy: Orphan
    links:
    - network: 10.50.0.0/24
      number: 0
    - network: 10.51.0.0/24
      number: 1
    nodes:
    - name: n1
    - name: n2
    rollout:
      approval: Automatic
      confirmTimeoutSeconds: 10
      drift: Correct
      highAvailability: RequireIdle
      maxRisk: NodeRestart
      paused: false
      removal: RefuseIfReferenced
  status:
    authkey:
      fingerprint: 4cd05b4b9fde0b02
      generation: 0
    clusterName: three-nodes
    conditions:
    - lastTransitionTime: '2026-12-19T19:06:17Z'
      message: three-nodes is as the spec wants it on n1, n2
      observedGeneration: 3
      reason: AsWanted
      status: 'True'
      type: Ready
    - lastTransitionTime: '2026-12-19T19:06:17Z'
      message: nothing is being changed
      observedGeneration: 3
      reason: AsWanted
      status: 'False'
      type: Reconciling
    - lastTransitionTime: '2026-12-19T19:05:51Z'
      message: nobody has to act
      observedGeneration: 3
      reason: AsWanted
      status: 'False'
      type: Stalled
    - lastTransitionTime: '2026-12-19T19:05:52Z'
      message: the cluster has quorum
      observedGeneration: 3
      reason: Quorate
      status: 'True'
      type: Quorate
    - lastTransitionTime: '2026-12-19T19:05:51Z'
      message: the agents of all hosts are heard
      observedGeneration: 3
      reason: HeartbeatFresh
      status: 'True'
      type: HostsConnected
    - lastTransitionTime: '2026-12-19T19:05:51Z'
      message: no managed value was edited elsewhere
      observedGeneration: 3
      reason: AsWanted
      status: 'False'
      type: Drifted
    - lastTransitionTime: '2026-12-19T19:05:51Z'
      message: changes are carried out
      observedGeneration: 3
      reason: NotPaused
      status: 'False'
      type: Paused
    configVersion: 10
    nodes:
    - addresses:
      - address: 10.50.0.1
        link: 0
      - address: 10.51.0.1
        link: 1
      name: n1
      nodeId: 1
      online: true
      votes: 1
    - addresses:
      - address: 10.50.0.2
        link: 0
      - address: 10.51.0.2
        link: 1
      name: n2
      nodeId: 2
      online: true
      votes: 1
    nodesReady: 2/2
    observedGeneration: 3
    plan:
      sentence: three-nodes is as the spec wants it on n1, n2
    quorum:
      expected: 2
      failuresSurvived: 0
      needed: 2
      present: 2
- apiVersion: pvecm.io/v1alpha1
  kind: PveHost
  metadata:
    name: n1
  spec:
    afterRemoval: PutAway
    measure: 0
    paused: false
    role: Member
  status:
    addresses:
    - cidr: 10.49.0.1/24
      interface: mgmt
    - cidr: 10.50.0.1/24
      interface: net0
    - cidr: 10.51.0.1/24
      interface: net1
    - cidr: 10.52.0.1/24
      interface: net2
    agentVersion: 0.0.1
    applied:
      change: 5
      changeDigest: 7f1575f3978f065c5d84a559d5b03f2174d2ba58badee2e043aff59a121db1bc
      result: Confirmed
      stage: 4
    authkey:
      fingerprint: 4cd05b4b9fde0b02
      generation: 0
    bootId: 38b84369-4541-41ba-8534-e674d34a47da
    cluster:
      configDigest: 1833af310a7b3e61089b13a6a4225f5381673d4b41522edae50d1a657b963f63
      name: three-nodes
      uid: 6ff18716-d5f8-418e-938e-d8cbf9dad94d
    conditions:
    - lastTransitionTime: '2026-12-19T19:05:51Z'
      message: the agent's heartbeat is fresh
      reason: HeartbeatFresh
      status: 'True'
      type: Connected
    - lastTransitionTime: '2026-12-19T19:05:52Z'
      message: ''
      observedGeneration: 1
      reason: AsWanted
      status: 'True'
      type: Ready
    - lastTransitionTime: '2026-12-19T19:05:52Z'
      message: ''
      observedGeneration: 1
      reason: AsWanted
      status: 'True'
      type: Quorate
    - lastTransitionTime: '2026-12-19T19:06:16Z'
      message: ''
      observedGeneration: 1
      reason: AsWanted
      status: 'True'
      type: LinksHealthy
    - lastTransitionTime: '2026-12-19T19:05:51Z'
      message: ''
      observedGeneration: 1
      reason: AsWanted
      status: 'False'
      type: Drifted
    - lastTransitionTime: '2026-12-19T19:06:16Z'
      message: ''
      observedGeneration: 1
      reason: AsWanted
      status: 'True'
      type: Applied
    corosyncVersion: 3.1.7-1+deb12u2
    datacenter:
      digest: e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855
    files:
      disk:
        digest: 1833af310a7b3e61089b13a6a4225f5381673d4b41522edae50d1a657b963f63
        version: 10
      pmxcfs:
        digest: 1833af310a7b3e61089b13a6a4225f5381673d4b41522edae50d1a657b963f63
        version: 10
    ha:
      canDisarm: false
      state: Absent
    hostname: n1
    ledger:
      highestChange: 5
    machineId: 87b6aa6bd1f2409e8372eb54e78480f1
    membership:
      localNodeId: 1
      members:
      - 1
      - 2
      ringId: '1.11'
    nameAddresses:
    - 10.50.0.1
    observedGeneration: 1
    pmxcfs:
      mounted: true
      writable: true
    quorum:
      expectedVotes: 2
      quorate: true
      quorumVotes: 2
      totalVotes: 2
    running:
      configVersion: 10
      startedWith:
      - key: totem.ip_version
        value: ipv4-6
      - key: totem.link_mode
        value: passive
      - key: totem.transport
        value: knet
    sealingKey: age1smtjm049sr8ym7crzhxlmdy0294tj84pfw3rsmkcqd3p9lmpz30s2hss30
    tokenExpiry: '2027-03-19T19:05:51Z'
    tombstones:
    - machineId: dbda3573fc9c4a8894b31537a7ddbde1
      name: n3
      nodeId: 3
- apiVersion: pvecm.io/v1alpha1
  kind: PveHost
  metadata:
    name: n2
  spec:
    afterRemoval: PutAway
    measure: 0
    paused: false
    role: Member
  status:
    addresses:
    - cidr: 10.49.0.2/24
      interface: mgmt
    - cidr: 10.50.0.2/24
      interface: net0
    - cidr: 10.51.0.2/24
      interface: net1
    - cidr: 10.52.0.2/24
      interface: net2
    agentVersion: 0.0.1
    applied:
      change: 5
      changeDigest: 7f1575f3978f065c5d84a559d5b03f2174d2ba58badee2e043aff59a121db1bc
      result: Confirmed
      stage: 2
    authkey:
      fingerprint: 4cd05b4b9fde0b02
      generation: 0
    bootId: a605f9a8-39be-4f48-b962-1c4fd9a2c08d
    cluster:
      configDigest: 1833af310a7b3e61089b13a6a4225f5381673d4b41522edae50d1a657b963f63
      name: three-nodes
      uid: 6ff18716-d5f8-418e-938e-d8cbf9dad94d
    conditions:
    - lastTransitionTime: '2026-12-19T19:05:51Z'
      message: the agent's heartbeat is fresh
      reason: HeartbeatFresh
      status: 'True'
      type: Connected
    - lastTransitionTime: '2026-12-19T19:05:58Z'
      message: ''
      observedGeneration: 1
      reason: AsWanted
      status: 'True'
      type: Ready
    - lastTransitionTime: '2026-12-19T19:05:58Z'
      message: ''
      observedGeneration: 1
      reason: AsWanted
      status: 'True'
      type: Quorate
    - lastTransitionTime: '2026-12-19T19:06:16Z'
      message: ''
      observedGeneration: 1
      reason: AsWanted
      status: 'True'
      type: LinksHealthy
    - lastTransitionTime: '2026-12-19T19:05:51Z'
      message: ''
      observedGeneration: 1
      reason: AsWanted
      status: 'False'
      type: Drifted
    - lastTransitionTime: '2026-12-19T19:06:16Z'
      message: ''
      observedGeneration: 1
      reason: AsWanted
      status: 'True'
      type: Applied
    corosyncVersion: 3.1.7-1+deb12u2
    datacenter:
      digest: e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855
    files:
      disk:
        digest: 1833af310a7b3e61089b13a6a4225f5381673d4b41522edae50d1a657b963f63
        version: 10
      pmxcfs:
        digest: 1833af310a7b3e61089b13a6a4225f5381673d4b41522edae50d1a657b963f63
        version: 10
    ha:
      canDisarm: false
      state: Absent
    hostname: n2
    ledger:
      highestChange: 5
    machineId: c2ff51a06bfb43b9b2bdda7ee4f793d6
    membership:
      localNodeId: 2
      members:
      - 1
      - 2
      ringId: '1.11'
    nameAddresses:
    - 10.50.0.2
    observedGeneration: 1
    pmxcfs:
      mounted: true
      writable: true
    quorum:
      expectedVotes: 2
      quorate: true
      quorumVotes: 2
      totalVotes: 2
    running:
      configVersion: 10
      startedWith:
      - key: totem.ip_version
        value: ipv4-6
      - key: totem.link_mode
        value: passive
      - key: totem.transport
        value: knet
    sealingKey: age1zrdy8hr62ncltt8uzy7tunt45p9y4lcprsp0guyy836zvsshe5dqxge3wm
    tokenExpiry: '2027-03-19T19:05:51Z'
    tombstones:
    - machineId: dbda3573fc9c4a8894b31537a7ddbde1
      name: n3
      nodeId: 3
- apiVersion: pvecm.io/v1alpha1
  kind: PveHost
  metadata:
    name: n3
  spec:
    afterRemoval: PutAway
    measure: 0
    paused: false
    role: Member
  status:
    addresses:
    - cidr: 10.49.0.3/24
      interface: mgmt
    - cidr: 10.50.0.3/24
      interface: net0
    - cidr: 10.51.0.3/24
      interface: net1
    - cidr: 10.52.0.3/24
      interface: net2
    agentVersion: 0.0.1
    applied:
      change: 5
      changeDigest: 7f1575f3978f065c5d84a559d5b03f2174d2ba58badee2e043aff59a121db1bc
      result: Confirmed
      stage: 3
    bootId: 4a0fb4ca-0fe8-46f3-9eee-223e098cd336
    conditions:
    - lastTransitionTime: '2026-12-19T19:05:51Z'
      message: the agent's heartbeat is fresh
      reason: HeartbeatFresh
      status: 'True'
      type: Connected
    - lastTransitionTime: '2026-12-19T19:06:16Z'
      message: ''
      observedGeneration: 1
      reason: AsWanted
      status: 'True'
      type: Ready
    - lastTransitionTime: '2026-12-19T19:06:14Z'
      message: corosync does not run
      observedGeneration: 1
      reason: NotQuorate
      status: 'False'
      type: Quorate
    - lastTransitionTime: '2026-12-19T19:06:12Z'
      message: ''
      observedGeneration: 1
      reason: AsWanted
      status: 'True'
      type: LinksHealthy
    - lastTransitionTime: '2026-12-19T19:05:51Z'
      message: ''
      observedGeneration: 1
      reason: AsWanted
      status: 'False'
      type: Drifted
    - lastTransitionTime: '2026-12-19T19:06:16Z'
      message: ''
      observedGeneration: 1
      reason: AsWanted
      status: 'True'
      type: Applied
    corosyncVersion: 3.1.7-1+deb12u2
    datacenter:
      digest: e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855
    files: null
    ha:
      canDisarm: false
      state: Absent
    hostname: n3
    ledger:
      highestChange: 5
    machineId: dbda3573fc9c4a8894b31537a7ddbde1
    nameAddresses:
    - 10.50.0.3
    observedGeneration: 1
    pmxcfs:
      mounted: true
      writable: true
    sealingKey: age10deewdn84x2sxvfjcqr5k6dnwtnwqagd4xdzq8t92qevej9qzdss3f7xlm
    tokenExpiry: '2027-03-19T19:05:51Z'
- apiVersion: pvecm.io/v1alpha1
  kind: PveChange
  metadata:
    name: three-nodes-3
    labels:
      pvecm.io/cluster: three-nodes
    annotations:
      digest: 37b9baae333764a535fa579be655e4fb3b048ea2e5edd54cc38b372c4f01ab53
  spec:
    approved: false
    clusterRef:
      name: three-nodes
      uid: 6ff18716-d5f8-418e-938e-d8cbf9dad94d
    number: 3
    plan:
      generation: 1
      parent:
        configVersion: 4
        digest: 65de5a8468b8df740101f98f797663bdf69f00d3ba6b8836c4de582734a4c348
      risk: Live
      stages:
      - actions:
        - actions:
          - sealAuthkey:
              recipient: age10deewdn84x2sxvfjcqr5k6dnwtnwqagd4xdzq8t92qevej9qzdss3f7xlm
              to: n3
          host: n1
        - actions:
          - receiveAuthkey: {}
          host: n3
        config:
          digest: 65de5a8468b8df740101f98f797663bdf69f00d3ba6b8836c4de582734a4c348
          text: |+
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.50.0.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.50.0.2
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: three-nodes
              config_version: 4
              interface {
                knet_link_priority: 10
                linknumber: 0
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              token_coefficient: 125
              version: 2
            }

          version: 4
        confirmTimeoutSeconds: 10
        course: Local
        risk: Live
        summary: n1 seals the authkey for n3, which takes it
      - back:
          digest: 41c94966aaa6183414011e33b47b135a098cb30205d4097dbe5a08e559473280
          text: |+
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.50.0.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.50.0.2
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: three-nodes
              config_version: 7
              interface {
                knet_link_priority: 10
                linknumber: 0
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              token_coefficient: 125
              version: 2
            }

          version: 7
        config:
          digest: 18faed9e4439dec9b7a4e85fb3d57b6cc8fcccf789b12ec4ded13cae4a4cc342
          text: |+
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.50.0.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.50.0.2
              }
              node {
                name: n3
                nodeid: 3
                quorum_votes: 1
                ring0_addr: 10.50.0.3
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: three-nodes
              config_version: 6
              interface {
                knet_link_priority: 10
                linknumber: 0
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              token_coefficient: 125
              version: 2
            }

          version: 6
        confirmTimeoutSeconds: 10
        course: Write
        group:
        - host: n1
          nodeId: 1
        - host: n2
          nodeId: 2
        probes:
        - runningValue:
            key: nodelist.node.2.name
            value: n3
        - runningValue:
            key: nodelist.node.2.nodeid
            value: '3'
        - runningValue:
            key: nodelist.node.2.quorum_votes
            value: '1'
        - runningValue:
            key: nodelist.node.2.ring0_addr
            value: 10.50.0.3
        - runningValue:
            key: runtime.config.totem.token
            value: '3125'
        - runningValue:
            key: totem.config_version
            value: '6'
        - linkConnected:
            link: 0
        - membership:
            nodes:
            - 1
            - 2
        risk: Live
        summary: List n3 as node 3
      - actions:
        - actions:
          - join: {}
          host: n3
        back:
          digest: 41c94966aaa6183414011e33b47b135a098cb30205d4097dbe5a08e559473280
          text: |+
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.50.0.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.50.0.2
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: three-nodes
              config_version: 7
              interface {
                knet_link_priority: 10
                linknumber: 0
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              token_coefficient: 125
              version: 2
            }

          version: 7
        config:
          digest: 18faed9e4439dec9b7a4e85fb3d57b6cc8fcccf789b12ec4ded13cae4a4cc342
          text: |+
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.50.0.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.50.0.2
              }
              node {
                name: n3
                nodeid: 3
                quorum_votes: 1
                ring0_addr: 10.50.0.3
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: three-nodes
              config_version: 6
              interface {
                knet_link_priority: 10
                linknumber: 0
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              token_coefficient: 125
              version: 2
            }

          version: 6
        confirmTimeoutSeconds: 10
        course: Start
        group:
        - host: n1
          nodeId: 1
        - host: n2
          nodeId: 2
        joining:
        - host: n3
          nodeId: 3
        probes:
        - linkConnected:
            link: 0
        - membership:
            nodes:
            - 1
            - 2
            - 3
        risk: Live
        summary: Start corosync and pmxcfs on n3
      summary: n3 joins the cluster three-nodes
  status:
    hosts:
    - host: n1
      result: Confirmed
      stage: 3
    - host: n2
      result: Confirmed
      stage: 3
    - host: n3
      result: Confirmed
      stage: 3
    message: in force on every host
    outcome: Succeeded
    releasedStage: 3
    stage: 3/3
- apiVersion: pvecm.io/v1alpha1
  kind: PveChange
  metadata:
    name: three-nodes-4
    labels:
      pvecm.io/cluster: three-nodes
    annotations:
      digest: a34042198da89e6f25d3b444cb94c3aa5f8926e6b48e481956425996be0517b8
  spec:
    approved: false
    clusterRef:
      name: three-nodes
      uid: 6ff18716-d5f8-418e-938e-d8cbf9dad94d
    number: 4
    plan:
      generation: 2
      parent:
        configVersion: 6
        digest: 18faed9e4439dec9b7a4e85fb3d57b6cc8fcccf789b12ec4ded13cae4a4cc342
      risk: Live
      stages:
      - back:
          digest: 6ed0b3ffdbd1803c0307ca3526f639409e9f3b6fd3fc12da908f1c56b71c247d
          text: |+
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.50.0.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.50.0.2
              }
              node {
                name: n3
                nodeid: 3
                quorum_votes: 1
                ring0_addr: 10.50.0.3
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: three-nodes
              config_version: 9
              interface {
                knet_link_priority: 10
                linknumber: 0
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              token_coefficient: 125
              version: 2
            }

          version: 9
        config:
          digest: 30381ab49680b0d6637aa15ae37a8241dfc550cf7c486d49f9b75b2437710ff3
          text: |+
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.50.0.1
                ring1_addr: 10.51.0.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.50.0.2
                ring1_addr: 10.51.0.2
              }
              node {
                name: n3
                nodeid: 3
                quorum_votes: 1
                ring0_addr: 10.50.0.3
                ring1_addr: 10.51.0.3
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: three-nodes
              config_version: 8
              interface {
                knet_link_priority: 10
                linknumber: 0
              }
              interface {
                linknumber: 1
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              token_coefficient: 125
              version: 2
            }

          version: 8
        confirmTimeoutSeconds: 10
        course: Write
        group:
        - host: n1
          nodeId: 1
        - host: n2
          nodeId: 2
        - host: n3
          nodeId: 3
        probes:
        - runningValue:
            key: nodelist.node.0.ring1_addr
            value: 10.51.0.1
        - runningValue:
            key: nodelist.node.1.ring1_addr
            value: 10.51.0.2
        - runningValue:
            key: nodelist.node.2.ring1_addr
            value: 10.51.0.3
        - runningValue:
            key: totem.config_version
            value: '8'
        - linkConnected:
            link: 0
        - linkConnected:
            link: 1
        - membership:
            nodes:
            - 1
            - 2
            - 3
        risk: Live
        summary: Add link 1 on every node
      summary: 'On n1, n2, n3: add link 1'
  status:
    hosts:
    - host: n1
      result: Confirmed
      stage: 1
    - host: n2
      result: Confirmed
      stage: 1
    - host: n3
      result: Confirmed
      stage: 1
    message: in force on every host
    outcome: Succeeded
    releasedStage: 1
    stage: 1/1
- apiVersion: pvecm.io/v1alpha1
  kind: PveChange
  metadata:
    name: three-nodes-5
    labels:
      pvecm.io/cluster: three-nodes
    annotations:
      digest: 7f1575f3978f065c5d84a559d5b03f2174d2ba58badee2e043aff59a121db1bc
  spec:
    approved: false
    clusterRef:
      name: three-nodes
      uid: 6ff18716-d5f8-418e-938e-d8cbf9dad94d
    number: 5
    plan:
      generation: 3
      parent:
        configVersion: 8
        digest: 30381ab49680b0d6637aa15ae37a8241dfc550cf7c486d49f9b75b2437710ff3
      risk: NodeRestart
      stages:
      - actions:
        - actions:
          - stopCorosync: {}
          host: n3
        config:
          digest: 30381ab49680b0d6637aa15ae37a8241dfc550cf7c486d49f9b75b2437710ff3
          text: |+
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.50.0.1
                ring1_addr: 10.51.0.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.50.0.2
                ring1_addr: 10.51.0.2
              }
              node {
                name: n3
                nodeid: 3
                quorum_votes: 1
                ring0_addr: 10.50.0.3
                ring1_addr: 10.51.0.3
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: three-nodes
              config_version: 8
              interface {
                knet_link_priority: 10
                linknumber: 0
              }
              interface {
                linknumber: 1
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              token_coefficient: 125
              version: 2
            }

          version: 8
        confirmTimeoutSeconds: 10
        course: Local
        risk: NodeRestart
        summary: Stop corosync and pmxcfs on n3
      - actions:
        - actions:
          - bury:
              machineId: dbda3573fc9c4a8894b31537a7ddbde1
              name: n3
              nodeId: 3
          host: n1
        - actions:
          - bury:
              machineId: dbda3573fc9c4a8894b31537a7ddbde1
              name: n3
              nodeId: 3
          host: n2
        back:
          digest: 75048f189d7a2be04fada3e3e4f2c1f61846f1957a0336c9b6d5a149b2f35aae
          text: |+
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.50.0.1
                ring1_addr: 10.51.0.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.50.0.2
                ring1_addr: 10.51.0.2
              }
              node {
                name: n3
                nodeid: 3
                quorum_votes: 1
                ring0_addr: 10.50.0.3
                ring1_addr: 10.51.0.3
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: three-nodes
              config_version: 11
              interface {
                knet_link_priority: 10
                linknumber: 0
              }
              interface {
                linknumber: 1
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              token_coefficient: 125
              version: 2
            }

          version: 11
        config:
          digest: 1833af310a7b3e61089b13a6a4225f5381673d4b41522edae50d1a657b963f63
          text: |+
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.50.0.1
                ring1_addr: 10.51.0.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.50.0.2
                ring1_addr: 10.51.0.2
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: three-nodes
              config_version: 10
              interface {
                knet_link_priority: 10
                linknumber: 0
              }
              interface {
                linknumber: 1
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              token_coefficient: 125
              version: 2
            }

          version: 10
        confirmTimeoutSeconds: 10
        course: Write
        group:
        - host: n1
          nodeId: 1
        - host: n2
          nodeId: 2
        probes:
        - runningValue:
            key: runtime.config.totem.token
            value: '3000'
        - runningValue:
            key: totem.config_version
            value: '10'
        - runningValue:
            key: nodelist.node.2.name
        - runningValue:
            key: nodelist.node.2.nodeid
        - runningValue:
            key: nodelist.node.2.quorum_votes
        - runningValue:
            key: nodelist.node.2.ring0_addr
        - runningValue:
            key: nodelist.node.2.ring1_addr
        - linkConnected:
            link: 0
        - linkConnected:
            link: 1
        - membership:
            nodes:
            - 1
            - 2
        risk: NodeRestart
        summary: Take n3, node 3, off the list
      - actions:
        - actions:
          - leaveCluster: {}
          host: n3
        config:
          digest: 1833af310a7b3e61089b13a6a4225f5381673d4b41522edae50d1a657b963f63
          text: |+
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.50.0.1
                ring1_addr: 10.51.0.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.50.0.2
                ring1_addr: 10.51.0.2
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: three-nodes
              config_version: 10
              interface {
                knet_link_priority: 10
                linknumber: 0
              }
              interface {
                linknumber: 1
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              token_coefficient: 125
              version: 2
            }

          version: 10
        confirmTimeoutSeconds: 10
        course: Local
        risk: Live
        summary: n3 puts away what it has of the cluster
      - actions:
        - actions:
          - sweep:
              machineId: dbda3573fc9c4a8894b31537a7ddbde1
              name: n3
              nodeId: 3
          host: n1
        config:
          digest: 1833af310a7b3e61089b13a6a4225f5381673d4b41522edae50d1a657b963f63
          text: |+
            logging {
              debug: off
              to_syslog: yes
            }

            nodelist {
              node {
                name: n1
                nodeid: 1
                quorum_votes: 1
                ring0_addr: 10.50.0.1
                ring1_addr: 10.51.0.1
              }
              node {
                name: n2
                nodeid: 2
                quorum_votes: 1
                ring0_addr: 10.50.0.2
                ring1_addr: 10.51.0.2
              }
            }

            quorum {
              provider: corosync_votequorum
            }

            totem {
              cluster_name: three-nodes
              config_version: 10
              interface {
                knet_link_priority: 10
                linknumber: 0
              }
              interface {
                linknumber: 1
              }
              ip_version: ipv4-6
              link_mode: passive
              secauth: on
              token_coefficient: 125
              version: 2
            }

          version: 10
        confirmTimeoutSeconds: 10
        course: Local
        risk: Live
        summary: n1 puts away what /etc/pve keeps of n3
      summary: n3 leaves the cluster three-nodes
  status:
    hosts:
    - host: n1
      result: Confirmed
      stage: 4
    - host: n2
      result: Confirmed
      stage: 2
    - host: n3
      result: Confirmed
      stage: 3
    message: in force on every host
    outcome: Succeeded
    releasedStage: 4
    stage: 4/4
