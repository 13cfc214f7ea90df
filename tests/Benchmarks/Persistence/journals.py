#!/usr/bin/env python3
"""RaftActors.Persistence beside Akka.Persistence.Sql on PostgreSQL, with the same actors. Prints Markdown tables. Linux only.

compare  Each system keeps three copies, and answers when two have synced the write. Ours is three processes of AccountsNode. The other
         is two of them, a primary and two standbys. Both run all the time, and take turns for each measurement. A row shows the
         medians of its rounds, and the median of the ratios within each round. The ceiling is one process whose journal only
         serializes and answers.
cloud    Our journal with the disks and links of a cloud. The limit is one sync plus one round trip, as measured before each load.
profile  Where the processor time of our journal goes, by thread, module and method. It needs perf.
large    Fills our journal, 100 events for each entity, and measures it at each size.
backups  Our journal with continuous backups and without, in turns, as Peers/backups.py describes.
restore  Fills our journal up to the first of --sizes, with backups. Then all nodes lose their data and are restored: from the log
         alone, and from a whole backup. The log must stay below 256 MiB, as a million events do with --serializer own.

Progress goes to stderr. The exit code is 1 if a measurement fails; a missed goal is only reported.
"""
import argparse, collections, contextlib, os, random, statistics, sys, tempfile, time
from typing import Callable, Iterator, Sequence

HERE = os.path.dirname(os.path.abspath(__file__))
sys.dont_write_bytecode = True
sys.path += [os.path.join(HERE, "..", "Peers"), os.path.join(HERE, "..", "LargeState")]
from application import Application
from backups import FOLDERS, TOOL, bytes_of, files_in, folder_of, ratio_row, ratio_table, restore, wholes_in, with_backups
from cloud import GOALS, latency_rows, latency_table
from cluster import PLACE, Cluster, Failure, Run, proc_number, wait_until
from cost import FOR_PERF, profiled
from postgresql import PORT, PostgreSql, find_programs
from rig import REGIONS, SLOW_DISK, ZONES, Rig
from rows import build
from service import duration, run_main, say, size, table

PROGRAM = "tests/Benchmarks/Persistence/AccountsNode/AccountsNode"
EVENTS_OF_ENTITY = 100


def options() -> argparse.Namespace:
    a = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    a.add_argument("mode", choices=["compare", "cloud", "profile", "large", "backups", "restore"])
    a.add_argument("--rounds", type=int, default=3)
    a.add_argument("--seconds", type=float, default=3, help="for each load")
    a.add_argument("--warm-up", type=float, default=30, help="seconds for each system")
    a.add_argument("--rows", nargs="+", choices=["writes", "recovery", "queries"], default=["writes", "recovery", "queries"])
    a.add_argument("--recover", type=int, default=100_000, metavar="EVENTS")
    a.add_argument("--sizes", type=int, nargs="+", default=[100_000, 1_000_000, 10_000_000], metavar="EVENTS", help="large, restore")
    a.add_argument("--folder", choices=FOLDERS, default="shared", help="for backups: one folder for all nodes, or one for each")
    a.add_argument("--serializer", choices=["default", "own"], default="default", help="Akka's, or one with System.Text.Json")
    a.add_argument(
        "--tags", choices=["column", "table"], default="column",
        help="of Akka.Persistence.Sql. A table is its default, and is indexed as ours is. A column is faster, above all for queries")
    a.add_argument("--hocon", default="", help="further settings for Akka.Persistence.Sql")
    a.add_argument("--postgresql", metavar="FOLDER", help="the folder of initdb and postgres, if it is not found")
    a.add_argument("--port", type=int, default=21100, help="the first of six ports; those 1,000 above them are used too")
    a.add_argument("--data", help="a folder on the disk to measure; the default is the temporary folder")
    a.add_argument("--perf", type=int, default=40, metavar="LINES", help="for profile: how many methods to list")
    a.add_argument("--stacks", metavar="FILE", help="for profile: record call stacks too, and keep the last recording")
    a.add_argument("--no-build", action="store_true")
    return a.parse_args()


