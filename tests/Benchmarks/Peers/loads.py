#!/usr/bin/env python3
"""Measures the hosted counter, with snapshots, under loads as users bring them, and prints the medians as a Markdown table. Linux only.

Each load runs with and without deferred batches (spare-appends-below). Progress goes to stderr.
"""
import argparse, signal, statistics, sys, tempfile
from typing import Callable, Iterator

sys.dont_write_bytecode = True
from cluster import PLACE, Cluster, Run
from rig import Conditions, Rig
from rows import README_NODE, build, table

Figures = Iterator[tuple[str, Run, str]]  # The title of a row, its run, and which figure of the run it shows.

SETTINGS = {
    "defaults": "",
    "without deferred batches": "raft-actors.stream-defaults.spare-appends-below = 0b",
}


def options() -> argparse.Namespace:
    a = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    a.add_argument("--rounds", type=int, default=3)
    a.add_argument("--warm-up", type=float, default=15, help="seconds; the followers get a third")
    a.add_argument("--seconds", type=float, default=3, help="for each load; three times as long at a fixed rate")
    a.add_argument("--bytes", type=int, default=128)
    a.add_argument("--port", type=int, default=21100, help="the first of three ports; those 500 and 1000 higher are used too")
    a.add_argument("--data", help="a folder on the disk to measure; the default is the temporary folder")
    a.add_argument("--no-build", action="store_true")
    return a.parse_args()


def rates(o: argparse.Namespace, way: str, load: Callable[[int, float], Run], warm_up: float) -> Figures:
    load(64, warm_up)
    yield f"{way}, 1 client: writes a second", load(1, o.seconds), "per_s"
    yield f"{way}, 64 clients: writes a second", load(64, o.seconds), "per_s"


def on_loopback(o: argparse.Namespace, node: list[str], data: str) -> Figures:
    with Cluster("loopback", [*node, *PLACE], data, o.port) as cluster:
        yield from rates(o, "at the leader", lambda clients, seconds: cluster.load(clients, seconds, o.bytes), o.warm_up)

        half = cluster.load(512, o.seconds, o.bytes)["per_s"] / 2
        run = cluster.run(f"rate {half:.0f} {o.seconds * 3} {o.bytes}", o.seconds * 3)
        yield "fixed rate, half of what 512 clients reach: writes a second", run, "per_s"
        for name, key in (("p50", "p50_ms"), ("p99", "p99_ms"), ("p99.9", "p999_ms")):
            yield f"fixed rate: {name} in ms", run, key

        # One of the two followers gets deferred batches, and a user does not choose which.
        followers = [i for i in range(3) if i != cluster.leader()]
        yield from rates(o, "at both followers", lambda clients, seconds: cluster.load(clients, seconds, o.bytes, followers), o.warm_up / 3)


def with_delay(o: argparse.Namespace, node: list[str], data: str) -> Figures:
    with Rig(Conditions(sync_ms=0, round_trip_ms=1), data, o.port) as rig:
        with Cluster("delayed", [*rig.prefix, *node, *PLACE], data, o.port) as cluster:
            yield from rates(o, "a round trip of 1 ms", lambda clients, seconds: cluster.load(clients, seconds, o.bytes), o.warm_up)


def main() -> None:
    o = options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # So that the nodes are stopped.
    program = build(README_NODE, skip=o.no_build)
    figures, failed = {}, {setting: 0 for setting in SETTINGS}
    with tempfile.TemporaryDirectory(prefix="loads-", dir=o.data) as data:
        for r in range(o.rounds):
            for measure in (on_loopback, with_delay):
                for setting in SETTINGS if r % 2 == 0 else reversed(SETTINGS):
                    node = ["env", f"Raft__Hocon={SETTINGS[setting]}", "dotnet", program, "--snapshots"]
                    for row, run, key in measure(o, node, data):
                        figures.setdefault(row, {}).setdefault(setting, []).append(run[key])
                        failed[setting] += run["errors"] if key == "per_s" else 0
                        print(f"{setting}, {row}: {run[key]:,.1f}", file=sys.stderr, flush=True)
    rows = [(row, [f"{statistics.median(values[s]):,.{1 if row.endswith('ms') else 0}f}" for s in SETTINGS])
            for row, values in figures.items()]
    table("Load", SETTINGS, [*rows, ("failed writes", [str(count) for count in failed.values()])])


if __name__ == "__main__":
    main()
