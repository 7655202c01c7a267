base:
  apiVersion: pvecm.io/v1alpha1
  kind: PveChange
  metadata: {name: prod-7}
  spec:
    clusterRef: {name: prod, uid: 6f1c1a52-0000-4000-8000-000000000001}
    number: 7
    approved: false
    plan:
      generation: 3
      summary: link 1 is added
      risk: Live
      stages:
      - summary: link 1 is added on all nodes
        risk: Live
        course: Write
        group: [{nodeId: 1, host: n1}]
        config: {version: 5, digest: e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855, text: ""}
        actions: [{host: n1, actions: [{formCluster: {}}, {sealAuthkey: {to: n2, recipient: age1x}}]}]
        probes: [{linkConnected: {link: 1}}, {runningValue: {key: totem.token}}, {membership: {nodes: [1, 2]}}]
        confirmTimeoutSeconds: 30
cases:
- {name: a change, object: {}}
- {name: a name of another cluster, object: {metadata: {name: test-7}}, refused: "`metadata.name` must begin with the cluster's name and a dash"}
- {name: a plan rewritten, old: {}, object: {spec: {plan: {summary: link 1 is removed}}}, refused: "`plan` is immutable"}
- {name: another cluster, old: {}, object: {spec: {clusterRef: {uid: 6f1c1a52-0000-4000-8000-000000000002}}}, refused: "`clusterRef` is immutable"}
- {name: another number, old: {}, object: {spec: {number: 8}}, refused: "`number` is immutable"}
- {name: an approval, old: {}, object: {spec: {approved: true}}}
- {name: an approval withdrawn, old: {spec: {approved: true}}, object: {}, refused: "`approved` must only go from false to true"}
- {name: the first stage released, status: true, old: {}, object: {status: {releasedStage: 1}}}
- {name: the next stage released, status: true, old: {status: {releasedStage: 1}}, object: {status: {releasedStage: 2}}}
- {name: the released stage lowered, status: true, old: {status: {releasedStage: 2}}, object: {status: {releasedStage: 1}}, refused: "`status.releasedStage` must never go down"}
- {name: an outcome, status: true, old: {status: {releasedStage: 1}}, object: {status: {releasedStage: 1, outcome: Succeeded}}}
- {name: an outcome changed, status: true, old: {status: {releasedStage: 1, outcome: Failed}}, object: {status: {releasedStage: 1, outcome: Succeeded}}, refused: "`outcome` is final"}
- {name: an unknown stage type, by: schema, object: {spec: {plan: {stages: [{summary: x, risk: Live, course: Sideways, config: {version: 5, digest: e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855, text: ""}, confirmTimeoutSeconds: 30}]}}}, refused: "Unsupported value"}
