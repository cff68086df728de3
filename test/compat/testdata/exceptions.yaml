# Facts in the surface.txt of a release that cannot come back. "facts" is a regular expression. "section" is the bold title of the row in
# docs/upgrading.md or docs/reference/older-releases.md that tells users what to do.
87add9e:
- facts: '^go api/v1alpha1\.\w+\.MaxUnavailable: int32$'
  reason: 264b255 has released the field with a type that also holds percentages.
  section: The Go type of MaxUnavailable
- facts: '^crd .*\.matchNodeRequirements\.required: default '
  reason: 264b255 has released another default.
  section: The default for the capacity type
- facts: '^go lab[./]'
  reason: A lab ends with the process that started it, and needs the source tree.
  section: The lab and the demos
- facts: '^(command|flag) tasuki (lab|demo)\b'
  reason: The released programs contain no test code. Both commands name their make target.
  section: The lab and the demos
- facts: '^program tasuki-executor$'
  reason: The agent calls the providers itself.
  section: tasuki-executor
- facts: '^program tasuki-wasm$'
  reason: It is a part of the page of a plan, and "make simulator" builds it.
  section: Building from source
6a35693:
- facts: '^go test/poolmodel\.(Cluster\.(Replicas|Workloads)|\(\*World\)\.WorkloadsAsked): '
  reason: They hold internal types for workloads and their pods, which package workload has replaced.
  section: The Go package poolmodel
