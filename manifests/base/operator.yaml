---
# Source: pvecm-operator/templates/serviceaccount.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: pvecm-operator
  namespace: pvecm-system
  labels:
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/managed-by: kustomize
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/version: 0.4.0
---
# Source: pvecm-operator/templates/aggregate.yaml
# Extends the built-in roles to the three kinds. None may create a PveChange or write a status,
# because only the operator and the agents do that.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pvecm-operator-view
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.4.0"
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
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/managed-by: kustomize
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
- apiGroups: [pvecm.io]
  resources: [pveclusters, pvehosts]
  verbs: [create, update, patch, delete, deletecollection]
---
# Source: pvecm-operator/templates/aggregate.yaml
# Approval needs more than the edit role, because such a change may interrupt service.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pvecm-operator-admin
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/managed-by: kustomize
    rbac.authorization.k8s.io/aggregate-to-admin: "true"
rules:
- apiGroups: [pvecm.io]
  resources: [pvechanges]
  verbs: [patch, delete, approve]
---
# Source: pvecm-operator/templates/approval.yaml
# The role for approvers. Bind it in the namespaces of the clusters.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pvecm-operator-approver
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/managed-by: kustomize
rules:
- apiGroups: [pvecm.io]
  resources: [pveclusters, pvehosts]
  verbs: [get, list, watch]
- apiGroups: [pvecm.io]
  resources: [pvechanges]
  verbs: [get, list, watch, patch, delete, approve]
---
# Source: pvecm-operator/templates/enroller.yaml
# The role for `kubectl pvecm host enrol`. Bind it in the namespace of the hosts. Kubernetes lets a user
# grant only what that user has, so this includes the permissions of an agent. Whoever has it can act
# as any host of that namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pvecm-operator-enroller
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/managed-by: kustomize
rules:
- apiGroups: [pvecm.io]
  resources: [pvehosts]
  verbs: [get, list, watch, create, patch]
- apiGroups: [pvecm.io]
  resources: [pvehosts/status]
  verbs: [get, patch]
- apiGroups: [pvecm.io]
  resources: [pveclusters, pvechanges]
  verbs: [get, list, watch]
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, create, patch]
- apiGroups: [""]
  resources: [serviceaccounts, secrets]
  verbs: [create, patch, delete]
- apiGroups: [""]
  resources: [serviceaccounts/token]
  verbs: [create]
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [kube-root-ca.crt]
  verbs: [get]
- apiGroups: [rbac.authorization.k8s.io]
  resources: [roles, rolebindings]
  verbs: [get, create, patch]
---
# Source: pvecm-operator/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: pvecm-operator
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/managed-by: kustomize
rules:
  - apiGroups: [pvecm.io]
    resources: [pveclusters, pvehosts]
    verbs: [get, list, watch, patch]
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
  - apiGroups: [""]
    resources: [serviceaccounts]
    verbs: [patch]
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [roles, rolebindings]
    verbs: [patch]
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
    app.kubernetes.io/version: "0.4.0"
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
# The leader lease in the operator's namespace. RBAC cannot restrict `create` to a name.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: pvecm-operator-lease
  namespace: pvecm-system
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.4.0"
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
    app.kubernetes.io/version: "0.4.0"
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
# Exposes the metrics for scraping.
apiVersion: v1
kind: Service
metadata:
  name: pvecm-operator
  namespace: pvecm-system
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.4.0"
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
    app.kubernetes.io/version: "0.4.0"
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
        app.kubernetes.io/instance: pvecm-operator
        app.kubernetes.io/managed-by: kustomize
        app.kubernetes.io/name: pvecm-operator
        app.kubernetes.io/version: 0.4.0
    spec:
      serviceAccountName: pvecm-operator
      automountServiceAccountToken: true
      nodeSelector:
        kubernetes.io/arch: amd64
      securityContext:
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: operator
        image: "pvecm-operator:0.4.0"
        imagePullPolicy: IfNotPresent
        args:
        - --listen=[::]:8080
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
# Source: pvecm-operator/templates/accounts.yaml
# The operator decides whether a host's account is deleted with its PveHost. RBAC cannot limit it to the
# names of those accounts, or to one field.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: pvecm-operator-accounts
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [""]
      apiVersions: ["*"]
      operations: [UPDATE]
      resources: [serviceaccounts]
    - apiGroups: [rbac.authorization.k8s.io]
      apiVersions: ["*"]
      operations: [UPDATE]
      resources: [roles, rolebindings]
  matchConditions:
  - name: has-operator-name
    expression: >-
      request.userInfo.username.startsWith('system:serviceaccount:') &&
      request.userInfo.username.endsWith(':pvecm-operator')
  - name: writes-status
    expression: >-
      authorizer.group('pvecm.io').resource('pveclusters').subresource('status')
      .namespace(request.namespace).check('patch').allowed()
  - name: is-not-administrator
    expression: >-
      !authorizer.group('admissionregistration.k8s.io').resource('validatingadmissionpolicybindings')
      .check('delete').allowed()
  validations:
  - expression: >-
      request.name.startsWith('pvecm-host-') &&
      ['rules', 'subjects', 'roleRef', 'secrets', 'imagePullSecrets', 'automountServiceAccountToken']
      .all(field, dyn(object)[?field] == dyn(oldObject)[?field]) &&
      ['labels', 'annotations', 'finalizers']
      .all(field, dyn(object.metadata)[?field] == dyn(oldObject.metadata)[?field]) &&
      dyn(object.metadata).?ownerReferences.orValue([])
      .all(owner, owner.kind == 'PveHost' && 'pvecm-host-' + owner.name == request.name)
    reason: Forbidden
    message: the operator may change only whether a PveHost owns its account