class Journal(Application):
    """AccountsNode on one of the plugins."""

    queries = 0

    def write(self, node: int, actors: int, seconds: float, tag: str = "region") -> Run:
        return self.call(node, f"write node{node} {actors} {seconds} {tag}")

    def recover(self, node: int, name: str, events: int, numbers: list[int]) -> Run:
        return self.call(node, f"recover {name} {events} {' '.join(map(str, numbers))}")

    def follow(self, rate: int | None, seconds: float) -> Run:
        """From a follower to a live query on another process, which for us is the other follower. Without a rate, at full speed."""
        self.queries += 1
        writer, reader, tag = self.follower(), self.follower(2), f"query{self.queries}"
        self.cluster.ask(reader, f"follow {tag}", 30)
        time.sleep(0.3)
        wrote = self.call(writer, f"pace node{writer} {rate} {seconds} {tag}") if rate else self.write(writer, 200, seconds, tag)
        run = self.call(reader, f"followed {wrote.get('followed', wrote['ops'])}")
        if run["missed"] and not self.database:
            raise Failure(f"the live query has missed {run['missed']} of {run['ops']} events")
        return {**run, "per_s": wrote["per_s"]}


def program(o: argparse.Namespace) -> list[str]:
    return ["dotnet", build(PROGRAM, o.no_build), *PLACE, "--serializer", o.serializer]


@contextlib.contextmanager
def replicated(o: argparse.Namespace, data: str, prefix: Sequence[str] = ()) -> Iterator[Journal]:
    with Cluster("RaftActors", [*prefix, *program(o)], data, o.port) as cluster:
        yield Journal(cluster)


@contextlib.contextmanager
def at_ceiling(o: argparse.Namespace, data: str) -> Iterator[Journal]:
    with Cluster("ceiling", [*program(o), "--ceiling"], data, o.port + 5, size=1) as cluster:
        yield Journal(cluster)


@contextlib.contextmanager
def on_postgresql(o: argparse.Namespace, data: str) -> Iterator[Journal]:
    with PostgreSql(find_programs(o.postgresql), 0, o.data) as database:
        say(f"PostgreSQL {database.version}")
        # The pools of both processes must fit into the server's 100 connections.
        connection = f"Host={database.data};Port={PORT};Username=postgres;Max Auto Prepare=50;No Reset On Close=true;Maximum Pool Size=45"
        hocon = o.hocon.replace("{", "{{").replace("}", "}}")
        command = [*program(o), "--postgresql", connection, "--tags", o.tags, "--hocon", hocon]
        with Cluster("PostgreSQL", command, data, o.port + 3, size=2) as cluster:
            yield Journal(cluster, database)


def warm_up(o: argparse.Namespace, journal: Journal) -> None:
    say(f"warming up {journal.cluster.name}")
    for node in (journal.leader(), journal.follower()):
        journal.write(node, 200, o.warm_up * 0.3)
        journal.write(node, 1, o.warm_up * 0.1)
    if "recovery" in o.rows:
        journal.call(journal.leader(), f"fill long 0 1 {o.recover}")
    if journal.database:
        journal.database.analyze()
    for _ in range(2 * ("recovery" in o.rows)):
        journal.recover(journal.follower(), "long", o.recover, [0])
    if "queries" in o.rows:
        journal.follow(2000, o.warm_up * 0.2)


