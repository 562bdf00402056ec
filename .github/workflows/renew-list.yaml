# Signs the list of releases each month, so that it does not expire.
name: renew-list
on:
  schedule: [{cron: "17 4 1 * *"}]
permissions: {contents: write}
jobs:
  list:
    uses: ./.github/workflows/sign-list.yaml
    secrets: inherit
