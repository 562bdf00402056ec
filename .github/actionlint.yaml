paths:
  .github/workflows/sign-list.yaml:
    ignore:
      # Upstream (actionlint 1.7.12): it does not know this key of GitHub. Remove it when it does.
      - unexpected key "queue" for "concurrency" section
