"""The programs that are measured: how they are built, how a cluster of each is brought to its first write, and the output."""
import contextlib, dataclasses, functools, os, subprocess, sys, time, traceback, urllib.request
from typing import IO, Iterable, Iterator

from cluster import PLACE, Cluster, Failure, wait_until

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", "..", ".."))
README_NODE = "tests/Benchmarks/Peers/ReadmeNode/ReadmeNode"
BENCH_NODE = "tests/Benchmarks/Cluster/RaftActors.Bench"
RUNTIME = "linux-arm64" if os.uname().machine == "aarch64" else "linux-x64"
WEB = 500  # How far the web server of a ReadmeNode is above its own port.
BRAFT, README = "braft", "readme"
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))
BEGAN = time.monotonic()


@dataclasses.dataclass(frozen=True)
class Row:
    title: str
    project: str = README_NODE
    arguments: tuple[str, ...] = ()
    base: str = BRAFT  # What it is compared to.
    published: bool = False
    remote: bool = False  # The clients are in a fourth process.
    catalog: int = 0  # So many streams of a catalog, with all clients on one node.
    groups: int = 0  # So many groups of braft, with all clients on one node.
    streams: int = 0  # So many declared streams; each node writes to those that it leads.


def catalog(streams: int) -> Row:
    title = f"a catalog with {streams:,} streams"
    return Row(title, arguments=("--catalog", str(streams)), base=f"{BRAFT}{streams}", catalog=streams)


def braft(groups: int = 0) -> Row:
    """Each group has heartbeats of its own. So many groups get a long election timeout and few heartbeats, which favours braft."""
    many = ("--groups", str(groups), "--election_timeout_ms=10000", "--raft_election_heartbeat_factor=3")
    title = f"{BRAFT} with {groups:,} groups" if groups else BRAFT
    return Row(title, project="", arguments=("--raft_use_fsync_rather_than_fdatasync=false", *(many if groups else ())), groups=groups)


ROWS = {
    README: Row("hosted counter"),
    "client": Row("through StreamClient", arguments=("--client",), base=README),
    "remote": Row("a client in a fourth process", base=README, remote=True),
    "ask": Row("through StreamClient, with Ask", arguments=("--client", "--ask"), base=README),
    "remote-ask": Row("a client in a fourth process, with Ask", arguments=("--ask",), base=README, remote=True),
    "token": Row("with cancellation tokens", arguments=("--token",), base=README),
    "published": Row("published as raft-app", published=True),
    **{f"catalog{streams}": catalog(streams) for streams in (10, 100, 1000)},
    "bytes": Row("bytes", BENCH_NODE, ("bench-node",)),
    "streams": Row("bytes, 1,000 streams", BENCH_NODE, ("bench-node", "--streams", "1000"), streams=1000),
    "dotnext": Row("DotNext", "tests/Benchmarks/Peers/DotNextNode/DotNextNode"),
}


@functools.cache
def build(project: str, skip: bool, publish: bool = False, built: str | None = None) -> str:
    """The path of the project's program. With a folder of built programs, it is in the subfolder of its name, or in "published"."""
    folder, name = os.path.split(os.path.join(ROOT, project))
    output = os.path.join(ROOT, "artifacts", "published-peer") if publish else os.path.join(folder, "bin", "Release", "net10.0")
    if built:
        output = os.path.join(os.path.abspath(built), "published" if publish else name)
    elif not skip:
        as_template = ["publish", "-r", RUNTIME, "-p:AsTemplate=true", "-p:RunAnalyzers=false", "--artifacts-path", output, "-o", output]
        command = ["dotnet", *(as_template if publish else ["build"]), folder, "-c", "Release", "-v", "quiet", "-nologo", "-clp:NoSummary"]
        if subprocess.run(command, stdout=sys.stderr).returncode != 0:
            raise Failure(f"{project} could not be built")
    if not os.path.exists(program := os.path.join(output, name + ".dll")):
        raise Failure(f"{program} is missing")
    return program


@contextlib.contextmanager
def started(name: str, row: Row, program: list[str], data: str, port: int) -> Iterator[Cluster]:
    """A cluster that has its streams and their leaders, and knows where its loads run."""
    with Cluster(name, [*program, *row.arguments, *PLACE], data, port) as cluster:
        for node in range(3):
            cluster.wait_for(node)
        if row.catalog:
            cluster.ask(0, "create", 180)
        if row.groups:
            place_leaders(cluster)
        leader = cluster.leader()
        if row.catalog or row.groups:
            cluster.writers = [leader]
        elif row.remote:
            cluster.writers = [cluster.add_client()]
        elif row.streams:
            cluster.writers = [0, 1, 2]
            wait_until(lambda: min(int(cluster.ask(n, "leads", 10)) for n in range(3)) >= row.streams * 0.3, "the leaders to spread", 120)
        cluster.has_counters = row.project == README_NODE
        yield cluster


def place_leaders(cluster: Cluster) -> None:
    """Until each node of braft leads its third of the groups. An election needs more time than wait_until leaves it."""
    def are_placed() -> bool:
        time.sleep(3)
        return sum(int(cluster.ask(node, "campaign", 30)) for node in range(3)) == 0
    wait_until(are_placed, f"the leaders of {cluster.name}", 180)


def opened(url: str, posted: bytes | None = None, method: str | None = None) -> IO[bytes]:
    """Never through a proxy. A status of 400 or more is an OSError."""
    return OPENER.open(urllib.request.Request(url, posted, method=method), timeout=30)


def get(url: str, posted: bytes | None = None) -> str:
    with opened(url, posted) as response:
        return response.read().decode()


def restart(cluster: Cluster) -> tuple[float, float]:
    """Kills a node of a catalog that has no clients. The seconds from its start until it is ready, and until all its replicas answer."""
    node = (cluster.writers[0] + 1) % 3
    cluster.kill(node)
    began = time.monotonic()
    cluster.start(node)
    wait_until(lambda: cluster.check() or get(f"http://127.0.0.1:{cluster.ports[node] + WEB}/health/ready"), "readiness", 120)
    ready = time.monotonic() - began
    cluster.wait_for(node)
    cluster.ask(node, "read", 120)
    return ready, time.monotonic() - began


def clock() -> str:
    """The time of day, as in the logs of the nodes."""
    return f"{time.strftime('%H:%M:%S')}.{int(time.time() % 1 * 1000):03}"


def say(text: str) -> None:
    print(f"[{time.monotonic() - BEGAN:4.0f} s] {text}", file=sys.stderr, flush=True)


@contextlib.contextmanager
def failures_noted(title: str, failed: list[str]) -> Iterator[None]:
    """Whatever goes wrong with one row, the others are still measured."""
    try:
        yield
    except Exception as error:
        failed.append(title)
        lines = traceback.format_exception_only(error) if isinstance(error, Failure) else traceback.format_exception(error)
        say(f"{title} FAILED: {''.join(lines).rstrip()}")


def table(corner: str, columns: Iterable[str], rows: Iterable[tuple[str, list[str]]]) -> None:
    """Leaves out the rows that have no figure."""
    if filled := [[title, *cells] for title, cells in rows if any(cells)]:
        head = [corner, *columns]
        print(f"\n| {' | '.join(head)} |\n|{'---|' * len(head)}", *(f"| {' | '.join(cells)} |" for cells in filled), sep="\n", flush=True)
