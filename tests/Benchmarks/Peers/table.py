#!/usr/bin/env python3
"""Measures the hosted counter beside its peers, in turns on one machine, and prints the medians as Markdown tables. Linux only.

Each round starts every cluster afresh, measures its first 3 seconds with 64 clients, warms it up, and measures each load.
The speed of a virtual machine changes from one second to the next. So a row takes turns, slice by slice, with the cluster that it is
compared to, and ratios are medians of those pairs. Clients are compared to the hosted counter, a catalog to braft with as many groups,
and all else to braft with one. Progress goes to stderr. A row that fails keeps the figures that it has, and makes the exit code 1.
"""
import argparse, collections, contextlib, os, shlex, signal, statistics, sys, tempfile
from typing import Callable, Iterator

sys.dont_write_bytecode = True
from cluster import Cluster, Run, proc_number
from rows import BRAFT, README, ROWS, Row, braft, build, failures_noted, restart, say, started, table

FIRST = 0  # In place of a number of clients: the first 3 s.
BUSY = 0.05  # The share of the machine above which a cluster without load slows the other one down.

# The ratios that the project aims for, by row and number of clients.
GOALS = {
    "readme": {1: 1.3, 64: 2, 512: 2},
    "client": {64: 0.8, 512: 0.9},
    "remote": {64: 0.5},
    "ask": {64: 0.8, 512: 0.8},
    "remote-ask": {64: 0.5},
    "catalog100": {64: 3},
    "catalog1000": {64: 3},
    "published": {FIRST: 1},
}


def options() -> argparse.Namespace:
    a = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    a.add_argument("--braft", metavar="PATH", help="braft_node, built from braft_node.cpp (measured with braft ab0017f on brpc 71871ee9)")
    a.add_argument("--goals", action="store_true", help="of the rows that have goals, measure only the loads that have one")
    a.add_argument("--rows", nargs="*", choices=ROWS, help="default: all but token; with --goals, those that have one")
    a.add_argument("--extra", action="append", default=[], metavar="TITLE=COMMAND", help="another node that speaks the control protocol")
    a.add_argument("--clients", type=int, nargs="+", default=[1, 64, 512])
    a.add_argument("--rounds", type=int, default=3, help="0 only builds")
    a.add_argument("--starts", type=int, default=1, help="for each round of a row of which only the first 3 s are measured")
    a.add_argument("--warm-up", type=float, default=25, help="seconds; braft compiles nothing, and gets none")
    a.add_argument("--seconds", type=float, default=4, help="for each load")
    a.add_argument("--slices", type=int, default=4, help="into how many runs those seconds are divided")
    a.add_argument("--bytes", type=int, default=128)
    a.add_argument("--port", type=int, default=21100, help="the first of 24 ports; those 500 and 1000 higher are used too")
    a.add_argument("--data", help="a folder on the disk to measure; the default is the temporary folder")
    a.add_argument("--no-build", action="store_true")
    a.add_argument("--built", metavar="FOLDER", help="another build's programs: ReadmeNode/ReadmeNode.dll, published/ReadmeNode.dll, ...")
    a.add_argument("--against", metavar="FOLDER", help="another build's ReadmeNode/ReadmeNode.dll, which takes turns with this build's")
    o = a.parse_args()
    if o.rows is None:
        o.rows = list(GOALS) if o.goals else [name for name in ROWS if name != "token"]
    if min(o.clients) < 1 or o.slices < 1 or o.seconds <= 0:
        a.error("--clients, --slices and --seconds must be positive")
    if any("=" not in extra for extra in o.extra):
        a.error("--extra takes TITLE=COMMAND")
    return o


def heading(column: int) -> str:
    return "first 3 s, 64 clients" if column == FIRST else f"{column} client{'s' * (column > 1)}"


