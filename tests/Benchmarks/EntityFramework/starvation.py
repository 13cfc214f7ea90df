#!/usr/bin/env python3
"""200 HTTP clients exhaust the thread pool of WebShop: on a plain file, on the leader of three nodes, and on a follower. Linux only.

A quarter of the clients use an asynchronous transaction. The others call Find, and then SaveChanges() or SaveChangesAsync().Result.
Each has a connection and a row of its own, and sends its requests one after the other. Every load gets new processes, whose pools have
not grown yet; single requests warm them up. At the end, the database must have exactly the writes that were acknowledged.
Prints a Markdown table. Progress goes to stderr. The exit code is 1 if a request to the cluster fails.
"""
import argparse, collections, concurrent.futures, http.client, os, statistics, sys, tempfile, threading, time, urllib.request
from typing import NamedTuple

HERE = os.path.dirname(os.path.abspath(__file__))
sys.dont_write_bytecode = True
sys.path += [os.path.join(HERE, "..", "Peers"), os.path.join(HERE, "..", "LargeState")]
from cluster import Failure, Processes, wait_until
from rows import build
from service import run_main, say, table

PROGRAM = "tests/Benchmarks/EntityFramework/WebShop/WebShop"
CLIENTS = 200
KINDS = ["blocking", "result"]
PLACES = ["file", "leader", "follower"]


class Result(NamedTuple):
    slowest: float
    seconds: float
    failed: int


def options() -> argparse.Namespace:
    a = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    a.add_argument("--kinds", nargs="+", choices=KINDS, default=KINDS)
    a.add_argument("--places", nargs="+", choices=PLACES, default=PLACES)
    a.add_argument("--requests", type=int, default=5, help="of each client")
    a.add_argument("--warm-up", type=float, default=20, help="seconds of single requests before each load")
    a.add_argument("--rounds", type=int, default=3)
    a.add_argument("--port", type=int, default=21300, help="the first of seven ports")
    a.add_argument("--data", help="a folder on the disk to measure; the default is the temporary folder")
    a.add_argument("--built", metavar="FOLDER", help="run the build in its subfolder WebShop")
    a.add_argument("--no-build", action="store_true")
    return a.parse_args()


def ask(port: int, method: str, path: str) -> str:
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(urllib.request.Request(f"http://127.0.0.1:{port}{path}", method=method), timeout=60) as answer:
        return answer.read().decode()


def start(processes: Processes, program: str, place: str, base: int) -> int:
    """Returns the port that gets the clients."""
    def spawn(node: int, *settings: str) -> None:
        web = [f"--urls=http://127.0.0.1:{base + node}", f"--contentRoot={os.path.dirname(program)}", "--Logging:LogLevel:Default=Warning"]
        processes.spawn(node, ["dotnet", program, *web, *settings])

    if place == "file":
        spawn(0, f"--File={processes.folder(0)}/shop.db")
        return base
    nodes = {node: f"--Raft:Nodes:{node}=127.0.0.1:{base + 3 + node}" for node in (1, 2, 3)}
    for node in nodes:
        spawn(node, f"--Raft:NodeId={node}", f"--Raft:DataPath={processes.folder(node)}", *nodes.values())
    leader = wait_until(lambda: min(int(ask(base + node, "GET", "/leader")) for node in nodes), "a leader")
    return base + (leader if place == "leader" else leader % 3 + 1)


def load(port: int, kind: str, requests: int) -> Result:
    ready = threading.Barrier(CLIENTS)

    def client(row: int) -> list[tuple[float, float, int]]:
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=120)
        connection.connect()
        ready.wait()
        answers = []
        for _ in range(requests):
            began = time.monotonic()
            connection.request("POST", f"/{kind if row % 4 else 'transaction'}/{row}")
            answer = connection.getresponse()
            answer.read()
            answers.append((began, time.monotonic(), answer.status))
        connection.close()
        return answers

    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        begins, ends, statuses = zip(*(answer for answers in pool.map(client, range(1, CLIENTS + 1)) for answer in answers))
    return Result(max(end - begin for begin, end in zip(begins, ends)), max(ends) - min(begins), len(statuses) - statuses.count(200))


def measure(o: argparse.Namespace, program: str, data: str, kind: str, place: str) -> Result:
    with Processes(place, data) as processes:
        port = start(processes, program, place, o.port)
        wait_until(lambda: ask(port, "POST", "/create"), "the database")
        warm_at = time.monotonic() + o.warm_up
        while time.monotonic() < warm_at:
            ask(port, "POST", "/transaction/1")
            ask(port, "POST", f"/{kind}/1")
        before = int(ask(port, "GET", "/total"))
        result = load(port, kind, o.requests)
        say(f"{kind}, {place}: the slowest {result.slowest:.2f} s, all {result.seconds:.2f} s, {result.failed} failed")
        if result.failed:
            say(processes.last_lines(60))
        written = int(ask(port, "GET", "/total")) - before
        if not result.failed and written != CLIENTS * o.requests:
            raise Failure(f"{CLIENTS * o.requests} writes were acknowledged, and the database has {written}")
        return result


def main() -> int:
    def spread(values: list[float]) -> str:
        return f"{statistics.median(values):.2f} ({min(values):.2f} to {max(values):.2f})" if values else ""

    def row(kind: str, place: str) -> list[str]:
        own = results[kind, place]
        ratios = [ours.slowest / plain.slowest for ours, plain in zip(own, results.get((kind, "file"), []))]
        times = [spread([r.slowest for r in own]), spread(ratios), spread([r.seconds for r in own])]
        return [kind, place, str(sum(r.failed for r in own)), *times]

    o = options()
    program = build(PROGRAM, o.no_build, built=o.built)
    loads = [(kind, place) for kind in o.kinds for place in o.places]
    results: dict[tuple[str, str], list[Result]] = collections.defaultdict(list)
    with tempfile.TemporaryDirectory(prefix="raftactors-starvation-", dir=o.data) as data:
        for kind, place in loads * o.rounds:
            results[kind, place].append(measure(o, program, data, kind, place))
    table(["Saves", "On", "Failed", "Slowest, s", "Over the file's", "All requests, s"], [row(*each) for each in loads])
    return int(any(r.failed for kind, place in loads if place != "file" for r in results[kind, place]))


if __name__ == "__main__":
    run_main(main)
