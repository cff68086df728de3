name: Prepare
description: Makes a container with Go ready for .ci/run, and restores the newest cache of builds and programs.
runs:
  using: composite
  steps:
  - name: Let git read the files of another user
    run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
    shell: bash
  - uses: actions/setup-node@v6 # for Azurite and axe-core
    with:
      node-version: 26
  - uses: mamba-org/setup-micromamba@v2 # .ci/run installs SeaweedFS, moto and kubectl with it
    with:
      micromamba-binary-path: /usr/local/bin/micromamba
      init-shell: none
      generate-run-shell: false
  - uses: actions/cache/restore@v5
    with:
      path: |
        ~/.cache
        /go/pkg/mod
      key: build-${{ hashFiles('**/go.sum', '.ci/programs') }}-${{ github.sha }}
      restore-keys: build-${{ hashFiles('**/go.sum', '.ci/programs') }}-
