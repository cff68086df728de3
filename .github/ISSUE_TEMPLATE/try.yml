name: Report of tasuki try
description: Tell us how the trial went on your cluster. A trial that passes helps as much as one that fails.
title: "tasuki try on "
body:
- type: dropdown
  id: platform
  attributes:
    label: Platform
    options: [EKS with Karpenter, EKS Auto Mode, AKS with node auto-provisioning, AKS Automatic, another one]
  validations:
    required: true
- type: textarea
  id: report
  attributes:
    label: Report
    description: >-
      Paste the lines from "report of tasuki try" to "end of the report". tasuki removes account IDs, addresses and secrets from them by
      patterns, so read them first. Do not paste the other output: it names your cluster and its nodes.
    render: text
  validations:
    required: true
- type: textarea
  id: remarks
  attributes:
    label: Anything else?
    description: For example admission policies, a service mesh, or a step of the manual that was unclear.
