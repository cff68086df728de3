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

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container:
      image: golang:1.26
      options: --privileged # tests with keepalived create network namespaces
    steps:
    - uses: actions/checkout@v7
      with:
        fetch-depth: 0 # tests build earlier releases
        persist-credentials: false
    - name: Let git read the files of another user
      run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
    - uses: mamba-org/setup-micromamba@v2 # .ci/run installs SeaweedFS, moto and kubectl with it
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
        generate-run-shell: false
    - run: .ci/run
