# Replace the nodes of the NodePools labelled workload=api, two nights a week, before they
# expire. This is the README's set-up, with controller.gentleDrains in the chart. Only
# nodePoolSelector and maintenanceWindows are required. A value is the default, unless its
# comment names another.
apiVersion: noderotation.io/v1alpha1
kind: RotationPolicy
metadata:
  name: api
spec:
  # Labels of NodePools, not of nodes. {} selects every NodePool and gives way to any policy
  # whose selector has a constraint. Two policies that tie rotate nothing.
  nodePoolSelector:
    matchLabels:
      workload: api

  # When a rotation may start. One that is under way may finish later. An end before the
  # start is on the next day; a whole day is 00:00 to 24:00.
  maintenanceWindows:
  - timezone: Asia/Tokyo # a name of the IANA time zone database
    days: [Wed, Sat] # the days on which the window starts
    start: "02:00"
    end: "06:00"

  # Dates without replacements. Nodes that would expire then are replaced earlier.
  # exclude:
  # - {from: 2026-12-23, to: 2026-12-27, reason: holidays}

  # Why a node is replaced. Add Drift to replace nodes with an old machine image, too
  # (docs/nodes/images.md).
  reasons: [Age]

  # From which age a node is replaced. auto counts back from its expireAfter, so that
  # minRotationChances windows remain before the deadline.
  ageThreshold: auto
  minRotationChances: 2

  # Single replicas that cannot run twice keep their nodes until the window.
  moveInWindow:
    enabled: true # the default is false

  # Running Jobs finish before consolidation, drift or a rotation takes their node.
  finishJobs:
    enabled: true # unset, it is on with moveInWindow, if the chart has gentle drains
    limit: 1h # from the start of each pod

  surge:
    mode: Always # Never: drain first, for pools that cannot have another node
    # After a drain, wait until the workloads of the node have recovered. If they do not,
    # stop replacing nodes of this NodePool.
    verify:
      enabled: true
      timeout: 10m
    maxUnavailable: 1 # nodes of a NodePool at a time: a number up to 20, or a percentage
    readyTimeout: 15m # give up and roll back if the replacement is not ready by then
    cooldownAfter: 0s # pause of the NodePool after a success; the default is 10m
    retryBackoff: 30m # pause of a node after a failed attempt; doubles, to at most 8 times this

    # Derived if left out:
    # failurePause: 10m         # pause of the NodePool after a failure: the longer of 10m and cooldownAfter
    # Forecasts and finishInWindow use these two. Left out, forecasts use the median of the pool's
    # last rotations. finishInWindow, and a pool without rotations, then use:
    # drainEstimate: 10m        # terminationGracePeriod, at most 10m
    # provisioningEstimate: 5m  # readyTimeout, at most 5m

    # Labels whose value the replacement shares with the old node. By default, the zone is
    # required, too. A pod with a zonal volume keeps its zone in any case.
    matchNodeRequirements:
      required: [kubernetes.io/arch]
      preferred: [topology.kubernetes.io/zone] # given up if capacity is short, or another node has room

    # Evict the pods in steps, and stop if their successors do not start.
    pacedDrain:
      enabled: true # unset, it is on if the chart has gentleDrains or movePods
      timeout: 30m # then Karpenter drains the rest

    # Start the new pod of a Deployment with one replica first.
    restartSingleReplicas:
      enabled: true # unset, it is on if the chart has gentleDrains or movePods

    # Drain a node that can no longer be replaced in time inside the window, without a
    # replacement, instead of leaving it to expire at any hour.
    forcefulFallback:
      enabled: false

    # If a pod may not be evicted, let the node take no new pods until it has ended or its operator has moved it.
    waitForPods:
      enabled: false
      keepCordoned: false # also while no window is open

    # In the last window of a node, drain it even if a pod may not be evicted.
    forceBlockedNodes:
      enabled: false

    # Reserve a whole node rather than the sum of the pods: for pods that should not share
    # a host. May cost one more node per rotation.
    wholeNodeReservation:
      enabled: false
