# The fields of the input that are kept: those that a plan reads, and those without which an object is not valid.
# A field without fields below it is copied whole. Fields below a list apply to each item. A name that ends with / is a prefix.
RotationPolicy:
  metadata: {name}
  spec:
  status: {observedGeneration, maxRotations, controller, placeholderDryRuns, conditions}
NodePool:
  metadata: &metadata
    <<: {name, namespace, uid, creationTimestamp, deletionTimestamp, finalizers, labels}
    annotations: {noderotation.io/, pre-drain.noderotation.io/, karpenter.sh/do-not-disrupt, kubernetes.io/config.mirror, helm.sh/hook}
    ownerReferences: {apiVersion, kind, name, uid, controller}
  spec:
    <<: {replicas, limits}
    disruption: {budgets, consolidateAfter, consolidationPolicy}
    template: {metadata: {labels, annotations: {karpenter.sh/do-not-disrupt}}, spec: {expireAfter, terminationGracePeriod, nodeClassRef, requirements, taints}}
  status: {resources, conditions: {type, status, reason, message, lastTransitionTime}}
NodeClaim:
  metadata: {<<: *metadata, labels: {karpenter.sh/nodepool, karpenter.sh/capacity-type, topology.kubernetes.io/zone}}
  spec: {expireAfter, terminationGracePeriod, nodeClassRef, requirements}
  status: {nodeName, allocatable, capacity, conditions: {type, status, reason, message, lastTransitionTime}}
Node:
  metadata: *metadata
  spec: {providerID, unschedulable, taints: {key, value, effect}}
  status: {allocatable, conditions: {type, status, lastTransitionTime}}
Pod: &pod
  metadata: *metadata
  spec: &podSpec
    <<: {nodeName, readinessGates, nodeSelector, schedulerName, priorityClassName, topologySpreadConstraints, terminationGracePeriodSeconds, activeDeadlineSeconds, resourceClaims: {name}, restartPolicy, overhead, resources: {requests}}
    schedulingGroup: {}
    tolerations: {key, operator, value, effect, tolerationSeconds}
    affinity:
      nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution}
      podAffinity: {requiredDuringSchedulingIgnoredDuringExecution}
      podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution}
    containers: &container {name, image, restartPolicy, resources: {requests, limits}, ports: {hostPort, hostIP, protocol}}
    initContainers: *container
    volumes: {persistentVolumeClaim: {claimName}, ephemeral: {}, emptyDir: {}, hostPath: {}, awsElasticBlockStore: {}, azureDisk: {}, gcePersistentDisk: {}}
  status:
    <<: {phase, startTime, allocatedResources, resources: {requests}, extendedResourceClaimStatus: {}}
    conditions: {type, status, reason, lastTransitionTime}
    containerStatuses: &containerStatus {name, ready, restartCount, state: {waiting: {reason}, running: {}, terminated: &run {startedAt, finishedAt}}, lastState: {terminated: *run}, allocatedResources, resources: {requests}}
    initContainerStatuses: *containerStatus
Placeholder: # a pod of tasuki; the plan quotes why the scheduler finds no node for it
  <<: *pod
  status: {phase, conditions: {type, status, reason, message}}
KarpenterPod: # its environment has the feature gates
  <<: *pod
  spec: {<<: *podSpec, containers: {<<: *container, env: &environment {name, value}}}
PersistentVolume:
  metadata: {name, deletionTimestamp, finalizers, labels: {topology.kubernetes.io/, failure-domain.beta.kubernetes.io/}}
  spec: {accessModes, nodeAffinity, claimRef: {namespace, name}}
  status: {phase}
Job:
  metadata: {name, namespace, uid, annotations: &hooks {noderotation.io/, helm.sh/hook, helm.sh/hook-delete-policy, argocd.argoproj.io/hook, argocd.argoproj.io/hook-delete-policy}, ownerReferences: {apiVersion, kind, name, uid, controller}}
  spec:
    <<: {activeDeadlineSeconds, ttlSecondsAfterFinished, parallelism, completions}
    template: &template {metadata: {labels, annotations: {karpenter.sh/do-not-disrupt}}, spec: *podSpec}
  status: {startTime, completionTime}
CronJob:
  metadata: {name, namespace, annotations: {noderotation.io/}}
  spec: {concurrencyPolicy, jobTemplate: {spec: {activeDeadlineSeconds, parallelism, completions, template: *template}}}
  status: {lastScheduleTime, lastSuccessfulTime}
DaemonSet:
  metadata: {name, namespace}
  spec: {template: *template}
PersistentVolumeClaim:
  metadata: {name, namespace, deletionTimestamp, finalizers}
  spec: {accessModes}
  status: {phase}
LimitRange:
  metadata: {name, namespace}
  spec: {limits}
ResourceQuota:
  metadata: {name, namespace}
  spec: {hard, scopes, scopeSelector}
  status: {used}
PodDisruptionBudget:
  metadata: {name, namespace, uid, generation, creationTimestamp, annotations: *hooks, ownerReferences: {apiVersion, kind, name, uid}}
  spec: {selector, minAvailable, maxUnavailable, unhealthyPodEvictionPolicy}
  status: {observedGeneration, disruptionsAllowed, currentHealthy, desiredHealthy, expectedPods, conditions: {type, status, reason, message, lastTransitionTime}}
