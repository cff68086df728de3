# Every alert of capture-alerts.yaml once in a situation in which it fires and once in the nearest
# one in which it must not: agent bad has the trouble, agent good comes close to it.
rule_files: [../tasuki/files/capture-alerts.yaml]
evaluation_interval: 1m

tests:
- name: holders and epochs
  interval: 1m
  input_series:
  - {series: 'tasuki_capture_holder{instance="x",pool="p",address="10.0.0.1",domain="d"}', values: '1x60'}
  - {series: 'tasuki_capture_holder{instance="y",pool="p",address="10.0.0.1",domain="d"}', values: '0x9 1x50'}
  - {series: 'tasuki_capture_holder{instance="x",pool="p",address="10.0.0.2",domain="d"}', values: '0x9 0x50'}
  - {series: 'tasuki_capture_holder{instance="y",pool="p",address="10.0.0.2",domain="d"}', values: '1x9 0x50'}
  - {series: 'tasuki_capture_holder{instance="x",pool="p",address="10.0.0.3",domain="d"}', values: '1x10 0x60'}
  - {series: 'tasuki_capture_holder{instance="y",pool="p",address="10.0.0.3",domain="d"}', values: '0x9 1x0 0x3 1x60'}
  - {series: 'tasuki_capture_epoch{instance="x",pool="p",address="10.0.0.1",domain="d"}', values: '3x9 3x50'}
  - {series: 'tasuki_capture_epoch{instance="y",pool="p",address="10.0.0.1",domain="d"}', values: '3x9 4x50'}
  - {series: 'tasuki_capture_epoch{instance="x",pool="p",address="10.0.0.3",domain="d"}', values: '3x9 3x3 4x50'}
  - {series: 'tasuki_capture_epoch{instance="y",pool="p",address="10.0.0.3",domain="d"}', values: '3x9 4x60'}
  alert_rule_test:
  - {eval_time: 11m, alertname: TasukiCaptureTwoHolders} # not yet
  - eval_time: 13m
    alertname: TasukiCaptureTwoHolders
    exp_alerts:
    - exp_labels: {severity: critical, pool: p, address: 10.0.0.1, domain: d}
      exp_annotations:
        summary: 2 agents think that they hold 10.0.0.1
        description: One of them is stopped, or they do not share their claims. The one with the lower tasuki_capture_epoch is wrong.
        runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#hosts-disagree
  - {eval_time: 14m, alertname: TasukiCaptureNoHolder} # not yet
  - eval_time: 16m
    alertname: TasukiCaptureNoHolder
    exp_alerts:
    - exp_labels: {severity: critical, pool: p, address: 10.0.0.2, domain: d}
      exp_annotations:
        summary: Nobody holds 10.0.0.2 of pool p
        description: Every member is drained, or the address lives where they are. tasuki-agent explain says which.
        runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#nobody-holds-an-address
  - {eval_time: 14m, alertname: TasukiCaptureEpochsDiffer} # not yet
  - eval_time: 16m
    alertname: TasukiCaptureEpochsDiffer
    exp_alerts:
    - exp_labels: {severity: warning, pool: p, address: 10.0.0.1, domain: d}
      exp_annotations:
        summary: Agents do not agree on the epoch of 10.0.0.1
        description: "An agent is stopped or cannot read the claims, or the hosts have no common ClaimsStore. If they have none on purpose, remove this alert."
        runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#hosts-disagree
