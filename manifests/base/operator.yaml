---
# Source: pvecm-operator/templates/serviceaccount.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: pvecm-operator
  namespace: pvecm-system
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: kustomize
---
# Source: pvecm-operator/templates/aggregate.yaml
# What the cluster's own roles may do with the three kinds. PveChanges are made by the operator alone, statuses are written by
# it and by the agents: no role here has `create` on the one or any verb on the other.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pvecm-operator-view
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: kustomize
    rbac.authorization.k8s.io/aggregate-to-view: "true"
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
- apiGroups: [pvecm.io]
  resources: [pveclusters, pvehosts, pvechanges]
  verbs: [get, list, watch]
# The plugin reads the leader Lease to check that an operator is running.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [pvecm-operator]
  verbs: [list]
---
# Source: pvecm-operator/templates/aggregate.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pvecm-operator-edit
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: kustomize
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
- apiGroups: [pvecm.io]
  resources: [pveclusters, pvehosts]
  verbs: [create, update, patch, delete, deletecollection]
---
# Source: pvecm-operator/templates/aggregate.yaml
# Approval is more than editing: a plan that waits for it interrupts something.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pvecm-operator-admin
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: kustomize
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
- apiGroups: [pvecm.io]
  resources: [pvechanges]
  verbs: [patch, delete, approve]
---
# Source: pvecm-operator/templates/approval.yaml
# For people who may approve: bind it in the namespaces of the clusters.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pvecm-operator-approver
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: kustomize
rules:
- apiGroups: [pvecm.io]
  resources: [pveclusters, pvehosts]
  verbs: [get, list, watch]
- apiGroups: [pvecm.io]
  resources: [pvechanges]
  verbs: [get, list, watch, patch, delete, approve]
---
# Source: pvecm-operator/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pvecm-operator
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: kustomize
rules:
  - apiGroups: [pvecm.io]
    resources: [pveclusters, pvehosts]
    verbs: [get, list, watch]
  - apiGroups: [pvecm.io]
    resources: [pveclusters]
    verbs: [patch]
  - apiGroups: [pvecm.io]
    resources: [pveclusters/status, pvehosts/status]
    verbs: [get, patch]
  - apiGroups: [pvecm.io]
    resources: [pvechanges]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [pvecm.io]
    resources: [pvechanges/status]
    verbs: [get, patch]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, list, watch]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
---
# Source: pvecm-operator/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: pvecm-operator
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: kustomize
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: pvecm-operator
subjects:
- kind: ServiceAccount
  name: pvecm-operator
  namespace: pvecm-system
---
# Source: pvecm-operator/templates/rbac.yaml
# The leader's lease, in the operator's own namespace. `create` cannot be tied to a name.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: pvecm-operator-lease
  namespace: pvecm-system
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: kustomize
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [create]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  resourceNames: [pvecm-operator]
  verbs: [get, update]
---
# Source: pvecm-operator/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: pvecm-operator-lease
  namespace: pvecm-system
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: kustomize
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: pvecm-operator-lease
subjects:
- kind: ServiceAccount
  name: pvecm-operator
  namespace: pvecm-system
---
# Source: pvecm-operator/templates/service.yaml
# For those who scrape the metrics.
apiVersion: v1
kind: Service
metadata:
  name: pvecm-operator
  namespace: pvecm-system
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  selector:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
  ports:
  - {name: http, port: 8080, targetPort: http}
---
# Source: pvecm-operator/templates/deployment.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: pvecm-operator
  namespace: pvecm-system
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  replicas: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: pvecm-operator
      app.kubernetes.io/instance: pvecm-operator
  template:
    metadata:
      labels:
        app.kubernetes.io/name: pvecm-operator
        app.kubernetes.io/instance: pvecm-operator
        app.kubernetes.io/version: "0.1.0"
        app.kubernetes.io/managed-by: kustomize
    spec:
      serviceAccountName: pvecm-operator
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
      - name: operator
        image: "pvecm-operator:0.1.0"
        imagePullPolicy: IfNotPresent
        args:
        - --listen=0.0.0.0:8080
        - --log-format=json
        - --lease-duration=15
        - --lease-renew-deadline=10
        - --lease-retry-period=2
        env:
        - name: RUST_LOG
          value: "info"
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: POD_NAMESPACE
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
        ports:
        - {name: http, containerPort: 8080}
        livenessProbe:
          httpGet: {path: /live, port: http}
        readinessProbe:
          httpGet: {path: /ready, port: http}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        resources:
          limits:
            memory: 256Mi
          requests:
            cpu: 20m
            memory: 32Mi
