#!/usr/bin/env python3
"""Measures a service with its state in SQLite, in turns with PostgreSQL, and prints Markdown tables. Linux only.

It needs free disk space of about seven times the largest size. tests/Benchmarks/README.md describes the method. Progress goes to stderr.
"""
import argparse, contextlib, glob, os, re, shutil, statistics, subprocess, sys, tempfile, time

sys.dont_write_bytecode = True
from postgresql import PostgreSql, find_programs
from service import Failure, Node, Service, build, committed, duration, run_main, say, size, table, wait_until

ROW_BYTES = 1024
LOADS = {"insert": "inserts", "update": "updates of random keys", "keyed": "inserts with idempotency keys"}

# Three stores, the copies of the leader and of the receiver, and the logs.
DISK_FACTOR = 7

# What a key takes in three stores, with room to spare.
KEY_BYTES = 1000

# Twice the default of snapshot-reserved-entries. With a complete log, a member would replay that instead of fetching the state.
COMPACTED_AFTER = 20000

# The default of idempotency-key-retention, and a surplus of keys for those that expire while they are being stored.
RETENTION_SECONDS = 3600
KEY_SURPLUS = 1.05


def byte_count(text):
    if not (match := re.fullmatch(r"([1-9]\d*)(MB|GB)", text.upper())):
        raise argparse.ArgumentTypeError(f"'{text}' is not like 5MB or 5GB")
    return int(match[1]) * (10 ** 6 if match[2] == "MB" else 10 ** 9)


def options():
    a = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    a.add_argument("--sizes", type=byte_count, nargs="+", default=[byte_count("5MB"), byte_count("5GB")], help="default: 5MB 5GB")
    a.add_argument("--loads", nargs="*", choices=LOADS, default=list(LOADS))
    a.add_argument("--keys", type=int, default=18000000, help="an hour's keys, for one more load with the first size; 0 for none")
    a.add_argument("--restarts", type=int, default=3, help="how often a member is killed; the median counts")
    a.add_argument("--no-fetch", action="store_true", help="do not wipe a store of the last size")
    a.add_argument("--fetch-rate", type=int, default=1000, help="inserts a second while that store is fetched; default: %(default)s")
    a.add_argument("--warm-up", type=float, default=30, help="seconds of writes for the JIT compiler")
    a.add_argument("--seconds", type=float, default=6, help="for each load; up to four times that until every member has synced its store")
    a.add_argument("--limit", type=float, default=600, help="seconds after which a phase is cut off")
    a.add_argument("--postgresql", metavar="FOLDER", help="the folder of initdb, postgres and pgbench, if it is not found")
    a.add_argument("--postgresql-size", type=byte_count, default="50MB", help="of its table; default: %(default)s")
    a.add_argument("--no-postgresql", action="store_true")
    a.add_argument("--data", help="a folder on the disk to measure; the default is the temporary folder")
    a.add_argument("--no-build", action="store_true")
    return a.parse_args()


def state_folder(node):
    return os.path.join(node.data, "state")


def stored_bytes(node):
    total = 0
    for folder, _, files in os.walk(state_folder(node)):
        for file in files:
            with contextlib.suppress(FileNotFoundError):
                total += os.path.getsize(os.path.join(folder, file))
    return total


def plain_copy_seconds(node: Node) -> float:
    """Copies the node's database beside itself, and syncs the copy."""
    database, = glob.glob(os.path.join(glob.escape(state_folder(node)), "*", "store", "state.db"))
    copy = os.path.join(node.data, "plain-copy.db")
    os.sync()
    began = time.monotonic()
    subprocess.run(["cp", "--reflink=never", database, copy], check=True)
    subprocess.run(["sync", copy], check=True)
    seconds = time.monotonic() - began
    os.remove(copy)
    return seconds


