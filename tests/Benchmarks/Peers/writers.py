"""Paced HTTP writers that never retry, and what their answers say about an outage."""
import asyncio, bisect, dataclasses, random, time
from typing import Callable

WRITERS, PACE = 3, 0.025  # On each node, and the seconds from one request of a writer to its next.
PROBE_EVERY = 0.01
TIMEOUT = 15  # Longer than any server's own.


@dataclasses.dataclass(frozen=True)
class Target:
    address: str
    port: int
    write: bytes
    probe: bytes  # A write that does not change what the writers count.


@dataclasses.dataclass(frozen=True)
class Answer:
    node: int
    is_probe: bool
    sent: float
    ended: float
    status: int  # 0 if there was no answer.
    body: str

    @property
    def ok(self) -> bool:
        return self.status == 200


def post(path: str, body: str = "") -> bytes:
    return f"POST {path} HTTP/1.1\r\nHost: node\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode()


class Connection:
    def __init__(self, target: Target) -> None:
        self.target = target
        self.streams: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None

    async def send(self, request: bytes) -> tuple[int, str]:
        try:
            return await asyncio.wait_for(self.exchange(request), TIMEOUT)
        except (OSError, EOFError, asyncio.TimeoutError) as error:
            self.close()
            return 0, repr(error)

    async def exchange(self, request: bytes) -> tuple[int, str]:
        reader, writer = self.streams = self.streams or await asyncio.open_connection(self.target.address, self.target.port)
        writer.write(request)
        first, *lines = (await reader.readuntil(b"\r\n\r\n")).decode().lower().split("\r\n")
        length = next((int(line.split(":")[1]) for line in lines if line.startswith("content-length:")), None)
        body = await reader.readexactly(length or 0)
        if length is None:
            while size := int(await reader.readuntil(b"\r\n"), 16):
                body += (await reader.readexactly(size + 2))[:-2]
            while await reader.readuntil(b"\r\n") != b"\r\n":  # Trailers.
                pass
        return int(first.split()[1]), body.decode()

    def close(self) -> None:
        if self.streams:
            self.streams[1].close()
        self.streams = None


class Load:
    """The writers of all nodes, and their answers in the order of arrival."""

    def __init__(self, targets: list[Target]) -> None:
        self.targets, self.healthy = targets, list(range(len(targets)))
        self.answers: list[Answer] = []
        self.running, self.last_success = True, 0.0
        self.tasks = [(node, asyncio.create_task(self.write(node))) for node in self.healthy for _ in range(WRITERS)]

    async def request(self, node: int, connection: Connection, is_probe: bool) -> None:
        sent = time.monotonic()
        status, body = await connection.send(connection.target.probe if is_probe else connection.target.write)
        self.answers.append(answer := Answer(node, is_probe, sent, time.monotonic(), status, body))
        if answer.ok and node in self.healthy:
            self.last_success = answer.ended

    async def write(self, node: int) -> None:
        connection = Connection(self.targets[node])
        try:
            await asyncio.sleep(random.uniform(0, PACE))
            while self.running:
                due = time.monotonic() + PACE
                await self.request(node, connection, False)
                await asyncio.sleep(due - time.monotonic())
        finally:
            connection.close()

    async def probe(self, node: int) -> None:
        connection = Connection(self.targets[node])
        await self.request(node, connection, True)
        connection.close()

    async def watch(self, until: Callable[[], bool], probing: bool) -> None:
        """While nothing succeeds, probes keep arriving on new connections. So requests that hang do not make a pause look longer."""
        while not until():
            await asyncio.sleep(PROBE_EVERY)
            if probing and time.monotonic() - self.last_success > PACE:
                node = self.healthy[len(self.tasks) % len(self.healthy)]
                self.tasks.append((node, asyncio.create_task(self.probe(node))))

    async def stop(self) -> None:
        """Waits for the open requests of the healthy nodes."""
        self.running = False
        await asyncio.gather(*(task for node, task in self.tasks if node in self.healthy))
        for _, task in self.tasks:
            task.cancel()

    def successes(self, node: int) -> list[float]:
        return [a.ended for a in self.answers if a.node == node and a.ok and not a.is_probe]

    def rate(self, start: float, end: float) -> float:
        """Writes a second on a healthy node."""
        return sum(start <= at < end for node in self.healthy for at in self.successes(node)) / (end - start) / len(self.healthy)

    def pause(self, fault: float, end: float) -> float:
        """The longest time in which no write on any healthy node has succeeded."""
        times = [fault, *(a.ended for a in self.answers if a.ok and a.node in self.healthy and fault < a.ended < end), end]
        return max(later - earlier for earlier, later in zip(times, times[1:]))

    def rate_back(self, rate: float, fault: float, end: float) -> float:
        """From the fault until each healthy node makes nine tenths of the rate in every second. Infinite if the last second does not."""
        times = [self.successes(node) for node in self.healthy]
        starts = [fault + step / 20 for step in range(int((end - fault - 1) * 20) + 1)]
        slow = [at for at in starts if any(bisect.bisect(t, at + 1) - bisect.bisect(t, at) < 0.9 * rate for t in times)]
        return float("inf") if not starts or starts[-1] in slow else max(slow, default=fault) - fault