- name: an agent in trouble, and one that comes close
  interval: 1m
  input_series:
  - {series: 'tasuki_capture_pass_failing{instance="bad"}', values: '0x9 1x60'}
  - {series: 'tasuki_capture_pass_failing{instance="good"}', values: '0x9 1x3 0x60'}
  - {series: 'tasuki_capture_config_refused{instance="bad"}', values: '0x9 1x60'}
  - {series: 'tasuki_capture_config_refused{instance="good"}', values: '0x9 1x3 0x60'}
  - {series: 'tasuki_capture_pending_actions{instance="bad",state="failed"}', values: '0x9 2x60'}
  - {series: 'tasuki_capture_pending_actions{instance="good",state="failed"}', values: '0x9 2x8 0x60'}
  - {series: 'tasuki_capture_pending_actions{instance="bad",state="pending"}', values: '0x9 2x60'}
  - {series: 'tasuki_capture_pending_actions{instance="bad",state="approved"}', values: '0x9 1x60'}
  - {series: 'tasuki_capture_pending_actions{instance="good",state="pending"}', values: '0x9 2x28 0x60'}
  - {series: 'tasuki_capture_pending_actions{instance="good",state="running"}', values: '1x80'}
  - {series: 'tasuki_capture_drift_total{instance="bad"}', values: '0x9 1x60'}
  - {series: 'tasuki_capture_drift_total{instance="good"}', values: '7x80'}
  - {series: 'tasuki_capture_fenced_total{instance="bad",where="execution",why="otherEpoch"}', values: '0x9 1x60'}
  - {series: 'tasuki_capture_fenced_total{instance="good",where="sweep",why="otherEpoch"}', values: '0x9 5x60'}
  - {series: 'up{job="tasuki-agent",instance="bad"}', values: '1x9 0x60'}
  - {series: 'up{job="tasuki-agent",instance="good"}', values: '1x9 0x3 1x60'}
  - {series: 'up{job="other",instance="bad"}', values: '0x80'}
  alert_rule_test:
  - {eval_time: 14m, alertname: TasukiCapturePassFailing} # not yet
  - eval_time: 16m
    alertname: TasukiCapturePassFailing
    exp_alerts:
    - exp_labels: {severity: critical, instance: bad}
      exp_annotations:
        summary: The agent at bad begins nothing
        description: Its claims or its journal cannot be read or written. /healthz and tasuki-agent status say why.
        runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#when-something-fails
  - {eval_time: 14m, alertname: TasukiCaptureConfigRefused} # not yet
  - eval_time: 16m
    alertname: TasukiCaptureConfigRefused
    exp_alerts:
    - exp_labels: {severity: warning, instance: bad}
      exp_annotations:
        summary: The configuration at bad is refused, and an older one is in force
        description: tasuki-agent status lists the problems. The agent will not start with these files.
        runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#when-something-fails
  - {eval_time: 19m, alertname: TasukiCaptureFailing} # not yet
  - eval_time: 21m
    alertname: TasukiCaptureFailing
    exp_alerts:
    - exp_labels: {severity: critical, instance: bad}
      exp_annotations:
        summary: 'Actions of the agent at bad keep failing: 2'
        description: tasuki-agent actions list --in failed, and tasuki-agent actions show for the provider's reason.
        runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#actions-that-wait-or-fail
  - {eval_time: 39m, alertname: TasukiCaptureActionsWait} # not yet
  - eval_time: 41m
    alertname: TasukiCaptureActionsWait
    exp_alerts:
    - exp_labels: {severity: warning, instance: bad}
      exp_annotations:
        summary: 'Actions of the agent at bad have waited for half an hour: 3'
        description: The policy blocks them, nobody has approved them, or the provider throttles. tasuki-agent actions list says which.
        runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#actions-that-wait-or-fail
  - {eval_time: 9m, alertname: TasukiCaptureDrift} # not yet
  - eval_time: 15m
    alertname: TasukiCaptureDrift
    exp_alerts:
    - exp_labels: {severity: warning, instance: bad}
      exp_annotations:
        summary: An address or the forwarding of bad was changed by other hands
        description: The agent repairs it, unless the address is on a NIC of somebody else. The log line "the provider does not show what was done" names the address, the NIC and, as drift and on, where the address was.
        runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#when-something-fails
  - {eval_time: 9m, alertname: TasukiCaptureFencedLate} # not yet
  - eval_time: 15m
    alertname: TasukiCaptureFencedLate
    exp_alerts:
    - exp_labels: {severity: info, instance: bad}
      exp_annotations:
        summary: The agent at bad was about to act on an old epoch
        description: It was paused or slow while the holder changed, and the gate has refused it.
        runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#metrics-and-alerts
  - {eval_time: 14m, alertname: TasukiCaptureAgentDown} # not yet
  - eval_time: 16m
    alertname: TasukiCaptureAgentDown
    exp_alerts:
    - exp_labels: {severity: critical, instance: bad, job: tasuki-agent}
      exp_annotations:
        summary: The agent at bad does not answer
        description: "With a shared claims store, another host takes its addresses. Without one, the host keeps them: if it is dead, drain it through another agent."
        runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#when-something-fails
  - {eval_time: 30m, alertname: TasukiCaptureAbsent} # not yet
- name: no agent at all
  interval: 1m
  input_series:
  - {series: 'tasuki_capture_pass_failing{instance="x"}', values: '0x9'}
  alert_rule_test:
  - {eval_time: 20m, alertname: TasukiCaptureAbsent} # not yet
  - eval_time: 35m
    alertname: TasukiCaptureAbsent
    exp_alerts:
    - exp_labels: {severity: warning}
      exp_annotations:
        summary: No tasuki-agent is scraped
        description: 'None runs, or the job does not find them: by default they serve metrics on loopback only.'
        runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#metrics-and-alerts

- name: a crash loop that nobody can take over
  interval: 15s
  input_series:
  - {series: 'tasuki_capture_served{instance="x",pool="bad",domain="d"}', values: '1 0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1 0 0 0 1x20'}
  - {series: 'tasuki_capture_served{instance="x",pool="good",domain="d"}', values: '0 0 0 1x9 0 0 0 1x24'} # a start and a failover
  alert_rule_test:
  - eval_time: 5m
    alertname: TasukiCaptureNotServed
    exp_alerts:
    - exp_labels: {severity: critical, pool: bad, domain: d}
      exp_annotations:
        summary: Clients of pool bad may get no answer
        description: No agent knows of a member that has all addresses and serves them. tasuki-agent doctor on any member says why.
        runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#clients-get-no-answer
  - {eval_time: 7m, alertname: TasukiCaptureNotServed}

