# Three objects make pods that the files do not show.
apiVersion: apps/v1
kind: Deployment
metadata: {name: kiosk, namespace: town}
spec:
  replicas: 1
  selector: {matchLabels: {app: kiosk}}
  template:
    metadata: {labels: {app: kiosk}}
    spec:
      containers: [{name: c, image: example.test/kiosk, readinessProbe: {tcpSocket: {port: 8080}}}]
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: ledger-db, namespace: town}
spec: {interval: 1h, chartRef: {kind: OCIRepository, name: ledger-db}}
---
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: archive, namespace: argocd}
spec: {project: default, source: {repoURL: "https://git.example.test/archive", path: deploy}, destination: {name: in-cluster, namespace: town}}
---
apiVersion: operator.victoriametrics.com/v1beta1
kind: VMSingle
metadata: {name: figures, namespace: town}
spec: {retentionPeriod: "1"}
