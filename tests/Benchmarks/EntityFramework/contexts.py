#!/usr/bin/env python3
"""One DbContext with UseRaft, beside the same with Npgsql on a replicated PostgreSQL. Prints Markdown tables. Linux only.

compare  Each system keeps three copies, and answers when two have synced the write. Ours is three processes of ShopNode, which share
         the clients; a lone client is on a follower. The other is one such process, a primary and two standbys. Its connection string
         is the default one, or one that prepares statements. A last process has a plain file. These four take turns. A row shows the
         medians of its rounds, and the median of the ratios within each round. The rows over HTTP need wrk.
limits   Our side alone: the size of SQLite's WAL beside readers, and the blocking API.
large    Our side alone: large saves, each on new processes, with the peak memory of the nodes. Small saves follow for --watch
         seconds, so that the count of elections includes the stores' work afterwards.
profile  Where the processor time of our side goes, by thread, module and method. It needs perf.

At the end, every process must find exactly the rows whose saves were counted.
Progress goes to stderr. The exit code is 1 if a measurement fails.
"""
import argparse, collections, concurrent.futures, contextlib, glob, json, os, statistics, subprocess, sys, tempfile, time
from typing import Callable, Iterator, Sequence

HERE = os.path.dirname(os.path.abspath(__file__))
sys.dont_write_bytecode = True
sys.path += [os.path.join(HERE, "..", "Peers"), os.path.join(HERE, "..", "LargeState")]
from application import Application
from cluster import PLACE, Cluster, Failure, Run, proc_number
from cost import FOR_PERF, profiled
from postgresql import PostgreSql, find_programs
from rig import SLOW_DISK, ZONES, Rig
from rows import build
from service import run_main, say, size, table

PROGRAM = "tests/Benchmarks/EntityFramework/ShopNode/ShopNode"
PREPARED = ";Max Auto Prepare=50;No Reset On Close=true"
WEB = 2000  # How far a node's HTTP port is above its own.

# The title, the load of ShopHost.cs or "web", and the number of clients.
ROWS = {
    "save": ("save one row", "save", 64),
    "parent": ("save a parent with three children", "parent", 64),
    "transaction": ("read and update a row in a transaction", "transaction", 64),
    "reading": ("read a row in a transaction", "reading-transaction", 64),
    "web": ("HTTP requests in transactions, 10 % of which write", "web", 64),
    "web1": ("HTTP requests in transactions, 1 client", "web", 1),
    "save1": ("save one row, 1 client", "save", 1),
    "read": ("read by key", "read", 64),
    "mix": ("90 % reads, 10 % saves", "mix", 64),
    "read1": ("read by key, 1 client", "read", 1),
}

# For large: the number of rows, and the length of a text in each.
SAVES = [(100_000, 100), (1 << 18, 1 << 10), (1, 256 << 20)]


def options() -> argparse.Namespace:
    a = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    a.add_argument("mode", choices=["compare", "limits", "large", "profile"])
    a.add_argument("--rows", nargs="+", choices=ROWS, default=list(ROWS), help="for compare and profile")
    a.add_argument("--cloud", action="store_true", help=f"for compare: {ZONES} between the servers; it needs cc")
    a.add_argument("--rounds", type=int, default=5)
    a.add_argument("--seconds", type=float, default=2, help="for each load")
    a.add_argument("--warm-up", type=float, default=30, help="seconds for each process that gets clients")
    a.add_argument("--watch", type=float, default=20, metavar="SECONDS", help="for limits and large: the length of a load")
    a.add_argument("--postgresql", metavar="FOLDER", help="the folder of initdb and postgres, if it is not found")
    a.add_argument("--port", type=int, default=21100, help="the first of ten ports; those 1,000 and 2,000 above them are used too")
    a.add_argument("--data", help="a folder on the disk to measure; the default is the temporary folder")
    a.add_argument("--perf", type=int, default=40, metavar="LINES", help="for profile: how many methods to list")
    a.add_argument("--stacks", metavar="FILE", help="for profile: record call stacks too, and keep the last recording")
    a.add_argument("--no-build", action="store_true")
    a.add_argument("--built", metavar="FOLDER", help="another build's ShopNode/ShopNode.dll")
    return a.parse_args()


