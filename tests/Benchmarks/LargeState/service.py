"""What the scripts here share: three processes of the order service, and the output. Linux only."""
import concurrent.futures, contextlib, fcntl, glob, hashlib, http.client, json, os, random, shutil, signal, socket, subprocess, sys
import tempfile, threading, time

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.normpath(os.path.join(HERE, "..", "..", ".."))
CACHE = os.path.join(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "raftactors-bench")
CLIENTS = 64
MB = 1e6
BEGAN = time.monotonic()


class Failure(Exception):
    """A run whose figures would mean nothing."""


def say(text):
    print(f"[{time.monotonic() - BEGAN:4.0f} s] {text}", file=sys.stderr, flush=True)


def table(head, rows):
    if rows:
        print("\n| " + " | ".join(head) + " |\n|" + "---|" * len(head))
        print("\n".join("| " + " | ".join(row) + " |" for row in rows), flush=True)


def duration(ms):
    return f"{ms:.0f} ms" if ms < 1000 else f"{ms / 1000:.1f} s"


def size(count):
    return f"{count / MB:,.{0 if count >= 10 * MB else 1}f} MB" if count < 1e9 else f"{count / 1e9:.2f} GB"


def run_main(main):
    """A signal unwinds the stack, so that processes and folders are removed."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("Terminated."))
    try:
        sys.exit(main())
    except Failure as failure:
        sys.exit(str(failure))
    except KeyboardInterrupt:
        sys.exit("Interrupted.")


def dotnet_build(project, *options):
    say(f"building {project}")
    command = ["dotnet", "build", project, "-c", "Release", "-v", "quiet", "-nologo", "-clp:NoSummary", "-p:RunAnalyzers=false"]
    if subprocess.run([*command, *options], stdout=sys.stderr).returncode != 0:
        raise Failure(f"{project} could not be built.")


def build(name, skip):
    """The path of a node's program in this build."""
    program = os.path.join(HERE, name, "bin", "Release", "net10.0", name + ".dll")
    if not skip:
        dotnet_build(os.path.join(HERE, name))
    elif not os.path.exists(program):
        raise Failure(f"{program} is missing. Run without --no-build.")
    return program


def build_against(commit, name, cache):
    """Today's application, built against a commit's libraries from the history of this repository."""
    patterns = [f"{name}/*.cs*", "Shared/*", "../Peers/Shared/*Load*.cs"]
    files = sorted(os.path.normpath(file) for pattern in patterns for file in glob.glob(os.path.join(glob.escape(HERE), pattern)))
    digest = hashlib.sha256()
    for file in files:
        with open(file, "rb") as content:
            digest.update(content.read())
    folder = os.path.join(os.path.abspath(cache), commit[:7])
    source, output = os.path.join(folder, "source"), os.path.join(folder, digest.hexdigest()[:12])
    os.makedirs(folder, exist_ok=True)

    # Several clones may share the cache. Folders get their names when they are complete.
    with open(os.path.join(folder, "lock"), "w") as lock, tempfile.TemporaryDirectory(dir=folder) as work:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(source):
            archive, extracted = os.path.join(work, "source.tar"), os.path.join(work, "source")
            if subprocess.run(["git", "-C", ROOT, "archive", "--output", archive, commit]).returncode != 0:
                raise Failure(f"This clone lacks commit {commit}. Run 'git fetch --unshallow', or measure only this build.")
            shutil.unpack_archive(archive, extracted)
            os.rename(extracted, source)
        if not os.path.exists(output):
            application = os.path.join(source, os.path.relpath(HERE, ROOT))
            shutil.rmtree(application, ignore_errors=True)
            for file in files:
                copy = os.path.join(source, os.path.relpath(file, ROOT))
                os.makedirs(os.path.dirname(copy), exist_ok=True)
                shutil.copyfile(file, copy)
            dotnet_build(os.path.join(application, name), "-o", os.path.join(work, "output"))
            os.rename(os.path.join(work, "output"), output)
    return os.path.join(output, name + ".dll")


def free_ports(count):
    """Below the ephemeral range, so that no outgoing connection takes the port of a node while it is down."""
    ports = set()
    while len(ports) < count:
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind(("127.0.0.1", random.randrange(23000, 32000)))
            ports.add(probe.getsockname()[1])
    return list(ports)


