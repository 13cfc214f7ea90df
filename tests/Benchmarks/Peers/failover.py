#!/usr/bin/env python3
"""What callers on the healthy nodes notice when the leader fails: the README's program beside etcd. Prints a Markdown table. Linux only.

Needs iproute2, curl, a C compiler, etcd, and the right to create network namespaces. Each round starts a new cluster with default settings
on three hosts. Three writers on each node send 40 requests a second each, and never retry. The counter's results must show that every write
was applied once. etcd runs only the cases without a disk, because its syncs cannot be delayed in this way. Progress goes to stderr. A
round that could not be measured, or in which a write was lost or applied twice, makes the exit code 1.
"""
import abc, argparse, asyncio, collections, contextlib, dataclasses, json, math, os, random, shutil, signal, statistics, subprocess, sys
import tempfile, time

sys.dont_write_bytecode = True
from cluster import Failure, Processes, Run, wait_until
from hosts import PEERS, WEB, Host, isolate, web_node
from rig import SLOW_DISK, slow_disk
from rows import build, clock, failures_noted, get, say, table
from writers import Load, Target, post

WEB_COUNTER = "examples/StateMachines/WebCounter/WebCounter"
BITS = 20  # Each node counts in its own bits of the counter, so the open writes of the failed node cannot hide a duplicate.


@dataclasses.dataclass(frozen=True)
class Case:
    title: str
    sync_ms: int = 0
    everywhere: bool = False
    etcd_case: str = ""  # Whose pause it is compared to.


CASES = {
    "kill": Case("the leader is killed", etcd_case="kill"),
    "freeze": Case("the leader is frozen", etcd_case="freeze"),
    "unplug": Case("the leader's host is unplugged", etcd_case="unplug"),
    "hang": Case("the leader's disk hangs", sync_ms=3_600_000, etcd_case="freeze"),
    "slow": Case("the leader's syncs take 0.8 s", sync_ms=800),
    "all-slow": Case("all syncs take 0.8 s", sync_ms=800, everywhere=True),
}


def options() -> argparse.Namespace:
    a = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    a.add_argument("--cases", nargs="+", choices=CASES, default=list(CASES))
    a.add_argument("--rounds", type=int, default=5)
    a.add_argument("--etcd", default="etcd", metavar="PATH", help="the program, if it is not on the PATH")
    a.add_argument("--no-etcd", action="store_true")
    a.add_argument("--warm-up", type=float, default=4, help="seconds of load before the fault")
    a.add_argument("--seconds", type=float, default=12, help="how long a fault of a disk is watched; others end when the rate is back")
    a.add_argument("--set", nargs="+", default=[], metavar="KEY=VALUE", help="settings of the README's program")
    a.add_argument("--logs", metavar="FOLDER", help="keeps the logs of the nodes there")
    a.add_argument("--data", help="a folder on the disk to measure; the default is the temporary folder")
    a.add_argument("--no-build", action="store_true")
    a.add_argument("--built", metavar="FOLDER", help="another build's program: WebCounter/WebCounter.dll")
    o = a.parse_args()
    if o.rounds < 1 or min(o.warm_up, o.seconds) < 2:
        a.error("--rounds must be positive, and --warm-up and --seconds at least 2")
    if not o.no_etcd and not shutil.which(o.etcd):
        a.error(f"{o.etcd} was not found. Name it with --etcd, or pass --no-etcd; Debian has it in etcd-server.")
    return o


class System(Processes, abc.ABC):
    """Three nodes, each on its host."""
    title: str
    targets: list[Target]

    @abc.abstractmethod
    def ready(self, node: int) -> bool:
        """May raise an OSError instead of returning False."""

    @abc.abstractmethod
    def leadership(self, node: int) -> tuple[int, int]:
        """The leader and the term, as this node knows them. The leader is -1 if there is none."""

    def verify(self, load: Load) -> None:
        """Raises a Failure if the stored state contradicts the answers."""


