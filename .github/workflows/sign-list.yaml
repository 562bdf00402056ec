# Makes all changes of the list of releases. It has no schedule, because GitHub disables a scheduled
# workflow in a repository without activity, and would then refuse a withdrawal.
name: sign-list
on:
  workflow_call:
    inputs:
      add: {type: string, description: artifact with the checksums of a release to add}
  workflow_dispatch:
    inputs:
      withdraw: {description: version to withdraw}
      manual: {description: version that needs a person}
permissions: {contents: write}
jobs:
  sign:
    # Without the queue, a new run cancels the one that is pending.
    concurrency: {group: list-of-releases, queue: max}
    timeout-minutes: 30
    runs-on: ubuntu-24.04
    container: debian:12
    steps:
      - run: apt-get update && apt-get install --yes ca-certificates git make
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      - if: ${{ inputs.add }}
        uses: actions/download-artifact@v4
        with: {name: "${{ inputs.add }}", path: dist}
      - run: make sign-list
        env:
          ADD: ${{ inputs.add && 'dist' || '' }}
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
          SIGNING_KEY_PEM: ${{ secrets.SIGNING_KEY_PEM }}
          WITHDRAW: ${{ inputs.withdraw }}
          MANUAL: ${{ inputs.manual }}
      # This copy also survives a deletion of the release "updates".
      - if: ${{ always() }}
        uses: actions/upload-artifact@v4
        with:
          name: releases-${{ github.run_attempt }}
          path: .build/releases.json
          include-hidden-files: true
          if-no-files-found: ignore
