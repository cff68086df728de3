name: Release
on:
  push:
    tags: [v*]

permissions: {}

jobs:
  build: # has no right to publish, because it runs the code of all dependencies
    runs-on: ubuntu-latest
    timeout-minutes: 60
    permissions:
      contents: read
    steps:
    - uses: actions/checkout@v7
      with:
        fetch-depth: 0
        persist-credentials: false
    - uses: actions/setup-go@v7
      with:
        go-version: '1.27'
        check-latest: true # go.mod names the oldest patch release, which lacks the security fixes
        cache: false # other workflows can write to the cache
    - run: make release VERSION="${GITHUB_REF_NAME#v}"
    - uses: actions/upload-artifact@v7
      with:
        name: dist
        path: dist/
        if-no-files-found: error

  publish:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 30
    permissions:
      contents: write # create the release
      packages: write # push image and chart
      id-token: write # sign without a key
      attestations: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
      REGISTRY: ghcr.io/tasuki-io
    steps:
    - uses: actions/download-artifact@v8
      with:
        name: dist
        path: dist
    - uses: sigstore/cosign-installer@v4.1.3
    - name: Log in to the registry
      run: echo "$GH_TOKEN" | docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin
    - name: Push the image and the chart
      id: push
      run: |
        version="${GITHUB_REF_NAME#v}"
        skopeo copy --all --preserve-digests "oci-archive:dist/tasuki_${version}_image.tar" "docker://$REGISTRY/tasuki:$version"
        helm push "dist/tasuki-$version.tgz" "oci://$REGISTRY/charts"
        digest() { skopeo inspect --raw "docker://$1" | sha256sum | cut -d ' ' -f 1; }
        image="$(digest "$REGISTRY/tasuki:$version")"
        chart="$(digest "$REGISTRY/charts/tasuki:$version")"
        echo "image=sha256:$image" >> "$GITHUB_OUTPUT"
        echo "chart=sha256:$chart" >> "$GITHUB_OUTPUT"
    - name: Sign the image and the chart
      env:
        IMAGE: ${{ steps.push.outputs.image }}
        CHART: ${{ steps.push.outputs.chart }}
      run: cosign sign --yes "$REGISTRY/tasuki@$IMAGE" "$REGISTRY/charts/tasuki@$CHART"
    - name: Attest the files
      uses: actions/attest-build-provenance@v4
      with:
        subject-checksums: dist/SHA256SUMS
    - name: Attest the image
      uses: actions/attest-build-provenance@v4
      with:
        subject-name: ${{ env.REGISTRY }}/tasuki
        subject-digest: ${{ steps.push.outputs.image }}
    - name: Create the release
      run: |
        case "$GITHUB_REF_NAME" in *-*) prerelease=true ;; *) prerelease=false ;; esac
        gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --generate-notes --prerelease="$prerelease"
