#!/usr/bin/env python3
"""Measures the hosted counter with the disks and links of a cloud, and prints the medians as Markdown tables. Linux only; needs cc.

latency   Clients at the leader. The limit is one sync plus one round trip, as measured in the same rig before each load.
catch-up  A member is removed, wiped and added again, without load. The time runs until it has applied everything.

Progress goes to stderr.
"""
import argparse, collections, contextlib, shutil, signal, statistics, sys, tempfile, time
from typing import Callable, Iterator

sys.dont_write_bytecode = True
from cluster import Cluster, Failure, Run, wait_until
from rig import REGIONS, SLOW_DISK, ZONES, Conditions, Rig
from rows import README_NODE, Row, build, say, started, table

PLACES = {"zones": ZONES, "regions": REGIONS}
GOALS = {1: 1.25, 64: 1.75}

# What the member has to fetch: the node's options, and the size of an order.
SOURCES = {"log": ((), 128), "snapshot": (("--keep",), 1024)}


def options() -> argparse.Namespace:
    a = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    a.add_argument("--rows", nargs="+", choices=["latency", *SOURCES], default=["latency", *SOURCES], help="the last two are catch-ups")
    a.add_argument("--places", nargs="+", choices=PLACES, default=list(PLACES), help="; ".join(f"{k}: {v}" for k, v in PLACES.items()))
    a.add_argument("--clients", type=int, nargs="+", default=list(GOALS))
    a.add_argument("--rounds", type=int, default=3, help="of each load and each catch-up")
    a.add_argument("--warm-up", type=float, default=20, help="seconds")
    a.add_argument("--seconds", type=float, default=2, help="for each load")
    a.add_argument("--megabytes", type=int, default=200, help="of orders, for a catch-up")
    a.add_argument("--port", type=int, default=21100, help="the first of four ports; those 500 and 1000 higher are used too")
    a.add_argument("--data", help="a folder on the disk to measure; the default is the temporary folder")
    a.add_argument("--no-build", action="store_true")
    a.add_argument("--built", metavar="FOLDER", help="another build's ReadmeNode/ReadmeNode.dll")
    return a.parse_args()


@contextlib.contextmanager
def running(o: argparse.Namespace, place: Conditions, data: str, arguments: tuple[str, ...] = ()) -> Iterator[tuple[Rig, Cluster]]:
    program = ["dotnet", build(README_NODE, o.no_build, built=o.built)]
    with Rig(place, data, o.port) as rig, started("cloud", Row("", arguments=arguments), [*rig.prefix, *program], data, o.port) as cluster:
        yield rig, cluster


def checked(run: Run) -> Run:
    if run["errors"]:
        raise Failure(f"{run['errors']} writes have failed")
    return run


def latency_rows(rig: Rig, loads: list[int], load: Callable[[int], Run]) -> Iterator[tuple[str, list[str]]]:
    """A load is a number of clients. Each number gets one row, with the medians of its loads."""
    runs: dict[int, list[Run]] = collections.defaultdict(list)
    for clients in loads:
        limit = rig.limit()
        run = load(clients)
        runs[clients].append({**run, "limit": limit.ms, "ratio": run["p50_ms"] / limit.ms})
        say(f"{limit}, {clients} clients: p50 {run['p50_ms']:.2f} ms, {run['per_s']:,.0f}/s, {run['cpu_us']:,.0f} µs a write")
    for clients, rounds in runs.items():
        middle = {key: statistics.median(run[key] for run in rounds) for key in ("limit", "p50_ms", "p99_ms", "ratio", "per_s")}
        ratios, goal = [run["ratio"] for run in rounds], f"; goal {GOALS[clients]}" if clients in GOALS else ""
        yield str(rig.conditions), [
            str(clients), *(f"{middle[key]:.2f} ms" for key in ("limit", "p50_ms", "p99_ms")),
            f"{middle['ratio']:.2f} ({min(ratios):.2f} to {max(ratios):.2f}{goal})", f"{middle['per_s']:,.0f}"]


def latency_table(rows: list[tuple[str, list[str]]]) -> None:
    table("At the leader", ["clients", "limit", "p50", "p99", "p50 / limit (lowest to highest)", "writes a second"], rows)


def latency(o: argparse.Namespace, place: Conditions, data: str) -> Iterator[tuple[str, list[str]]]:
    with running(o, place, data) as (rig, cluster):
        cluster.load(64, o.warm_up, 128)
        yield from latency_rows(rig, o.clients * o.rounds, lambda clients: checked(cluster.load(clients, o.seconds, 128)))


def replace_follower(cluster: Cluster) -> float:
    """The seconds from the request to add the wiped member until it has applied everything."""
    leader = cluster.leader()
    node, entries = (leader + 1) % 3, cluster.ask(leader, "entries", 30)
    cluster.ask(leader, f"remove {node}", 60)
    cluster.kill(node)
    shutil.rmtree(cluster.folder(node))
    cluster.start(node, "--join")
    cluster.wait_for(node)
    began = time.monotonic()
    answer = cluster.ask(leader, "add", 600)
    try:
        wait_until(lambda: cluster.check() or cluster.ask(node, "entries", 60) == entries, "the member to catch up")
    except Failure as failure:
        raise Failure(f"{failure}; the leader's answer was {answer}") from None
    return time.monotonic() - began


def catch_up(o: argparse.Namespace, place: Conditions, source: str, data: str) -> tuple[str, list[str]]:
    arguments, size = SOURCES[source]
    orders = o.megabytes * 1_000_000 // size
    with running(o, place, data, arguments) as (_, cluster):
        checked(cluster.run(f"load {(1 << 20) // size} 600 {size} {orders}", 600))
        if source == "snapshot":
            say(cluster.ask(cluster.leader(), "snapshot", 120)[:100])
        times = []
        for _ in range(o.rounds):
            times.append(replace_follower(cluster))
            say(f"{place}, {source}: {times[-1]:.1f} s")
    seconds = statistics.median(times)
    return str(place), [
        f"a {source} of {orders:,} orders of {size:,} bytes", f"{seconds:.1f} s ({min(times):.1f} to {max(times):.1f})",
        f"{o.megabytes / seconds:.0f}"]


def main() -> None:
    o = options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # So that the nodes are stopped.
    build(SLOW_DISK, o.no_build)
    places = [PLACES[name] for name in o.places]
    with tempfile.TemporaryDirectory(prefix="cloud-", dir=o.data) as data:
        latency_table([row for place in places if "latency" in o.rows for row in latency(o, place, data)])
        table("A wiped member", ["fetches", "has applied everything after", "MB of orders a second"],
              [catch_up(o, place, source, data) for source in SOURCES if source in o.rows for place in places])


if __name__ == "__main__":
    main()
