"""Hosts on one bridge, as network namespaces. They have no names and end with their processes, so runs never collide. Linux only."""
import os, subprocess, sys

from cluster import Failure

NETWORK = "192.0.2"  # Reserved for documentation.
WEB, PEERS = 5000, 4000  # The ports on each host.
PARENT = "RAFT_BENCH_PARENT_NETWORK"


def shell(script: str, enter: list[str] | None = None) -> None:
    subprocess.run([*(enter or []), "sh", "-ec", f"PATH=$PATH:/usr/sbin:/sbin\n{script}"], check=True)


def isolate(*arguments: str) -> None:
    """Starts this script again, with further arguments, in a namespace that has a bridge and no link to this machine's network."""
    network = os.readlink("/proc/self/ns/net")
    if os.environ.get(PARENT, network) == network:
        user = ["--user", "--map-root-user"] if os.geteuid() else []
        os.execvpe("unshare", ["unshare", *user, "--net", sys.executable, *sys.argv, *arguments], {**os.environ, PARENT: network})
    shell(f"ip link add name hosts up type bridge\nip address add {NETWORK}.254/24 dev hosts")


class Host:
    """Needs isolate()."""
    made = 0

    def __init__(self) -> None:
        Host.made += 1
        self.address, self.link = f"{NETWORK}.{Host.made % 250 + 1}", f"host{Host.made}"
        self.holder = subprocess.Popen(["unshare", "--net", "cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        self.enter = ["nsenter", "--target", str(self.holder.pid), "--net"]

    def __enter__(self) -> "Host":
        # Until cat runs, the process is still in this namespace.
        assert self.holder.stdin and self.holder.stdout
        self.holder.stdin.write(b"\n")
        if not self.holder.stdout.readline():
            raise Failure("a network namespace could not be created")
        shell(f"ip link add name {self.link} master hosts up type veth peer name eth0 netns {self.holder.pid}\nip neighbour flush all")
        shell(f"ip link set lo up\nip address add {self.address}/24 dev eth0\nip link set eth0 up", self.enter)
        return self

    def __exit__(self, *_: object) -> None:
        self.holder.communicate()

    def unplug(self) -> None:
        """Nothing arrives any more, and nobody is told."""
        shell(f"ip link set {self.link} nomaster")

    def plug(self) -> None:
        shell(f"ip link set {self.link} master hosts")


def web_node(hosts: list[Host], node: int, program: str, folder: str, variables: list[str], verbose: bool) -> list[str]:
    """The command that runs a web application on one of the hosts, with all of them in its section Raft."""
    nodes = [f"--Raft:Nodes:{n + 1}={host.address}:{PEERS}" for n, host in enumerate(hosts)]
    logging = ["--Logging:LogLevel:Default=Warning"] if not verbose else [
        "--Logging:LogLevel:Microsoft=Warning", "--Logging:Console:FormatterName=simple",
        "--Logging:Console:FormatterOptions:SingleLine=true", "--Logging:Console:FormatterOptions:TimestampFormat=HH:mm:ss.fff "]
    return [*hosts[node].enter, "env", "-C", folder, *variables, "dotnet", program, f"--urls=http://0.0.0.0:{WEB}",
            f"--contentRoot={os.path.dirname(os.path.abspath(__file__))}", f"--Raft:NodeId={node + 1}", *nodes, *logging,
            "--RaftDashboard:AllowLocal=true"]
