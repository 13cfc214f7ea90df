"""Processes on loopback that speak the control protocol of braft_node.cpp, and what a load costs them. Linux only."""
import collections, concurrent.futures, contextlib, glob, json, os, shutil, socket, subprocess, time
from typing import Any, Callable, TypeVar

PLACE = ["--id", "{id}", "--data", "{dir}", "--ports", "{ports}"]
CONTROL = 1000  # How far a node's control port is above its own.

Run = dict[str, Any]
T = TypeVar("T")


class Failure(Exception):
    """A measurement could not be made."""


def wait_until(attempt: Callable[[], T], what: str, timeout: float = 60) -> T:
    """Repeats the attempt until it returns something true. A server that does not answer yet is no error."""
    end = time.monotonic() + timeout
    while time.monotonic() < end:
        try:
            if result := attempt():
                return result
        except OSError:
            pass
        time.sleep(0.1)
    raise Failure(f"waited {timeout:.0f} s for {what}")


def cpu_seconds(task: str) -> float:
    """Of the process or thread that has this folder in /proc, and of its children that have ended."""
    with open(f"{task}/stat") as stat:
        fields = stat.read().rsplit(")", 1)[1].split()
    return sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")


def proc_number(path: str, name: str) -> int:
    """A figure of a file like /proc/PID/status."""
    with open(path) as lines:
        return next((int(line.split()[1]) for line in lines if line.startswith(name + ":")), 0)


class Processes:
    """Numbered processes with a folder and a log each. Leaving the context kills them, and deletes their data."""

    def __init__(self, name: str, data: str) -> None:
        self.name, self.data = name, os.path.join(os.path.abspath(data), name)
        self.nodes: dict[int, subprocess.Popen[bytes]] = {}
        shutil.rmtree(self.data, ignore_errors=True)

    def __enter__(self: T) -> T:
        return self

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        if isinstance(error, Exception):
            error.add_note(self.last_lines())
        self.stop()

    def folder(self, node: int) -> str:
        path = os.path.join(self.data, str(node))
        os.makedirs(path, exist_ok=True)
        return path

    def spawn(self, node: int, command: list[str]) -> None:
        # A .NET process that is killed leaves its diagnostic sockets in the temporary folder. The host's records go with the data too.
        folder, environment = self.folder(node), {**os.environ, "TMPDIR": self.data, "XDG_DATA_HOME": self.data}
        with open(folder + ".log", "a") as log:
            self.nodes[node] = subprocess.Popen(command, stdout=log, stderr=log, stdin=subprocess.DEVNULL, env=environment)

    def kill(self, node: int) -> None:
        self.nodes[node].kill()
        self.nodes[node].wait()

    def kill_all(self) -> None:
        for node in self.nodes:
            self.kill(node)

    def check(self) -> None:
        for node, process in self.nodes.items():
            if process.poll() is not None:
                raise Failure(f"process {node} of {self.name} has ended with exit code {process.returncode}")

    def last_lines(self, count: int = 8) -> str:
        lines = []
        for node in self.nodes:
            with open(self.folder(node) + ".log", errors="replace") as log:
                lines += [f"  {self.name} {node}: {line.rstrip()[:300]}" for line in collections.deque(log, count)]
        return "\n".join(lines)

    def stop(self) -> None:
        self.kill_all()
        shutil.rmtree(self.data, ignore_errors=True)


