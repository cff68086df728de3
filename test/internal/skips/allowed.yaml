# The skips that do not fail CI. Add one only if it is right on a machine that has all programs and runs the tests as root.
#
#   package: the directory of the test, or one above it
#   message: a part of what the test gives to t.Skip
#   onlyIf:  optional; the entry counts only if this environment variable is set
#   reason:  why CI cannot or need not run the test
- package: internal/addresses/claims
  message: the machine paused for longer than a lease
  reason: The test renews a real lease. If a busy machine lets the lease end, the test can prove nothing.
- package: test
  message: real nodes need cgroup v1
  onlyIf: GITHUB_ACTIONS
  reason: The runners of GitHub have only cgroup v2, and a job cannot change that.
- package: test
  message: this Kubernetes lacks the API
  onlyIf: TASUKI_KUBERNETES
  reason: The test is about an API that came after the chosen version. It runs with the pinned one.
