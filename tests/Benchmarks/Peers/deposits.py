"""Paced deposits to the tutorial's wallets, and what their answers say about an outage."""
import http.client, random, threading, time

from cluster import Failure
from rows import opened, say

PACE = 0.5  # The seconds from one deposit to a wallet to the next.


class Deposits:
    """A thread for each wallet deposits 1 at a time, and repeats a failed request. So the nth answer must be a balance of n."""

    def __init__(self, urls: list[str], owners: list[str]) -> None:
        self.urls = urls
        self.excluded: int | None = None  # The node that a load balancer would have taken out.
        self.acknowledged: dict[str, list[tuple[float, float]]] = {owner: [] for owner in owners}  # When sent, and when answered.
        self.failed: list[float] = []
        self.wrong: list[str] = []
        self.stopped = threading.Event()

    def __enter__(self) -> "Deposits":
        for owner in self.acknowledged:
            threading.Thread(target=self.write, args=[owner], daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stopped.set()

    def write(self, owner: str) -> None:
        done, due = self.acknowledged[owner], time.monotonic() + random.uniform(0, PACE)
        while not self.stopped.wait(due - time.monotonic()):
            sent, number = time.monotonic(), len(done) + 1
            due = sent + PACE
            url = random.choice([url for node, url in enumerate(self.urls) if node != self.excluded])
            try:
                with opened(f"{url}/wallets/{owner}/deposits/{number}?amount=1", method="PUT") as response:
                    balance = response.read().decode()
            except (OSError, http.client.HTTPException) as error:
                if not self.stopped.is_set() and not self.failures(time.monotonic() - 5):
                    say(f"  a deposit at {url} has failed: {error!r}")
                self.failed.append(time.monotonic())
                continue
            if balance != str(number):
                self.wrong.append(f"{owner} has a balance of {balance} after {number} deposits")
            done.append((sent, time.monotonic()))

    def all_served(self, since: float) -> float | None:
        """When every wallet had acknowledged a deposit that was sent after that time. Raises a Failure if any balance was wrong."""
        if self.wrong:
            raise Failure(self.wrong[0])
        firsts = [next((ended for sent, ended in done if sent > since), 0.0) for done in self.acknowledged.values()]
        return max(firsts) if all(firsts) else None

    def away(self, since: float) -> float:
        """The longest time in which one wallet has acknowledged nothing."""
        wallets = ([since, *(ended for _, ended in done if ended > since), time.monotonic()] for done in self.acknowledged.values())
        return max(later - earlier for times in wallets for earlier, later in zip(times, times[1:]))

    def failures(self, since: float) -> int:
        return sum(at > since for at in self.failed)

    def requests(self, since: float) -> int:
        return self.failures(since) + sum(ended > since for done in self.acknowledged.values() for _, ended in done)
