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