def committed(statuses):
    return max(status["commit"] for status in statuses)


def wait_until(condition, what, seconds, pause=0.05):
    began = said = time.monotonic()
    while not (value := condition()):
        now = time.monotonic()
        if now - began > seconds:
            raise Failure(f"Waited {seconds:.0f} s in vain for {what}.")
        if now - said > 10:
            said = now
            say(f"  waiting for {what}")
        time.sleep(pause)
    return value


class Node:
    def __init__(self, number, command, data, web_port):
        self.number, self.web_port = number, web_port
        self.data = os.path.join(data, str(number))
        self.log = self.data + ".log"
        self.command = [*command, f"--Raft:NodeId={number}", f"--Raft:DataPath={self.data}", f"--urls=http://127.0.0.1:{web_port}"]
        self.process = None
        self.peak = self.peak_private = 0
        self.last_status = None

    def start(self):
        if self.last_status:
            self.last_status = {**self.last_status, "leads": False, "applied": 0, "snapshots": 0}

        # A .NET process that is killed leaves its diagnostic sockets in the temporary folder. The host's records go with the data too.
        environment = {**os.environ, "TMPDIR": os.path.dirname(self.data), "XDG_DATA_HOME": os.path.dirname(self.data)}
        with open(self.log, "a") as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.PIPE, stdout=log, stderr=log, env=environment)

    def kill(self):
        self.sample_memory()
        process, self.process = self.process, None
        if process:
            process.kill()
            process.wait()
            process.stdin.close()

    def request(self, method, path, timeout):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.web_port, timeout=timeout)) as connection:
            try:
                connection.request(method, path)
                response = connection.getresponse()
                return response.status, response.read()
            except (OSError, http.client.HTTPException) as error:
                return None, error

    def call(self, method, path):
        code, body = self.request(method, path, 180)
        if code != 200:
            raise Failure(f"Node {self.number} answered {method} {path} with {code}: {body}")
        return json.loads(body)

    def is_ready(self):
        process = self.process
        if process and process.poll() is not None:
            raise Failure(f"Node {self.number} has ended with exit code {process.returncode}.")
        return self.request("GET", "/health/ready", 30)[0] == 200

    def status(self):
        """A stalled node answers late or not at all; its previous answer then stands."""
        code, body = self.request("GET", "/status", 30)
        if code == 200:
            self.last_status = json.loads(body)
            if self.last_status["health"] in ("Failed", "Diverged", "Disputed", "SnapshotMismatch"):
                raise Failure(f"Node {self.number} is {self.last_status['health']}: {self.last_status['reason']}")
        elif not self.last_status or (self.process and self.process.poll() is not None):
            raise Failure(f"Node {self.number} does not answer.")
        return self.last_status

    def sample_memory(self):
        """The kernel keeps the peak of the resident memory, but not of its private part."""
        with contextlib.suppress(OSError, AttributeError, KeyError), open(f"/proc/{self.process.pid}/status") as file:
            fields = dict(line.split(":", 1) for line in file)
            self.peak = max(self.peak, int(fields["VmHWM"].split()[0]) * 1024)
            self.peak_private = max(self.peak_private, int(fields["RssAnon"].split()[0]) * 1024)

    def cpu_seconds(self):
        with open(f"/proc/{self.process.pid}/stat") as file:
            fields = file.read().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