- name: what clients see
  interval: 1m
  input_series:
  - {series: 'tasuki_capture_served{instance="x",pool="bad",domain="d"}', values: '1x9 0x50'}
  - {series: 'tasuki_capture_served{instance="x",pool="good",domain="d"}', values: '1x9 0x50'} # cut off from the store
  - {series: 'tasuki_capture_served{instance="y",pool="good",domain="d"}', values: '1x60'}
  - {series: 'tasuki_capture_can_serve{instance="bad",pool="bad"}', values: '1x9 0x50'}
  - {series: 'tasuki_capture_can_serve{instance="good",pool="bad"}', values: '1x19 0x10 1x30'} # drained for an upgrade
  - {series: 'tasuki_capture_failed_commands{instance="bad"}', values: '0x9 1x50'}
  - {series: 'tasuki_capture_failed_commands{instance="good"}', values: '0x60'}
  alert_rule_test:
  - eval_time: 12m
    alertname: TasukiCaptureNotServed
    exp_alerts:
    - exp_labels: {severity: critical, pool: bad, domain: d}
      exp_annotations:
        summary: Clients of pool bad may get no answer
        description: No agent knows of a member that has all addresses and serves them. tasuki-agent doctor on any member says why.
        runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#clients-get-no-answer
  - eval_time: 26m
    alertname: TasukiCaptureCannotServe
    exp_alerts:
    - exp_labels: {severity: warning, instance: bad, pool: bad}
      exp_annotations:
        summary: bad could not take over pool bad
        description: A drain, its service, its routes, its rights or its mode prevent it. tasuki-agent doctor on that host says which.
        runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#nobody-holds-an-address
  - eval_time: 12m
    alertname: TasukiCaptureCommandFailed
    exp_alerts:
    - exp_labels: {severity: warning, instance: bad}
      exp_annotations:
        summary: onAcquire or onRelease failed at bad
        description: tasuki-agent doctor on that host shows the end of its output.
        runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#problems-that-doctor-finds

- name: what no health check shows
  interval: 1m
  input_series:
  - {series: 'tasuki_capture_holder_unreachable{instance="x",pool="bad",domain="d"}', values: '0x9 1x50'}
  - {series: 'tasuki_capture_holder_unreachable{instance="y",pool="bad",domain="d"}', values: '0x60'}
  - {series: 'tasuki_capture_holder_unreachable{instance="x",pool="good",domain="d"}', values: '0x60'}
  - {series: 'tasuki_capture_flapping{instance="x",pool="bad",domain="d"}', values: '0x9 1x50'}
  - {series: 'tasuki_capture_flapping{instance="y",pool="bad",domain="d"}', values: '0x60'}
  - {series: 'tasuki_capture_flapping{instance="x",pool="good",domain="d"}', values: '0x60'}
  - {series: 'tasuki_capture_probe_blocked{instance="x",pool="bad",domain="d"}', values: '0x9 1x50'}
  - {series: 'tasuki_capture_probe_blocked{instance="y",pool="bad",domain="d"}', values: '0x60'}
  - {series: 'tasuki_capture_probe_blocked{instance="x",pool="good",domain="d"}', values: '0x60'}
  alert_rule_test:
  - eval_time: 10m
    alertname: TasukiCaptureHolderUnreachable
  - eval_time: 12m
    alertname: TasukiCaptureHolderUnreachable
    exp_alerts:
    - exp_labels: {severity: critical, pool: bad, domain: d}
      exp_annotations:
        summary: The holder of pool bad has stopped answering probes
        description: Its agent is alive, but its host may be cut off from the clients. tasuki-agent doctor on any member names the drain.
        runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#probes-fail
  - eval_time: 10m
    alertname: TasukiCaptureFlapping
  - eval_time: 12m
    alertname: TasukiCaptureFlapping
    exp_alerts:
    - exp_labels: {severity: warning, pool: bad, domain: d}
      exp_annotations:
        summary: The addresses of pool bad are flapping
        description: The service fails on one holder after the other, and each move breaks all connections. Look for overload.
        runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#an-address-is-flapping
  - eval_time: 10m
    alertname: TasukiCaptureProbeBlocked
  - eval_time: 26m
    alertname: TasukiCaptureProbeBlocked
    exp_alerts:
    - exp_labels: {severity: warning, pool: bad, domain: d}
      exp_annotations:
        summary: The holder of pool bad has never answered a probe
        description: If its host dies, the failover waits for the lease. Allow TCP port 9481 between the members.
        runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/addresses/runbook.md#probes-fail
