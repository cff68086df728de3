# Replace the nodes of the NodePools labelled workload=api, two nights a week, before they
# expire. Only nodePoolSelector and maintenanceWindows are required; every other value below
# is the default.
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

  surge:
    mode: Always # Never: drain first, for pools that cannot have another node
    # After a drain, wait until the workloads of the node have recovered. If they do not,
    # stop replacing nodes of this NodePool.
    verify:
      enabled: true
      timeout: 10m
    maxUnavailable: 1 # nodes of a NodePool at a time: a number up to 20, or a percentage
    readyTimeout: 15m # give up and roll back if the replacement is not ready by then
    cooldownAfter: 10m # pause of the NodePool after a success; 0s for none
    retryBackoff: 30m # pause of a node after a failed attempt; doubles, to at most 8 times this

    # Derived if left out:
    # failurePause: 10m         # pause of the NodePool after a failure: the longer of 10m and cooldownAfter
    # Forecasts and finishInWindow use these two. Left out, forecasts use the median of the pool's
    # last rotations. finishInWindow, and a pool without rotations, then use:
    # drainEstimate: 10m        # terminationGracePeriod, at most 10m
    # provisioningEstimate: 5m  # readyTimeout, at most 5m

    # Labels whose value the replacement shares with the old node. Without the zone, a pod
    # with a zonal volume may find no node to run on.
    matchNodeRequirements:
      required:
      - topology.kubernetes.io/zone
      - kubernetes.io/arch
      preferred: [] # given up when capacity is short

    # Evict the pods in steps, and stop if their successors do not start. This needs
    # controller.movePods in the chart.
    pacedDrain:
      enabled: false
      timeout: 30m # then Karpenter drains the rest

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

    # Start the new pod of a Deployment with one replica first. This needs
    # controller.movePods in the chart.
    restartSingleReplicas:
      enabled: false

    # Reserve a whole node rather than the sum of the pods: for pods that should not share
    # a host. May cost one more node per rotation.
    wholeNodeReservation:
      enabled: false
