#!/usr/bin/env python3
"""Failover of an Akka.Cluster: the tutorial's wallets with WithRaftCluster, and with Akka's defaults on PostgreSQL. Linux only.

Needs iproute2 and the right to create network namespaces; the peer also needs PostgreSQL's server and root. Each round starts a cluster on
three hosts, which goes through the cases in turn. It prints a Markdown table, and progress goes to stderr. The exit code is 1 if a round
could not be measured, or if a deposit was lost or counted twice; a missed goal is only reported.
"""
import argparse, collections, contextlib, dataclasses, json, os, shutil, signal, statistics, sys, tempfile, time
from typing import Callable, Iterator

sys.dont_write_bytecode = True
sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "LargeState"))
from cluster import Failure, Processes, Run, wait_until
from deposits import PACE, Deposits
from hosts import WEB, Host, isolate, web_node
from postgresql import PORT, PostgreSql, find_programs
from rows import build, clock, failures_noted, get, say, table
from service import run_main

PROGRAM = "tests/Benchmarks/Peers/WalletsNode/WalletsNode"
SYSTEMS = {"raft": "WithRaftCluster", "akka": "Akka's defaults on PostgreSQL"}
SHARDS = 30  # As in the tutorial.
TIMEOUT = 120


class Wallets(Processes):
    """Three nodes, each on its host."""

    def __init__(self, name: str, data: str, hosts: list[Host], variables: list[str], verbose: bool) -> None:
        super().__init__(name, data)
        self.hosts, self.variables, self.verbose = hosts, variables, verbose
        self.urls = [f"http://{host.address}:{WEB}" for host in hosts]

    def start(self, node: int) -> None:
        command = web_node(self.hosts, node, build(PROGRAM, True), self.folder(node), self.variables, self.verbose)
        self.spawn(node, [*command, f"--Raft:DataPath={self.folder(node)}/data"])

    def fetch(self, node: int, path: str) -> str:
        """Repeats the request until it succeeds."""
        return wait_until(lambda: self.check() or get(self.urls[node] + path), f"{path} of node {node + 1}", TIMEOUT)

    def members(self, node: int) -> list[int]:
        """The nodes that this one sees as up and reachable, oldest first."""
        addresses = [host.address for host in self.hosts]
        return [addresses.index(address) for address in json.loads(get(f"{self.urls[node]}/members"))]

    def shards(self, node: int) -> set[str]:
        return set(json.loads(self.fetch(node, "/shards")))

    def all_shards(self) -> set[str]:
        return {shard for node in self.nodes for shard in self.shards(node)}

    def make_whole(self) -> None:
        for node in range(len(self.hosts)):
            if node not in self.nodes or self.nodes[node].poll() is not None:
                self.start(node)
        for node in self.nodes:
            self.fetch(node, "/health/ready")
            wait_until(lambda: len(self.members(node)) == len(self.hosts), f"node {node + 1} to see all members", TIMEOUT)

    def open_wallets(self) -> list[str]:
        """One in each shard. They are opened one by one, which spreads the shards evenly."""
        owners: list[str] = json.loads(self.fetch(0, f"/owners?shards={SHARDS}"))
        for node in self.nodes:
            self.fetch(node, f"/wallets/{owners[0]}")  # Its region has then registered with the coordinator.
        for owner in owners:
            self.fetch(0, f"/wallets/{owner}")
        if (count := len(self.all_shards())) != SHARDS:
            raise Failure(f"the wallets are in {count} shards instead of {SHARDS}")
        return owners


def all_served(load: Deposits, since: float) -> float:
    return wait_until(lambda: load.all_served(since) or 0.0, "all wallets to answer", TIMEOUT)


def pause(system: Wallets, load: Deposits, oldest: int) -> Run:
    before = system.all_shards()
    system.nodes[oldest].send_signal(signal.SIGSTOP)
    time.sleep(5)
    system.nodes[oldest].send_signal(signal.SIGCONT)
    time.sleep(10)  # Until a lease that was not renewed has expired.
    members = system.members((oldest + 1) % 3)
    after = {shard for node in members for shard in system.shards(node)}
    return {"downed": len(system.nodes) - len(members), "moved": len(before - after)}


def restart(system: Wallets, load: Deposits, oldest: int) -> Run:
    system.kill(oldest)
    killed = time.monotonic()
    system.start(oldest)
    system.fetch(oldest, "/health/live")
    up = time.monotonic()
    return {"up": up - killed, "after_up": all_served(load, killed) - up}


def kill(system: Wallets, load: Deposits, oldest: int) -> Run:
    system.kill(oldest)
    return {}


def vanish(system: Wallets, load: Deposits, oldest: int) -> Run:
    system.hosts[oldest].unplug()
    system.kill(oldest)
    all_served(load, time.monotonic())
    system.hosts[oldest].plug()
    return {}


def roll(system: Wallets, load: Deposits, oldest: int) -> Run:
    """Oldest first, so the shard coordinator moves every time."""
    for node in system.members(oldest):
        load.excluded = node
        time.sleep(PACE)
        say(f"  stopping node {node + 1} at {clock()}")
        system.nodes[node].terminate()
        if code := system.nodes[node].wait(TIMEOUT):
            raise Failure(f"node {node + 1} has stopped with exit code {code}")
        system.start(node)
        system.fetch(node, "/health/ready")
    load.excluded = None
    return {}


@dataclasses.dataclass(frozen=True)
class Case:
    title: str
    inject: Callable[[Wallets, Deposits, int], Run]
    goals: dict[str, int]


