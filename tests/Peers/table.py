#!/usr/bin/env python3
"""Measures the README's program beside its peers, in turns on one machine, and prints the medians as Markdown tables. Linux only.

Each round starts every cluster afresh, measures its first 3 seconds with 64 clients, warms it up, and measures each load.
With --braft, rates are also given as ratios to braft's. Progress goes to stderr.
"""
import argparse, os, shlex, signal, statistics, subprocess, sys, tempfile

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(TESTS, "RaftActors.Benchmarks", "braft"))
from compare import Cluster

PLACE = ["--id", "{id}", "--data", "{dir}", "--ports", "{ports}"]
FIRST = "first 3 s, 64 clients"
BRAFT = "braft"

# Name: title, project below tests, arguments.
ROWS = {
    "readme": ("README's program", "Peers/ReadmeNode", []),
    "client": ("the same through StreamClient", "Peers/ReadmeNode", ["--client"]),
    "token": ("the same with cancellation tokens", "Peers/ReadmeNode", ["--token"]),
    "bytes": ("bytes, bench-node", "RaftActors.Bench", ["bench-node"]),
    "dotnext": ("DotNext", "Peers/DotNextNode", []),
}


def options():
    a = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    a.add_argument("--braft", metavar="PATH", help="braft_node, built from RaftActors.Benchmarks/braft/braft_node.cpp")
    a.add_argument("--rows", nargs="*", choices=ROWS, default=["readme", "client", "bytes", "dotnext"])
    a.add_argument("--extra", action="append", default=[], metavar="TITLE=COMMAND", help="another node that speaks the control protocol")
    a.add_argument("--clients", type=int, nargs="+", default=[1, 64, 512])
    a.add_argument("--rounds", type=int, default=3)
    a.add_argument("--warm-up", type=float, default=25, help="seconds; braft, which compiles nothing, gets a fifth")
    a.add_argument("--seconds", type=float, default=4, help="for each load")
    a.add_argument("--bytes", type=int, default=128)
    a.add_argument("--port", type=int, default=21100, help="the first of ten ports for each row; control ports are 1000 higher")
    a.add_argument("--data", help="a folder on the disk to measure; the default is the temporary folder")
    a.add_argument("--no-build", action="store_true")
    return a.parse_args()


def commands(o):
    """The command of a node, by the title of its row."""
    for project in [] if o.no_build else dict.fromkeys(ROWS[name][1] for name in o.rows):
        build = ["dotnet", "build", os.path.join(TESTS, project), "-c", "Release", "-v", "quiet", "-nologo", "-clp:NoSummary"]
        if subprocess.run(build, stdout=sys.stderr).returncode != 0:
            raise SystemExit(f"{project} could not be built")
    rows = {}
    for title, project, arguments in (ROWS[name] for name in o.rows):
        program = os.path.join(TESTS, project, "bin", "Release", "net10.0", os.path.basename(project) + ".dll")
        rows[title] = ["dotnet", program, *arguments, *PLACE]
    for title, command in (extra.split("=", 1) for extra in o.extra):
        rows[title] = [*shlex.split(command), *PLACE]
    if o.braft:
        rows[BRAFT] = [os.path.abspath(o.braft), *PLACE, "--raft_use_fsync_rather_than_fdatasync=false"]
    return rows


def peak_megabytes(process):
    with open(f"/proc/{process.pid}/status") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmHWM")) / 1024


def measure(o, title, command, data, port):
    """One round of one row: the result of each load by its column."""
    cluster = Cluster(f"cluster-{port}", command, data, port)
    try:
        cluster.leader()
        runs = {FIRST: cluster.load(64, 3, o.bytes)}
        cluster.load(64, o.warm_up / 5 if title == BRAFT else o.warm_up, o.bytes)
        for clients in o.clients:
            runs[clients] = cluster.load(clients, o.seconds, o.bytes)
        for column, run in runs.items():
            run["leader_mb"] = peak_megabytes(cluster.nodes[cluster.leader()])
            print(f"{title}, {heading(column)}: {run['per_s']:.0f}/s, {run['errors']} errors", file=sys.stderr, flush=True)
        return runs
    finally:
        cluster.stop()


def heading(column):
    return column if column == FIRST else f"{column} client{'' if column == 1 else 's'}"


def table(corner, columns, rows):
    print(f"\n| {' | '.join([corner, *columns])} |\n|{'---|' * (len(columns) + 1)}")
    for title, cells in rows:
        print(f"| {' | '.join([title, *cells])} |")


def report(rounds, columns):
    def median(title, column, key="per_s"):
        return statistics.median(runs[column][key] for runs in rounds[title])

    def ratios(title, base):
        return [f"{median(title, c) / median(base, c):.2f}" for c in columns]

    headings = [heading(c) for c in columns]
    table("Writes a second", headings, [(t, [f"{median(t, c):,.0f}" for c in columns]) for t in rounds])
    readme, client, dotnext = (ROWS[name][0] for name in ("readme", "client", "dotnext"))
    pairs = [(t, BRAFT) for t in rounds if t != BRAFT] + [(client, readme), (readme, dotnext)]
    if pairs := [(t, base) for t, base in pairs if t in rounds and base in rounds]:
        table("Ratio", headings, [(f"{t} / {base}", ratios(t, base)) for t, base in pairs])
    table("Processor time a write, all nodes, in µs", [*headings, "leader's peak memory", "failed writes"], [
        (t, [*(f"{median(t, c, 'cpu_us'):.1f}" for c in columns), f"{median(t, FIRST, 'leader_mb'):.0f} MB",
             str(sum(run["errors"] for runs in rounds[t] for run in runs.values()))])
        for t in rounds])
    if dotnext in rounds:
        print("\nDotNext's followers acknowledge an entry before they sync it, which favours DotNext.")


def main():
    o = options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # So that the nodes are stopped.
    rows = list(enumerate(commands(o).items()))
    rounds = {title: [] for _, (title, _) in rows}
    with tempfile.TemporaryDirectory(prefix="peers-", dir=o.data) as data:
        for r in range(o.rounds):
            for i, (title, command) in rows if r % 2 == 0 else reversed(rows):
                rounds[title].append(measure(o, title, command, data, o.port + 10 * i))
    report(rounds, [*o.clients, FIRST])


if __name__ == "__main__":
    main()
