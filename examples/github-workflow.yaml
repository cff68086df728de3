# Checks each pull request for gaps. Save it in .github/workflows, and write a commit of tasuki for VERSION.
# It takes minutes to compile tasuki, so the workflow keeps the program in a cache.
# Pull requests share only the caches of their base branch, which is why it also runs on main.
on: {pull_request: {}, push: {branches: [main]}}
jobs:
  gaps:
    runs-on: ubuntu-latest
    defaults: {run: {shell: bash}} # so that a failure of Helm fails the pipe
    steps:
    - uses: actions/checkout@v7
    - id: cache
      uses: actions/cache@v5
      with: {path: ~/go/bin/tasuki, key: tasuki-VERSION}
    - if: steps.cache.outputs.cache-hit != 'true'
      uses: actions/setup-go@v7
      with: {go-version: stable, cache: false}
    - if: steps.cache.outputs.cache-hit != 'true'
      run: go install github.com/tasuki-io/tasuki/cmd/tasuki@VERSION
    - run: helm template shop ./chart | ~/go/bin/tasuki plan -f - --fail-on-gaps --leave-to-cluster
