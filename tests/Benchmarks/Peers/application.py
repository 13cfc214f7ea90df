"""An application that runs on RaftActors or on PostgreSQL. LargeState must be on the path of modules."""
import json
from typing import Callable

from cluster import Cluster, Failure, Run
from postgresql import PostgreSql
from web import usage


class Application:
    """Without RaftActors, its first process counts as the leader."""

    def __init__(self, cluster: Cluster, database: PostgreSql | None = None) -> None:
        self.cluster, self.database = cluster, database
        self.servers = [server.pid for server in database.servers] if database else []
        for node in cluster.nodes:
            cluster.wait_for(node)

    def leader(self) -> int:
        return 0 if self.servers or len(self.cluster.nodes) == 1 else self.cluster.leader()

    def follower(self, number: int = 1) -> int:
        return (self.leader() + number) % len(self.cluster.nodes)

    def call(self, node: int, line: str) -> Run:
        return self.measure(line, lambda node: json.loads(self.cluster.ask(node, line, 300)), [node])

    def measure(self, name: str, load: Callable[[int], Run], nodes: list[int]) -> Run:
        """Runs the load on all these nodes at once. Processor time is that of all processes, the database's too."""
        before = usage(self.servers)[0]
        run = self.cluster.measure(load, nodes)
        if run["errors"]:
            raise Failure(f"{run['errors']} operations of '{name}' have failed on {self.cluster.name}")
        run["cpu_us"] += (usage(self.servers)[0] - before) * 1e6 / run["ops"]
        return run
