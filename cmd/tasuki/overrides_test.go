package main

import (
	"strings"
	"testing"
)

// boundClaim is the claim of mountsClaim with its volume, as a cluster shows them.
const boundClaim = `
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: app}, spec: {volumeName: disk}, status: {phase: Bound}}
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: disk}, spec: {claimRef: {namespace: default, name: app}}}
`

const beingDeleted = `, deletionTimestamp: "2027-01-26T00:00:00Z", finalizers: [kubernetes.io/protection]}`

// withReadmeChart adds the controller of the README's chart to a file that has a policy without a status.
const withReadmeChart = `
---
{apiVersion: v1, kind: Pod, metadata: {name: tasuki, namespace: node-rotation-system, labels: {app.kubernetes.io/name: tasuki},
  annotations: {noderotation.io/moves-pods: "true", noderotation.io/gentle-drains: "true", noderotation.io/accept-gaps: it serves nobody}}}
`

// N-516, N-517
func TestOverrideNeedsASoundClaim(t *testing.T) {
	like := platformForDatabases(t, "LikeKarpenter")
	database := app("StatefulSet", 1, "", "", mountsClaim)
	lone := like + database + budgetOfApp("minAvailable: 1")
	deletedClaim := edited(t, boundClaim, "{name: app}, spec: {volumeName", "{name: app"+beingDeleted+", spec: {volumeName")
	const stays = "app exposed +repairDatabase"
	checkFilesAndCluster(t, map[string]struct{ objects, want string }{
		"it is bound":                 {lone + boundClaim, "app safe hold"},
		"it is being deleted":         {lone + deletedClaim, stays},
		"its volume is being deleted": {lone + edited(t, boundClaim, "{name: disk}", "{name: disk"+beingDeleted), stays},
		"it has lost its volume":      {lone + edited(t, boundClaim, "phase: Bound", "phase: Lost"), stays},
	})
	checkCommands(t, map[string]commandCase{
		"files without a claim": {lone, "plan --fail-on-gaps", 0, "Assumed where the files have no status: the claims of databases are bound", ""},
	})

	_, kubeconfig := serveRunning(t, like+nodeOfWeb+database+deletedClaim)
	expectAnswer(t, kubeconfig, "plan --fail-on-gaps", exitPlanLoses, `default/app-0.*any restart can erase its data \(app\)`, "none of")

	// Only the attacher of a CSI driver refuses a volume that is being deleted. A share, such as one of NFS, needs none.
	share := edited(t, boundClaim, "{name: disk}", "{name: disk"+beingDeleted)
	_, kubeconfig = serveRunning(t, like+nodeOfWeb+database+share)
	expectAnswer(t, kubeconfig, "plan", 0, "Every node is replaced", "will expire")
	_, kubeconfig = serveRunning(t, like+nodeOfWeb+database+edited(t, share, "finalizers: [", "finalizers: [external-attacher/ebs-csi-aws-com, "))
	expectAnswer(t, kubeconfig, "plan", exitPlanLoses, `no other node could attach that \(app\)`, "Every node is replaced")

	server, kubeconfig := serveRunning(t, lone+nodeOfWeb+boundClaim)
	server.allow("list persistentvolumeclaims", false)
	expectAnswer(t, kubeconfig, "plan --fail-on-gaps", exitPlanNeedsPerson, "Not judged: 1.*list persistentvolumeclaims", "none of|will expire|allow one eviction")
}

// operatorIn returns a pod of CloudNativePG whose condition Ready has had this status for weeks.
func operatorIn(namespace, status string) string {
	return `
---
{apiVersion: v1, kind: Pod, metadata: {name: cnpg, namespace: ` + namespace + `, labels: {app.kubernetes.io/name: cloudnative-pg}},
  status: {phase: Running, conditions: [{type: Ready, lastTransitionTime: "2027-01-04T10:00:00Z", status: "` + status + `"}]}}`
}

// N-516
func TestOverrideNeedsAWorkingOperator(t *testing.T) {
	const file, check = "databases/stopped-operator-loses-its-only-pod", "plan --fail-on-gaps"
	stopped := caseFile(t, file) + withReadmeChart
	ready := edited(t, stopped, `status: "False"`, `status: "True"`)
	withoutStatus, _, _ := strings.Cut(caseFile(t, file), "status:\n")
	operator := func(status string) string { return operatorIn("cnpg-system", status) }
	checkCommands(t, map[string]commandCase{
		"as reported":           {stopped, check, exitPlanGaps, `Cluster\s+tickets/tickets-db\s+is\s+not\s+Ready.*unknown\s+plugin`, "none of|allow one eviction"},
		"it is Ready":           {ready, check, 0, "none of", ""},
		"it has no status":      {withoutStatus + withReadmeChart, check, 0, "Assumed where the files have no status", ""},
		"it has just restarted": {edited(t, stopped, "2027-01-04T10:00:00Z", caseTime), check, 0, "none of", ""},
		"the operator is down":  {ready + operator("False"), check, exitPlanGaps, `CloudNativePG\s+has\s+no\s+ready\s+pod`, "none of"},
		"the operator runs":     {ready + operator("True"), "plan", 0, "interrupt 1 of 2.*Pod cnpg-system/cnpg", "tickets-db"},
		"only another one runs": {ready + operator("False") + operatorIn("team", "True"), check, exitPlanGaps, `no\s+ready\s+pod.*cnpg-system`, "none of"},
		"its volume grows":      {edited(t, ready, "status:\n", "status:\n  resizingPVC: [tickets-db-1]\n"), check, exitPlanGaps, `resizes\s+tickets-db-1`, "none of"},
		"it hibernates for now": {edited(t, ready, "name: tickets-db,", `annotations: {cnpg.io/hibernation: "on"}, name: tickets-db,`), check, 0, "none of", ""},
	})
}

// N-511
func TestStandbyBesideItsPrimaryCostsNoNode(t *testing.T) {
	const check = "plan --fail-on-gaps --days 60"
	reported := caseFile(t, "databases/standby-beside-its-primary", "2027-02-01", "2027-01-25") + withReadmeChart
	const cluster = "\n---\n{apiVersion: postgresql.cnpg.io/v1, kind: Cluster, metadata: {name: runs-db, namespace: dagster}, spec: {instances: 3}}"
	checkCommands(t, map[string]commandCase{
		"as reported":         {reported, check, 0, "none of", "will expire"},
		"without an operator": {reported + cluster + operatorIn("cnpg-system", "False"), check, exitPlanLoses, `CloudNativePG\s+has\s+no\s+ready\s+pod`, ""},
		"without a pace":      {edited(t, reported, "pacedDrain: {enabled: true}", "pacedDrain: {enabled: false}"), check, exitPlanLoses, `kubectl\s+delete\s+pod\s+-n\s+dagster\s+runs-db-3`, ""},
	})
}