Deployment: &workload
  metadata: {name, namespace, uid, creationTimestamp, deletionTimestamp, labels: {serving.knative.dev/revision, noderotation.io/}, annotations: {noderotation.io/, helm.sh/hook, argocd.argoproj.io/hook}, ownerReferences: {apiVersion, kind, name, uid, controller}}
  spec: &workloadSpec
    <<: {replicas, selector, paused, minReadySeconds, strategy, updateStrategy, podManagementPolicy, ordinals}
    volumeClaimTemplates: {metadata: {name}}
    template: &replicaTemplate
      metadata: {labels, annotations: {kubectl.kubernetes.io/restartedAt, noderotation.io/, karpenter.sh/do-not-disrupt}}
      spec: &replicaSpec
        <<: *podSpec
        containers: &probed {<<: *container, startupProbe: {initialDelaySeconds}, readinessProbe: {initialDelaySeconds, periodSeconds, successThreshold}, lifecycle: {postStart: {sleep}}}
        initContainers: *probed
        volumes: {name, persistentVolumeClaim: {claimName}, ephemeral: {}, emptyDir: {}, hostPath: {}, awsElasticBlockStore: {}, azureDisk: {}, gcePersistentDisk: {}}
  status: {replicas, readyReplicas, availableReplicas, updatedReplicas, currentReplicas, currentRevision, updateRevision, conditions: {type, status, reason, lastTransitionTime, lastUpdateTime}}
KarpenterDeployment:
  <<: *workload
  spec: {<<: *workloadSpec, template: {<<: *replicaTemplate, spec: {<<: *replicaSpec, containers: {<<: *probed, env: *environment}}}}
StatefulSet: *workload
ReplicaSet: *workload
HorizontalPodAutoscaler: &autoscaler
  metadata: {name, namespace, labels: {scaledobject.keda.sh/name}, annotations: {autoscaling.keda.sh/paused-replicas, autoscaling.keda.sh/paused}}
  spec: {scaleTargetRef: {apiVersion, kind, name}, minReplicas, maxReplicas, minReplicaCount, maxReplicaCount, idleReplicaCount}
ScaledObject: *autoscaler
Service:
  metadata: &balanced
    <<: {name, namespace}
    annotations: {noderotation.io/, kubernetes.io/ingress.class, alb.ingress.kubernetes.io/target-type, service.beta.kubernetes.io/aws-load-balancer-type, service.beta.kubernetes.io/aws-load-balancer-nlb-target-type}
  spec:
    <<: {selector, loadBalancerClass, type, externalTrafficPolicy}
    template: {metadata: &podMetadata {labels, annotations: {noderotation.io/, karpenter.sh/do-not-disrupt}}} # of Knative
Ingress:
  metadata: *balanced
  spec: {ingressClassName, defaultBackend: {service: {name}}, rules: {http: {paths: {backend: {service: {name}}}}}}
TargetGroupBinding:
  metadata: {name, namespace}
  spec: {targetType, serviceRef: {name}}
Namespace:
  metadata: {name, labels, annotations: {noderotation.io/}}
IngressClass:
  metadata: {name, annotations: {ingressclass.kubernetes.io/is-default-class}}
  spec: {controller}
ValidatingWebhookConfiguration:
  metadata: {name}
  webhooks: {namespaceSelector, objectSelector, matchConditions: {name}}
EC2NodeClass:
  metadata: {name}
  spec: {amiSelectorTerms: {alias, name, ssmParameter}}
Rollout:
  metadata: {name, namespace, annotations: {noderotation.io/}}
  spec:
    <<: {replicas, minReadySeconds, workloadRef: {kind, name, scaleDown}, template: *replicaTemplate}
    strategy: {canary: {maxSurge, trafficRouting: {maxTrafficWeight}, stableMetadata: *podMetadata}, blueGreen: {activeMetadata: *podMetadata}}
Canary: &operated
  metadata: {name, namespace, annotations: {noderotation.io/}}
  spec: {replicas, enablePDB, template: {metadata: *podMetadata}, podTemplate: {metadata: *podMetadata}, podMetadata: *podMetadata, inheritedMetadata: *podMetadata}
CloneSet: *operated
ReplicationController: *operated
Cluster:
  metadata: {name, namespace, creationTimestamp, deletionTimestamp, annotations: {noderotation.io/, cnpg.io/reconciliationLoop}}
  spec: {instances, enablePDB, stopDelay, resources, affinity: {nodeSelector, nodeAffinity, tolerations}, nodeMaintenanceWindow: {inProgress, reusePVC}, inheritedMetadata: *podMetadata}
  status: {phase, resizingPVC, conditions: {type, status, lastTransitionTime}}
postgresql: *operated
PostgresCluster: *operated
Kafka:
  <<: *operated
  spec: {kafka: {template: &strimziTemplate {pod: {metadata: *podMetadata}}}}
KafkaConnect:
  <<: *operated
  spec: {replicas, template: *strimziTemplate}
RabbitmqCluster: *operated
Elasticsearch: *operated
Kibana: *operated
Prometheus: *operated
Alertmanager: *operated
ThanosRuler: *operated
VMSingle: *operated
VMCluster: *operated
VMAgent: *operated
VMAlert: *operated
VMAlertmanager: *operated
RayCluster: *operated
RayService: *operated
HelmRelease: *operated
Kustomization: *operated
Application: *operated
ApplicationSet: *operated