---
# Source: pvecm-operator/templates/agents.yaml
# The second restriction on the accounts of hosts, after the Role that enrolment creates. Whatever
# else such an account is granted, it can only write its own host's status, Lease and token, and
# delete the Secret that its bootstrap token is bound to. Admission does not see reads or writes to
# admission policies, so only the Role restricts those.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: pvecm-operator-agents
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.4.0"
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
      (variables.what == '/serviceaccounts/token' && variables.name == variables.account[3]) ||
      (variables.what == '/secrets' && request.operation == 'DELETE' &&
      variables.name == variables.account[3])
    reason: Forbidden
    messageExpression: >-
      request.userInfo.username + ' belongs to a host and may write only its own status, Lease and token, not ' +
      variables.what
  # The operator owns these fields: the host's claim, its witness entries and its liveness.
  - expression: >-
      variables.what != 'pvecm.io/pvehosts/status' ||
      (object.?status.?cluster == oldObject.?status.?cluster &&
      object.?status.?clusters == oldObject.?status.?clusters &&
      object.?status.?conditions.orValue([]).filter(c, c.type == 'Connected') ==
      oldObject.?status.?conditions.orValue([]).filter(c, c.type == 'Connected'))
    reason: Forbidden
    message: an agent may not change `cluster`, `clusters` or the `Connected` condition of its host
---
# Source: pvecm-operator/templates/approval.yaml
# Setting `spec.approved` requires the verb `approve` on pvechanges in addition to `patch`. The
# operator has only `patch`, for its finalizer, so it cannot approve its own plans.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: pvecm-operator-approval
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.4.0"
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
# RBAC grants whole objects. This policy limits the operator's account to the fields that it owns.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: pvecm-operator-finalizer
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
    - apiGroups: [pvecm.io]
      apiVersions: ["*"]
      operations: [CREATE, UPDATE]
      resources: [pveclusters, pvehosts, pvehosts/status, pvechanges/status]
  matchConditions:
  - name: has-operator-name
    expression: >-
      request.userInfo.username.startsWith('system:serviceaccount:') &&
      request.userInfo.username.endsWith(':pvecm-operator')
  - name: writes-status
    expression: >-
      authorizer.group('pvecm.io').resource('pveclusters').subresource('status')
      .namespace(request.namespace).check('patch').allowed()
  - name: is-not-administrator
    expression: >-
      !authorizer.group('admissionregistration.k8s.io').resource('validatingadmissionpolicybindings')
      .check('delete').allowed()
  variables:
  - name: resource
    expression: request.resource.resource
  - name: before
    expression: dyn(oldObject).?status.orValue({})
  - name: after
    expression: dyn(object).?status.orValue({})
  - name: ownFields
    expression: "['cluster', 'clusters', 'conditions']"
  validations:
  - expression: >-
      variables.resource == 'pvechanges' || oldObject != null && object.spec == oldObject.spec
    reason: Forbidden
    message: the operator may not write the spec of a PveCluster or PveHost
  # The garbage collector deletes an object whose owner does not exist, and with a PveCluster its
  # approval settings.
  - expression: >-
      variables.resource == 'pvechanges' || oldObject != null &&
      ['ownerReferences', 'labels', 'annotations'].all(field,
      dyn(object.metadata)[?field] == dyn(oldObject.metadata)[?field])
    reason: Forbidden
    message: the operator may change only the finalizers of a PveCluster or PveHost
  - expression: >-
      variables.resource != 'pvehosts' ||
      [variables.before, variables.after].all(status, status.all(field,
      field in variables.ownFields || variables.before[?field] == variables.after[?field])) &&
      variables.before.?conditions.orValue([]).filter(c, c.type != 'Connected') ==
      variables.after.?conditions.orValue([]).filter(c, c.type != 'Connected')
    reason: Forbidden
    message: the operator may change only `cluster`, `clusters` and `Connected` in a host's status
  # The CRD rejects another outcome, but not its removal, which would revive an approved change.
  - expression: >-
      variables.resource != 'pvechanges' ||
      !has(variables.before.outcome) || has(variables.after.outcome)
    reason: Forbidden
    message: the operator may not remove the outcome of a PveChange
