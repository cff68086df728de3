# A hook that moves the primary of the database shop/orders before tasuki drains its node. See docs/nodes/hooks.md.
apiVersion: apps/v1
kind: Deployment
metadata: {namespace: shop, name: orders-hook}
spec:
  selector: {matchLabels: {app: orders-hook}}
  template:
    metadata: {labels: {app: orders-hook}}
    spec:
      serviceAccountName: orders-hook
      containers:
      - name: hook
        image: alpine/k8s:1.33.4          # any image with a shell and kubectl
        command:
        - sh
        - -c
        - |
          hook=pre-drain.noderotation.io/orders
          primary=cluster-name=orders,spilo-role=master
          while sleep 5; do
            set -- $(kubectl -n shop get pods -l "$primary" -o 'jsonpath={.items[*].metadata.name} {.items[*].spec.nodeName}')
            test $# = 2 || continue       # there is no primary now, or there are two
            pod=$1 node=$2

            # Keep the hook on the node of the primary, and only there.
            kubectl annotate node "$node" --overwrite "$hook=shop/orders"
            for other in $(kubectl get nodes -o 'jsonpath={range .items[?(@.metadata.annotations.pre-drain\.noderotation\.io/orders)]}{.metadata.name} {end}'); do
              test "$other" = "$node" || kubectl annotate node "$other" "$hook-"
            done

            # The node of the primary is leaving.
            if test -n "$(kubectl get node "$node" -o 'jsonpath={.metadata.annotations.noderotation\.io/leaving-at}')"; then
              kubectl -n shop exec "$pod" -- patronictl switchover --force
            fi
          done
---
apiVersion: v1
kind: ServiceAccount
metadata: {namespace: shop, name: orders-hook}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: orders-hook-nodes}
rules:
- {apiGroups: [""], resources: [nodes], verbs: [get, list, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: orders-hook-nodes}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: orders-hook-nodes}
subjects: [{kind: ServiceAccount, namespace: shop, name: orders-hook}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {namespace: shop, name: orders-hook}
rules:
- {apiGroups: [""], resources: [pods], verbs: [get, list]}
- {apiGroups: [""], resources: [pods/exec], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {namespace: shop, name: orders-hook}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: orders-hook}
subjects: [{kind: ServiceAccount, namespace: shop, name: orders-hook}]
