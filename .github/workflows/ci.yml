name: CI
on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

# The first job fills the cache of builds and programs. The others read it. Results of tests are never reused.
jobs:
  compile:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: golang:1.27
    steps:
    - uses: actions/checkout@v7
      with:
        persist-credentials: false
    - uses: ./.github/actions/prepare
    - run: .ci/run verify compile
    - uses: actions/cache/save@v5
      if: ${{ !cancelled() }}
      with:
        path: |
          ~/.cache
          /go/pkg/mod
        key: build-${{ hashFiles('**/go.sum', '.ci/programs') }}-${{ github.sha }}

  test:
    name: ${{ matrix.stages }}
    needs: compile
    if: ${{ !cancelled() }}
    strategy:
      fail-fast: false
      matrix:
        stages: [lint alerts, readme rest, simulations, race, e2e, cases, trial, quiet, journey real, vpc, lan gateway, page, demos release]
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: golang:1.27
      options: --privileged # tests with keepalived create network namespaces
    steps:
    - uses: actions/checkout@v7
      with:
        fetch-depth: 0 # tests build earlier releases
        persist-credentials: false
    - uses: ./.github/actions/prepare
    - run: .ci/run ${{ matrix.stages }}
