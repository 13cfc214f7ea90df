#!/usr/bin/env python3
"""Measures the README's program beside its peers, in turns on one machine, and prints the medians as Markdown tables. Linux only.

Each round starts every cluster afresh, measures its first 3 seconds with 64 clients, warms it up, and measures each load.
With --braft, a cluster of braft takes turns with each row, slice by slice, and ratios are medians of those pairs: the speed of a
virtual machine changes from one second to the next. Progress goes to stderr.
"""
import argparse, contextlib, os, shlex, signal, statistics, subprocess, sys, tempfile, time

BENCHMARKS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.dont_write_bytecode = True
from compare import Cluster

PLACE = ["--id", "{id}", "--data", "{dir}", "--ports", "{ports}"]
FIRST = "first 3 s, 64 clients"
BRAFT = "braft"
README_NODE = "Peers/ReadmeNode/ReadmeNode"
RUNTIME = "linux-arm64" if os.uname().machine == "aarch64" else "linux-x64"

# Name: title, project below tests/Benchmarks, arguments.
ROWS = {
    "readme": ("README's program", README_NODE, []),
    "client": ("the same through StreamClient", README_NODE, ["--client"]),
    "token": ("the same with cancellation tokens", README_NODE, ["--token"]),
    "published": ("the same published as raft-app", README_NODE, []),
    "bytes": ("bytes, bench-node", "Cluster/RaftActors.Bench", ["bench-node"]),
    "streams": ("bytes, 1,000 streams", "Cluster/RaftActors.Bench", ["bench-node", "--streams", "1000"]),
    "dotnext": ("DotNext", "Peers/DotNextNode/DotNextNode", []),
}


def options():
    a = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    a.add_argument("--braft", metavar="PATH", help="braft_node, built from braft_node.cpp")
    a.add_argument("--rows", nargs="*", choices=ROWS, default=[name for name in ROWS if name != "token"])
    a.add_argument("--extra", action="append", default=[], metavar="TITLE=COMMAND", help="another node that speaks the control protocol")
    a.add_argument("--clients", type=int, nargs="+", default=[1, 64, 512])
    a.add_argument("--rounds", type=int, default=3)
    a.add_argument("--warm-up", type=float, default=25, help="seconds; braft compiles nothing, and gets none")
    a.add_argument("--seconds", type=float, default=4, help="for each load")
    a.add_argument("--slices", type=int, default=4, help="into how many runs those seconds are divided")
    a.add_argument("--bytes", type=int, default=128)
    a.add_argument("--port", type=int, default=21100, help="the first of thirteen ports; control ports are 1000 higher")
    a.add_argument("--data", help="a folder on the disk to measure; the default is the temporary folder")
    a.add_argument("--no-build", action="store_true")
    return a.parse_args()


def build(project, skip, publish=False):
    """The path of the project's program."""
    folder = os.path.join(BENCHMARKS, os.path.dirname(project))
    published = os.path.join(os.path.dirname(os.path.dirname(BENCHMARKS)), "artifacts", "published-peer")
    verb = ["publish", "-r", RUNTIME, "-p:AsTemplate=true", "--artifacts-path", published, "-o", published] if publish else ["build"]
    command = ["dotnet", *verb, folder, "-c", "Release", "-v", "quiet", "-nologo", "-clp:NoSummary"]
    if not skip and subprocess.run(command, stdout=sys.stderr).returncode != 0:
        raise SystemExit(f"{project} could not be built")
    return os.path.join(published if publish else os.path.join(folder, "bin", "Release", "net10.0"), os.path.basename(project) + ".dll")


def commands(o):
    """The command of a node, by the title of its row."""
    rows = {}
    for name in o.rows:
        title, project, arguments = ROWS[name]
        rows[title] = ["dotnet", build(project, o.no_build, publish=name == "published"), *arguments, *PLACE]
    for title, command in (extra.split("=", 1) for extra in o.extra):
        rows[title] = [*shlex.split(command), *PLACE]
    return rows


def peak_megabytes(process):
    with open(f"/proc/{process.pid}/status") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmHWM")) / 1024


def spread_leaders(cluster, streams, patience=120):
    """Waits until each node leads about a third of the streams."""
    for node in range(3):
        cluster.wait_for(node)
    end = time.time() + patience
    while min(int(cluster.ask(node, "leads", 10)) for node in range(3)) < streams * 0.3:
        if time.time() > end:
            raise SystemExit(f"{cluster.name}: the leaders did not spread; its log: {cluster.data}")
        time.sleep(0.5)


