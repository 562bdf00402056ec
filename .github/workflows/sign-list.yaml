name: sign-list
on:
  schedule: [{cron: "17 4 1 * *"}]
  workflow_dispatch:
    inputs:
      withdraw: {description: version to withdraw}
      manual: {description: version that needs a person}
permissions: {contents: write}
concurrency: list-of-releases
jobs:
  sign:
    timeout-minutes: 30
    runs-on: ubuntu-24.04
    container: debian:12
    steps:
      - run: apt-get update && apt-get install --yes ca-certificates git make
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with: {persist-credentials: false}
      - run: make sign-list
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
          SIGNING_KEY_PEM: ${{ secrets.SIGNING_KEY_PEM }}
          WITHDRAW: ${{ inputs.withdraw }}
          MANUAL: ${{ inputs.manual }}
