---
# Source: tasuki/crds/noderotation.io_rotationpolicies.yaml
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    argocd.argoproj.io/sync-options: Delete=false
    controller-gen.kubebuilder.io/version: v0.23.0
  name: rotationpolicies.noderotation.io
spec:
  group: noderotation.io
  names:
    kind: RotationPolicy
    listKind: RotationPolicyList
    plural: rotationpolicies
    shortNames:
    - rotpol
    singular: rotationpolicy
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - description: NodePools that this policy governs
      jsonPath: .status.matchedNodePools
      name: Matched
      type: integer
    - description: governed NodePools with a rotation under way
      jsonPath: .status.rotatingNodePools
      name: Rotating
      type: integer
    - jsonPath: .spec.ageThreshold
      name: Age-Threshold
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - description: NoFindings, or what keeps a governed NodePool from rotating
      jsonPath: .status.conditions[?(@.type=="Feasible")].reason
      name: Feasible
      priority: 1
      type: string
    - description: NoFindings, or what works less well than it seems to
      jsonPath: .status.conditions[?(@.type=="Sound")].reason
      name: Sound
      priority: 1
      type: string
    - description: NoFindings, or why the windows do not hold what becomes due
      jsonPath: .status.conditions[?(@.type=="ThroughputSufficient")].reason
      name: Throughput
      priority: 1
      type: string
    - description: NoFindings, or ShortLead if a NodeClaim lives too short
      jsonPath: .status.conditions[?(@.type=="LeadSufficient")].reason
      name: Lead
      priority: 1
      type: string
    - jsonPath: .spec.minRotationChances
      name: Chances
      priority: 1
      type: integer
    - jsonPath: .spec.maintenanceWindows
      name: Windows
      priority: 1
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          RotationPolicy says how the nodes of the Karpenter NodePools that it selects are
          replaced before they expire: when a rotation may start, how early, and how it takes
          place.

          Of the policies that select a NodePool one that names it governs it, or else the one with the most
          label constraints. Two that tie govern nothing: the pool is not rotated until the tie is resolved. A
          NodePool that no policy selects is never touched.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: RotationPolicySpec is what the operator wants.
            properties:
              ageThreshold:
                default: auto
                description: |-
                  ageThreshold is the age from which a node is a candidate. "auto" derives it for each
                  NodeClaim as expireAfter - (minRotationChances x longest window period + the bound of
                  one rotation), so that the promised number of windows lies before the deadline. A
                  duration replaces that.
                maxLength: 32
                type: string
                x-kubernetes-validations:
                - message: 'write auto, or a duration longer than 0 and at most 8760h,
                    such as 120h (there is no unit for days: 5 days are 120h)'
                  rule: self == 'auto' || (self.matches('^([0-9]{1,5}([.][0-9]{1,3})?[hms]|[0-9]{1,5}ms)+$')
                    && duration(self) > duration('0s') && duration(self) <= duration('8760h'))
              exclude:
                description: |-
                  exclude are dates without rotations, such as holidays. Nodes whose deadline lies in them, or shortly
                  after, become due earlier.
                items:
                  description: |-
                    Exclusion is a range of dates on which no window is open. The dates count in the time zone of each
                    window. A window that runs into the first date closes at midnight.
                  properties:
                    allPolicies:
                      description: allPolicies applies the dates to the NodePools
                        of all policies, and not only to those of this one.
                      type: boolean
                    from:
                      description: from is the first date, such as 2026-12-23.
                      maxLength: 32
                      type: string
                      x-kubernetes-validations:
                      - message: write a date such as 2026-12-23
                        rule: self.matches('^[0-9]{4}-((0[13578]|1[02])-(0[1-9]|[12][0-9]|3[01])|(0[469]|11)-(0[1-9]|[12][0-9]|30)|02-(0[1-9]|[12][0-9]))$')
                    reason:
                      description: reason is for people, such as holidays.
                      maxLength: 64
                      type: string
                    to:
                      description: to is the last date. For a single day it is the
                        same as from.
                      maxLength: 32
                      type: string
                      x-kubernetes-validations:
                      - message: write a date such as 2027-01-03
                        rule: self.matches('^[0-9]{4}-((0[13578]|1[02])-(0[1-9]|[12][0-9]|3[01])|(0[469]|11)-(0[1-9]|[12][0-9]|30)|02-(0[1-9]|[12][0-9]))$')
                  required:
                  - from
                  - to
                  type: object
                  x-kubernetes-validations:
                  - message: 'to is before from: exchange them'
                    messageExpression: 'self.to + '' is before '' + self.from + '':
                      exchange them'''
                    rule: '!self.from.matches(''^[0-9]{4}-'') || self.from <= self.to'
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              finishJobs:
                description: |-
                  finishJobs lets running Jobs finish before consolidation, drift or a rotation takes their node. It needs controller.gentleDrains of the chart.
                  moveInWindow includes it, and tasuki init switches it on.
                properties:
                  enabled:
                    description: |-
                      enabled turns it on or off. Unset, it is on if the policy has moveInWindow and the chart has controller.gentleDrains.
                      A spot notice, an expiry, a repair and kubectl drain wait for no Job.
                    type: boolean
                  limit:
                    description: limit counts from the start of each pod. Unset, it
                      is 1h. Each drifted node can wait this long, so a new image
                      can come about ten limits late.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: 'write a duration from 1m to 168h, such as 30m or 6h
                        (there is no unit for days: 2 days are 48h)'
                      rule: self.matches('^([0-9]{1,5}([.][0-9]{1,3})?[hms])+$') &&
                        duration(self) >= duration('1m') && duration(self) <= duration('168h')
                type: object
              maintenanceWindows:
                description: |-
                  maintenanceWindows say when a rotation may start; one under way may finish outside.
                  The policy is open whenever one of them is. 1 to 64 entries.
                items:
                  description: |-
                    MaintenanceWindow opens on some weekdays of one time zone. Times are wall-clock times of
                    that zone. An end before the start lies on the next day, and such a window belongs to the
                    weekday on which it starts.
                  properties:
                    days:
                      description: 'days are the weekdays on which the window starts:
                        Mon, Tue, Wed, Thu, Fri, Sat, Sun.'
                      items:
                        description: Weekday is one of Mon, Tue, Wed, Thu, Fri, Sat,
                          Sun.
                        maxLength: 32
                        type: string
                        x-kubernetes-validations:
                        - message: write one of Mon, Tue, Wed, Thu, Fri, Sat, Sun
                          rule: self in ['Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat',
                            'Sun']
                      maxItems: 7
                      type: array
                      x-kubernetes-list-type: set
                      x-kubernetes-validations:
                      - message: write at least one of Mon, Tue, Wed, Thu, Fri, Sat,
                          Sun
                        rule: self.size() > 0
                    end:
                      description: end is HH:MM from 00:00 to 24:00. Before start
                        it lies on the next day.
                      maxLength: 32
                      type: string
                      x-kubernetes-validations:
                      - message: write HH:MM from 00:00 to 24:00
                        rule: self.matches('^(([01][0-9]|2[0-3]):[0-5][0-9]|24:00)$')
                    start:
                      description: start is HH:MM from 00:00 to 23:59.
                      maxLength: 32
                      type: string
                      x-kubernetes-validations:
                      - message: write HH:MM from 00:00 to 23:59
                        rule: self.matches('^([01][0-9]|2[0-3]):[0-5][0-9]$')
                    timezone:
                      description: |-
                        timezone is a name of the IANA time zone database, such as Asia/Tokyo or UTC. Offsets
                        and abbreviations such as JST+9 are not names.
                      maxLength: 64
                      type: string
                      x-kubernetes-validations:
                      - message: write a name of the IANA time zone database, such
                          as Asia/Tokyo, Europe/Berlin or UTC
                        rule: self.matches('^[A-Z][A-Za-z0-9-]*(/[A-Za-z0-9_+/-]+)?$')
                          && self != 'Local' && timestamp('2000-01-01T00:00:00Z').getHours(self)
                          >= 0
                    weeks:
                      description: |-
                        weeks limit the window to some of these days in a month: with First and Tue, it starts on the first
                        Tuesday. First, Second, Third, Fourth, Last. Unset, it starts in every week.
                      items:
                        description: Week is one of First, Second, Third, Fourth,
                          Last.
                        maxLength: 32
                        type: string
                        x-kubernetes-validations:
                        - message: write one of First, Second, Third, Fourth, Last
                          rule: self in ['First', 'Second', 'Third', 'Fourth', 'Last']
                      maxItems: 5
                      type: array
                      x-kubernetes-list-type: set
                  required:
                  - days
                  - end
                  - start
                  - timezone
                  type: object
                  x-kubernetes-validations:
                  - message: 'start and end are equal: for the whole day write 00:00
                      and 24:00'
                    messageExpression: '''start and end are both '' + self.start +
                      '': for the whole day write start: "00:00" and end: "24:00",
                      otherwise move one of them'''
                    rule: self.start != self.end
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
                x-kubernetes-validations:
                - message: 'write at least one window: without one, no rotation can
                    ever start'
                  rule: self.size() > 0
              maxRotations:
                description: |-
                  maxRotations is how many of the NodePools that this policy governs may rotate at the same time.
                  Unset, only the limit of the controller applies.
                format: int32
                type: integer
                x-kubernetes-validations:
                - message: write at least 1 and at most 1000, or leave maxRotations
                    out
                  rule: self >= 1 && self <= 1000
              minRotationChances:
                default: 2
                description: |-
                  minRotationChances is K: how many maintenance windows every node has between becoming
                  a candidate and its deadline. At least 1; with 1 a missed window leaves no second try.
                format: int32
                type: integer
                x-kubernetes-validations:
                - message: write at least 1 (2 leaves a second window if the first
                    is missed) and at most 1000
                  rule: self >= 1 && self <= 1000
              moveInWindow:
                description: |-
                  moveInWindow keeps consolidation and drift from single replicas that cannot run twice while the window is closed, as if they had the
                  label noderotation.io/move-in-window. It includes finishJobs. tasuki init switches it on.
                properties:
                  enabled:
                    description: enabled turns it on. Jobs, pods without an owner,
                      failing pods, accepted gaps and pods whose label is "false"
                      keep no node.
                    type: boolean
                  exceptNamespaces:
                    description: exceptNamespaces are names, or patterns such as preview-*.
                      There, only the label counts.
                    items:
                      maxLength: 63
                      type: string
                      x-kubernetes-validations:
                      - message: write the name of a namespace, or a pattern such
                          as preview-*
                        rule: self.matches('^[a-z0-9*-]+$')
                    maxItems: 1000
                    type: array
                    x-kubernetes-list-type: set
                  overrideBudgets:
                    description: |-
                      overrideBudgets lets a rotation delete a held pod whose PodDisruptionBudget can never allow an eviction, such as a database with one
                      replica and minAvailable: 1. The pod restarts in the window, with its whole grace period. Its owner refuses that with maxUnavailable: 0.

                      Never is the default. LikeKarpenter does it only on nodes with a terminationGracePeriod, where Karpenter would override the budget at any
                      hour. Always does it on all nodes.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: write Never, LikeKarpenter or Always
                      rule: self in ['Never', 'LikeKarpenter', 'Always']
                type: object
              nodePoolSelector:
                description: |-
                  nodePoolSelector selects NodePools by their names or labels. Empty selects all of them, and
                  yields to every policy whose selector has a constraint.
                properties:
                  matchExpressions:
                    description: matchExpressions are constraints with an operator.
                      At most 32.
                    items:
                      description: NodePoolSelectorRequirement is one constraint on
                        one label.
                      properties:
                        key:
                          description: key is the label.
                          maxLength: 317
                          type: string
                          x-kubernetes-validations:
                          - message: write a label key, such as workload or example.com/team
                            rule: self.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?$')
                              && self.indexOf('/') <= 253
                        operator:
                          description: operator is In, NotIn, Exists or DoesNotExist.
                          maxLength: 32
                          type: string
                          x-kubernetes-validations:
                          - message: write In, NotIn, Exists or DoesNotExist
                            rule: self in ['In', 'NotIn', 'Exists', 'DoesNotExist']
                        values:
                          description: |-
                            values are what In and NotIn compare with; Exists and DoesNotExist take none. At
                            most 64.
                          items:
                            description: LabelValue is the value of a label; it may
                              be empty.
                            maxLength: 63
                            type: string
                            x-kubernetes-validations:
                            - message: 'write a label value: letters, digits, ''-'',
                                ''_'' and ''.'', with a letter or digit at both ends'
                              rule: self.matches('^([A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?)?$')
                          maxItems: 64
                          type: array
                          x-kubernetes-list-type: atomic
                      required:
                      - key
                      - operator
                      type: object
                      x-kubernetes-validations:
                      - fieldPath: .values
                        message: In and NotIn need at least one value
                        messageExpression: '''operator '' + self.operator + '' needs
                          at least one value'''
                        rule: '!(self.operator in [''In'', ''NotIn'']) || (has(self.values)
                          && self.values.size() > 0)'
                      - fieldPath: .values
                        message: Exists and DoesNotExist take no values
                        messageExpression: '''operator '' + self.operator + '' takes
                          no values: remove them, or write In or NotIn'''
                        rule: '!(self.operator in [''Exists'', ''DoesNotExist''])
                          || !has(self.values) || self.values.size() == 0'
                    maxItems: 32
                    type: array
                    x-kubernetes-list-type: atomic
                  matchLabels:
                    additionalProperties:
                      description: LabelValue is the value of a label; it may be empty.
                      maxLength: 63
                      type: string
                      x-kubernetes-validations:
                      - message: 'write a label value: letters, digits, ''-'', ''_''
                          and ''.'', with a letter or digit at both ends'
                        rule: self.matches('^([A-Za-z0-9]([-_.A-Za-z0-9]*[A-Za-z0-9])?)?$')
                    description: matchLabels are labels that a NodePool has with exactly
                      this value. At most 32.
                    maxProperties: 32
                    type: object
                    x-kubernetes-validations:
                    - message: write label keys, such as workload or example.com/team
                      rule: self.all(k, k.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?$')
                        && k.indexOf('/') <= 253)
                  names:
                    description: names are the NodePools that are meant. A name is
                      more specific than any labels. 1 to 64.
                    items:
                      maxLength: 253
                      type: string
                      x-kubernetes-validations:
                      - message: 'write the whole name of one NodePool, such as general-purpose:
                          there are no patterns'
                        rule: self.matches('^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$')
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: set
                    x-kubernetes-validations:
                    - message: write at least one name, or leave names out to select
                        NodePools of any name
                      rule: self.size() > 0
                type: object
              prePull:
                default: {}
                description: prePull lets the new node pull the images of the pods
                  before the old node is drained.
                properties:
                  enabled:
                    default: false
                    description: enabled turns it on. It has no effect on a rotation
                      without a surge.
                    type: boolean
                  timeout:
                    description: |-
                      timeout is how long the drain waits for the images, within surge.readyTimeout. Then a Warning names the
                      missing ones, and the rotation goes on. Unset, it is 5m.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: write a duration longer than 0 and at most 8760h, such
                        as 15m, 1h30m or 1.5h
                      rule: self.matches('^([0-9]{1,5}([.][0-9]{1,3})?[hms]|[0-9]{1,5}ms)+$')
                        && duration(self) > duration('0s') && duration(self) <= duration('8760h')
                type: object
              reasons:
                default:
                - Age
                description: |-
                  reasons are why a node is replaced. Age: it is older than ageThreshold. Drift: Karpenter has marked
                  it as Drifted, because its machine image or its NodePool has changed. Age cannot be left out.
                items:
                  description: RotationReason is Age or Drift.
                  maxLength: 32
                  type: string
                  x-kubernetes-validations:
                  - message: write Age or Drift
                    rule: self in ['Age', 'Drift']
                maxItems: 2
                type: array
                x-kubernetes-list-type: set
                x-kubernetes-validations:
                - message: 'write Age, too: a node that expires is always replaced
                    before that'
                  rule: '''Age'' in self'
              surge:
                default: {}
                description: surge says how a node is replaced.
                properties:
                  cooldownAfter:
                    default: 10m
                    description: cooldownAfter is the pause of a NodePool after a
                      successful rotation. 0s is none.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: write a duration from 0s (no pause) to 8760h, such
                        as 10m, 1h30m or 1.5h
                      rule: self.matches('^(0|([0-9]{1,5}([.][0-9]{1,3})?[hms]|[0-9]{1,5}ms)+)$')
                        && duration(self) <= duration('8760h')
                  drainEstimate:
                    description: |-
                      drainEstimate is how long a drain is expected to take. Forecasts and finishInWindow count
                      with it. For finishInWindow the default is 10m. Otherwise, unset, it is the median of the NodePool's last drains, or
                      its terminationGracePeriod, at most 10m, if there was none.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: write a duration longer than 0 and at most 8760h, such
                        as 15m, 1h30m or 1.5h; or leave it out for terminationGracePeriod,
                        at most 10m
                      rule: self.matches('^([0-9]{1,5}([.][0-9]{1,3})?[hms]|[0-9]{1,5}ms)+$')
                        && duration(self) > duration('0s') && duration(self) <= duration('8760h')
                  failurePause:
                    description: |-
                      failurePause is the pause of a NodePool after a failed attempt. Unset, it is 10m or
                      cooldownAfter, whichever is longer.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: write a duration longer than 0 and at most 8760h, such
                        as 15m, 1h30m or 1.5h; or leave it out for the longer of 10m
                        and cooldownAfter
                      rule: self.matches('^([0-9]{1,5}([.][0-9]{1,3})?[hms]|[0-9]{1,5}ms)+$')
                        && duration(self) > duration('0s') && duration(self) <= duration('8760h')
                  finishInWindow:
                    default: {}
                    description: finishInWindow starts nothing that is expected to
                      end after the window.
                    properties:
                      enabled:
                        default: false
                        description: enabled turns it on.
                        type: boolean
                    type: object
                  forceBlockedNodes:
                    default: {}
                    description: |-
                      forceBlockedNodes lets a node be drained in its last window even if pods on it may not be
                      evicted. Until then such a node is left for later, and without this option it is left to its
                      expiry.
                    properties:
                      enabled:
                        default: false
                        description: enabled turns it on.
                        type: boolean
                    type: object
                  forcefulFallback:
                    default: {}
                    description: |-
                      forcefulFallback lets a node that can no longer be replaced in time be drained inside
                      the window without waiting for a replacement.
                    properties:
                      enabled:
                        default: false
                        description: enabled turns it on.
                        type: boolean
                    type: object
                  matchNodeRequirements:
                    default: {}
                    description: |-
                      matchNodeRequirements are the node labels that the replacement has to share with the
                      old node.
                    properties:
                      preferred:
                        default: []
                        description: preferred are labels whose value is given up
                          when capacity is short, or another node has room.
                        items:
                          maxLength: 317
                          type: string
                          x-kubernetes-validations:
                          - message: write a label key, such as topology.kubernetes.io/zone
                              or example.com/rack
                            rule: self.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?$')
                              && self.indexOf('/') <= 253
                          - message: 'remove it: it names the very node that is replaced,
                              and Karpenter refuses a pod that requires it'
                            rule: self != 'kubernetes.io/hostname'
                          - message: 'remove it: the replacement always comes from
                              the node''s own NodePool'
                            rule: self != 'karpenter.sh/nodepool'
                        maxItems: 32
                        type: array
                        x-kubernetes-list-type: set
                      required:
                        default:
                        - topology.kubernetes.io/zone
                        - kubernetes.io/arch
                        description: |-
                          required are the labels without whose value there is no replacement. Keep
                          topology.kubernetes.io/zone here or in preferred. A value
                          is given up if the NodePool no longer allows it, or its minValues rule it out. With
                          karpenter.sh/capacity-type a spot node is replaced only by a spot node, and an on-demand node never
                          goes back to spot.
                        items:
                          maxLength: 317
                          type: string
                          x-kubernetes-validations:
                          - message: write a label key, such as topology.kubernetes.io/zone
                              or example.com/rack
                            rule: self.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?$')
                              && self.indexOf('/') <= 253
                          - message: 'remove it: it names the very node that is replaced,
                              and Karpenter refuses a pod that requires it'
                            rule: self != 'kubernetes.io/hostname'
                          - message: 'remove it: the replacement always comes from
                              the node''s own NodePool'
                            rule: self != 'karpenter.sh/nodepool'
                        maxItems: 32
                        type: array
                        x-kubernetes-list-type: set
                    type: object
                    x-kubernetes-validations:
                    - fieldPath: .preferred
                      message: 'a key is either required or preferred: remove it from
                        one of the two'
                      messageExpression: 'self.preferred.filter(k, k in self.required)[0]
                        + '' is in required too: remove it from one of the two'''
                      rule: '!has(self.required) || !has(self.preferred) || !self.preferred.exists(k,
                        k in self.required)'
                  maxUnavailable:
                    anyOf:
                    - type: integer
                    - type: string
                    default: 1
                    description: |-
                      maxUnavailable is how many nodes of a NodePool are replaced at the same time: a number from 1 to 20, or a
                      percentage of the nodes, rounded down, but at least one node and at most 20. With mode Never it is always 1.
                      A disruption budget of the NodePool without reasons can lower it.
                    x-kubernetes-int-or-string: true
                    x-kubernetes-validations:
                    - message: write a number from 1 to 20, or a percentage such as
                        10%
                      rule: 'type(self) == int ? self >= 1 && self <= 20 : string(self).matches(''^([1-9][0-9]?|100)%$'')'
                  mode:
                    default: Always
                    description: |-
                      mode says when the replacement comes. Always: before the old node is drained. Never: after it, for
                      pools that cannot have another node, such as reserved capacity. The next node then has to wait
                      until the replacement is Ready.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: write Always or Never
                      rule: self in ['Always', 'Never']
                  onPreDrainTimeout:
                    default: RollBack
                    description: |-
                      onPreDrainTimeout says what happens if a hook is left after that time. RollBack: the node stays, and
                      tasuki tries again later. Drain: the node is drained all the same. forcefulFallback always drains it.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: write RollBack or Drain
                      rule: self in ['RollBack', 'Drain']
                  pacedDrain:
                    default: {}
                    description: pacedDrain moves the pods of a node in steps, and
                      stops if their successors do not start.
                    properties:
                      enabled:
                        description: enabled turns it on or off. Unset, it is on if
                          the controller has the rights.
                        type: boolean
                      timeout:
                        default: 30m
                        description: timeout is how long tasuki evicts the pods of
                          one node. Karpenter's drain takes the rest.
                        maxLength: 32
                        type: string
                        x-kubernetes-validations:
                        - message: write a duration longer than 0 and at most 8760h,
                            such as 15m, 1h30m or 1.5h
                          rule: self.matches('^([0-9]{1,5}([.][0-9]{1,3})?[hms]|[0-9]{1,5}ms)+$')
                            && duration(self) > duration('0s') && duration(self) <=
                            duration('8760h')
                    type: object
                  preDrainTimeout:
                    default: 10m
                    description: |-
                      preDrainTimeout is how long a drain waits until programs have moved what they need off the node. Such a
                      program puts a hook on the Node: an annotation pre-drain.noderotation.io/<name>. With waitForPods, it is also
                      how long a node stays cordoned for a PodDisruptionBudget.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: write a duration longer than 0 and at most 8760h, such
                        as 15m, 1h30m or 1.5h
                      rule: self.matches('^([0-9]{1,5}([.][0-9]{1,3})?[hms]|[0-9]{1,5}ms)+$')
                        && duration(self) > duration('0s') && duration(self) <= duration('8760h')
                  provisioningEstimate:
                    description: |-
                      provisioningEstimate is how long a new node is expected to take. Forecasts and
                      finishInWindow count with it. For finishInWindow the default is 5m. Otherwise, unset, it is the median of the NodePool's last
                      surges, or readyTimeout, at most 5m, if there was none.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: write a duration longer than 0 and at most 8760h, such
                        as 15m, 1h30m or 1.5h; or leave it out for readyTimeout, at
                        most 5m
                      rule: self.matches('^([0-9]{1,5}([.][0-9]{1,3})?[hms]|[0-9]{1,5}ms)+$')
                        && duration(self) > duration('0s') && duration(self) <= duration('8760h')
                  readyTimeout:
                    default: 15m
                    description: |-
                      readyTimeout bounds the wait for the reserved room, counted from the start of an
                      attempt. After it the attempt is rolled back.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: write a duration longer than 0 and at most 8760h, such
                        as 15m, 1h30m or 1.5h
                      rule: self.matches('^([0-9]{1,5}([.][0-9]{1,3})?[hms]|[0-9]{1,5}ms)+$')
                        && duration(self) > duration('0s') && duration(self) <= duration('8760h')
                  restartSingleReplicas:
                    default: {}
                    description: restartSingleReplicas starts the new pod of a Deployment
                      with one replica before the old one is evicted.
                    properties:
                      enabled:
                        description: |-
                          enabled turns it on or off. Unset, it is on if the controller has the rights. false also exempts the
                          NodePool from gentle drains.
                        type: boolean
                    type: object
                  retryBackoff:
                    default: 30m
                    description: |-
                      retryBackoff is how long a node waits after its first failed attempt. It doubles with
                      every further failure, to at most eight times this, and never past the close of the window in
                      which the failure happened as long as an earlier step of it fits.
                    maxLength: 32
                    type: string
                    x-kubernetes-validations:
                    - message: write a duration longer than 0 and at most 8760h, such
                        as 15m, 1h30m or 1.5h
                      rule: self.matches('^([0-9]{1,5}([.][0-9]{1,3})?[hms]|[0-9]{1,5}ms)+$')
                        && duration(self) > duration('0s') && duration(self) <= duration('8760h')
                  verify:
                    default: {}
                    description: verify waits after a drain until the workloads of
                      the node have recovered.
                    properties:
                      enabled:
                        default: true
                        description: enabled turns it on.
                        type: boolean
                      timeout:
                        default: 10m
                        description: timeout is how long the workloads may take, counted
                          from the end of the drain.
                        maxLength: 32
                        type: string
                        x-kubernetes-validations:
                        - message: write a duration longer than 0 and at most 8760h,
                            such as 15m, 1h30m or 1.5h
                          rule: self.matches('^([0-9]{1,5}([.][0-9]{1,3})?[hms]|[0-9]{1,5}ms)+$')
                            && duration(self) > duration('0s') && duration(self) <=
                            duration('8760h')
                    type: object
                  waitForPods:
                    default: {}
                    description: waitForPods cordons a node that pods hold up, so
                      that long jobs can end and database operators can move a primary.
                    properties:
                      enabled:
                        default: false
                        description: enabled turns it on.
                        type: boolean
                      keepCordoned:
                        description: keepCordoned lets the node wait for jobs also
                          while no window is open. Otherwise it takes pods again then.
                        type: boolean
                    type: object
                  wholeNodeReservation:
                    default: {}
                    description: |-
                      wholeNodeReservation reserves a whole node instead of the sum of the pods. That leaves a margin of 15 %,
                      so that a node of the same type has enough room. It is off by default.
                    properties:
                      enabled:
                        default: false
                        description: enabled turns it on.
                        type: boolean
                    type: object
                type: object
            required:
            - maintenanceWindows
            - nodePoolSelector
            type: object
          status:
            description: RotationPolicyStatus is what the controller last saw. Nothing
              is decided by it.
            properties:
              conditions:
                description: |-
                  conditions are Ready, which says whether the policy governs, and one for each class of
                  findings: Feasible, Sound, ThroughputSufficient, LeadSufficient. With controller.gentleDrains
                  of the chart, GentleDrains says whether evictions reach the webhook.
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              controller:
                description: controller has the other settings of the controller that
                  the commands of tasuki need to give its answers.
                properties:
                  fromChart:
                    description: fromChart is true if it runs in a pod with the labels
                      of the chart.
                    type: boolean
                  leaderElect:
                    description: leaderElect is true if it renews its lease while
                      it runs.
                    type: boolean
                  mayDelete:
                    description: mayDelete is true if it has the right that moveInWindow.overrideBudgets
                      needs.
                    type: boolean
                  mayEvict:
                    description: mayEvict is true if it has the right that a paced
                      drain needs.
                    type: boolean
                  namespace:
                    description: namespace is that of its placeholders and its lease.
                    type: string
                  restartNamespaces:
                    description: restartNamespaces are those in which it may hand
                      over single replicas. * means all.
                    items:
                      type: string
                    type: array
                required:
                - namespace
                type: object
              matchedNodePools:
                description: matchedNodePools is how many NodePools this policy governs.
                format: int32
                type: integer
              maxRotations:
                description: |-
                  maxRotations is how many NodePools the controller lets rotate at the same time in the whole
                  cluster. 0 means no limit.
                format: int32
                type: integer
              observedGeneration:
                description: observedGeneration is the generation of the spec that
                  the rest of the status is about.
                format: int64
                type: integer
              placeholderDryRuns:
                description: |-
                  placeholderDryRuns say for each NodePool whether the cluster would accept the placeholder of its next rotation. The controller
                  tries that about once a minute.
                items:
                  description: PlaceholderDryRun is the answer of the API server to
                    a placeholder that was not really created.
                  properties:
                    nodeClaim:
                      description: nodeClaim is the node whose placeholder is refused.
                      type: string
                    nodePool:
                      description: nodePool is the name of the NodePool.
                      type: string
                    refusal:
                      description: refusal quotes the API server. It is omitted if
                        the placeholder is accepted.
                      type: string
                  required:
                  - nodePool
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - nodePool
                x-kubernetes-list-type: map
              rotatingNodePools:
                description: rotatingNodePools is how many of those have a rotation
                  under way.
                format: int32
                type: integer
              writeFailedNodePools:
                description: writeFailedNodePools are the NodePools for which the
                  last write has failed, or reads keep failing. The condition Ready
                  says why.
                items:
                  type: string
                type: array
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}

---
# Source: tasuki/templates/priorityclass.yaml
# Placeholders give way to every other pod and push none aside: that is how the room that
# they hold passes to the pods it is meant for.
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: noderotation-placeholder
  labels:
    app.kubernetes.io/name: tasuki
    app.kubernetes.io/component: controller
value: -10
preemptionPolicy: Never
globalDefault: false
description: Placeholder pods of tasuki, which hold room on a new node until the old one is drained.

---
# Source: tasuki/templates/namespace.yaml
# Where the controller and its placeholder pods live. Both pass the restricted Pod Security
# Standard, and nothing else should run here. The agent does not.
apiVersion: v1
kind: Namespace
metadata:
  name: node-rotation-system
  annotations: {argocd.argoproj.io/sync-wave: "-1"}
  labels:
    app.kubernetes.io/name: tasuki
    pod-security.kubernetes.io/enforce: restricted

---
# Source: tasuki/templates/resourcequota.yaml
# GKE admits a pod with this PriorityClass only if a quota of its namespace names the class. The number is no limit, because the namespace can
# have such pods of other programs.
apiVersion: v1
kind: ResourceQuota
metadata:
  name: tasuki-controller
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: tasuki
    app.kubernetes.io/component: controller
spec:
  hard: {pods: 1G}
  scopeSelector:
    matchExpressions:
    - {scopeName: PriorityClass, operator: In, values: [system-cluster-critical]}

---
# Source: tasuki/templates/poddisruptionbudget.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: tasuki-controller
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: tasuki
    app.kubernetes.io/component: controller
spec:
  maxUnavailable: 1
  # A controller that does not start must not keep a node from being drained.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: tasuki
      app.kubernetes.io/component: controller

---
# Source: tasuki/templates/serviceaccount.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: tasuki-controller
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: tasuki
    app.kubernetes.io/component: controller
  annotations:
    argocd.argoproj.io/sync-wave: "-1"

---
# Source: tasuki/templates/rbac.yaml
# Everything the controller may do, right by right. It cannot create a NodeClaim: only
# Karpenter launches nodes. It reads no Secret and, by default, touches no pod outside its namespace.
# A test compares this file with a table; widen both or neither.
# Argo CD deletes the early sync waves last, so the controller still has its rights while it removes its marks.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: tasuki-controller
  labels:
    app.kubernetes.io/name: tasuki
    app.kubernetes.io/component: controller
  annotations: {argocd.argoproj.io/sync-wave: "-1"}
rules:
# The rotation: state in annotations, and the deletion of a NodeClaim, which Karpenter drains.
- apiGroups: [karpenter.sh]
  resources: [nodeclaims]
  verbs: [get, list, watch, update, patch, delete]
# Anchor, pauses and outcome of a rotation.
- apiGroups: [karpenter.sh]
  resources: [nodepools]
  verbs: [get, list, watch, update, patch]
# Cordon, do-not-disrupt, and the mark of nodes that are due.
- apiGroups: [""]
  resources: [nodes]
  verbs: [get, list, watch, update, patch]
# How much room the pods of a node need, and when a workload has no ready pod.
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch]
# Whether pods may be evicted.
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [list]
# Whether the workloads of a node have recovered from its replacement.
- apiGroups: [apps]
  resources: [deployments, replicasets, statefulsets]
  verbs: [get]
- apiGroups: [argoproj.io]
  resources: [rollouts]
  verbs: [get]
# Whether an operator still wants a missing pod. This shows only numbers of replicas.
- apiGroups: ["*"]
  resources: ["*/scale"]
  verbs: [get]
# Whether the volumes of a pod can follow it to another node.
- apiGroups: [""]
  resources: [persistentvolumes]
  verbs: [list]
- apiGroups: [storage.k8s.io]
  resources: [csinodes]
  verbs: [get]
# Whether a namespace accepts gaps.
- apiGroups: [""]
  resources: [namespaces]
  verbs: [get, list, watch]
# Which single replicas a policy with moveInWindow holds.
- apiGroups: [apps]
  resources: [deployments, statefulsets]
  verbs: [list, watch]
- apiGroups: [argoproj.io]
  resources: [rollouts]
  verbs: [list, watch]
# Whether the end of a pod would erase its data.
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [list]
# How many instances a database wants, and whether its operator looks after it. admission.yaml grants the deletion of its pod.
- apiGroups: [postgresql.cnpg.io]
  resources: [clusters]
  verbs: [get]
# Whether the pods of a node can run on another one.
- apiGroups: [apps]
  resources: [daemonsets]
  verbs: [get]
- apiGroups: [resource.k8s.io]
  resources: [resourceslices]
  verbs: [list]
# Whether a pod with the label of node-rotation-controller has the rights of one.
- apiGroups: [authorization.k8s.io]
  resources: [subjectaccessreviews]
  verbs: [create]
# Whether a failed upgrade has left the controller a right without its admission policy.
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingadmissionpolicies, validatingadmissionpolicybindings]
  resourceNames: [tasuki-restarts-only, tasuki-dry-runs-only, tasuki-certificates-only, tasuki-databases-only]
  verbs: [get]
# Whether Helm is about to take its rights away (uninstall.yaml of the chart).
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingwebhookconfigurations]
  resourceNames: [tasuki-uninstall, tasuki-end-rotations, tasuki-end-hand-overs]
  verbs: [watch]
# Events about cluster-scoped objects, which live in the default namespace.
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
- apiGroups: [noderotation.io]
  resources: [rotationpolicies]
  verbs: [get, list, watch]
- apiGroups: [noderotation.io]
  resources: [rotationpolicies/status]
  verbs: [get, update, patch]

---
# Source: tasuki/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: tasuki-controller
  labels:
    app.kubernetes.io/name: tasuki
    app.kubernetes.io/component: controller
  annotations: {argocd.argoproj.io/sync-wave: "-1"}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: tasuki-controller
subjects:
- kind: ServiceAccount
  name: tasuki-controller
  namespace: node-rotation-system

---
# Source: tasuki/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: tasuki-controller
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: tasuki
    app.kubernetes.io/component: controller
  annotations: {argocd.argoproj.io/sync-wave: "-1"}
rules:
# Placeholder pods.
- apiGroups: [""]
  resources: [pods]
  verbs: [create, delete]
# Why Karpenter launches no node for a placeholder.
- apiGroups: [""]
  resources: [events]
  verbs: [list]
# The records that tasuki history reads. The right to create cannot be limited to a name.
- apiGroups: [""]
  resources: [configmaps]
  verbs: [create]
- apiGroups: [""]
  resources: [configmaps]
  resourceNames: [tasuki-history, tasuki-gaps, tasuki-drains, tasuki-watch]
  verbs: [get, update]
# Leader election, and the turns of replicas without a budget.
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, create, update]

---
# Source: tasuki/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: tasuki-controller
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: tasuki
    app.kubernetes.io/component: controller
  annotations: {argocd.argoproj.io/sync-wave: "-1"}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: tasuki-controller
subjects:
- kind: ServiceAccount
  name: tasuki-controller
  namespace: node-rotation-system

---
# Source: tasuki/templates/service.yaml
# For Prometheus alone, which scrapes each pod.
apiVersion: v1
kind: Service
metadata:
  name: tasuki-controller
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: tasuki
    app.kubernetes.io/component: controller
spec:
  clusterIP: None
  selector:
    app.kubernetes.io/name: tasuki
    app.kubernetes.io/component: controller
  ports:
  - {name: metrics, port: 8080, targetPort: metrics}

---
# Source: tasuki/templates/deployment.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: tasuki-controller
  namespace: node-rotation-system
  labels:
    app.kubernetes.io/name: tasuki
    app.kubernetes.io/component: controller
  annotations:
    ignore-check.kube-linter.io/no-anti-affinity: topologySpreadConstraints spread the replicas
    ignore-check.kube-linter.io/unset-cpu-requirements: a CPU limit would only slow the controller
    noderotation.io/accept-gaps: a spot notice can take both replicas; drains then go on as without tasuki until one is back
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: tasuki
      app.kubernetes.io/component: controller
  template:
    metadata:
      labels:
        app.kubernetes.io/name: tasuki
        app.kubernetes.io/component: controller
      annotations:
        kubectl.kubernetes.io/default-container: controller
    spec:
      serviceAccountName: tasuki-controller
      # It finishes the write in hand within 30 s, and then gives the lease back.
      terminationGracePeriodSeconds: 45
      securityContext:
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: controller
        image: "ghcr.io/tasuki-io/tasuki:0.1.0"
        imagePullPolicy: IfNotPresent
        command: [/tasuki-controller]
        args:
        - --namespace=node-rotation-system
        - --leader-elect=true
        - --metrics-bind-address=:8080
        - --health-probe-bind-address=:8081
        - --placeholder-image=registry.k8s.io/pause:3.10
        - --placeholder-priority-class=noderotation-placeholder
        - --max-rotations=3
        - --uninstall-bind-address=:8082
        - --log-format=json
        - --placeholder-own-image
        # Near its limit, the controller collects garbage more often.
        env:
        - name: GOMEMLIMIT
          valueFrom:
            resourceFieldRef: {resource: limits.memory, divisor: "1"}
        ports:
        - {name: metrics, containerPort: 8080}
        - {name: health, containerPort: 8081}
        - {name: uninstall, containerPort: 8082}
        # It asks the API server for 30 s before it answers here.
        startupProbe:
          httpGet: {path: /healthz, port: health}
          periodSeconds: 2
          failureThreshold: 30
        livenessProbe:
          httpGet: {path: /healthz, port: health}
        readinessProbe:
          httpGet: {path: /readyz, port: health}
        resources:
          limits:
            memory: 256Mi
          requests:
            cpu: 10m
            memory: 64Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
      priorityClassName: system-cluster-critical
      nodeSelector:
        kubernetes.io/os: linux
      topologySpreadConstraints:
      - topologyKey: kubernetes.io/hostname
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: tasuki
            app.kubernetes.io/component: controller
        matchLabelKeys: [pod-template-hash]
      - topologyKey: topology.kubernetes.io/zone
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels:
            app.kubernetes.io/name: tasuki
            app.kubernetes.io/component: controller
        matchLabelKeys: [pod-template-hash]

---
# Source: tasuki/templates/admission.yaml
# Whoever may patch a pod can change its image. This leaves the controller only the hand-over and its undo. It names the fields that may
# differ, so it also covers those of a later Kubernetes.
apiVersion: v1
kind: List
metadata: {name: tasuki-restarts-only} # only for helm lint
items:
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicy
  metadata:
    name: tasuki-restarts-only
    labels:
      app.kubernetes.io/name: tasuki
      app.kubernetes.io/component: controller
    annotations: {argocd.argoproj.io/sync-wave: "-2"}
  spec:
    failurePolicy: Fail
    matchConstraints:
      resourceRules:
      - {apiGroups: [""], apiVersions: ["*"], operations: [UPDATE], resources: [pods]}
    matchConditions:
    - name: is-the-controller
      expression: request.userInfo.username == "system:serviceaccount:node-rotation-system:tasuki-controller"
    variables:
    - {name: new, expression: dyn(object)}
    - {name: old, expression: dyn(oldObject)}
    - {name: before, expression: 'variables.old.metadata.?ownerReferences.orValue([])'}
    - {name: after, expression: 'variables.new.metadata.?ownerReferences.orValue([])'}
    - {name: was, expression: 'variables.before.filter(o, o.?controller.orValue(false))'}
    - {name: is, expression: 'variables.after.filter(o, o.?controller.orValue(false))'}
    # The undo is the hand-over backwards, so one rule serves both.
    - {name: handsOver, expression: 'variables.is[0].kind in ["Deployment", "Rollout"]'}
    - {name: set, expression: 'variables.handsOver ? variables.was[0] : variables.is[0]'}
    - {name: parent, expression: 'variables.handsOver ? variables.is[0] : variables.was[0]'}
    - {name: isDeployment, expression: 'variables.parent.apiVersion == "apps/v1" && variables.parent.kind == "Deployment"'}
    - {name: isRollout, expression: 'variables.parent.apiVersion == "argoproj.io/v1alpha1" && variables.parent.kind == "Rollout"'}
    - {name: hashLabel, expression: 'variables.isDeployment ? "pod-template-hash" : "rollouts-pod-template-hash"'}
    - {name: managers, expression: 'variables.new.metadata.?managedFields.orValue([])'}
    - {name: oldMark, expression: 'variables.old.metadata.?annotations[?"karpenter.sh/do-not-disrupt"]'}
    - name: oldHasTimedMark
      expression: >-
        variables.oldMark.orValue("").matches("^[0-9]{1,10}s$") &&
        [timestamp(string(variables.old.status.startTime)) + duration(string(variables.oldMark.value())) -
        timestamp(string(variables.old.metadata.annotations["noderotation.io/handed-over-at"]))].all(delay, delay > duration("0s") && delay <= duration("5m"))
    - {name: newMark, expression: 'variables.new.metadata.?annotations[?"karpenter.sh/do-not-disrupt"]'}
    - name: newHasTimedMark
      expression: >-
        variables.newMark.orValue("").matches("^[0-9]{1,10}s$") &&
        [timestamp(string(variables.old.status.startTime)) + duration(string(variables.newMark.value())) -
        timestamp(string(variables.new.metadata.annotations["noderotation.io/handed-over-at"]))].all(delay, delay > duration("0s") && delay <= duration("5m"))
    validations:
    - expression: >-
        variables.newMark == variables.oldMark ||
        variables.handsOver && variables.oldMark.orValue("") != "true" && variables.newHasTimedMark ||
        !variables.handsOver && variables.newMark.orValue("") != "true" && variables.oldHasTimedMark &&
        variables.newMark == variables.old.metadata.?annotations[?"noderotation.io/former-do-not-disrupt"]
      message: tasuki-controller may change karpenter.sh/do-not-disrupt only to a duration in a hand-over and back, and never from or to "true"
    - expression: >-
        variables.new.?metadata.orValue({}).all(k, k in ["ownerReferences","annotations","managedFields"] || k in variables.old.?metadata.orValue({}) && variables.new.?metadata.value()[k] == variables.old.?metadata.value()[k]) &&
        variables.old.?metadata.orValue({}).all(k, k in ["ownerReferences","annotations","managedFields"] || k in variables.new.?metadata.orValue({}))
      message: tasuki-controller may change only who controls a pod
    - expression: >-
        variables.new.?metadata.?annotations.orValue({}).all(k, k in ["noderotation.io/handed-over-at","noderotation.io/eviction-grace-period","noderotation.io/former-do-not-disrupt","noderotation.io/given-up-at","karpenter.sh/do-not-disrupt"] || k in variables.old.?metadata.?annotations.orValue({}) && variables.new.?metadata.?annotations.value()[k] == variables.old.?metadata.?annotations.value()[k]) &&
        variables.old.?metadata.?annotations.orValue({}).all(k, k in ["noderotation.io/handed-over-at","noderotation.io/eviction-grace-period","noderotation.io/former-do-not-disrupt","noderotation.io/given-up-at","karpenter.sh/do-not-disrupt"] || k in variables.new.?metadata.?annotations.orValue({}))
      message: tasuki-controller may change only who controls a pod
    - expression: variables.new.spec == variables.old.spec
      message: tasuki-controller may change only who controls a pod
    # A stored pod can still name its ReplicaSet as a second owner. Its return replaces both references.
    - expression: >-
        variables.new.metadata == variables.old.metadata ||
        size(variables.was) == 1 && size(variables.is) == 1 &&
        variables.set.apiVersion == "apps/v1" && variables.set.kind == "ReplicaSet" &&
        (variables.isDeployment || variables.isRollout) && !variables.parent.?blockOwnerDeletion.orValue(false) &&
        variables.parent.name + "-" + variables.old.metadata.?labels[?variables.hashLabel].orValue("") == variables.set.name &&
        variables.after.all(o, o == variables.is[0] || o in variables.before) &&
        variables.before.all(o, o == variables.was[0] || o in variables.after || !variables.handsOver && o.kind == "ReplicaSet" && o.name == variables.set.name) &&
        variables.new.metadata.?annotations[?"noderotation.io/handed-over-at"].hasValue() == variables.handsOver
      message: "tasuki-controller may change only who controls a pod: its ReplicaSet, or its Deployment"
    # The API server itself changes the entries of those who own a reference or an empty map of annotations, and joins the oldest updates.
    - expression: >-
        variables.old.metadata.?managedFields.orValue([]).all(e, e in variables.managers ||
        size(variables.managers) > 0 && ["f:ownerReferences", "f:annotations"].exists(k, e.?fieldsV1[?"f:metadata"][?k].hasValue()) ||
        e.operation == "Update" && variables.managers.exists(m, m.manager == "ancient-changes"))
      message: tasuki-controller may change only who controls a pod, and not who owns other fields
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicyBinding
  metadata:
    name: tasuki-restarts-only
    labels:
      app.kubernetes.io/name: tasuki
      app.kubernetes.io/component: controller
    annotations: {argocd.argoproj.io/sync-wave: "-2"}
  spec: {policyName: tasuki-restarts-only, validationActions: [Deny]}

---
# Source: tasuki/templates/admission.yaml
# Whoever may create a pod can read the Secrets of its namespace. This leaves the controller only the dry run, except for its placeholders.
apiVersion: v1
kind: List
metadata: {name: tasuki-dry-runs-only} # only for helm lint
items:
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicy
  metadata:
    name: tasuki-dry-runs-only
    labels:
      app.kubernetes.io/name: tasuki
      app.kubernetes.io/component: controller
    annotations: {argocd.argoproj.io/sync-wave: "-2"}
  spec:
    failurePolicy: Fail
    matchConstraints:
      resourceRules:
      - {apiGroups: [""], apiVersions: ["*"], operations: [CREATE], resources: [pods]}
    matchConditions:
    - name: is-the-controller
      expression: request.userInfo.username == "system:serviceaccount:node-rotation-system:tasuki-controller"
    variables:
    - {name: isDryRun, expression: has(request.dryRun) && request.dryRun}
    - {name: spec, expression: dyn(object).spec}
    - {name: containers, expression: 'variables.spec.containers + variables.spec.?initContainers.orValue([])'}
    validations:
    # Only a controller that replaces nodes needs placeholders.
    - expression: >-
        variables.isDryRun ||
        request.namespace == "node-rotation-system" && authorizer.group("karpenter.sh").resource("nodeclaims").check("delete").allowed()
      message: tasuki-controller may create a pod here only as a dry run
      reason: Forbidden
    # Helm cannot label its namespace for Pod Security. This refuses no pod that the restricted standard admits.
    - expression: >-
        variables.isDryRun ||
        ["hostNetwork", "hostPID", "hostIPC"].all(k, !variables.spec[?k].orValue(false)) &&
        !variables.spec.?securityContext.?windowsOptions.?hostProcess.orValue(false) &&
        variables.spec.?volumes.orValue([]).all(v, v.all(k, k in
        ["name", "configMap", "csi", "downwardAPI", "emptyDir", "ephemeral", "image", "persistentVolumeClaim", "projected", "secret"])) &&
        variables.containers.all(c,
        !c.?securityContext.?privileged.orValue(false) && !c.?securityContext.?windowsOptions.?hostProcess.orValue(false) &&
        c.?securityContext.?capabilities.?add.orValue([]).all(added, added == "NET_BIND_SERVICE") &&
        c.?ports.orValue([]).all(port, port.?hostPort.orValue(0) == 0))
      message: >-
        tasuki-controller may create no pod with privileges, or with the namespaces, ports or files of its node.
        If a webhook has added them, exempt the placeholders with placeholder.podLabels of the chart
      reason: Forbidden
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicyBinding
  metadata:
    name: tasuki-dry-runs-only
    labels:
      app.kubernetes.io/name: tasuki
      app.kubernetes.io/component: controller
    annotations: {argocd.argoproj.io/sync-wave: "-2"}
  spec: {policyName: tasuki-dry-runs-only, validationActions: [Deny]}

---
# Source: tasuki/templates/admission.yaml
# Whoever may delete a pod can ignore its PodDisruptionBudget. This leaves the controller only the pods that can be a lone database, and its own.
apiVersion: v1
kind: List
metadata: {name: tasuki-databases-only} # only for helm lint
items:
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicy
  metadata:
    name: tasuki-databases-only
    labels:
      app.kubernetes.io/name: tasuki
      app.kubernetes.io/component: controller
    annotations: {argocd.argoproj.io/sync-wave: "-2"}
  spec:
    failurePolicy: Fail
    matchConstraints:
      resourceRules:
      - {apiGroups: [""], apiVersions: ["*"], operations: [DELETE], resources: [pods]}
    matchConditions:
    - name: is-the-controller
      expression: request.userInfo.username == "system:serviceaccount:node-rotation-system:tasuki-controller"
    - name: is-in-another-namespace
      expression: request.namespace != "node-rotation-system"
    variables:
    - {name: pod, expression: dyn(oldObject)}
    - {name: options, expression: dyn(request.options)}
    - {name: owners, expression: 'variables.pod.metadata.?ownerReferences.orValue([]).filter(o, o.?controller.orValue(false))'}
    validations:
    - expression: >-
        variables.owners.exists(o,
        o.apiVersion == "apps/v1" && o.kind == "StatefulSet" && variables.pod.metadata.name == o.name + "-0" ||
        o.apiVersion == "apps/v1" && o.kind == "ReplicaSet" && variables.pod.spec.?volumes.orValue([]).exists(v, has(v.persistentVolumeClaim)) ||
        o.apiVersion.startsWith("postgresql.cnpg.io/") && o.kind == "Cluster" && variables.pod.metadata.?labels[?"cnpg.io/instanceRole"].orValue("") == "primary")
      message: tasuki-controller may delete only the first pod of a StatefulSet, a pod of a Deployment with a volume, or a primary of CloudNativePG
      reason: Forbidden
    - expression: >-
        variables.pod.metadata.?annotations[?"karpenter.sh/do-not-disrupt"].orValue("") in ["", "false"] &&
        variables.pod.metadata.?labels[?"noderotation.io/move-in-window"].orValue("") != "false"
      message: tasuki-controller may delete no pod whose owner refuses that
      reason: Forbidden
    # The API server has filled in the pod's own grace period if the request names none.
    - expression: >-
        variables.options.?preconditions.?uid.orValue("") == variables.pod.metadata.uid &&
        variables.options.?gracePeriodSeconds.orValue(0) == variables.pod.spec.terminationGracePeriodSeconds &&
        !variables.options.?ignoreStoreReadErrorWithClusterBreakingPotential.orValue(false)
      message: tasuki-controller may delete a pod only by its UID, and with the pod's own grace period
      reason: Forbidden
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicyBinding
  metadata:
    name: tasuki-databases-only
    labels:
      app.kubernetes.io/name: tasuki
      app.kubernetes.io/component: controller
    annotations: {argocd.argoproj.io/sync-wave: "-2"}
  spec: {policyName: tasuki-databases-only, validationActions: [Deny]}

---
# Source: tasuki/templates/gentle-drains.yaml
# Whoever may patch a webhook can send all Secrets to another URL. This leaves the controller only the certificates.
apiVersion: v1
kind: List
metadata: {name: tasuki-certificates-only} # only for helm lint
items:
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicy
  metadata:
    name: tasuki-certificates-only
    labels:
      app.kubernetes.io/name: tasuki
      app.kubernetes.io/component: webhook
    annotations: {argocd.argoproj.io/sync-wave: "-2"}
  spec:
    failurePolicy: Fail
    matchConstraints:
      resourceRules:
      - {apiGroups: [admissionregistration.k8s.io], apiVersions: ["*"], operations: [CREATE, UPDATE], resources: [validatingwebhookconfigurations]}
    matchConditions:
    - name: is-the-controller
      expression: request.userInfo.username == "system:serviceaccount:node-rotation-system:tasuki-controller"
    variables:
    - {name: new, expression: dyn(object)}
    - {name: old, expression: dyn(oldObject)}
    validations:
    - expression: request.operation == "UPDATE" && size(variables.new.?webhooks.orValue([])) == 1 && size(variables.old.?webhooks.orValue([])) == 1
      message: tasuki-controller may change only the caBundle of its webhook
    - expression: >-
        variables.new.?metadata.orValue({}).all(k, k in ["generation","managedFields"] || k in variables.old.?metadata.orValue({}) && variables.new.?metadata.value()[k] == variables.old.?metadata.value()[k]) &&
        variables.old.?metadata.orValue({}).all(k, k in ["generation","managedFields"] || k in variables.new.?metadata.orValue({}))
      message: tasuki-controller may change only the caBundle of its webhook
    - expression: >-
        variables.new.?webhooks[?0].orValue({}).all(k, k in ["clientConfig"] || k in variables.old.?webhooks[?0].orValue({}) && variables.new.?webhooks[?0].value()[k] == variables.old.?webhooks[?0].value()[k]) &&
        variables.old.?webhooks[?0].orValue({}).all(k, k in ["clientConfig"] || k in variables.new.?webhooks[?0].orValue({}))
      message: tasuki-controller may change only the caBundle of its webhook
    - expression: >-
        variables.new.?webhooks[?0].?clientConfig.orValue({}).all(k, k in ["caBundle"] || k in variables.old.?webhooks[?0].?clientConfig.orValue({}) && variables.new.?webhooks[?0].?clientConfig.value()[k] == variables.old.?webhooks[?0].?clientConfig.value()[k]) &&
        variables.old.?webhooks[?0].?clientConfig.orValue({}).all(k, k in ["caBundle"] || k in variables.new.?webhooks[?0].?clientConfig.orValue({}))
      message: tasuki-controller may change only the caBundle of its webhook
    - expression: >-
        variables.old.metadata.?managedFields.orValue([]).all(e, e in variables.new.metadata.?managedFields.orValue([]) || e.manager == "tasuki-controller" ||
        size(variables.new.metadata.?managedFields.orValue([])) > 0 &&
        e.?fieldsV1[?"f:webhooks"][?'k:{"name":"evictions.noderotation.io"}'][?"f:clientConfig"][?"f:caBundle"].hasValue())
      message: tasuki-controller may change only the caBundle of its webhook, and not who owns other fields
- apiVersion: admissionregistration.k8s.io/v1
  kind: ValidatingAdmissionPolicyBinding
  metadata:
    name: tasuki-certificates-only
    labels:
      app.kubernetes.io/name: tasuki
      app.kubernetes.io/component: webhook
    annotations: {argocd.argoproj.io/sync-wave: "-2"}
  spec: {policyName: tasuki-certificates-only, validationActions: [Deny]}
