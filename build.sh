#!/usr/bin/env bash
# Builds RaftActors. `./build.sh` lists the targets; `./build.sh test` runs one; `./build.sh test --help` says what it takes.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")"
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1 DOTNET_SKIP_FIRST_TIME_EXPERIENCE=1

# The list stands here and not in build.cake, so that it is there at once, without the SDK too.
targets() {
  cat <<'EOF'
  ./build.sh build    compile everything with the analyzers, warnings are errors
                      --configuration=Debug|Release
  ./build.sh test     build and run the quick tests; closes with the slowest classes and 'N passed, N failed, N skipped'
                      --all (also real processes, packages, released data and examples) --rest (only those)
                      --extended (instead, long seed runs, other runtimes and the previous release; with --all, everything)
                      --project=NAME (part of a project's name) --filter=EXPRESSION (as in dotnet test): not only quick tests
                      --jobs=N (projects at once; the default is one more than there are cores)
                      --analyzers (compile with them) --no-build (test what has been compiled before)
                      --precompile (compile the libraries to native code first, as --all, --rest and --extended do)
                      --shard=2/3 (one of three parts, by measured times)
                      --resume (skip what has passed with the same sources) --resume=any-commit (or with others, and report which)
                      --record-times (write this run's times to tests/Runner/Times.txt, which orders and shards the projects)
                      RAFT_BUILD_CACHE moves the cache of precompiled libraries and the last release from ~/.cache/raftactors/builds
  ./build.sh search   the nightly search for defects, which takes hours: fresh lives, and the hunt for mutants with them
                      --project=NAME --filter=EXPRESSION --resume --no-build (as for test)
  ./build.sh demo     the main job: three processes, real input, kill -9 of the leader, nothing lost
                      --fresh=true (throw away the data of former runs)
  ./build.sh simulate simulated clusters under faults, 100,000 seeds from a fresh one on; a failure is shrunk and drawn
                      --seeds=N --seed=S --faults=all|network|storage|time|crashes|operators|features|calm
                      --nodes=N (voters) --actors (the real actors instead of the cores alone)
                      --life (instead, 1,000 lives of a hosted service through all procedures) --plan=TEXT (repeat one)
                      --keep-going (after a failed life) --steps (write every step of a life to a file)
                      --jobs=N (lives at once; by default one for each core) --coverage (measure which branches the lives reach)
  ./build.sh bench    the whole benchmark: three processes, every load, journal and failure; table and plot under artifacts/bench
                      --seconds=S --runs=N --postgresql=CONNECTION
  ./build.sh soak     an hour of load and faults on three processes: checks the data, and fails if something keeps growing (Linux)
                      --minutes=N --rate=N (writes a second) --fault-seconds=N --seed=S; plot, samples and logs under artifacts/soak
  ./build.sh pack     NuGet packages under artifacts/packages
                      --suffix=TEXT (a preview: 0.8.0-TEXT) --no-build (pack what the last build has compiled)
  ./build.sh docs     the API reference, built with docfx, under artifacts/docs
  ./build.sh format   rewrite white space as .editorconfig says
  ./build.sh verify   read-only: rules, then test --all --analyzers
  ./build.sh rules    read-only: the repository rules and the format check
  ./build.sh clean    remove bin, obj and artifacts
EOF
}

target="" help="" args=()
for arg in "$@"; do
  case "$arg" in
    -h|--help) help=1 ;;
    -*) args+=("$arg") ;;
    *) if [ -z "$target" ]; then target="$(printf %s "$arg" | tr '[:upper:]' '[:lower:]')"; else args+=("$arg"); fi ;;
  esac
done

if [ -z "$target" ]; then
  echo "Targets:"
  targets
  exit 0
fi
if ! targets | grep -q "^  ./build.sh $target "; then
  { echo "build.sh: there is no target '$target'. Targets:"; targets; } >&2
  exit 2
fi
if [ -n "$help" ]; then
  targets | awk -v line="./build.sh $target " '/^  \.\// { on = index($0, line) } on'
  exit 0
fi

if ! command -v dotnet >/dev/null 2>&1; then
  echo "build.sh: the .NET 10 SDK is needed and 'dotnet' is not on the PATH." >&2
  exit 1
fi
if ! dotnet --version >/dev/null 2>&1; then
  { echo "build.sh: global.json needs a .NET 10 SDK. Installed are:"; dotnet --list-sdks; } >&2
  exit 1
fi

dotnet tool restore --verbosity quiet >/dev/null
counts=artifacts/test-results/counts.txt
rm -f "$counts"
code=0
# Cake compiles build.cake only when it has changed.
export CAKE_SETTINGS_ENABLESCRIPTCACHE=true CAKE_PATHS_CACHE="$PWD/artifacts/cake"
dotnet cake build.cake --target="$target" --verbosity=quiet "${args[@]+"${args[@]}"}" || code=$?
# The counts close the output, behind Cake's own summary.
if [ -s "$counts" ]; then cat "$counts"; fi
exit "$code"