class Measurement:
    def __init__(self, o: argparse.Namespace) -> None:
        self.o = o
        self.rows = {name: row for name, row in ROWS.items() if name in o.rows}  # In this order, a base comes before its rows.
        self.programs: dict[str, list[str]] = {}
        self.runs: dict[tuple[str, int], list[Run]] = collections.defaultdict(list)
        self.peaks: dict[str, list[float]] = collections.defaultdict(list)
        self.restarts: dict[str, list[tuple[float, float]]] = collections.defaultdict(list)
        self.bases: dict[str, Cluster] = {}
        self.failed: list[str] = []

    def build(self) -> None:
        o = self.o
        for name, row in self.rows.items():
            with failures_noted(row.title, self.failed):
                self.programs[name] = ["dotnet", build(row.project, o.no_build, row.published, o.built)]
        if o.against:
            other = self.rows["against"] = Row("hosted counter of the other build", base=README)
            self.programs["against"] = ["dotnet", build(other.project, True, built=o.against)]
        for title, command in (extra.split("=", 1) for extra in o.extra):
            self.rows[title], self.programs[title] = Row(title, project=""), shlex.split(command)
        if o.braft:
            self.rows |= {row.base: braft(row.catalog) for row in self.rows.values() if row.base.startswith(BRAFT)}

    @contextlib.contextmanager
    def braft_running(self, name: str, data: str, port: int) -> Iterator[None]:
        """If it is the base of a row."""
        with contextlib.ExitStack() as own:
            if name in self.rows:
                with failures_noted(self.rows[name].title, self.failed):
                    self.bases[name] = own.enter_context(started(name, self.rows[name], [os.path.abspath(self.o.braft)], data, port))
            yield
            if name in self.bases:
                with failures_noted(self.rows[name].title, self.failed):
                    self.note_peak(name, self.bases.pop(name))

    def round(self, data: str) -> None:
        o = self.o
        with contextlib.ExitStack() as kept:
            self.bases = {}
            kept.enter_context(self.braft_running(BRAFT, data, o.port + 10))
            for name, program in self.programs.items():
                columns = list(GOALS[name]) if o.goals and name in GOALS else [*o.clients, FIRST]
                if name == README:
                    columns = list(dict.fromkeys([*columns, FIRST]))
                for _ in range(o.starts if columns == [FIRST] else 1):
                    with failures_noted(self.rows[name].title, self.failed), contextlib.ExitStack() as own:
                        if self.rows[name].catalog:
                            own.enter_context(self.braft_running(self.rows[name].base, data, o.port + 14))
                        port, folder = (o.port + 20, README) if name == README else (o.port, "row")
                        start = lambda: own.enter_context(started(folder, self.rows[name], program, data, port))
                        cluster = self.measure(name, start, columns)
                        if name == README:
                            self.bases[README] = cluster
                            kept.push(own.pop_all())

    def measure(self, name: str, start: Callable[[], Cluster], columns: list[int]) -> Cluster:
        o, row = self.o, self.rows[name]
        beside = self.base_run(row, FIRST, 3) if FIRST in columns else None
        cluster = start()
        if FIRST in columns:
            self.note(name, FIRST, cluster.load(64, 3, o.bytes), beside)
        if loads := [column for column in columns if column != FIRST]:
            if o.warm_up:
                cluster.load(64, o.warm_up, o.bytes)
            for clients in [c for c in loads for _ in range(o.slices)]:
                idle = sum(cluster.cpu())
                if beside := self.base_run(row, clients, o.seconds / o.slices):
                    beside["disturbed"] = (sum(cluster.cpu()) - idle) / beside["secs"] / len(os.sched_getaffinity(0))
                self.note(name, clients, cluster.load(clients, o.seconds / o.slices, o.bytes), beside)
            self.note_peak(name, cluster)
        if row.catalog >= 1000:
            self.restarts[name].append(restart(cluster))
            say("{}: ready after {:.1f} s, all replicas answer after {:.1f} s".format(row.title, *self.restarts[name][-1]))
        return cluster

    def base_run(self, row: Row, column: int, seconds: float) -> Run | None:
        """None if the row has no base to take turns with. A base that fails is not asked again."""
        if row.base not in self.bases or (column == FIRST and row.base == README):
            return None
        base = self.bases.pop(row.base)
        with failures_noted(self.rows[row.base].title, self.failed):
            run = base.load(column or 64, seconds, self.o.bytes)
            self.bases[row.base] = base
            if row.base != README:
                self.runs[row.base, column].append(run)
            return run
        return None

    def note(self, name: str, column: int, run: Run, beside: Run | None) -> None:
        self.runs[name, column].append({**run, "beside": beside})
        other = f"; {self.rows[name].base} {beside['per_s']:,.0f}/s" if beside else ""
        say(f"{self.rows[name].title}, {heading(column)}: {run['per_s']:,.0f}/s, {run['errors']} failed, "
            f"JIT compiler {run['jit_us'] / max(run['cpu_us'], 1e-9):.0%}{other}")

    def note_peak(self, name: str, cluster: Cluster) -> None:
        self.peaks[name].append(proc_number(f"/proc/{cluster.nodes[cluster.leader()].pid}/status", "VmHWM") / 1024)

    def median(self, name: str, column: int, key: str) -> float | None:
        values = [run[key] for run in self.runs[name, column] if key in run]
        return statistics.median(values) if values else None

    def ratio(self, name: str, column: int) -> str:
        pairs = [(run["per_s"], run["beside"]) for run in self.runs[name, column] if run.get("beside")]
        if not pairs:
            return ""
        busy = statistics.median(base.get("disturbed", 0) for _, base in pairs) > BUSY
        undisturbed = (busy and self.median(self.rows[name].base, column, "per_s")) or 0
        ratios = [rate / max(base["per_s"], undisturbed) for rate, base in pairs]
        goal = GOALS.get(name, {}).get(column)
        return f"{statistics.median(ratios):.2f}{'*' * busy} ({min(ratios):.2f} to {max(ratios):.2f}{f'; goal {goal:g}' if goal else ''})"

    def report(self) -> None:
        measured = {column for (_, column), runs in self.runs.items() if runs}
        columns = sorted(measured, key=lambda column: (column == FIRST, column))
        headings, titles = list(map(heading, columns)), {name: row.title for name, row in self.rows.items()}

        def medians(corner: str, *keys: str, digits: int = 0) -> None:
            def cell(name: str, column: int) -> str:
                return "; ".join(f"{value:,.{digits}f}" for key in keys if (value := self.median(name, column, key)) is not None)
            table(corner, headings, [(titles[name], [cell(name, c) for c in columns]) for name in titles])

        def total(name: str, key: str) -> str:
            counts = [run[key] for column in columns for run in self.runs[name, column] if key in run]
            return f"{sum(counts):,}" if counts else ""

        medians("Writes a second", "per_s")
        ratios = [(f"{row.title} / {titles.get(row.base)}", [self.ratio(name, c) for c in columns]) for name, row in self.rows.items()]
        table("Ratio (lowest to highest pair)", headings, ratios)
        if any("*" in cell for _, cells in ratios for cell in cells):
            print(f"\n\\* Without load, the row used over {BUSY:.0%} of the machine. Its base counts with at least its own median.")
        medians("Latency in ms: p50; p99", "p50_ms", "p99_ms", digits=2)
        medians("Processor time a write, all processes, in µs", "cpu_us", digits=1)
        medians("Bytes allocated a write: the clients' process; all", "writer_bytes", "bytes")
        table("Row", ["leader's peak memory", "failed writes", "leader changes"], [
            (titles[name], [f"{statistics.median(self.peaks[name]):.0f} MB" if self.peaks[name] else "",
                            total(name, "errors"), total(name, "leader_changes")]) for name in titles])
        table("Seconds from the start of a node after kill -9", ["until it is ready", "until all its replicas answer"], [
            (titles[name], [f"{statistics.median(s):.1f}" for s in zip(*times)]) for name, times in self.restarts.items()])
        if "dotnext" in titles:
            print("\nDotNext's followers acknowledge an entry before they sync it, which favours DotNext.")


def main() -> None:
    o = options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # So that the nodes are stopped.
    measurement = Measurement(o)
    measurement.build()
    try:
        with tempfile.TemporaryDirectory(prefix="peers-", dir=o.data) as data:
            for _ in range(o.rounds):
                measurement.round(data)
    finally:
        measurement.report()
    if measurement.failed:
        sys.exit(f"failed: {', '.join(measurement.failed)}")


if __name__ == "__main__":
    main()
