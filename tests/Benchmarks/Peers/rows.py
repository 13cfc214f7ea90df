"""The programs that are measured, how they are built, and how a cluster of each is brought to its first write."""
import contextlib, dataclasses, os, subprocess, sys, time, urllib.request
from typing import Iterator

from cluster import PLACE, Cluster, Failure, wait_until

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", "..", ".."))
README_NODE = "tests/Benchmarks/Peers/ReadmeNode/ReadmeNode"
BENCH_NODE = "tests/Benchmarks/Cluster/RaftActors.Bench"
RUNTIME = "linux-arm64" if os.uname().machine == "aarch64" else "linux-x64"
WEB = 500  # How far the web server of a ReadmeNode is above its own port.


@dataclasses.dataclass(frozen=True)
class Row:
    title: str
    project: str = README_NODE
    arguments: tuple[str, ...] = ()
    published: bool = False
    remote: bool = False  # The clients are in a fourth process.
    catalog: int = 0  # So many streams of a catalog, with all clients on one node.
    streams: int = 0  # So many declared streams; each node writes to those that it leads.


def catalog(streams: int) -> Row:
    return Row(f"a catalog with {streams:,} stream{'s' * (streams > 1)}", arguments=("--catalog", str(streams)), catalog=streams)


ROWS = {
    "readme": Row("README's program"),
    "client": Row("through StreamClient", arguments=("--client",)),
    "remote": Row("a client in a fourth process", remote=True),
    "token": Row("with cancellation tokens", arguments=("--token",)),
    "published": Row("published as raft-app", published=True),
    **{f"catalog{streams}": catalog(streams) for streams in (1, 10, 100, 1000)},
    "bytes": Row("bytes", BENCH_NODE, ("bench-node",)),
    "streams": Row("bytes, 1,000 streams", BENCH_NODE, ("bench-node", "--streams", "1000"), streams=1000),
    "dotnext": Row("DotNext", "tests/Benchmarks/Peers/DotNextNode/DotNextNode"),
}


def build(project: str, skip: bool, publish: bool = False) -> str:
    """The path of the project's program."""
    folder = os.path.join(ROOT, os.path.dirname(project))
    published = os.path.join(ROOT, "artifacts", "published-peer")
    verb = ["publish", "-r", RUNTIME, "-p:AsTemplate=true", "--artifacts-path", published, "-o", published] if publish else ["build"]
    command = ["dotnet", *verb, folder, "-c", "Release", "-v", "quiet", "-nologo", "-clp:NoSummary"]
    if not skip and subprocess.run(command, stdout=sys.stderr).returncode != 0:
        raise Failure(f"{project} could not be built")
    return os.path.join(published if publish else os.path.join(folder, "bin", "Release", "net10.0"), os.path.basename(project) + ".dll")


@contextlib.contextmanager
def started(row: Row, program: list[str], data: str, port: int) -> Iterator[Cluster]:
    """A cluster that has its streams and their leaders, and knows where its loads run."""
    with Cluster("row", [*program, *row.arguments, *PLACE], data, port) as cluster:
        for node in range(3):
            cluster.wait_for(node)
        if row.catalog:
            cluster.ask(0, "create", 180)
        leader = cluster.leader()
        if row.catalog:
            cluster.writers = [leader]
        elif row.remote:
            cluster.writers = [cluster.add_client()]
        elif row.streams:
            cluster.writers = [0, 1, 2]
            wait_until(lambda: min(int(cluster.ask(n, "leads", 10)) for n in range(3)) >= row.streams * 0.3, "the leaders to spread", 120)
        cluster.has_counters = row.project == README_NODE
        yield cluster


def get(url: str) -> str:
    """Never through a proxy. A status of 400 or more is an OSError."""
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=30) as response:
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
