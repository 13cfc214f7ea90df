#!/usr/bin/env python3
"""POST /add/1 end to end: the README's program beside a web application on etcd, and on PostgreSQL. Prints Markdown tables. Linux only.

Needs wrk, etcd, and PostgreSQL's server. Each system keeps three copies, and answers when two have synced the write. wrk sends to the
leader of the README's program; the other application (DatabaseCounter) is one process, connected to etcd's leader or to the primary.
After each load, the stored count is checked against the answers. Progress goes to stderr. A system that fails keeps the figures that it
has, and makes the exit code 1.
"""
import argparse, collections, contextlib, dataclasses, glob, json, os, resource, shutil, signal, statistics, subprocess, sys, tempfile
from typing import Iterator

HERE = os.path.dirname(os.path.abspath(__file__))
sys.dont_write_bytecode = True
sys.path.append(os.path.join(HERE, "..", "LargeState"))
from cluster import Failure, Processes, Run, cpu_seconds, proc_number, wait_until
from postgresql import PORT, PostgreSql, find_programs
from rows import build, failures_noted, get, opened, say, table

WEB_COUNTER = "examples/StateMachines/WebCounter/WebCounter"
DATABASE_COUNTER = "tests/Benchmarks/Peers/DatabaseCounter/DatabaseCounter"
QUIET = "--Logging:LogLevel:Default=Warning"
DASHBOARD = "--RaftDashboard:AllowLocal=true"
COUNTED_AT = {"/add/1": "/", "/append/1": "/appended"}


@dataclasses.dataclass
class Service:
    url: str
    pids: list[int]  # Their children count too.
    rows: dict[str, str]  # The title for each path. The fastest comes first, and warms the service up.


def options() -> argparse.Namespace:
    a = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    a.add_argument("--systems", nargs="+", choices=SYSTEMS, default=list(SYSTEMS))
    a.add_argument("--etcd", default="etcd", metavar="PATH", help="the program, if it is not on the PATH")
    a.add_argument("--postgresql", metavar="FOLDER", help="the folder of initdb and postgres, if it is not found")
    a.add_argument("--connections", type=int, nargs="+", default=[1, 64])
    a.add_argument("--rounds", type=int, default=3)
    a.add_argument("--warm-up", type=int, default=25, help="seconds, with 64 connections")
    a.add_argument("--seconds", type=int, default=4, help="for each load")
    a.add_argument("--port", type=int, default=21100, help="the first of thirteen ports")
    a.add_argument("--data", help="a folder on the disk to measure; the default is the temporary folder")
    a.add_argument("--no-build", action="store_true")
    a.add_argument("--built", metavar="FOLDER", help="another build's programs: WebCounter/WebCounter.dll, DatabaseCounter/...")
    o = a.parse_args()
    if min(*o.connections, o.seconds, o.warm_up) < 1:
        a.error("--connections, --seconds and --warm-up must be positive")
    if not shutil.which("wrk"):
        a.error("wrk is not on the PATH; Debian has it in wrk")
    return o


def url(port: int) -> str:
    return f"http://127.0.0.1:{port}"


def start_application(processes: Processes, node: int, program: str, port: int, *settings: str) -> None:
    """Its data is outside its content root, as in the README. It reaches its database without a proxy."""
    place = ["env", "-C", processes.folder(node), "no_proxy=127.0.0.1"]
    processes.spawn(node, [*place, "dotnet", program, f"--urls={url(port)}", f"--contentRoot={HERE}", QUIET, DASHBOARD, *settings])


def wait_for(processes: Processes, address: str) -> None:
    wait_until(lambda: processes.check() or get(address), address)


def pids(processes: Processes) -> list[int]:
    return [process.pid for process in processes.nodes.values()]


def leader_in_dashboard(port: int) -> int:
    with opened(f"{url(port)}/raft/events") as events:
        status = next(line for line in events if line.startswith(b"data:"))
    return next((stream["leader"] for stream in json.loads(status[5:])["streams"]), 0)


@contextlib.contextmanager
def readme(o: argparse.Namespace, data: str) -> Iterator[Service]:
    program = build(WEB_COUNTER, o.no_build, built=o.built)
    with Processes("readme", data) as processes:
        nodes = [f"--Raft:Nodes:{i + 1}=127.0.0.1:{o.port + 10 + i}" for i in range(3)]
        for i in range(3):
            start_application(processes, i, program, o.port + i, f"--Raft:NodeId={i + 1}", *nodes)
        for i in range(3):
            wait_for(processes, f"{url(o.port + i)}/health/ready")
        leader = wait_until(lambda: leader_in_dashboard(o.port), "a leader") - 1
        yield Service(url(o.port + leader), pids(processes), {"/add/1": "README's program"})


@contextlib.contextmanager
def etcd(o: argparse.Namespace, data: str) -> Iterator[Service]:
    if not shutil.which(o.etcd):
        raise Failure(f"{o.etcd} was not found. Name it with --etcd; conda-forge has it in etcd.")
    program = build(DATABASE_COUNTER, o.no_build, built=o.built)
    with Processes("etcd", data) as processes:
        clients, peers = [url(o.port + i) for i in range(3)], [url(o.port + 10 + i) for i in range(3)]
        for i in range(3):
            processes.spawn(i, [
                "env", "no_proxy=127.0.0.1", o.etcd, f"--name={i}", f"--data-dir={processes.folder(i)}/etcd",
                f"--listen-client-urls={clients[i]}", f"--advertise-client-urls={clients[i]}",
                f"--listen-peer-urls={peers[i]}", f"--initial-advertise-peer-urls={peers[i]}",
                f"--initial-cluster={','.join(f'{n}={peer}' for n, peer in enumerate(peers))}"])
        leaders = wait_until(
            lambda: processes.check() or [c for c in clients if "\netcd_server_is_leader 1" in get(f"{c}/metrics")], "etcd's leader")
        name = f"etcd {json.loads(get(f'{leaders[0]}/version'))['etcdserver']}"
        start_application(processes, 3, program, o.port + 3, f"--Etcd={leaders[0]}")
        wait_for(processes, url(o.port + 3))
        yield Service(url(o.port + 3), pids(processes), {"/append/1": f"{name}, put only", "/add/1": f"{name}, compare-and-swap"})