class Readme(System):
    title = "RaftActors"

    def __init__(self, o: argparse.Namespace, hosts: list[Host], data: str) -> None:
        super().__init__("readme", data)
        self.hosts = hosts
        self.targets = [Target(host.address, WEB, post(f"/add/{1 << BITS * n}"), post("/add/0")) for n, host in enumerate(hosts)]
        program = build(WEB_COUNTER, True, built=o.built)
        for n in range(len(hosts)):
            disk = [*slow_disk(data, f"{self.folder(n)}.delay"), f"SLOW_DISK_COUNT={self.folder(n)}.delayed"]
            self.spawn(n, [*web_node(hosts, n, program, self.folder(n), disk, bool(o.logs)), *(f"--{setting}" for setting in o.set)])

    def ready(self, node: int) -> bool:
        return bool(get(f"http://{self.hosts[node].address}:{WEB}/health/ready"))

    def leadership(self, node: int) -> tuple[int, int]:
        # The dashboard answers only on its own host.
        curl = [*self.hosts[node].enter, "curl", "-sN", "--noproxy", "*", "--max-time", "10", f"http://127.0.0.1:{WEB}/raft/events"]
        with subprocess.Popen(curl, stdout=subprocess.PIPE) as events:
            streams = (s for line in events.stdout or [] if line.startswith(b"data:") for s in json.loads(line[5:]).get("streams", []))
            stream = next(streams, None)
            events.kill()
        if stream is None:
            raise Failure(f"the dashboard of node {node + 1} shows no stream")
        return stream["leader"] - 1, stream["term"]

    def verify(self, load: Load) -> None:
        total = int(wait_until(lambda: get(f"http://{self.hosts[load.healthy[0]].address}:{WEB}/"), "the total"))
        for node in load.healthy:
            answers = [a for a in load.answers if a.node == node and not a.is_probe]
            stored, *results = (value >> BITS * node & (1 << BITS) - 1 for value in (total, *(int(a.body) for a in answers if a.ok)))
            if len(set(results)) < len(results) or not max(results) <= stored <= len(answers):
                raise Failure(f"node {node + 1} has sent {len(answers)} writes and acknowledged {len(results)}, with "
                              f"{len(set(results))} different results up to {max(results)}, but {stored} are stored")


class Etcd(System):
    title = "etcd"

    def __init__(self, o: argparse.Namespace, hosts: list[Host], data: str) -> None:
        super().__init__("etcd", data)
        put = post("/v3/kv/put", '{"key": "YQ==", "value": "MQ=="}')
        self.targets = [Target(host.address, WEB, put, put) for host in hosts]
        self.clients, peers = ([f"http://{host.address}:{port}" for host in hosts] for port in (WEB, PEERS))
        for n, host in enumerate(hosts):
            self.spawn(n, [
                *host.enter, "env", "no_proxy=*", o.etcd, f"--name={n}", f"--data-dir={self.folder(n)}/etcd",
                f"--listen-client-urls={self.clients[n]}", f"--advertise-client-urls={self.clients[n]}",
                f"--listen-peer-urls={peers[n]}", f"--initial-advertise-peer-urls={peers[n]}",
                f"--initial-cluster={','.join(f'{i}={peer}' for i, peer in enumerate(peers))}"])
        self.ids: dict[str, int] = {}

    def status(self, node: int) -> Run:
        return json.loads(get(f"{self.clients[node]}/v3/maintenance/status", b"{}"))

    def ready(self, node: int) -> bool:
        status = self.status(node)
        self.ids[status["header"]["member_id"]] = node
        Etcd.title = f"etcd {status['version']}"
        return "leader" in status

    def leadership(self, node: int) -> tuple[int, int]:
        status = self.status(node)
        return self.ids.get(status.get("leader", ""), -1), int(status["raftTerm"])


def inject(name: str, system: System, hosts: list[Host], leader: int) -> None:
    if name == "unplug":
        hosts[leader].unplug()
    elif sync_ms := CASES[name].sync_ms:
        for node in system.nodes if CASES[name].everywhere else [leader]:
            with open(f"{system.folder(node)}.delay", "w") as delay:
                delay.write(str(sync_ms))
    else:
        system.nodes[leader].send_signal(signal.SIGKILL if name == "kill" else signal.SIGSTOP)


