name: Set up bench-cli
description: Puts bench-cli and glomers-node on PATH, in the version of this action, and caches them

runs:
  using: composite
  steps:
    # The key follows the sources, since the action's ref may be a branch.
    - id: version
      shell: bash
      run: |
        cd "$GITHUB_ACTION_PATH/../../.."
        sources=$(find Cargo.* bench-cli node -name target -prune -o -type f -exec shasum {} + | LC_ALL=C sort | shasum)
        echo "key=bench-cli-${ImageOS:-$RUNNER_OS}-$RUNNER_ARCH-${sources%% *}" >>"$GITHUB_OUTPUT"
        echo "$RUNNER_TEMP/bench-cli/bin" >>"$GITHUB_PATH"
    - id: cache
      uses: actions/cache/restore@v6
      with:
        path: ${{ runner.temp }}/bench-cli/bin
        key: ${{ steps.version.outputs.key }}
    - if: steps.cache.outputs.cache-hit != 'true'
      shell: bash
      run: '"$GITHUB_ACTION_PATH/install.sh" "$RUNNER_TEMP/bench-cli"'
      env:
        RELEASE: ${{ github.server_url }}/${{ github.action_repository }}/releases/download/${{ github.action_ref }}
    # actions/cache would save only at the end of a job that passes, and a node's tests often fail.
    - if: steps.cache.outputs.cache-hit != 'true'
      uses: actions/cache/save@v6
      with:
        path: ${{ runner.temp }}/bench-cli/bin
        key: ${{ steps.version.outputs.key }}