def compare(o: argparse.Namespace, data: str) -> None:
    def writes(actors: int, place: Callable[[Journal], int]) -> Callable[[Journal], Run]:
        return lambda journal: journal.write(place(journal), actors, o.seconds)

    def recovery(journal: Journal) -> Run:
        run = journal.recover(journal.follower(), "long", o.recover, [0])
        return {**run, "per_s": o.recover / run["secs"], "cpu_us": run["cpu_us"] / o.recover}

    rates = {
        f"{actors} actor{'s' * (actors > 1)}, on {name}": (writes(actors, place), goal)
        for actors, goal in ((1, 2), (200, 4)) for name, place in (("the leader", Journal.leader), ("a follower", Journal.follower))
        if "writes" in o.rows}
    if "recovery" in o.rows:
        rates[f"recovery of {o.recover:,} events, on a follower"] = (recovery, 2)
    queries = {
        f"{rate:,} events a second" if rate else "200 actors at full speed, a tenth with the tag":
            lambda journal, rate=rate: journal.follow(rate, o.seconds) for rate in (100, 2000, None)
        if "queries" in o.rows}

    ours: dict[str, list[Run]] = collections.defaultdict(list)
    theirs: dict[str, list[Run]] = collections.defaultdict(list)
    ceiling: list[Run] = []
    with replicated(o, data) as raft, on_postgresql(o, data) as sql, at_ceiling(o, data) as best:
        best.write(0, 200, o.warm_up / 3)
        warm_up(o, sql)
        warm_up(o, raft)
        for number in range(o.rounds):
            ceiling.append(best.write(0, 200, o.seconds))
            for name, measure in {**{name: row[0] for name, row in rates.items()}, **queries}.items():
                for journal, runs in [(raft, ours), (sql, theirs)][::1 if number % 2 else -1]:
                    runs[name].append(run := measure(journal))
                    say(f"{name}, {journal.cluster.name}: {run['per_s']:,.0f} a second, p99 {run['p99_ms']:.1f} ms")

    def both(name: str, key: str, unit: str = "", digits: int = 0) -> list[str]:
        return [f"{statistics.median(run[key] for run in runs[name]):,.{digits}f}{unit}" for runs in (ours, theirs)]

    def ratio(name: str, goal: int) -> list[str]:
        ratios = [a["per_s"] / b["per_s"] for a, b in zip(ours[name], theirs[name])]
        middle = statistics.median(ratios)
        return [f"**{middle:.1f}** ({min(ratios):.1f} to {max(ratios):.1f})", f"{goal}: {'met' if middle >= goal else 'MISSED'}"]

    def verdict(name: str) -> str:
        return f"50 ms: {'met' if statistics.median(run['p99_ms'] for run in ours[name]) < 50 else 'MISSED'}"

    table(
        ["Events a second", "RaftActors", "PostgreSQL", "Ratio", "Goal", "Processor time for each: RaftActors", "PostgreSQL"],
        [[name, *both(name, "per_s"), *ratio(name, goal), *both(name, "cpu_us", " µs")] for name, (_, goal) in rates.items()])
    print("\nThe ceiling, with 200 actors: {:,.0f} events a second, {:.0f} µs each.".format(
        *(statistics.median(run[key] for run in ceiling) for key in ("per_s", "cpu_us"))))
    table(
        ["From Persist to a live tag query", "p50: RaftActors", "PostgreSQL", "p99: RaftActors", "PostgreSQL", "Goal",
         "Events a second: RaftActors", "PostgreSQL", "Still missing on PostgreSQL 5 s after the load"],
        [[name, *both(name, "p50_ms", " ms", 1), *both(name, "p99_ms", " ms", 1), verdict(name), *both(name, "per_s"),
          f"{sum(run['missed'] for run in theirs[name])}"] for name in queries])


def cloud(o: argparse.Namespace, data: str) -> None:
    build(SLOW_DISK, o.no_build)
    rows = []
    for place in (ZONES, REGIONS):
        with Rig(place, data, o.port) as rig, replicated(o, data, rig.prefix) as journal:
            journal.write(journal.leader(), 200, o.warm_up)
            rows += latency_rows(rig, list(GOALS) * o.rounds, lambda actors: journal.write(journal.leader(), actors, o.seconds))
    latency_table(rows)


def profile(o: argparse.Namespace, data: str) -> None:
    with replicated(o, data, FOR_PERF) as journal:
        leader = journal.leader()
        journal.write(leader, 200, o.warm_up)
        for actors in (1, 200):
            journal.write(leader, actors, o.warm_up / 5)
            with profiled(o, journal.cluster):
                run = journal.write(leader, actors, o.seconds)
                print(f"\n{actors} on the leader: {run['per_s']:,.0f} events a second, {run['cpu_us']:,.0f} µs each", flush=True)


def measure_large(o: argparse.Namespace, journal: Journal, entities: int) -> list[str]:
    cluster = journal.cluster
    memory = max(proc_number(f"/proc/{process.pid}/status", "RssAnon") for process in cluster.nodes.values()) * 1024
    node = journal.leader()
    files = [os.path.join(folder, name) for folder, _, names in os.walk(cluster.folder(node)) for name in names]
    disk = state = 0
    for path in files:
        with contextlib.suppress(OSError):  # Compaction may just have deleted it.
            disk += os.path.getsize(path)
            state += os.path.getsize(path) * path.endswith("state.db")
    recovery = journal.recover(node, "filled", EVENTS_OF_ENTITY, random.choices(range(entities), k=300))
    writes = journal.write(node, 200, o.seconds)

    # The leader stays, because its code is warm.
    node = journal.follower()
    cluster.kill(node)
    began = time.monotonic()
    cluster.start(node)
    wait_until(lambda: cluster.check() or cluster.ask(node, "state", 30), "the restarted node")
    journal.recover(node, "filled", EVENTS_OF_ENTITY, [entities - 1])
    start = time.monotonic() - began
    started = proc_number(f"/proc/{cluster.nodes[node].pid}/status", "RssAnon") * 1024
    return [
        size(memory), duration(start * 1000), size(started), f"{recovery['p50_ms']:.1f} ms", f"{writes['per_s']:,.0f}",
        size(state), size(disk)]


