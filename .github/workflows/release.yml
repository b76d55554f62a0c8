name: release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
  archives:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    permissions:
      contents: write # The last step creates the release, and attaches the files.
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true # The runner may have an older patch release, without the latest security fixes.
          cache: false # Published binaries must not depend on what other workflows have cached.
      - name: Check that the tag matches the version of the source
        run: |
          version="v$(cat internal/version/VERSION)"
          if [[ $GITHUB_REF_NAME != "$version" ]]; then
            echo "::error::The tag is $GITHUB_REF_NAME, but internal/version/VERSION says $version."
            exit 1
          fi
      - run: go run ./tools/release --out "$RUNNER_TEMP/dist"
      - name: Attach the files to the release
        env:
          GH_TOKEN: ${{ github.token }}
        # The release exists already if it was created on the web, or if this job is run again.
        run: |
          if gh release view "$GITHUB_REF_NAME" >/dev/null 2>&1; then
            gh release upload --clobber "$GITHUB_REF_NAME" "$RUNNER_TEMP"/dist/*
          else
            changelog="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md"
            gh release create --verify-tag --title "Driftless $GITHUB_REF_NAME" \
              --notes "See the [changelog]($changelog)." "$GITHUB_REF_NAME" "$RUNNER_TEMP"/dist/*
          fi