class Run:
    """One state. Figures go into `result` at once, so that they are printed even if a later step fails."""

    def __init__(self, service, records, o, result):
        self.service, self.records, self.o, self.result = service, records, o, result

    def load(self, name, kind, is_done, **more):
        result = self.service.load(name, kind, self.records, is_done, self.o.limit, **more)
        began = time.monotonic()
        self.service.catch_up(self.o.limit)
        if (lag := time.monotonic() - began) > 1:
            say(f"  the last member caught up {lag:.1f} s later")
        self.result["private"] = max(node.peak_private for node in self.service.nodes)
        return result

    def window(self, name, kind):
        def is_done(seconds, before, now):
            synced = all(n["snapshots"] > b["snapshots"] for b, n in zip(before, now))
            return seconds >= self.o.seconds * (1 if synced else 4)

        self.result["loads"][name] = self.load(name, kind, is_done)
        return self.result["loads"][name]

    def compact(self):
        self.service.call_all("POST", "/snapshot")

    def fill(self):
        began = time.monotonic()
        self.service.fill(1, self.records, 2000)
        self.service.catch_up(self.o.limit)
        self.compact()
        self.result["stored"] = stored_bytes(self.service.leader())
        say(f"  filled in {time.monotonic() - began:.0f} s; the store has {size(self.result['stored'])}")

    def restarts(self):
        """Under updates, which keep the size. The load ends before the start, so that every state has as much to catch up."""
        times, victim = [], self.service.followers()[0]
        for _ in range(self.o.restarts):
            self.service.start_load("update", self.records)
            time.sleep(1)
            victim.kill()
            self.service.stop_load()
            times.append(self.service.restart(victim, self.o.limit))
            self.result["ready"] = statistics.median(times)
            say(f"  ready after {times[-1]:.1f} s")

    def loads(self, postgresql):
        for i, kind in enumerate(self.o.loads):
            self.load("warm-up", kind, lambda seconds, *_: seconds >= self.o.warm_up / (6 if i else 1))
            result = self.window(LOADS[kind], kind)
            if postgresql and kind != "keyed":
                result["postgresql"] = postgresql.load(kind, self.o.seconds)

    def fetch(self):
        if self.service.leader().status()["commit"] < COMPACTED_AFTER:
            self.load("lengthening the log", "insert", lambda _, __, now: committed(now) >= COMPACTED_AFTER)
        self.compact()
        leader, victim = self.service.leader(), self.service.followers()[0]
        plain = plain_copy_seconds(leader)
        victim.kill()
        shutil.rmtree(state_folder(victim))
        began = said = time.monotonic()
        victim.start()
        failed = 0
        while not victim.is_ready():
            failed += leader.call("POST", f"/load/fixed?kind=insert&rate={self.o.fetch_rate}&seconds=0.5&records=1")["errors"]
            if time.monotonic() - began > self.o.limit:
                raise Failure(f"Node {victim.number} has not fetched the store within --limit.")
            if time.monotonic() - said > 10:
                said = time.monotonic()
                say(f"  fetching a wiped store for {said - began:.0f} s")
        seconds = time.monotonic() - began
        self.service.catch_up(self.o.limit)
        self.service.check(victim)
        self.result["fetch"] = f"{seconds:.0f} s, {seconds / plain:.1f} times a plain copy of {plain:.1f} s; {failed} writes failed"

    def store_keys(self, program):
        """As after a long run: old keys expire and are deleted while the load adds new ones."""
        self.load("a few keys", "keyed", lambda *_: True, clients=1)
        self.compact()
        for node in self.service.nodes:
            node.kill()
        began = time.monotonic()
        stores = [glob.glob(os.path.join(glob.escape(state_folder(node)), "*", "store"))[0] for node in self.service.nodes]
        numbers = [str(int(self.o.keys * KEY_SURPLUS)), str(RETENTION_SECONDS)]
        if subprocess.run(["dotnet", program, "fill-keys", *numbers, *stores]).returncode != 0:
            raise Failure("The keys could not be stored.")
        say(f"  stored the keys in {time.monotonic() - began:.0f} s; the store has {size(stored_bytes(self.service.nodes[0]))}")
        for node in self.service.nodes:
            node.start()
        wait_until(lambda: all(node.is_ready() for node in self.service.nodes), "the nodes to be ready", self.o.limit)

    def many_keys(self, program):
        self.store_keys(program)
        self.load("warm-up", "keyed", lambda seconds, *_: seconds >= self.o.warm_up)
        self.window(f"inserts with keys, {self.o.keys:,} in the last hour", "keyed")


def report(results, postgresql):
    first = next(iter(results.values()), {})
    table(
        ["State", "Store after the fill", "Peak private memory of a node (goal: 400 MB)", "Ready after `kill -9`",
         "Ratio to the first row (2)", "Wiped store fetched (goal: 3 times a plain copy)"],
        [[size(wanted), size(r["stored"]), size(r["private"]) if "private" in r else "", f"{r['ready']:.1f} s" if "ready" in r else "",
          f"{r['ready'] / first['ready']:.2f}" if "ready" in r and "ready" in first else "", r.get("fetch", "")]
         for wanted, r in results.items() if "stored" in r])

    def beside(r):
        other = r.get("postgresql")
        return [f"{other['per_s']:,.0f}", duration(other["max_ms"]), f"{r['per_s'] / other['per_s']:.2f}"] if other else ["", "", ""]

    table(
        ["State", "Load", "Writes a second", "Slowest write", "Failed", "Window", "Syncs in it, by member",
         f"PostgreSQL {postgresql.version}" if postgresql else "PostgreSQL", "Its slowest write", "Ratio (goal for inserts: 3)"],
        [[size(wanted), name, f"{r['per_s']:,.0f}", duration(r["max_ms"]), f"{r['errors']}", f"{r['secs']:.0f} s",
          ", ".join(map(str, r["snapshots"])), *beside(r)]
         for wanted, result in results.items() for name, r in result["loads"].items()])


def main():
    o = options()
    folder, needed = o.data or tempfile.gettempdir(), max(DISK_FACTOR * max(o.sizes), KEY_BYTES * o.keys)
    if shutil.disk_usage(folder).free < needed:
        raise Failure(f"{folder} needs {size(needed)} of free space. Pass --data, or smaller --sizes.")
    programs = None if o.no_postgresql else find_programs(o.postgresql)
    program = build("DiskNode", o.no_build)
    results, failed = {}, False
    with PostgreSql(programs, o.postgresql_size // ROW_BYTES, o.data) if programs else contextlib.nullcontext() as postgresql:
        try:
            for wanted in o.sizes:
                say(f"a state of {size(wanted)}")
                results[wanted] = {"loads": {}}
                try:
                    with Service(program, [], o.data) as service:
                        run = Run(service, wanted // ROW_BYTES, o, results[wanted])
                        run.fill()
                        run.restarts()
                        run.loads(postgresql)
                        if o.keys > 0 and wanted == o.sizes[0]:
                            run.many_keys(program)
                        if not o.no_fetch and wanted == o.sizes[-1]:
                            run.fetch()
                except Failure as failure:
                    failed = True
                    say(f"  FAILED: {failure}")
        finally:
            report(results, postgresql)
    return 1 if failed else 0


if __name__ == "__main__":
    run_main(main)