class Cluster(Processes):
    """In the command of a node, {id}, {dir} and {ports} are filled in."""

    def __init__(self, name: str, command: list[str], data: str, base: int, size: int = 3) -> None:
        super().__init__(name, data)
        self.command, self.ports = command, [base + i for i in range(size)]
        self.writers: list[int] = []  # Where loads run; at the leader if empty.
        self.has_counters = False
        self.start_all()

    def start_all(self) -> None:
        for node in range(len(self.ports)):
            self.start(node)

    def start(self, node: int, *options: str) -> None:
        ports = ",".join(map(str, self.ports))
        self.spawn(node, [*(w.format(id=node, dir=self.folder(node), ports=ports) for w in self.command), *options])

    def add_client(self) -> int:
        """Starts a ReadmeNode that is no member, and returns its number."""
        node = len(self.ports)
        self.ports.append(self.ports[-1] + 1)
        self.start(node, "--remote")
        self.wait_for(node)
        return node

    def ask(self, node: int, line: str, timeout: float) -> str:
        with socket.create_connection(("127.0.0.1", self.ports[node] + CONTROL), timeout=timeout) as s:
            s.sendall((line + "\n").encode())
            if answer := s.makefile().readline().strip():
                return answer
        raise ConnectionError(f"node {node} of {self.name} did not answer '{line}'")

    def wait_for(self, node: int) -> None:
        wait_until(lambda: self.check() or self.ask(node, "state", 2), f"node {node} of {self.name}")

    def leads(self, node: int) -> bool:
        try:
            return self.ask(node, "state", 2).split()[0] == "1"
        except OSError:
            return False

    def leader(self) -> int:
        return wait_until(lambda: self.check() or list(filter(self.leads, self.nodes)), f"a leader of {self.name}")[0]

    def cpu(self) -> list[float]:
        return [cpu_seconds(f"/proc/{p.pid}") for p in self.nodes.values()]

    def threads(self) -> dict[str, tuple[int, float]]:
        """For each thread: how often it has slept, and its processor time if it is the JIT compiler's."""
        threads = {}
        for task in (task for p in self.nodes.values() for task in glob.glob(f"/proc/{p.pid}/task/*")):
            with contextlib.suppress(OSError), open(f"{task}/comm") as name:  # It may just have ended.
                compiles = name.read().startswith(".NET Tiered")
                threads[task] = proc_number(f"{task}/status", "voluntary_ctxt_switches"), cpu_seconds(task) if compiles else 0
        return threads

    def counters(self) -> list[Run]:
        return [json.loads(self.ask(node, "counters", 30)) for node in self.nodes if self.has_counters]

    def load(self, clients: int, seconds: float, size: int, nodes: list[int] | None = None) -> Run:
        """Spread over these nodes, or else over the writers."""
        nodes = (nodes or self.writers)[:clients]
        return self.run(f"load {clients // len(nodes or [0])} {seconds} {size} 100000000", seconds, nodes)

    def run(self, line: str, seconds: float, nodes: list[int] | None = None) -> Run:
        return self.measure(lambda node: json.loads(self.ask(node, line, seconds * 2 + 60)), nodes or [self.leader()])

    def measure(self, load: Callable[[int], Run], nodes: list[int]) -> Run:
        """Counts are summed over the nodes; of times, the longest is taken. Costs are for one write, over all processes."""
        counted, threads, busy = self.counters(), self.threads(), self.cpu()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            answers = list(pool.map(load, nodes))
        if any("error" in a or not a["ops"] for a in answers):
            raise Failure(f"{self.name}: {answers}")
        run = {key: (sum if key in ("ops", "errors", "rows") else max)(a[key] for a in answers) for key in answers[0]}
        ops = run["ops"]
        run["per_s"] = ops / run["secs"]
        run["node_cpu_us"] = [(after - before) * 1e6 / ops for before, after in zip(busy, self.cpu())]
        run["cpu_us"] = sum(run["node_cpu_us"])
        spent = [(now, threads.get(task, (0, 0))) for task, now in self.threads().items()]
        run["switches"] = sum(after[0] - before[0] for after, before in spent) / ops
        run["jit_us"] = sum(after[1] - before[1] for after, before in spent) * 1e6 / ops
        if pairs := list(zip(counted, self.counters())):
            run["node_bytes"] = [(after["bytes"] - before["bytes"]) / ops for before, after in pairs]
            run["bytes"], run["writer_bytes"] = sum(run["node_bytes"]), run["node_bytes"][nodes[0]]
            run["leader_changes"] = sum(after["leader_changes"] - before["leader_changes"] for before, after in pairs)
            run["node_messages"] = [
                {kind: (count - before["messages"].get(kind, 0)) / ops for kind, count in after["messages"].items()}
                for before, after in pairs]
            run["messages"] = sum(sum(kinds.values()) for kinds in run["node_messages"])
        run["writer"] = nodes[0]
        return run
