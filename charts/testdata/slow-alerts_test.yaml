# Alerts that need hours or days to fire. The rules are evaluated once for each sample, because each evaluation looks back over all those days.
rule_files: [../tasuki/files/alerts.yaml]
evaluation_interval: 10m

tests:
# The window period is fourteen hours. In bad a node has been due for longer than two of them;
# in always since it is known; in good there has been an hour without; busy is new; continuous
# has a period of a minute.
- name: candidates across two periods
  interval: 10m
  input_series:
  - {series: 'noderotation_candidates{nodepool="bad"}', values: '0x60 2x240'} # due since 10h10m
  - {series: 'noderotation_candidates{nodepool="good"}', values: '0x60 1x100 0x5 1x140'}
  - {series: 'noderotation_candidates{nodepool="always"}', values: '1x300'}
  - {series: 'noderotation_candidates{nodepool="busy"}', values: '_x120 1x180'}
  - {series: 'noderotation_candidates{nodepool="continuous"}', values: '0x100 1x200'}
  - {series: 'noderotation_window_period_seconds{nodepool="bad"}', values: '50400x300'}
  - {series: 'noderotation_window_period_seconds{nodepool="good"}', values: '50400x300'}
  - {series: 'noderotation_window_period_seconds{nodepool="always"}', values: '50400x300'}
  - {series: 'noderotation_window_period_seconds{nodepool="busy"}', values: '50400x300'}
  - {series: 'noderotation_window_period_seconds{nodepool="continuous"}', values: '60x300'}
  alert_rule_test:
  - {eval_time: 27h50m, alertname: TasukiCandidatesWait}
  - eval_time: 38h
    alertname: TasukiCandidatesWait
    exp_alerts:
    - exp_labels: {severity: warning, nodepool: always}
      exp_annotations: &waits
        summary: Nodes of NodePool always have been due for two window periods
        description: "Due now: 1. The windows do not hold enough rotations for this pool, or something keeps them from starting."
        runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/nodes/runbook.md#candidates-wait
  - eval_time: 38h20m
    alertname: TasukiCandidatesWait
    exp_alerts:
    - exp_labels: {severity: warning, nodepool: always}
      exp_annotations: *waits
    - exp_labels: {severity: warning, nodepool: bad}
      exp_annotations:
        summary: Nodes of NodePool bad have been due for two window periods
        description: "Due now: 2. The windows do not hold enough rotations for this pool, or something keeps them from starting."
        runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/nodes/runbook.md#candidates-wait

# Each namespace has one situation. In failing, the runs at 1h and 2h fail, and the one at 3h passes.
- name: the check for gaps
  interval: 10m
  input_series:
  - {series: 'kube_cronjob_status_last_schedule_time{cronjob="tasuki-gap-check", namespace="healthy"}', values: '0x5 3600x5 7200x5 10800x5'}
  - {series: 'kube_cronjob_status_last_successful_time{cronjob="tasuki-gap-check", namespace="healthy"}', values: '10x5 3610x5 7210x5 10810x5'}
  - {series: 'kube_cronjob_status_last_schedule_time{cronjob="tasuki-gap-check", namespace="failed-once"}', values: '0x5 3600x5 7200x5 10800x5'}
  - {series: 'kube_cronjob_status_last_successful_time{cronjob="tasuki-gap-check", namespace="failed-once"}', values: '10x11 7210x5 10810x5'}
  - {series: 'kube_cronjob_status_last_schedule_time{cronjob="tasuki-gap-check", namespace="daily"}', values: '0x23'}
  - {series: 'kube_cronjob_status_last_successful_time{cronjob="tasuki-gap-check", namespace="daily"}', values: '10x23'}
  - {series: 'kube_cronjob_next_schedule_time{cronjob="tasuki-gap-check", namespace="daily"}', values: '86400x23'}
  - {series: 'kube_cronjob_next_schedule_time{cronjob="tasuki-gap-check", namespace="new"}', values: '86400x23'}
  - {series: 'kube_cronjob_status_last_schedule_time{cronjob="tasuki-gap-check", namespace="tight"}', values: '600+600x23'}
  - {series: 'kube_cronjob_status_last_successful_time{cronjob="tasuki-gap-check", namespace="tight"}', values: '550+600x23'}
  - {series: 'kube_cronjob_status_last_schedule_time{cronjob="tasuki-gap-check", namespace="failing"}', values: '0x5 3600x5 7200x5 10800x5'}
  - {series: 'kube_cronjob_status_last_successful_time{cronjob="tasuki-gap-check", namespace="failing"}', values: '10x17 10810x5'}
  - {series: 'kube_cronjob_status_last_schedule_time{cronjob="tasuki-gap-check", namespace="never-passed"}', values: '0x5 3600x5 7200x5 10800x5'}
  - {series: 'kube_cronjob_status_last_schedule_time{cronjob="tasuki-gap-check", namespace="overdue"}', values: '0x23'}
  - {series: 'kube_cronjob_status_last_successful_time{cronjob="tasuki-gap-check", namespace="overdue"}', values: '10x23'}
  - {series: 'kube_cronjob_next_schedule_time{cronjob="tasuki-gap-check", namespace="overdue"}', values: '3600x23'}
  - {series: 'kube_cronjob_spec_suspend{cronjob="tasuki-gap-check", namespace="healthy"}', values: '0x23'}
  - {series: 'kube_cronjob_spec_suspend{cronjob="tasuki-gap-check", namespace="suspended"}', values: '1x23'}
  - {series: 'kube_cronjob_status_last_schedule_time{cronjob="backup", namespace="other"}', values: '0x23'}
  alert_rule_test:
  - {eval_time: 1h20m, alertname: TasukiGapCheckFailing}
  - eval_time: 2h50m
    alertname: TasukiGapCheckFailing
    exp_alerts:
    - exp_labels: {severity: warning, namespace: failing}
      exp_annotations: &gapCheck
        summary: "The check for gaps keeps failing, or does not run"
        description: "A drain may interrupt a workload outside the window. The log of the last Job of the CronJob tasuki-gap-check names it."
        runbook_url: https://github.com/tasuki-io/tasuki/blob/main/docs/nodes/runbook.md#gapcheckfailing
    - {exp_labels: {severity: warning, namespace: never-passed}, exp_annotations: *gapCheck}
    - {exp_labels: {severity: warning, namespace: overdue}, exp_annotations: *gapCheck}
    - {exp_labels: {severity: warning, namespace: suspended}, exp_annotations: *gapCheck}
  - eval_time: 3h10m
    alertname: TasukiGapCheckFailing
    exp_alerts:
    - {exp_labels: {severity: warning, namespace: never-passed}, exp_annotations: *gapCheck}
    - {exp_labels: {severity: warning, namespace: overdue}, exp_annotations: *gapCheck}
    - {exp_labels: {severity: warning, namespace: suspended}, exp_annotations: *gapCheck}