def measure(o, title, command, data):
    """One round of one row. For each slice: the column, the row's run, and braft's run before it or None."""
    with contextlib.ExitStack() as clusters:
        braft = None
        if o.braft:
            node = [os.path.abspath(o.braft), *PLACE, "--raft_use_fsync_rather_than_fdatasync=false"]
            braft = clusters.enter_context(Cluster(BRAFT, node, data, o.port + 10))
        first = braft and braft.load(64, 3, o.bytes)
        cluster = clusters.enter_context(Cluster("row", command, data, o.port))
        cluster.leader()
        nodes = None
        if "--streams" in command:
            # Each node writes to the streams that it leads.
            nodes = [0, 1, 2]
            spread_leaders(cluster, int(command[command.index("--streams") + 1]))
        runs = [(FIRST, cluster.load(64, 3, o.bytes, nodes), first)]
        cluster.load(64, o.warm_up, o.bytes, nodes)
        for clients in [c for c in o.clients for _ in range(o.slices)]:
            beside = braft and braft.load(clients, o.seconds / o.slices, o.bytes)
            runs.append((clients, cluster.load(clients, o.seconds / o.slices, o.bytes, nodes), beside))
        for column, run, beside in runs:
            for result, of in [(run, cluster)] + [(beside, braft)] * bool(braft):
                result["leader_mb"] = peak_megabytes(of.nodes[of.leader()])
            other = f", braft {beside['per_s']:.0f}/s" if braft else ""
            print(f"{title}, {heading(column)}: {run['per_s']:.0f}/s, {run['errors']} errors{other}", file=sys.stderr, flush=True)
        return runs


def heading(column):
    return column if column == FIRST else f"{column} client{'' if column == 1 else 's'}"


def table(corner, columns, rows):
    print(f"\n| {' | '.join([corner, *columns])} |\n|{'---|' * (len(columns) + 1)}")
    for title, cells in rows:
        print(f"| {' | '.join([title, *cells])} |")


def report(results, columns):
    """The results are lists of runs by title and column. A run of a row has its ratio to braft, if braft was measured."""
    def median(title, column, key="per_s"):
        return statistics.median(run.get(key, 1) for run in results[title][column])

    def ratios(title, base):
        key = "to_braft" if BRAFT in results else "per_s"
        return [f"{median(title, c, key) / median(base, c, key):.2f}" for c in columns]

    headings = [heading(c) for c in columns]
    table("Writes a second", headings, [(t, [f"{median(t, c):,.0f}" for c in columns]) for t in results])
    readme, client, dotnext, one, many = (ROWS[name][0] for name in ("readme", "client", "dotnext", "bytes", "streams"))
    pairs = [(t, BRAFT) for t in results if t != BRAFT] + [(client, readme), (readme, dotnext), (many, one)]
    if pairs := [(t, base) for t, base in pairs if t in results and base in results]:
        table("Ratio", headings, [(f"{t} / {base}", ratios(t, base)) for t, base in pairs])
    table("Processor time a write, all nodes, in µs", [*headings, "leader's peak memory", "failed writes"], [
        (t, [*(f"{median(t, c, 'cpu_us'):.1f}" for c in columns), f"{median(t, FIRST, 'leader_mb'):.0f} MB",
             str(sum(run["errors"] for runs in results[t].values() for run in runs))])
        for t in results])
    if dotnext in results:
        print("\nDotNext's followers acknowledge an entry before they sync it, which favours DotNext.")


def main():
    o = options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # So that the nodes are stopped.
    rows = commands(o)
    columns = [*o.clients, FIRST]
    results = {title: {column: [] for column in columns} for title in [*rows, *[BRAFT] * bool(o.braft)]}
    with tempfile.TemporaryDirectory(prefix="peers-", dir=o.data) as data:
        for r in range(o.rounds):
            for title in rows if r % 2 == 0 else reversed(rows):
                for column, run, beside in measure(o, title, rows[title], data):
                    results[title][column].append(run)
                    if beside:
                        run["to_braft"] = run["per_s"] / beside["per_s"]
                        results[BRAFT][column].append(beside)
    report(results, columns)


if __name__ == "__main__":
    main()
