# The last two releases, each with the inputs that it has passed wrongly. An input is a test with its case.
703d68a:
- why: The autoscaler starts the workload from 0, and its single replica then has no proof.
  inputs:
  - TestFilesThatPassedStillPass/autoscaler-from-zero-is-not-counted.yaml
  - TestWhatOwnersDeclare/scaled to 0
- why: The budget exists only during a hook, so nothing keeps a pod after the installation.
  inputs:
  - TestWhatFilesShowOfOtherPrograms/a budget of a test
  - TestWhatFilesShowOfOtherPrograms/a budget that Helm deletes
- why: The brokers have do-not-disrupt, so they would block their nodes, which accept-gaps does not excuse.
  inputs:
  - TestWhatFilesShowOfOtherPrograms/protected brokers
85b648e:
- why: Karpenter ignores a disruption budget with an empty list of reasons, so drift takes the single replica.
  inputs:
  - TestFilesThatPassedStillPass/empty_reasons_stop_nothing.yaml
- why: A budget without a limit never opens, so the node expires and ends the pod.
  inputs:
  - TestFilesThatPassedStillPass/budget-without-a-limit-never-opens.yaml
  - TestBudgetsAreJudgedAtEverySize/no limit
- why: Karpenter can take all nodes of the replicas out of the load balancer at once.
  inputs:
  - TestFilesThatPassedStillPass/gateways-leave-the-load-balancer-together.yaml
  - TestReadyPodsWithoutRequests/all at once
  - TestReadyPodsWithoutRequests/two at once
- why: With externalTrafficPolicy Local, the old pod gets no traffic while its successor starts.
  inputs:
  - TestFilesThatPassedStillPass/node-port-with-local-traffic-gets-an-all-clear.yaml
  - TestReadyPodsWithoutRequests/a NodePort
- why: The release skipped an object that makes pods, so its all-clear had no evidence. --leave-to-cluster lets it pass.
  inputs:
  - TestFilesThatPassedStillPass/none-beside-unjudged-kinds.yaml
  - TestNothingDropsOut/Flux and Argo CD
  - TestNoObjectOfAFileDropsOut/custom kind first
  - TestNoObjectOfAFileDropsOut/custom kind last
  - TestNoObjectOfAFileDropsOut/a Canary
- why: The kustomization can add or change any workload, and the release skipped it.
  inputs:
  - TestNoObjectOfAFileDropsOut/beside a workload
- why: The release skipped an object with a wrong apiVersion, on which the answer depends.
  inputs:
  - TestNoObjectOfAFileDropsOut/no apiVersion
  - TestNoObjectOfAFileDropsOut/no group
- why: A protected job can outlast the terminationGracePeriod, and Karpenter then deletes the critical replicas together.
  inputs:
  - TestFilesThatPassedStillPass/protected-job-takes-critical-replicas-with-it.yaml
  - TestDrainsThatAskNobody/critical pods
  - TestJobsBesideReplicas/two hours
- why: When its neighbour grows, the shared budget lets all replicas go.
  inputs:
  - TestFilesThatPassedStillPass/shared-budget-opens-when-a-neighbour-grows.yaml
  - TestBudgetsAreJudgedAtEverySize/a neighbour grows
- why: The budget allows no eviction at some sizes of the autoscaler.
  inputs:
  - TestBudgetsAreJudgedAtEverySize/closed in the middle
- why: The terminationGracePeriod can end before the replicas get their turn in the shared budget.
  inputs:
  - TestBudgetsAreJudgedAtEverySize/no time for them
- why: A replica has been down for hours, so the budget stays closed, and the last one ends with its node.
  inputs:
  - TestBudgetsAreJudgedAtEverySize/a pod stays down
- why: Kubernetes cannot compute maxUnavailable unless the operator has a scale subresource, which the input does not show.
  inputs:
  - TestRemediesWorkForOperators/it may not open
- why: No worker replaces the head, so the budget does not protect it.
  inputs:
  - TestRemediesWorkForOperators/only the budget
- why: do-not-disrupt lasts longer than the node or its drain, so the pod ends without a successor.
  inputs:
  - TestDrainsThatAskNobody/longer than a node
  - TestDrainsThatAskNobody/twelve hours
- why: A selector of the webhook leaves out a namespace, so its single replica is not handed over.
  inputs:
  - TestDrainsThatAskNobody/a skipped namespace
  - TestDrainsThatAskNobody/an unseen namespace
- why: The existing node keeps its terminationGracePeriod of 30 seconds, which leaves the budget no time.
  inputs:
  - TestARaisedGracePeriodIsNotAdvisedAgain/raised
  - TestARaisedGracePeriodIsNotAdvisedAgain/removed
- why: The installation creates other pods that satisfy the budget, which then lets all replicas go.
  inputs:
  - TestHooksOfCharts/no hook
  - TestDraftsHaveTheirLabelsAndSizes/parallel jobs
  - TestDraftsHaveTheirLabelsAndSizes/a DaemonSet
- why: Two budgets select one of the pods, so the eviction API refuses it.
  inputs:
  - TestDraftsHaveTheirLabelsAndSizes/a budget for one pod
- why: KEDA can leave the workload at one replica, which cannot run twice.
  inputs:
  - TestDraftsHaveTheirLabelsAndSizes/paused
  - TestDraftsHaveTheirLabelsAndSizes/idle
- why: When its neighbour grows, the quota has no room for the successor.
  inputs:
  - TestDraftsHaveTheirLabelsAndSizes/a quota fills
- why: Helm installs an object without a namespace beside the workload, where it prevents the proof.
  inputs:
  - TestDraftsHaveTheirLabelsAndSizes/a stray Service
  - TestDraftsHaveTheirLabelsAndSizes/a stray quota
- why: The budget exists only during a hook, so nothing keeps a pod after the installation.
  inputs:
  - TestWhatFilesShowOfOtherPrograms/a budget of a test
  - TestWhatFilesShowOfOtherPrograms/a budget that Helm deletes