def fill(journal: Journal, entities: int, events: int) -> int:
    """Adds entities to so many until the journal has these events, and returns their number."""
    while (count := min(events // EVENTS_OF_ENTITY - entities, 5000)) > 0:
        run = journal.call(journal.leader(), f"fill filled {entities} {count} {EVENTS_OF_ENTITY}")
        entities += count
        say(f"{entities * EVENTS_OF_ENTITY:,} events, {run['per_s'] * EVENTS_OF_ENTITY:,.0f} a second")
    return entities


def large(o: argparse.Namespace, data: str) -> None:
    rows, entities = [], 0
    try:
        with replicated(o, data) as journal:
            for events in o.sizes:
                entities = fill(journal, entities, events)
                if not rows:
                    journal.write(journal.leader(), 200, o.warm_up / 3)
                rows.append([f"{events:,}", *measure_large(o, journal, entities)])
                say(" | ".join(rows[-1]))
    finally:
        table(
            ["Events", "Private memory, largest node", "From a start after kill -9 to a recovered entity", "Memory then",
             f"Recovery of {EVENTS_OF_ENTITY} events, p50", "Events a second, 200 actors", "state.db", "Disk of a node"], rows)


def backups(o: argparse.Namespace, data: str) -> None:
    def write(cluster: Cluster, seconds: float) -> Run:
        journal = Journal(cluster)
        return journal.write(journal.leader(), 200, seconds)

    with replicated(o, data) as plain, Cluster("backed-up", [*with_backups(o.folder), *program(o)], data, o.port + 3) as backed_up:
        for cluster in (backed_up, plain.cluster):
            write(cluster, o.warm_up)
        ratio_table([("200 actors", ratio_row("200 actors", o.rounds, o.seconds, plain.cluster, backed_up, write))])


def restored(o: argparse.Namespace, data: str) -> None:
    def indexes(node: int) -> list[int]:
        """Those committed and applied."""
        return [int(word) for word in cluster.ask(node, "state", 30).split()[2:]]

    def move_backups(title: str) -> None:
        """The nodes then find their files gone, and take a whole backup."""
        os.mkdir(target := folders.setdefault(title, os.path.join(cluster.data, title)))
        for name in os.listdir(folder):
            os.rename(os.path.join(folder, name), os.path.join(target, name))

    tool, rows = build(TOOL, o.no_build), []
    folders: dict[str, str] = {}
    with replicated(o, data, with_backups()) as journal:
        cluster, folder = journal.cluster, folder_of(journal.cluster)
        entities = fill(journal, 0, o.sizes[0])
        last = indexes(journal.leader())[0]
        time.sleep(10)  # What a backup may lag behind.
        if bytes_of(wholes_in(folder)) > bytes_of(files_in(folder)) / 100:
            raise Failure("the folder has a whole backup of these events already")
        move_backups("the log alone")
        wait_until(lambda: wholes_in(folder), "a whole backup", 600)
        time.sleep(4)  # Until a log file names it.
        cluster.kill_all()
        move_backups("a whole backup")
        for title, source in folders.items():
            seconds, memory = zip(*(restore(tool, cluster, node, source) for node in cluster.nodes))
            began = time.monotonic()
            cluster.start_all()
            for node in cluster.nodes:
                # The indexes of a restored stream continue above all earlier ones.
                wait_until(lambda: cluster.check() or indexes(node)[1] > last, f"node {node} to apply its log", 600)
                journal.recover(node, "filled", EVENTS_OF_ENTITY, [entities - 1])
            serving = time.monotonic() - began
            journal.recover(0, "filled", EVENTS_OF_ENTITY, random.choices(range(entities), k=100))
            cluster.kill_all()
            rows.append([
                title, size(bytes_of(files_in(source))), f"{statistics.median(seconds):.1f} s ({min(seconds):.1f} to {max(seconds):.1f})",
                size(max(memory)), duration(serving * 1000)])
            say(" | ".join(rows[-1]))
    table([f"{o.sizes[0]:,} events, from", "Folder", "The tool, for each node", "Its peak memory", "From the start until all serve"], rows)


def main() -> int:
    o = options()
    with tempfile.TemporaryDirectory(prefix="raftactors-journals-", dir=o.data) as data:
        try:
            modes = {"compare": compare, "cloud": cloud, "profile": profile, "large": large, "backups": backups, "restore": restored}
            modes[o.mode](o, data)
        except Failure as failure:
            sys.exit("\n".join([str(failure), *getattr(failure, "__notes__", [])]))
    return 0


if __name__ == "__main__":
    run_main(main)