---
# Source: pvecm-operator/templates/rollout.yaml
# The API server enforces `rollout.approval` and `rollout.maxRisk`, so that they also hold against
# the operator's account. Agents start a change when its first stage is released, and this policy
# checks that write against every PveCluster in the namespace.
#
# The policy trusts the declared risk of each stage and the cluster name in its corosync.conf.
# The agents verify both.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: pvecm-operator-rollout
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  failurePolicy: Fail
  paramKind:
    apiVersion: pvecm.io/v1alpha1
    kind: PveCluster
  matchConstraints:
    resourceRules:
    - apiGroups: [pvecm.io]
      apiVersions: ["*"]
      operations: [UPDATE]
      resources: [pvechanges/status]
  matchConditions:
  # Agents ignore a change that has an outcome, so a backup tool may restore its status.
  - name: starts-without-approval
    expression: >-
      oldObject.?status.?releasedStage.orValue(0) == 0 &&
      object.?status.?releasedStage.orValue(0) > 0 &&
      !object.?status.?outcome.hasValue() &&
      !object.spec.?approved.orValue(false)
  variables:
  - name: stages
    expression: object.spec.plan.stages
  - name: hosts
    expression: params.spec.nodes.map(n, n.?hostRef.?name.orValue(n.name.lowerAscii()))
  - name: corosyncName
    expression: params.spec.?clusterName.orValue(params.metadata.name)
  # The operator writes `clusterRef` and the hosts' `status.cluster`, so it could invent a cluster
  # in both. The next two variables recognise a change by what it does.
  - name: enlistsHost
    expression: >-
      variables.stages.exists(s,
      s.course == 'Start' && s.?joining.orValue([]).exists(m, m.host in variables.hosts) ||
      s.course == 'Local' && s.?actions.orValue([]).exists(h,
      h.host in variables.hosts &&
      h.actions.exists(a, has(a.formCluster) || has(a.receiveAuthkey) || has(a.join))))
  - name: configuresCluster
    expression: >-
      variables.stages.exists(s,
      s.config.text.contains(variables.corosyncName) &&
      s.config.text.matches('cluster_name\\W*' + variables.corosyncName + '([^\\w-]|$)'))
  - name: applies
    expression: >-
      object.spec.clusterRef.name == params.metadata.name ||
      variables.enlistsHost || variables.configuresCluster
  - name: maxRisk
    expression: params.spec.?rollout.?maxRisk.orValue('Live')
  - name: allowedRisks
    expression: >-
      {'Live': ['Live'],
      'NodeRestart': ['Live', 'NodeRestart'],
      'Outage': ['Live', 'NodeRestart', 'Outage']}[variables.maxRisk]
  - name: needsApproval
    expression: >-
      object.metadata.name + ' needs approval (kubectl pvecm approve ' + object.metadata.name +
      '), because PveCluster ' + params.metadata.name
  validations:
  - expression: >-
      !variables.applies || params.spec.?rollout.?approval.orValue('Automatic') == 'Automatic'
    reason: Forbidden
    messageExpression: variables.needsApproval + ' has rollout.approval Manual'
  - expression: >-
      !variables.applies || variables.stages.all(s, s.risk in variables.allowedRisks)
    reason: Forbidden
    messageExpression: variables.needsApproval + ' has rollout.maxRisk ' + variables.maxRisk
  - expression: >-
      !variables.applies ||
      variables.stages.all(s, s.?actions.orValue([]).all(h, h.actions.all(a,
      !has(a.sealAuthkey) || a.sealAuthkey.to in variables.hosts)))
    reason: Forbidden
    messageExpression: variables.needsApproval + ' does not list the receiver of the authkey'
  - expression: >-
      !variables.applies ||
      variables.stages.all(s, s.?actions.orValue([]).all(h, h.actions.all(a,
      !has(a.editHost) || has(a.editHost.edit.addAddress))))
    reason: Forbidden
    messageExpression: variables.needsApproval + ' has a host whose address or name it would replace'
---
# Source: pvecm-operator/templates/accounts.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: pvecm-operator-accounts
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  policyName: pvecm-operator-accounts
  validationActions: [Deny]
---
# Source: pvecm-operator/templates/agents.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: pvecm-operator-agents
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.4.0"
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
    app.kubernetes.io/version: "0.4.0"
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
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  policyName: pvecm-operator-finalizer
  validationActions: [Deny]
---
# Source: pvecm-operator/templates/rollout.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: pvecm-operator-rollout
  labels:
    app.kubernetes.io/name: pvecm-operator
    app.kubernetes.io/instance: pvecm-operator
    app.kubernetes.io/version: "0.4.0"
    app.kubernetes.io/managed-by: kustomize
spec:
  policyName: pvecm-operator-rollout
  validationActions: [Deny]
  paramRef:
    selector: {}
    # The operator must still be able to finish the changes of a deleted PveCluster.
    parameterNotFoundAction: Allow
