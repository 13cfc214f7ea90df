#!/usr/bin/env python3
"""What a write costs in one row of table.py: processor time, actor messages and allocated bytes, over all processes. Linux only.

    python3 cost.py readme 1 64 --types
    python3 cost.py catalog1000 64 --restart --dll OTHER/ReadmeNode.dll

Messages are counted in the mailboxes, which costs a little time: take rates from table.py. Background work, such as heartbeats, counts too.
"""
import argparse, collections, contextlib, os, re, shutil, signal, subprocess, sys, tempfile, time
from typing import Iterator

sys.dont_write_bytecode = True
from cluster import Cluster, Failure, Run
from rows import README_NODE, ROWS, build, restart, started

# Without these, perf cannot name compiled methods.
FOR_PERF = ["env", "DOTNET_PerfMapEnabled=3", "DOTNET_EnableWriteXorExecute=0"]
SAMPLE = re.compile(r"\s*(?P<thread>.+?)\s+\d+\s+[0-9a-f]+ (?P<method>.*) \((?P<module>[^()]*(?:\(deleted\))?)\)$")
NOISE = re.compile(r"^.*?\[[\w.]+\] (?=[^ ]+::)|\(.*\)\[\w+\]$")  # The return type, the parameters and the tier.


def options() -> argparse.Namespace:
    a = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    a.add_argument("row", choices=[name for name, row in ROWS.items() if row.project == README_NODE])
    a.add_argument("clients", type=int, nargs="*", default=[64], help="a load for each number")
    a.add_argument("--dll", help="a built ReadmeNode.dll; without it, the project is built")
    a.add_argument("--warm-up", type=float, default=10, help="seconds, with 64 clients")
    a.add_argument("--seconds", type=float, default=3, help="for each load")
    a.add_argument("--bytes", type=int, default=128)
    a.add_argument("--types", action="store_true", help="list the messages by actor and type")
    a.add_argument("--perf", type=int, nargs="?", const=40, metavar="LINES", help="profile each load; print threads, modules and methods")
    a.add_argument("--stacks", metavar="FILE", help="with --perf: record call stacks too, and keep the last recording and its symbols")
    a.add_argument("--restart", action="store_true", help="of a catalog: finally kill a node, and time its start")
    a.add_argument("--log", type=int, default=0, metavar="LINES", help="print the end of each node's log")
    a.add_argument("--port", type=int, default=21100, help="the first of four ports; those 500 and 1000 higher are used too")
    a.add_argument("--data", help="a folder on the disk to measure; the default is the temporary folder")
    o = a.parse_args()
    if o.restart and not ROWS[o.row].catalog:
        a.error("--restart needs a catalog's row")
    if o.stacks and not o.perf:
        a.error("--stacks needs --perf")
    if o.perf and not shutil.which("perf"):
        a.error("perf is not on the PATH; Debian has it in linux-perf")
    return o


@contextlib.contextmanager
def profiled(o: argparse.Namespace, cluster: Cluster) -> Iterator[None]:
    file = o.stacks or os.path.join(cluster.data, "perf.data")
    pids = ",".join(str(node.pid) for node in cluster.nodes.values())
    record = ["perf", "record", "-q", "-N", "-B", "-e", "cpu-clock", "-F", "2000", *["-g"] * bool(o.stacks), "-o", file, "-p", pids]

    # perf starts this command when it has begun to record, and stops when the command's input is closed.
    with subprocess.Popen([*record, "sh", "-c", "echo; cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as perf:
        assert perf.stdout
        perf.stdout.readline()
        yield
    if perf.returncode != 0:
        raise Failure("perf could not record; it needs root, or kernel.perf_event_paranoid = -1")
    script = ["perf", "script", "-i", file, "--hide-call-graph", "-F", "comm,tid,ip,sym,dso"]
    summarize(subprocess.run(script, capture_output=True, text=True, errors="replace", check=True).stdout.splitlines(), o.perf)


def summarize(lines: list[str], count: int) -> None:
    """A method is one line, whichever process ran it and however it was compiled."""
    threads, modules, methods = (collections.Counter[str]() for _ in range(3))
    for sample in filter(None, map(SAMPLE.match, lines)):
        module = "compiled methods" if sample["module"].endswith(".map") else os.path.basename(sample["module"])
        threads[sample["thread"]] += 1
        modules[module] += 1
        methods[module if sample["method"] == "[unknown]" else NOISE.sub("", sample["method"])] += 1
    for samples, most in ((threads, 10), (modules, 6), (methods, count)):
        print("", *(f"{n / samples.total():6.1%}  {name[:180]}" for name, n in samples.most_common(most)), sep="\n  ")


def show(o: argparse.Namespace, clients: int, run: Run) -> None:
    """Figures of single processes start with the one that has the clients."""
    order = sorted(range(len(run["node_bytes"])), key=lambda node: node != run["writer"])
    messages = [run["node_messages"][node] for node in order]

    def parts(values: list[float], digits: int) -> str:
        return " + ".join(f"{value:,.{digits}f}" for value in values)

    print(f"{o.row}, {clients} clients: {run['per_s']:,.0f} writes/s, p50 {run['p50_ms']:.2f} ms, p99 {run['p99_ms']:.1f} ms, "
          f"{run['errors']} failed, {run['leader_changes']} leader changes. For each write (the clients' process first):\n"
          f"  {run['cpu_us']:,.1f} us ({parts([run['node_cpu_us'][node] for node in order], 1)}), "
          f"{run['jit_us']:,.1f} of them for the JIT compiler; {run['switches']:.2f} context switches\n"
          f"  {run['messages']:.2f} messages ({parts([sum(kinds.values()) for kinds in messages], 2)})\n"
          f"  {run['bytes']:,.0f} bytes ({parts([run['node_bytes'][node] for node in order], 0)})", flush=True)
    if o.types:
        counts = {kind: [kinds.get(kind, 0) for kinds in messages] for kind in set().union(*messages)}
        for kind in sorted(counts, key=lambda kind: -sum(counts[kind])):
            if sum(counts[kind]) >= run["messages"] / 500:
                print(f"  {sum(counts[kind]):7.3f}  ({parts(counts[kind], 2)})  {kind}")


def measure(o: argparse.Namespace, cluster: Cluster) -> None:
    if o.warm_up:
        cluster.load(64, o.warm_up, o.bytes)
    for clients in o.clients:
        with profiled(o, cluster) if o.perf else contextlib.nullcontext():
            show(o, clients, cluster.load(clients, o.seconds, o.bytes))
    if o.restart:
        print("after kill -9, ready in {:.1f} s; all its replicas answer after {:.1f} s".format(*restart(cluster)))
    if o.log:
        print(cluster.last_lines(o.log))


def main() -> None:
    o = options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # So that the nodes are stopped.
    row = ROWS[o.row]
    dll = os.path.abspath(o.dll) if o.dll else build(row.project, skip=False, publish=row.published)
    with tempfile.TemporaryDirectory(prefix="cost-", dir=o.data) as data:
        began = time.monotonic()
        with started(o.row, row, [*(FOR_PERF if o.perf else []), "dotnet", dll, "--count"], data, o.port) as cluster:
            print(f"started in {time.monotonic() - began:.1f} s", flush=True)
            pids = {node.pid for node in cluster.nodes.values()}
            try:
                measure(o, cluster)
            finally:
                if o.perf and not o.stacks:
                    for pid in pids | {node.pid for node in cluster.nodes.values()}:
                        with contextlib.suppress(FileNotFoundError):
                            os.remove(f"/tmp/perf-{pid}.map")


if __name__ == "__main__":
    main()
