"""Slower disks and longer links for a cluster of RaftActors hosts on this machine, and what they really take. Linux only; needs cc.

    build(SLOW_DISK, o.no_build)
    with Rig(ZONES, data, o.port) as rig, Cluster("name", [*rig.prefix, *command], data, o.port) as cluster:
        limit = rig.limit()  # While the cluster is idle.
        ratio = cluster.load(1, 3, 128)["p50_ms"] / limit.ms

As a program, it takes a folder and a quantile, and prints that quantile of the times of syncs there, in ms.
"""
import dataclasses, functools, os, socket, subprocess, sys, tempfile, time
from typing import Callable

sys.dont_write_bytecode = True
from cluster import wait_until
from rows import ROOT, build

SLOW_DISK = "tests/Shared/SlowDisk/SlowDisk"
BEHIND_RELAY = "127.0.0.2"


@dataclasses.dataclass(frozen=True)
class Conditions:
    """With 0 for the sync, the disk stays as it is."""
    sync_ms: float
    round_trip_ms: float

    @property
    def ms(self) -> float:
        """No write can be acknowledged sooner."""
        return self.sync_ms + self.round_trip_ms

    def __str__(self) -> str:
        return f"sync {self.sync_ms:.3g} ms, round trip {self.round_trip_ms:.3g} ms"


ZONES, REGIONS = Conditions(2, 1), Conditions(2, 30)


@functools.cache
def slow_library(data: str) -> str:
    library, source = os.path.join(data, "slow_disk.so"), os.path.join(ROOT, os.path.dirname(SLOW_DISK), "slow_disk.c")
    subprocess.run(["cc", "-O2", "-shared", "-fPIC", "-o", library, source], check=True)
    return library


def slow_disk(data: str, delay_file: str) -> list[str]:
    """The variables with which each sync of a program, SQLite's too, first waits for the milliseconds in that file."""
    library = slow_library(os.path.abspath(data))
    return [f"DOTNET_STARTUP_HOOKS={build(SLOW_DISK, True)}", f"SLOW_DISK_LIBRARY={library}", f"LD_PRELOAD={library}",
            f"SLOW_DISK_DELAY={delay_file}"]


def time_ms(action: Callable[[], object], quantile: float, seconds: float = 0.3) -> float:
    times: list[float] = []
    while sum(times) < seconds:
        began = time.perf_counter()
        action()
        times.append(time.perf_counter() - began)
    return sorted(times)[int(len(times) * quantile)] * 1000


def time_sync(folder: str, quantile: float) -> float:
    """Like the write-ahead log, it overwrites a block of a file that has its final size."""
    with tempfile.TemporaryFile(dir=folder) as file:
        return time_ms(lambda: (os.pwrite(file.fileno(), bytes(4096), 0), os.fdatasync(file.fileno())), quantile)


def corrected(wanted: float, got: float) -> float:
    """By at most half a millisecond: more comes from a machine that is busy just now."""
    return max(0, wanted - min(got - wanted, 0.5))


class Rig:
    """For the nodes with so many ports from this one on. The next port is used too.

    The disk and the relay take some time themselves, so the delays are lowered until the measured times are those of the conditions.
    """

    address = BEHIND_RELAY  # Where the nodes have to listen.

    def __init__(self, conditions: Conditions, data: str, port: int, size: int = 3) -> None:
        self.conditions, self.data, self.ports = conditions, os.path.abspath(data), range(port, port + size + 1)
        self.delay_file = os.path.join(self.data, f"sync-delay-{port}")
        self.relay: subprocess.Popen[bytes] | None = None
        # Put it before the command of a node.
        self.prefix = ["env", f"Raft__ListenOn={BEHIND_RELAY}", *(slow_disk(data, self.delay_file) if conditions.sync_ms else [])]

    def __enter__(self) -> "Rig":
        try:
            wanted = self.conditions
            self.delay(wanted.sync_ms, wanted.round_trip_ms)
            got = self.limit(quantile=0.1)
            self.delay(corrected(wanted.sync_ms, got.sync_ms), corrected(wanted.round_trip_ms, got.round_trip_ms))
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        if self.relay:
            self.relay.kill()
            self.relay.wait()

    def delay(self, sync_ms: float, round_trip_ms: float) -> None:
        with open(self.delay_file, "w") as file:
            file.write(f"{sync_ms:.3f}")
        self.__exit__()
        relay = os.path.join(os.path.dirname(os.path.abspath(__file__)), "relay.py")
        self.relay = subprocess.Popen([sys.executable, relay, str(round_trip_ms / 2), *map(str, self.ports)], stdin=subprocess.DEVNULL)

    def limit(self, quantile: float = 0.5) -> Conditions:
        """What a sync and a round trip take now."""
        probe = [*self.prefix, sys.executable, os.path.abspath(__file__), self.data, str(quantile)]
        return Conditions(float(subprocess.check_output(probe)), self.time_round_trip(quantile))

    def time_round_trip(self, quantile: float) -> float:
        port = self.ports[-1]
        with socket.create_server((BEHIND_RELAY, port)) as server:
            server.settimeout(10)
            with wait_until(lambda: socket.create_connection(("127.0.0.1", port), 10), "the relay", 10) as near, server.accept()[0] as far:
                for end in (near, far):
                    end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                return time_ms(lambda: (near.send(b"?"), far.recv(1), far.send(b"!"), near.recv(1)), quantile)


if __name__ == "__main__":
    print(time_sync(sys.argv[1], float(sys.argv[2])))
