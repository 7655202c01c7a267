clusterName: grown
nodes:
  - name: n1
    hostRef: {name: n1}
    nodeId: 1
    votes: 2
    addresses: [{link: 0, address: 10.0.0.1}]
    managementAddress: 10.0.0.1
    interfaces: [{network: 10.0.5.0/24, name: eth7, address: 10.0.5.1}]
    previousName: old1
  - name: n2
  - name: n3
links:
  - number: 0
    network: 10.0.0.0/24
    priority: 7
    pingIntervalMillis: 300
    pingTimeoutMillis: 900
    pingPrecision: 1024
    pongCount: 3
    port: 5500
    limits: {roundTripMillis: 20, lossPercent: 2}
networks: [{network: 10.0.5.0/24, interface: eth5, mtuBytes: 9000}]
management: {network: 10.0.0.0/24, gateway: 10.0.0.254}
totem:
  transport: Knet
  tokenMillis: 5000
  tokenCoefficientMillis: 300
  consensusMillis: 9000
  linkMode: Active
  ipVersion: IPv4
  mtuBytes: 1300
  crypto: {cipher: AES128, hash: SHA512}
  compression: {model: Zlib, thresholdBytes: 200, level: 3}
  keyGeneration: 2
  obsoleteKeys: Remove
logging: {debug: Enabled, toSyslog: false, syslogPriority: Err}
quorum:
  device:
    type: Managed
    hostRef: {name: w1}
    address: 10.0.0.9
    certificatesSecretRef: {name: qnetd}
    algorithm: LMS
    certificateGeneration: 2
migration: {type: Insecure, network: 10.0.5.0/24, unencryptedTraffic: Accepted}
replication: {type: Insecure, network: 10.0.5.0/24, unencryptedTraffic: Accepted}
rollout:
  approval: Manual
  maxRisk: Outage
  highAvailability: RequireIdle
  confirmTimeoutSeconds: 40
  drift: Report
  removal: CleanReferences
  removedSettings: Revert
  paused: true
deletionPolicy: Dissolve
notifications: {enabled: true, delaySeconds: 60}
repairs: {enabled: true, chosenConfig: 0123456789ab, keepLost: [a], keepCurrent: [b], restoreGuests: [100-c], reissueAuthority: true}
acceptedRisks: [SingleLink]
acceptedProblems: [{code: NodeCrashed, node: n1, at: "2026-01-01T00:00:00Z"}]
acceptedUses: [/etc/fstab]
maintenanceRun:
  generation: 2
  kind: Upgrade
  nodes: [n1]
  options: {allowQuorumLoss: true, allowRestart: true, allowShutdown: true, ignoreCeph: true,
    noHa: true, noMigration: true, noNoout: true, withLocalDisks: true}
  timeoutSeconds: 600
fileHistory: {enabled: false, maxAgeDays: 7, maxSizeMiB: 64}
outsideCopy: {enabled: true, storage: nas, recipient: age1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqq, keepDaily: 7}