@contextlib.contextmanager
def postgresql(o: argparse.Namespace, data: str) -> Iterator[Service]:
    program = build(DATABASE_COUNTER, o.no_build, built=o.built)
    with PostgreSql(find_programs(o.postgresql), 0, o.data) as database, Processes("postgresql", data) as processes:
        start_application(processes, 0, program, o.port, f"--PostgreSql=Host={database.data};Port={PORT};Username=postgres")
        wait_for(processes, url(o.port))
        name, servers = f"PostgreSQL {database.version}", [server.pid for server in database.servers]
        yield Service(url(o.port), [*pids(processes), *servers], {"/append/1": f"{name}, insert only", "/add/1": f"{name}, update"})


SYSTEMS = {"readme": readme, "etcd": etcd, "postgresql": postgresql}


def usage(roots: list[int]) -> tuple[float, float]:
    """Processor seconds and megabytes of these processes and their children. A page that several share counts once."""
    seconds = kilobytes = 0.0
    for process in glob.glob("/proc/[0-9]*"):
        with contextlib.suppress(OSError):  # It may just have ended.
            if int(os.path.basename(process)) in roots or proc_number(f"{process}/status", "PPid") in roots:
                seconds += cpu_seconds(process)
                kilobytes += proc_number(f"{process}/smaps_rollup", "Pss")
    return seconds, kilobytes / 1024


def generator_seconds() -> float:
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


def load(service: Service, path: str, connections: int, seconds: int) -> Run:
    """Each connection has one request in flight."""
    counted_at = service.url + COUNTED_AT[path]
    count, busy, generator = int(get(counted_at)), usage(service.pids)[0], generator_seconds()
    wrk = ["wrk", "-t1", f"-c{connections}", f"-d{seconds}s", "--timeout", "30s", "-s", os.path.join(HERE, "post.lua"), service.url + path]
    run = json.loads(subprocess.run(wrk, capture_output=True, text=True, check=True).stdout.splitlines()[-1])
    spent, run["megabytes"] = usage(service.pids)
    acknowledged, run["failed"] = run["answers"] - run["refused"], run["refused"] + run["broken"]

    # The requests that wrk has abandoned are still served. They must neither slow the next load nor count as its writes.
    counts = [-1]
    wait_until(lambda: counts.append(int(get(counted_at))) or counts[-1] == counts[-2], "the last requests")
    stored = counts[-1] - count
    if not 0 < acknowledged <= stored <= acknowledged + run["failed"] + connections:
        raise Failure(f"{acknowledged} requests were acknowledged and {run['failed']} failed, but {stored} are stored")
    run["per_s"] = acknowledged / run["secs"]
    run["cpu_us"] = (spent - busy) * 1e6 / acknowledged
    run["wrk_us"] = (generator_seconds() - generator) * 1e6 / acknowledged
    return run


def measure(o: argparse.Namespace, service: Service, runs: dict[tuple[int, str], list[Run]]) -> None:
    for n, (path, title) in enumerate(service.rows.items()):
        load(service, path, 64, o.warm_up if n == 0 else max(1, o.warm_up // 5))
        for connections in o.connections:
            runs[connections, title].append(run := load(service, path, connections, o.seconds))
            say(f"{title}, {connections} connections: {run['per_s']:,.0f}/s, {run['failed']} failed")


def report(o: argparse.Namespace, runs: dict[tuple[int, str], list[Run]]) -> None:
    figures = {"requests a second": "{per_s:,.0f}", "p50": "{p50_ms:.1f} ms", "p99": "{p99_ms:.1f} ms",
               "processor time a request": "{cpu_us:,.0f} µs", "memory": "{megabytes:,.0f} MB", "wrk's time a request": "{wrk_us:.0f} µs"}

    def cells(rounds: list[Run]) -> list[str]:
        medians = {key: statistics.median(run[key] for run in rounds) for key in rounds[0]}
        return [*(text.format(**medians) for text in figures.values()), str(sum(run["failed"] for run in rounds))]

    for connections in o.connections:
        rows = [(title, cells(rounds)) for (c, title), rounds in runs.items() if c == connections and rounds]
        table(f"{connections} connection{'s' * (connections > 1)}", [*figures, "failed"], rows)


def main() -> None:
    o = options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # So that the servers are stopped.
    runs: dict[tuple[int, str], list[Run]] = collections.defaultdict(list)
    failed: list[str] = []
    try:
        with tempfile.TemporaryDirectory(prefix="web-", dir=o.data) as data:
            for r in range(o.rounds):
                for name in o.systems if r % 2 == 0 else reversed(o.systems):
                    with failures_noted(name, failed), SYSTEMS[name](o, data) as service:
                        measure(o, service, runs)
    finally:
        report(o, runs)
    if failed:
        sys.exit(f"failed: {', '.join(failed)}")


if __name__ == "__main__":
    main()
