# Looks for new defects with fresh seeds. A failure is a find to fix, and blocks no change: see docs/internals/testing.md.
name: Nightly search

on:
  workflow_dispatch:
  schedule:
    - cron: "47 2 * * *"

permissions:
  contents: read

jobs:
  search:
    name: ${{ matrix.name }}
    runs-on: ubuntu-latest
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: Fresh lives
            project: LifeCycle
          - name: Hunt for mutants
            project: Mutants
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - name: Search
        run: ./build.sh search --project=${{ matrix.project }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: finds-${{ matrix.project }}
          path: |
            artifacts/test-results
            artifacts/simulation
            artifacts/mutants/hunt.txt