---
# Source: pvecm-operator/templates/agents.yaml
# The second lock on the accounts of hosts; the first is the Role that enrolment makes. Whatever such an account is
# given besides, by mistake or by theft, it writes its own host's status, Lease and token, and nothing else.
# Admission sees no reads, and no object of its own kind: there the Role is the only lock.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: pvecm-operator-agents
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: ["*"]
      apiVersions: ["*"]
      operations: ["*"]
      resources: ["*/*"]
  matchConditions:
  - name: agent
    expression: >-
      has(request.userInfo.username) &&
      request.userInfo.username.matches('^system:serviceaccount:[^:]+:pvecm-host-.+$')
  variables:
  - name: account
    expression: request.userInfo.username.split(':')
  - name: what
    expression: >-
      request.resource.group + '/' + request.resource.resource +
      (has(request.subResource) && request.subResource != '' ? '/' + request.subResource : '')
  - name: name
    expression: >-
      has(request.namespace) && request.namespace == variables.account[2] && has(request.name) ? request.name : ''
  - name: host
    expression: variables.name != '' && 'pvecm-host-' + variables.name == variables.account[3]
  validations:
  - expression: >-
      (variables.what == 'pvecm.io/pvehosts/status' && request.operation == 'UPDATE' && variables.host) ||
      (variables.what == 'coordination.k8s.io/leases' && request.operation in ['CREATE', 'UPDATE'] && variables.host) ||
      (variables.what == '/serviceaccounts/token' && variables.name == variables.account[3])
    reason: Forbidden
    messageExpression: >-
      request.userInfo.username + ' is the account of a host: it writes status, Lease and token of that host, and not ' +
      variables.what
  # These are the operator's words about a host: whose changes it obeys, for whom it votes, and whether it is heard.
  - expression: >-
      variables.what != 'pvecm.io/pvehosts/status' ||
      (object.?status.?cluster == oldObject.?status.?cluster &&
      object.?status.?clusters == oldObject.?status.?clusters &&
      object.?status.?conditions.orValue([]).filter(c, c.type == 'Connected') ==
      oldObject.?status.?conditions.orValue([]).filter(c, c.type == 'Connected'))
    reason: Forbidden
    message: an agent writes neither `cluster` nor `clusters` nor the condition `Connected` of its host
---
# Source: pvecm-operator/templates/approval.yaml
# `spec.approved` is a person's word. Writing it needs the verb `approve` on pvechanges besides `patch`;
# the operator has `patch` for its finalizer and not the verb, so it can never approve its own plan.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: pvecm-operator-approval
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [pvecm.io]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: [pvechanges]
  variables:
  - name: approves
    expression: >-
      has(object.spec.approved) && object.spec.approved &&
      !(oldObject != null && has(oldObject.spec.approved) && oldObject.spec.approved)
  validations:
  - expression: >-
      !variables.approves ||
      authorizer.group('pvecm.io').resource('pvechanges').namespace(object.metadata.namespace)
      .name(object.metadata.name).check('approve').allowed()
    reason: Forbidden
    messageExpression: >-
      request.userInfo.username + ' may not approve ' + object.metadata.name +
      ': that needs the verb approve on pvechanges'
---
# Source: pvecm-operator/templates/finalizer.yaml
# The operator has `patch` on pveclusters for its finalizer. What a cluster should be stays the user's word. It is known by its
# account's name in whatever namespace, so that the policy also holds where kustomize puts it into another one.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: pvecm-operator-finalizer
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [pvecm.io]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: [pveclusters]
  matchConditions:
  - name: operator
    expression: >-
      request.userInfo.username.startsWith('system:serviceaccount:') &&
      request.userInfo.username.endsWith(':pvecm-operator')
  validations:
  - expression: oldObject != null && object.spec == oldObject.spec
    reason: Forbidden
    message: the operator writes no spec of a PveCluster
---
# Source: pvecm-operator/templates/agents.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: pvecm-operator-agents
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  policyName: pvecm-operator-agents
  validationActions: [Deny]
---
# Source: pvecm-operator/templates/approval.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: pvecm-operator-approval
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  policyName: pvecm-operator-approval
  validationActions: [Deny]
---
# Source: pvecm-operator/templates/finalizer.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: pvecm-operator-finalizer
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.1.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  policyName: pvecm-operator-finalizer
  validationActions: [Deny]