class Service:
    """Three nodes with default settings, each of which gets a readiness probe every 5 s."""

    def __init__(self, program, options, parent):
        self.data = os.path.abspath(tempfile.mkdtemp(prefix="raftactors-state-", dir=parent))
        ports = free_ports(6)
        command = ["dotnet", program, f"--contentRoot={os.path.dirname(program)}", "--Logging:LogLevel:Default=Warning", *options]
        command += [f"--Raft:Nodes:{n}=127.0.0.1:{ports[n - 1]}" for n in (1, 2, 3)]
        self.nodes = [Node(n, command, self.data, ports[n + 2]) for n in (1, 2, 3)]
        self._ended = threading.Event()
        self._pool = concurrent.futures.ThreadPoolExecutor()
        self._loaded = None

    def __enter__(self):
        try:
            for node in self.nodes:
                node.start()
                self._repeat(5, lambda node=node: node.request("GET", "/health/ready", 5))
                self._repeat(0.1, node.sample_memory)
            wait_until(lambda: all(node.is_ready() for node in self.nodes), "the nodes to be ready", 90, pause=0.2)
            self.statuses()
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        return self

    def __exit__(self, kind, *_):
        self._ended.set()
        for node in self.nodes:
            node.kill()
            if kind is Failure and os.path.exists(node.log):
                with open(node.log) as log:
                    say(f"the log of node {node.number} ends:\n" + "".join(log.readlines()[-15:]))
        self._pool.shutdown()
        shutil.rmtree(self.data, ignore_errors=True)

    def _repeat(self, seconds, action):
        def loop():
            while not self._ended.wait(seconds):
                action()

        threading.Thread(target=loop, daemon=True).start()

    def statuses(self):
        return list(self._pool.map(Node.status, self.nodes))

    def call_all(self, method, path):
        return list(self._pool.map(lambda node: node.call(method, path), self.nodes))

    def leader(self):
        return wait_until(lambda: next((n for n, s in zip(self.nodes, self.statuses()) if s["leads"]), None), "a leader", 60)

    def followers(self):
        leader = self.leader()
        return [node for node in self.nodes if node is not leader]

    def catch_up(self, limit):
        """Waits until every member has applied what is committed now, and returns that index."""
        index = self.leader().status()["commit"]
        wait_until(lambda: all(s["applied"] >= index for s in self.statuses()), "all members to catch up", limit, pause=0.2)
        return index

    def fill(self, first, last, step):
        leader, said = self.leader(), time.monotonic()
        for start in range(first, last + 1, step):
            leader.call("POST", f"/fill?first={start}&count={min(step, last + 1 - start)}")
            if time.monotonic() - said > 10:
                said = time.monotonic()
                say(f"  filled {start:,} of {last:,}")

    def start_load(self, kind, records, clients=CLIENTS):
        self._loaded = self.leader()
        self._loaded.call("POST", f"/load/start?kind={kind}&clients={clients}&records={records}")

    def stop_load(self):
        result = self._loaded.call("POST", "/load/stop")
        return {**result, "per_s": result["ops"] / max(result["secs"], 0.001)}

    def load(self, name, kind, records, is_done, limit, clients=CLIENTS):
        """Writes at the leader until is_done(seconds, statuses before, statuses now), or for `limit` seconds."""
        before = self.statuses()
        cpu = sum(node.cpu_seconds() for node in self.nodes)
        verified = {max(s["verified"] for s in before)}
        self.start_load(kind, records, clients)
        began = said = time.monotonic()
        while True:
            time.sleep(0.25)
            now, seconds = self.statuses(), time.monotonic() - began
            verified.add(max(s["verified"] for s in now))
            snapshots = [n["snapshots"] - b["snapshots"] for b, n in zip(before, now)]
            if (complete := is_done(seconds, before, now)) or seconds >= limit:
                break
            if time.monotonic() - said > 10:
                said = time.monotonic()
                say(f"  {name}: {committed(now) - committed(before):,} entries and {snapshots} snapshots so far")
        result = self.stop_load()
        result.update(
            complete=complete, snapshots=snapshots, comparisons=len(verified) - 1,
            elections=max(s["term"] for s in now) - max(s["term"] for s in before),
            cpu_us=(sum(node.cpu_seconds() for node in self.nodes) - cpu) * 1e6 / max(1, result["ops"]))
        say(f"  {name}: {result['secs']:.1f} s, {result['per_s']:,.0f} a second, slowest {duration(result['max_ms'])}, "
            f"{result['errors']} failed, snapshots {snapshots}, {result['comparisons']} comparisons, {result['elections']} elections, "
            f"{result['cpu_us']:.0f} us of processor time a write" + ("" if complete else "; CUT OFF by --limit"))
        return result

    def restart(self, node, limit):
        """Seconds from the start after kill -9 until the readiness probe succeeds."""
        node.kill()
        began = time.monotonic()
        node.start()
        wait_until(node.is_ready, f"node {node.number} to be ready", limit)
        seconds = time.monotonic() - began
        self.check(node)
        return seconds

    def check(self, node):
        """Without a load, a member that is ready must have every order."""
        found, expected = node.call("GET", "/last-id"), self.leader().call("GET", "/last-id")
        if found != expected:
            raise Failure(f"Node {node.number} is ready with {found:,} of {expected:,} orders.")