class Shop(Application):
    """ShopNode on one of the providers, with a filled table. It counts what its loads have written."""

    def __init__(self, cluster: Cluster, database: PostgreSql | None = None) -> None:
        super().__init__(cluster, database)
        self.written = {"orders": 0, "lines": 0, "revisions": 0}
        self.call(self.leader(), "create")

    def run(self, node: int, kind: str, clients: int, seconds: float) -> Run:
        return self.run_on([node], kind, clients, seconds)

    def spread(self, kind: str, clients: int, seconds: float) -> Run:
        """All processes share the clients. A lone one is on a follower."""
        return self.run_on([self.follower()] if clients == 1 else list(self.cluster.nodes), kind, clients, seconds)

    def run_on(self, nodes: list[int], kind: str, clients: int, seconds: float) -> Run:
        def load(node: int) -> Run:
            first, end = ((nodes.index(node) + step) * clients // len(nodes) for step in (0, 1))
            if kind == "web":
                return request(f"http://127.0.0.1:{self.cluster.ports[node] + WEB}/orders", end - first, seconds)
            return json.loads(self.cluster.ask(node, f"run {kind} {first} {end - first} {seconds}", 300))

        run = self.measure(kind, load, nodes)
        if kind == "transaction":
            self.written["revisions"] += run["ops"]
        elif kind == "parent":
            self.written["orders"] += run["ops"]
            self.written["lines"] += 3 * run["ops"]
        elif kind.endswith("save"):
            self.written["orders"] += run["ops"]
        elif kind == "mix":
            self.written["orders"] += run["rows"]
        elif kind == "web":
            time.sleep(0.3)  # The requests that wrk has abandoned are still served.
        return run

    def verify(self) -> None:
        over_http = sum(int(self.cluster.ask(node, "added", 60)) for node in self.cluster.nodes)
        counted = {**self.written, "lines": self.written["lines"] + over_http}
        for node in self.cluster.nodes:
            if (stored := json.loads(self.cluster.ask(node, "count", 60))) != counted:
                raise Failure(f"process {node} of {self.cluster.name} finds {stored}, but {counted} were counted")
        say(f"{self.cluster.name} has all that was counted: {counted}")


def request(url: str, connections: int, seconds: float) -> Run:
    """Each connection has one request in flight. wrk counts whole seconds."""
    script = os.path.join(HERE, "..", "Peers", "post.lua")
    wrk = ["wrk", "-t1", f"-c{connections}", f"-d{max(1, round(seconds))}s", "--timeout", "30s", "-s", script, url]
    run = json.loads(subprocess.run(wrk, capture_output=True, text=True, check=True).stdout.splitlines()[-1])
    return {**run, "ops": run["answers"], "errors": run["refused"] + run["broken"]}


def program(o: argparse.Namespace) -> list[str]:
    return ["dotnet", build(PROGRAM, o.no_build, built=o.built), *PLACE]


@contextlib.contextmanager
def replicated(o: argparse.Namespace, data: str, prefix: Sequence[str] = ()) -> Iterator[Shop]:
    with Cluster("RaftActors", [*prefix, *program(o)], data, o.port) as cluster:
        yield (shop := Shop(cluster))
        shop.verify()


@contextlib.contextmanager
def on_postgresql(o: argparse.Namespace, data: str, rig: Rig | None) -> Iterator[tuple[Shop, str]]:
    """With its connection string. The server has connections for two pools. The application is always beside the primary."""
    with PostgreSql(find_programs(o.postgresql), 0, o.data, connections=200, rig=rig) as database:
        say(f"PostgreSQL {database.version}")
        connection = f"Host={database.data};Port={database.port};Username=postgres;Database=shop"
        with Cluster("PostgreSQL", [*program(o), "--postgresql", connection], data, o.port + 4, size=1) as cluster:
            yield (shop := Shop(cluster, database)), connection
            shop.verify()


@contextlib.contextmanager
def on_file(o: argparse.Namespace, data: str, prefix: Sequence[str]) -> Iterator[Shop]:
    with Cluster("file", [*prefix, *program(o), "--file"], data, o.port + 5, size=1) as cluster:
        yield (shop := Shop(cluster))
        shop.verify()


def warm_up(run: Callable[[str, int, float], Run], rows: Sequence[str], seconds: float) -> None:
    """The JIT compiler's share of the last pass shows whether it was long enough."""
    for _ in range(2):
        runs = [run(*ROWS[row][1:], seconds / 2 / len(rows)) for row in rows]
        jit, whole = (sum(done[key] * done["ops"] for done in runs) for key in ("jit_us", "cpu_us"))
        say(f"warming up: {jit / whole:.0%} for the JIT compiler")


def compare(o: argparse.Namespace, data: str) -> None:
    runs: dict[tuple[str, str], list[Run]] = collections.defaultdict(list)
    with contextlib.ExitStack() as stack:
        our_rig = their_rig = None
        if o.cloud:
            build(SLOW_DISK, o.no_build)
            os.chmod(data, 0o755)  # PostgreSQL may run as another user, and loads the library that slows its syncs.
            our_rig = stack.enter_context(Rig(ZONES, data, o.port))
            their_rig = stack.enter_context(Rig(ZONES, data, o.port + 6, size=1))
            say(f"measured: {our_rig.limit()}")
        prefix = our_rig.prefix if our_rig else []
        raft = stack.enter_context(replicated(o, data, prefix))
        sql, connection = stack.enter_context(on_postgresql(o, data, their_rig))
        file = stack.enter_context(on_file(o, data, prefix))

        def npgsql(settings: str) -> Callable[[str, int, float], Run]:
            return lambda *load: sql.cluster.ask(0, f"connect {connection}{settings}", 30) and sql.spread(*load)

        places = {"RaftActors": raft.spread, "Npgsql": npgsql(""), "prepared": npgsql(PREPARED), "plain file": file.spread}
        for name, run in places.items():
            warm_up(run, o.rows, o.warm_up * {"RaftActors": 3, "plain file": 1}.get(name, 0.5))
        sql.database.analyze("shop")
        for number in range(o.rounds):
            for row in o.rows:
                for name in list(places)[::1 if number % 2 else -1]:
                    runs[row, name].append(run := places[name](*ROWS[row][1:], o.seconds))
                    say(f"{row}, {name}: {run['per_s']:,.0f} a second, {run['jit_us'] / run['cpu_us']:.0%} for the JIT compiler")

    def spread(values: list[float], form: str) -> str:
        return f"{statistics.median(values):{form}} ({min(values):{form}} to {max(values):{form}})"

    def figures(row: str, name: str) -> list[str]:
        p50, p99, cpu = (statistics.median(run[key] for run in runs[row, name]) for key in ("p50_ms", "p99_ms", "cpu_us"))
        return [spread([run["per_s"] for run in runs[row, name]], ",.0f"), f"{p50:.2f} and {p99:.1f} ms", f"{cpu:,.0f} µs"]

    def ratio(row: str, ours: str, theirs: str) -> str:
        return spread([a["per_s"] / b["per_s"] for a, b in zip(runs[row, ours], runs[row, theirs])], ".2f")

    table(
        ["Operation", "System", "A second", "p50 and p99", "Processor time for each"],
        [[ROWS[row][0], name, *figures(row, name)] for row in o.rows for name in places])
    pairs = [("RaftActors", theirs) for theirs in places if theirs != "RaftActors"]
    table(["Ratio", *map(" / ".join, pairs)], [[ROWS[row][0], *(ratio(row, *pair) for pair in pairs)] for row in o.rows])


def watch_wal(shop: Shop, kind: str, seconds: float) -> list[str]:
    """The load runs on a follower. If it only reads, the leader updates ranges of rows. A WAL shrinks again, so they are sampled."""
    files, sizes = glob.glob(os.path.join(glob.escape(shop.cluster.data), "**", "state.db-wal"), recursive=True), []
    with concurrent.futures.ThreadPoolExecutor() as pool:
        reads = pool.submit(shop.run, shop.follower(), kind, 64, seconds)
        saves = reads if kind == "mix" else pool.submit(shop.run, shop.leader(), "reprice", 2, seconds)
        while not (reads.done() and saves.done()):
            sizes.append(max(map(os.path.getsize, files)))
            time.sleep(0.05)
    read, saved, half = reads.result(), saves.result(), len(sizes) // 2
    return [
        kind, f"{read['per_s']:,.0f}", f"{read['max_ms']:,.0f} ms", f"{saved['rows'] / saved['secs']:,.0f}",
        size(max(sizes[:half])), size(max(sizes[half:]))]


def limits(o: argparse.Namespace, data: str) -> None:
    def rate(kind: str) -> list[str]:
        run = shop.run(node, kind, 64, 2 * o.seconds)
        return [kind, f"{run['per_s']:,.0f}", f"{run['p99_ms']:.0f} ms", f"{run['max_ms']:.0f} ms", f"{run['threads']}"]

    with replicated(o, data) as shop:
        node = shop.follower()
        warm_up(lambda *load: shop.run(node, *load), ["save", "read"], o.warm_up)
        table(
            ["Load on a follower", "A second", "Slowest", "Rows written a second", "Largest WAL in the first half", "In the second"],
            [watch_wal(shop, kind, o.watch) for kind in ("mix", "read", "scan")])

        # The first blocking load has to wait for the thread pool to grow.
        table(
            ["Load on a follower", "A second", "p99", "Slowest", "Threads of the pool"],
            [rate(kind) for kind in ("save", "read", *["blocking-save", "blocking-read"] * 2)])


def large(o: argparse.Namespace, data: str) -> None:
    def measure(place: str, rows: int, characters: int) -> list[str]:
        with replicated(o, data) as shop:
            cluster, sender = shop.cluster, shop.leader() if place == "leader" else shop.follower()
            others = [node for node in cluster.nodes if node != sender]

            def peak(nodes: list[int]) -> str:
                return size(max(proc_number(f"/proc/{cluster.nodes[node].pid}/status", "VmHWM") for node in nodes) * 1024)

            def term() -> int:
                return max(int(cluster.ask(node, "state", 60).split()[1]) for node in cluster.nodes)

            before, first = peak(others), term()
            run = shop.call(sender, f"import {rows} {characters}")
            shop.written["orders"] += rows

            # Its queries wait until each node has applied the save.
            shop.verify()
            memory = [before, peak(others), peak([sender])]
            shop.run(sender, "save", 2, o.watch)
            return [f"{rows:,} of {characters:,} bytes", place, f"{run['secs']:.1f} s", *memory, f"{term() - first}"]

    table(
        ["Rows", "Sender", "The save", "Peak memory of another node before", "Afterwards", "Of the sender", "New terms"],
        [measure(place, *shape) for shape in SAVES for place in ("follower", "leader")])


def profile(o: argparse.Namespace, data: str) -> None:
    with replicated(o, data, FOR_PERF) as shop:
        warm_up(shop.spread, o.rows, 3 * o.warm_up)
        for title, kind, clients in map(ROWS.get, o.rows):
            with profiled(o, shop.cluster):
                run = shop.spread(kind, clients, o.seconds)
                print(f"\n{title}: {run['per_s']:,.0f} a second, {run['cpu_us']:,.0f} µs each", flush=True)


def main() -> int:
    o = options()
    with tempfile.TemporaryDirectory(prefix="raftactors-contexts-", dir=o.data) as data:
        try:
            {"compare": compare, "limits": limits, "large": large, "profile": profile}[o.mode](o, data)
        except Failure as failure:
            sys.exit("\n".join([str(failure), *getattr(failure, "__notes__", [])]))
    return 0


if __name__ == "__main__":
    run_main(main)