async def observe(o: argparse.Namespace, name: str, system: System, hosts: list[Host]) -> Run:
    case, load = CASES[name], Load(system.targets)
    await asyncio.sleep(o.warm_up - 1)
    leader, term = await asyncio.to_thread(system.leadership, 0)
    if leader < 0:
        raise Failure("there is no leader before the fault")
    await asyncio.sleep(1 + random.random() / 2)  # At any moment between two heartbeats.
    if not case.everywhere:
        load.healthy.remove(leader)
    fault = time.monotonic()
    rate = load.rate(fault - 1, fault)
    if o.logs:
        say(f"{name} of node {leader + 1} at {clock()}")
    inject(name, system, hosts, leader)
    watching = asyncio.create_task(load.watch(lambda: not load.running, probing=bool(case.etcd_case)))
    while (end := time.monotonic()) < fault + o.seconds and (case.sync_ms or load.rate_back(rate, fault, end) > end - fault - 2):
        await asyncio.sleep(0.5)
    await load.stop()
    await watching
    if case.sync_ms and not os.path.exists(f"{system.folder(leader)}.delayed"):
        raise Failure("no sync was delayed")
    system.verify(load)
    answers = [a for a in load.answers if a.node in load.healthy and a.ended >= fault]
    failed = [a for a in answers if not a.ok]
    for text, count in collections.Counter(f"{a.status} {a.body[:260]}" for a in failed).most_common(1):
        say(f"  {count} times: {text}")
    return {
        "pause": load.pause(fault, end), "wait": max(a.ended - a.sent for a in answers if not a.is_probe),
        "failed": sum(not a.is_probe for a in failed), "failed_probes": sum(a.is_probe for a in failed),
        "back": load.rate_back(rate, fault, end), "before": rate, "after": load.rate(end - 2, end),
        "terms": system.leadership(load.healthy[0])[1] - term}


def measure(o: argparse.Namespace, name: str, kind: type[Readme] | type[Etcd], data: str, round: int) -> Run:
    with contextlib.ExitStack() as stack:
        hosts = [stack.enter_context(Host()) for _ in range(3)]
        system = stack.enter_context(kind(o, hosts, data))
        if o.logs:
            for node in system.nodes:
                stack.callback(shutil.copy, f"{system.folder(node)}.log", f"{o.logs}/{name}-{round + 1}-{system.name}-{node + 1}.log")
        for node in system.nodes:
            wait_until(lambda: system.check() or system.ready(node), f"node {node + 1} to be ready")
        run = asyncio.run(observe(o, name, system, hosts))
    say(f"{kind.title}, {name}: " + ", ".join(f"{key} {value:.3g}" for key, value in run.items()))
    return run


def report(runs: dict[tuple[str, type[System]], list[Run]]) -> None:
    def median(rounds: list[Run], key: str) -> float:
        return statistics.median(run[key] for run in rounds)

    def cells(name: str, kind: type[System], rounds: list[Run]) -> list[str]:
        pauses, back = [run["pause"] for run in rounds], median(rounds, "back")
        etcd = runs.get((CASES[name].etcd_case, Etcd)) if kind is Readme else None
        return [
            kind.title, f"{median(rounds, 'pause'):.2f} s ({min(pauses):.2f} to {max(pauses):.2f})",
            f"{median(rounds, 'pause') / median(etcd, 'pause'):.2f}" if etcd else "", f"{max(run['wait'] for run in rounds):.2f} s",
            f"{sum(run['failed'] for run in rounds)} ({sum(run['failed_probes'] for run in rounds)})",
            "not back" if math.isinf(back) else f"{back:.1f} s", f"{median(rounds, 'before'):.0f}, {median(rounds, 'after'):.0f}",
            str(sum(run["terms"] for run in rounds))]

    columns = ["system", "pause", "ratio to etcd", "longest wait", "failed writes (probes)", "rate back after",
               "writes a second on a node, before and at the end", "new terms"]
    table("Fault", columns, [(CASES[name].title, cells(name, kind, rounds)) for (name, kind), rounds in runs.items() if rounds])


def main() -> None:
    o = options()
    build(WEB_COUNTER, o.no_build, built=o.built)
    build(SLOW_DISK, o.no_build)
    isolate("--no-build")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # So that the servers are stopped.
    if o.logs:
        os.makedirs(o.logs, exist_ok=True)
    runs: dict[tuple[str, type[System]], list[Run]] = collections.defaultdict(list)
    failed: list[str] = []
    try:
        with tempfile.TemporaryDirectory(prefix="failover-", dir=o.data) as folder:
            data = os.path.abspath(folder)
            for round in range(o.rounds):
                for name in o.cases:
                    for kind in [Readme] if o.no_etcd or CASES[name].sync_ms else [Readme, Etcd]:
                        with failures_noted(f"{kind.title}, {name}", failed):
                            runs[name, kind].append(measure(o, name, kind, data, round))
    finally:
        report(runs)
    if failed:
        sys.exit(f"failed: {', '.join(failed)}")


if __name__ == "__main__":
    main()