# The pause is first, because Akka rebalances shards after the others. The last makes every wallet recover its balance from the journal.
CASES = {
    "pause": Case("the oldest node is paused for 5 s", pause, {"downed": 0, "moved": 0}),
    "restart": Case("the oldest node is killed and restarted", restart, {"after_up": 3}),
    "kill": Case("the oldest node is killed", kill, {"away": 15}),
    "vanish": Case("the oldest node vanishes", vanish, {"away": 15}),
    "roll": Case("a rolling restart", roll, {"failed": 0}),
}
TIMES = {"away": "a wallet is away for", "up": "the process is up after", "after_up": "from then until all wallets answer"}
COUNTS = {"downed": "nodes downed", "moved": "shards moved", "failed": "failed requests", "requests": "all requests"}


def options() -> argparse.Namespace:
    a = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    a.add_argument("--cases", nargs="+", choices=CASES, default=list(CASES))
    a.add_argument("--systems", nargs="+", choices=SYSTEMS, default=list(SYSTEMS))
    a.add_argument("--rounds", type=int, default=3)
    a.add_argument("--warm-up", type=float, default=4, help="seconds of load on the whole cluster before each fault")
    a.add_argument("--postgresql", metavar="FOLDER", help="the folder of initdb and postgres, if it is not found")
    a.add_argument("--logs", metavar="FOLDER", help="keeps the logs of the nodes there")
    a.add_argument("--data", help="a folder on the disk to measure; the default is the temporary folder")
    a.add_argument("--no-build", action="store_true")
    o = a.parse_args()
    if o.rounds < 1 or o.warm_up < 0:
        a.error("--rounds must be positive, and --warm-up must not be negative")
    if "akka" in o.systems and os.geteuid():
        a.error("PostgreSQL cannot run in the user namespace that the hosts would need. Run this as root, or pass --systems raft.")
    return o


@contextlib.contextmanager
def started(o: argparse.Namespace, name: str, round: int) -> Iterator[Wallets]:
    with contextlib.ExitStack() as stack:
        data = stack.enter_context(tempfile.TemporaryDirectory(prefix="wallets-", dir=o.data))
        hosts, variables = [stack.enter_context(Host()) for _ in range(3)], []
        if name == "akka":
            database = stack.enter_context(PostgreSql(find_programs(o.postgresql), 0, o.data))
            # The three pools must fit into the server's 100 connections.
            variables = [f"WALLETS_POSTGRESQL=Host={database.data};Port={PORT};Username=postgres;Maximum Pool Size=30"]
        system = stack.enter_context(Wallets(name, data, hosts, variables, verbose=bool(o.logs)))
        if o.logs:
            os.makedirs(o.logs, exist_ok=True)
            for node in range(len(hosts)):
                stack.callback(shutil.copy, f"{system.folder(node)}.log", f"{o.logs}/{name}-{round + 1}-{node + 1}.log")
        system.make_whole()
        yield system


def measure(o: argparse.Namespace, name: str, system: Wallets, load: Deposits) -> Run:
    system.make_whole()
    load.excluded = None
    time.sleep(o.warm_up)
    load.excluded = oldest = system.members(0)[0]
    all_served(load, time.monotonic())
    shards = wait_until(lambda: system.shards(oldest), "a shard on the oldest node")
    say(f"{name} of node {oldest + 1}, with {len(shards)} shards, at {clock()}")
    fault = time.monotonic()
    run = CASES[name].inject(system, load, oldest)
    back = all_served(load, time.monotonic())
    all_served(load, back + PACE)  # No other wallet has gone away meanwhile.
    run.update(away=load.away(fault), failed=load.failures(fault), requests=load.requests(fault))
    say(f"{SYSTEMS[system.name]}, {name}: " + ", ".join(f"{key} {value:.4g}" for key, value in run.items()))
    return run


def report(runs: dict[tuple[str, str], list[Run]]) -> None:
    def figure(key: str, values: list[float]) -> str:
        if not values:
            return ""
        return f"{statistics.median(values):.1f} s ({min(values):.1f} to {max(values):.1f})" if key in TIMES else f"{sum(values):,}"

    def cells(name: str, key: str, title: str) -> list[str]:
        values = {system: [run[key] for run in runs[name, system] if key in run] for system in SYSTEMS}
        goal, ours = CASES[name].goals.get(key), values["raft"]
        verdict = f"{goal}: {'met' if max(ours) <= goal else 'MISSED'}" if ours and goal is not None else ""
        return [title, *(figure(key, each) for each in values.values()), verdict] if any(values.values()) else []

    rows = [(case.title, cells(name, key, title)) for name, case in CASES.items() for key, title in (TIMES | COUNTS).items()]
    table("Fault", ["figure", *SYSTEMS.values(), "goal for every round"], rows)


def main() -> str | None:
    o = options()
    build(PROGRAM, o.no_build)
    isolate("--no-build")
    runs: dict[tuple[str, str], list[Run]] = collections.defaultdict(list)
    failed: list[str] = []
    try:
        for round in range(o.rounds):
            for name in o.systems:
                with failures_noted(f"{SYSTEMS[name]}, round {round + 1}", failed), started(o, name, round) as system:
                    with Deposits(system.urls, system.open_wallets()) as load:
                        for case in (case for case in CASES if case in o.cases):
                            runs[case, name].append(measure(o, case, system, load))
    finally:
        report(runs)
    return f"failed: {'; '.join(failed)}" if failed else None


if __name__ == "__main__":
    run_main(main)
