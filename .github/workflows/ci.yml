# The scripts that this workflow calls have been run on Linux only. Its jobs for macOS and Windows are untried.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
  schedule:
    - cron: "17 2 * * *"

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  # Each shard builds everything, and runs its part of the test projects. Every night it adds the extended tier.
  linux:
    name: Linux ${{ matrix.shard }}
    runs-on: ubuntu-latest
    timeout-minutes: ${{ github.event_name == 'schedule' && 300 || 60 }}
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3]
    env:
      TIER: ${{ github.event_name == 'schedule' && 'extended' || 'full' }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The upgrade tests build the previous release from the history.
          persist-credentials: false
      - id: dotnet
        uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      # Each entry is named by the hash of its own inputs, so this key only decides when the folder is saved again.
      - uses: actions/cache@v4
        with:
          path: ${{ runner.temp }}/builds
          key: >-
            builds-${{ env.TIER }}-${{ matrix.shard }}-${{ steps.dotnet.outputs.dotnet-version }}-${{
            hashFiles('Directory.Packages.props', 'tests/Runner/**', 'tests/Shared/MixedDatabase/*', 'tests/*/Upgrades/EarlierVersion.cs')
            }}
          restore-keys: builds-${{ env.TIER }}-${{ matrix.shard }}-${{ steps.dotnet.outputs.dotnet-version }}-
      # As root, the script installs what some tests need, and they may create network namespaces.
      - name: Test
        run: >-
          sudo --preserve-env env "PATH=$PATH" .ci/run --shard=${{ matrix.shard }}/${{ strategy.job-total }}
          ${{ env.TIER == 'extended' && '--extended' || '' }}
        env:
          RAFT_BUILD_CACHE: ${{ runner.temp }}/builds
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: results-linux-${{ matrix.shard }}
          path: |
            artifacts/test-results
            artifacts/simulation

  # The quick tier: the full one needs Linux.
  quick:
    name: ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        include:
          - os: macos-latest
            command: ./build.sh test
          - os: windows-latest
            command: ./build.cmd test
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - name: Test
        run: ${{ matrix.command }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: results-${{ matrix.os }}
          path: |
            artifacts/test-results
            artifacts/simulation

  # The other jobs use the lowest versions that our packages accept.
  newest-packages:
    name: Newest Akka.NET and SQLite
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - name: Test
        run: sudo --preserve-env env "PATH=$PATH" .ci/run
        env:
          RAFT_NEWEST_PACKAGES: "true"

  # Untried: no SQL Server was at hand when this job and its tests were written.
  sql-server:
    name: SQL Server
    runs-on: ubuntu-latest
    timeout-minutes: 30
    services:
      sql-server:
        image: mcr.microsoft.com/mssql/server:2022-latest
        env:
          ACCEPT_EULA: "Y"
          MSSQL_SA_PASSWORD: Only-for-this-job-1
        ports:
          - 1433:1433
        options: >-
          --health-cmd "/opt/mssql-tools18/bin/sqlcmd -C -S localhost -U sa -P Only-for-this-job-1 -Q 'SELECT 1'"
          --health-interval 5s --health-timeout 10s --health-retries 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - name: Test
        run: dotnet test tests/RaftActors.Persistence.Tests -c Release --filter FullyQualifiedName~SqlServer
        env:
          RAFT_SQLSERVER: Server=127.0.0.1,1433;User ID=sa;Password=Only-for-this-job-1;TrustServerCertificate=true
          DOTNET_SYSTEM_GLOBALIZATION_INVARIANT: "false" # The SQL plugin runs in the tests' process, and its driver needs cultures.
