name: release
on:
  push:
    tags: ['v[0-9]+.[0-9]+.[0-9]+*']
permissions:
  contents: read
jobs:
  # This job runs the code of dependencies, so it cannot write to the repository or the registry.
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    outputs:
      image: ${{ steps.name.outputs.image }}
    steps:
      - uses: actions/checkout@v5
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: actions/setup-go@v6
        with: {go-version: 1.27.x, check-latest: true, cache: false}
      - uses: actions/setup-node@v6
        with: {node-version: 26}
      - uses: actions/setup-python@v6
        with: {python-version: '3.15'}
      - uses: actions/setup-java@v5
        with: {distribution: temurin, java-version: 25}
      - uses: ./.github/actions/maven
      - uses: mamba-org/setup-micromamba@v3
        with: {environment-name: release, create-args: kubernetes-helm=4.2.0}
      - id: name # registries accept only lower case
        run: echo "image=ghcr.io/${GITHUB_REPOSITORY,,}" >>"$GITHUB_OUTPUT"
      - name: Build the release
        env:
          IMAGE_REPOSITORY: ${{ steps.name.outputs.image }}
        run: PATH=$PATH:$MAMBA_ROOT_PREFIX/envs/release/bin scripts/release.sh "$GITHUB_REF_NAME" dist
      - uses: actions/upload-artifact@v6
        with: {name: dist, path: dist, compression-level: 0, retention-days: 7}
      - name: Install a release in containers
        run: |
          sudo git config --system --add safe.directory "$PWD"
          sudo env "PATH=$PATH" CI=true CHECK_INSTALL=1 scripts/check.sh release
  publish:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
      IMAGE: ${{ needs.build.outputs.image }}
    steps:
      - uses: actions/checkout@v5
        with: {persist-credentials: false}
      - uses: actions/download-artifact@v7
        with: {name: dist, path: dist}
      - name: Push the image # first, because the chart refers to it
        run: |
          (cd dist && sha256sum --check SHA256SUMS)
          buildah login --username "$GITHUB_ACTOR" --password-stdin "${IMAGE%%/*}" <<<"$GH_TOKEN"
          scripts/release_push.sh dist "docker://$IMAGE:$GITHUB_REF_NAME" --format v2s2
      - name: Publish the files
        run: |
          prerelease=false
          [[ $GITHUB_REF_NAME != *-* ]] || prerelease=true
          gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --prerelease="$prerelease" --title "$GITHUB_REF_NAME" \
            --notes "The image is \`$IMAGE:$GITHUB_REF_NAME\`. See docs/install.md and CHANGELOG.md."
