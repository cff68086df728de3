name: Long tests
on:
  schedule:
  - cron: 23 2 * * *
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    name: ${{ matrix.target }}
    strategy:
      fail-fast: false
      matrix:
        target: # together, they are "make test-long"
        - long-tier PACKAGES=test/cases
        - long-tier PACKAGES=test/drainers
        - long-tier PACKAGES=test/e2e
        - long-tier PACKAGES=test/journey
        - long-tier PACKAGES=test/quiet
        - long-tier PACKAGES=test/trial
        - long-tier-rest
        - long-simulations
        - long-faults
        - long-versions
        - long-benchmarks
        - bench-twins
        - bench-platform
        - bench-days FLAGS=-days.seeds=305301
        - bench-days FLAGS=-days.seeds=557344
        - bench-days FLAGS=-days.seeds=828113
        - bench-outage
        - bench-verdict
        - bench-scale
    runs-on: ubuntu-latest
    timeout-minutes: 240
    container:
      image: golang:1.27
      options: --privileged # the chaos test creates time namespaces
    steps:
    - uses: actions/checkout@v7
      with:
        fetch-depth: 0 # tests build earlier releases
        persist-credentials: false
    - name: Let git read the files of another user
      run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
    - uses: actions/setup-node@v6
      with:
        node-version: 26
    - uses: mamba-org/setup-micromamba@v2
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
        generate-run-shell: false
    - run: . .ci/programs && install_programs && make ${{ matrix.target }} FAIL_ON_SKIP=1
      shell: bash
