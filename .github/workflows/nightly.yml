# Runs what takes too long for every push: all checks, and seeds that no run has tried before. A
# failure prints the command or the variable that repeats it.
name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  full:
    uses: ./.github/workflows/test.yml
    with:
      command: scripts/test --full
      minutes: 360
  seeds:
    uses: ./.github/workflows/test.yml
    with:
      command: scripts/test-seeds "$GITHUB_RUN_NUMBER"
      minutes: 360
