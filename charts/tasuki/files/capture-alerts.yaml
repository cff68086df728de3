# Prometheus rules for tasuki-agent: examples to start from. They expect the agents under the job
# name tasuki-agent. `make alerts` checks this file and runs charts/testdata/capture-alerts_test.yaml with
# promtool.
#
# critical: somebody should look tonight. warning: on the next working day. info: to know.
groups:
- name: tasuki-capture
  rules:
  - alert: TasukiCaptureNotServed
    # The second part finds a crash loop: no answer for more than half of the last four minutes.
    expr: max by (pool, domain) (tasuki_capture_served) == 0 or count_over_time((max by (pool, domain) (tasuki_capture_served) == 0)[4m:10s]) > 12
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "Clients of pool {{ $labels.pool }} may get no answer"
      description: "No agent knows of a member that has all addresses and serves them. tasuki-agent doctor on any member says why."
      runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#clients-get-no-answer

  - alert: TasukiCaptureCannotServe
    expr: max by (instance, pool) (tasuki_capture_can_serve) == 0
    # A drain for an upgrade or a reboot ends sooner.
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} could not take over pool {{ $labels.pool }}"
      description: "A drain, its service, its routes, its rights or its mode prevent it. tasuki-agent doctor on that host says which."
      runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#nobody-holds-an-address

  - alert: TasukiCaptureHolderUnreachable
    expr: max by (pool, domain) (tasuki_capture_holder_unreachable) == 1
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "The holder of pool {{ $labels.pool }} has stopped answering probes"
      description: "Its agent is alive, but its host may be cut off from the clients. tasuki-agent doctor on any member names the drain."
      runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#probes-fail

  - alert: TasukiCaptureFlapping
    expr: max by (pool, domain) (tasuki_capture_flapping) == 1
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "The addresses of pool {{ $labels.pool }} are flapping"
      description: "The service fails on one holder after the other, and each move breaks all connections. Look for overload."
      runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#an-address-is-flapping

  - alert: TasukiCaptureProbeBlocked
    expr: max by (pool, domain) (tasuki_capture_probe_blocked) == 1
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "The holder of pool {{ $labels.pool }} has never answered a probe"
      description: "If its host dies, the failover waits for the lease. Allow TCP port 9481 between the members."
      runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#probes-fail

  - alert: TasukiCaptureCommandFailed
    expr: max by (instance) (tasuki_capture_failed_commands) > 0
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "onAcquire or onRelease failed at {{ $labels.instance }}"
      description: "tasuki-agent doctor on that host shows the end of its output."
      runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#problems-that-doctor-finds

  # Agents of one host share claims, and so agree; two that are holders do not see each other.
  - alert: TasukiCaptureTwoHolders
    expr: sum by (pool, address, domain) (tasuki_capture_holder) > 1
    for: 2m
    labels: {severity: critical}
    annotations:
      summary: "{{ $value }} agents think that they hold {{ $labels.address }}"
      description: "One of them is stopped, or they do not share their claims. The one with the lower tasuki_capture_epoch is wrong."
      runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#hosts-disagree

  - alert: TasukiCaptureNoHolder
    expr: sum by (pool, address, domain) (tasuki_capture_holder) == 0
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: "Nobody holds {{ $labels.address }} of pool {{ $labels.pool }}"
      description: "Every member is drained, or the address lives where they are. tasuki-agent explain says which."
      runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#nobody-holds-an-address

  - alert: TasukiCapturePassFailing
    expr: max by (instance) (tasuki_capture_pass_failing) == 1
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: "The agent at {{ $labels.instance }} begins nothing"
      description: "Its claims or its journal cannot be read or written. /healthz and tasuki-agent status say why."
      runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#when-something-fails

  - alert: TasukiCaptureFailing
    expr: max by (instance) (tasuki_capture_pending_actions{state="failed"}) > 0
    for: 10m
    labels: {severity: critical}
    annotations:
      summary: "Actions of the agent at {{ $labels.instance }} keep failing: {{ $value }}"
      description: "tasuki-agent actions list --in failed, and tasuki-agent actions show for the provider's reason."
      runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#actions-that-wait-or-fail

  - alert: TasukiCaptureActionsWait
    expr: sum by (instance) (tasuki_capture_pending_actions{state=~"pending|approved"}) > 0
    for: 30m
    labels: {severity: warning}
    annotations:
      summary: "Actions of the agent at {{ $labels.instance }} have waited for half an hour: {{ $value }}"
      description: "The policy blocks them, nobody has approved them, or the provider throttles. tasuki-agent actions list says which."
      runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#actions-that-wait-or-fail

  - alert: TasukiCaptureEpochsDiffer
    expr: |
      max by (pool, address, domain) (tasuki_capture_epoch > 0)
      - min by (pool, address, domain) (tasuki_capture_epoch > 0) > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "Agents do not agree on the epoch of {{ $labels.address }}"
      description: "An agent is stopped or cannot read the claims, or the hosts have no common ClaimsStore. If they have none on purpose, remove this alert."
      runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#hosts-disagree

  - alert: TasukiCaptureConfigRefused
    expr: max by (instance) (tasuki_capture_config_refused) == 1
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "The configuration at {{ $labels.instance }} is refused, and an older one is in force"
      description: "tasuki-agent status lists the problems. The agent will not start with these files."
      runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#when-something-fails

  - alert: TasukiCaptureDrift
    expr: sum by (instance) (increase(tasuki_capture_drift_total[1h])) > 0
    labels: {severity: warning}
    annotations:
      summary: "An address or the forwarding of {{ $labels.instance }} was changed by other hands"
      description: "The agent repairs it, unless the address is on a NIC of somebody else. The log line \"the provider does not show what was done\" names the address, the NIC and, as drift and on, where the address was."
      runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#when-something-fails

  # A refusal at the sweep or at the import is how a handover works; at the execution it was close.
  - alert: TasukiCaptureFencedLate
    expr: sum by (instance) (increase(tasuki_capture_fenced_total{where="execution"}[1h])) > 0
    labels: {severity: info}
    annotations:
      summary: "The agent at {{ $labels.instance }} was about to act on an old epoch"
      description: "It was paused or slow while the holder changed, and the gate has refused it."
      runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#metrics-and-alerts

  - alert: TasukiCaptureAgentDown
    expr: up{job="tasuki-agent"} == 0
    for: 5m
    labels: {severity: critical}
    annotations:
      summary: "The agent at {{ $labels.instance }} does not answer"
      description: "With a shared claims store, another host takes its addresses. Without one, the host keeps them: if it is dead, drain it through another agent."
      runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#when-something-fails

  # Without an agent nothing of the above can fire.
  - alert: TasukiCaptureAbsent
    expr: absent(tasuki_capture_pass_failing)
    for: 15m
    labels: {severity: warning}
    annotations:
      summary: "No tasuki-agent is scraped"
      description: "None runs, or the job does not find them: by default they serve metrics on loopback only."
      runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#metrics-and-alerts
