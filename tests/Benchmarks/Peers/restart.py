#!/usr/bin/env python3
"""How long a developer waits for the tutorials' applications after an edit: from the start of a single node on its earlier data until
/health/live answers. Prints a Markdown table. Linux only.

Each application also runs with all its assemblies precompiled, which shows the most that sparing the JIT compiler can gain. The shop also
runs on a plain SQLite file. wallets.py measures a restart in a cluster, beside PostgreSQL.
"""
import argparse, contextlib, os, socket, statistics, subprocess, sys, tempfile, time

sys.dont_write_bytecode = True
from cluster import Failure, Processes
from rows import ROOT, RUNTIME, say, table

WALLETS, SHOP = "examples/PersistentActors/PersistenceTutorial/Wallets", "examples/EfCore/DatabaseTutorial/Storefront"
TITLES = {WALLETS: "the wallets", SHOP: "the shop, with a DbContext"}

# The arguments of dotnet that make each build.
BUILDS = {
    "as it is built": ["build"],
    "precompiled": ["publish", "-r", RUNTIME, "-p:PublishReadyToRun=true"],
    "on a plain file": ["build", "-p:DefineConstants=sqlite"],
}


def options() -> argparse.Namespace:
    a = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    a.add_argument("--rounds", type=int, default=5)
    a.add_argument("--port", type=int, default=21100, help="the first of two ports")
    return a.parse_args()


def make(project: str, build: str) -> str:
    """The path of the program. It is built apart from the solution's output."""
    name, artifacts = os.path.basename(project), os.path.join(ROOT, "artifacts", "restart", build.replace(" ", "-"))
    output = os.path.join(artifacts, name)
    quiet = ["-c", "Release", "-v", "quiet", "-nologo", "-clp:NoSummary", "-p:RunAnalyzers=false"]
    command = ["dotnet", *BUILDS[build], os.path.join(ROOT, project), *quiet, "--artifacts-path", artifacts, "-o", output]
    if subprocess.run(command, stdout=sys.stderr).returncode != 0:
        raise Failure(f"{project} could not be built {build}")
    return os.path.join(output, name + ".dll")


def answers(port: int) -> bool:
    """With any status, because the shop on a plain file has no health checks."""
    with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port), timeout=30) as server:
        server.sendall(b"GET /health/live HTTP/1.1\r\nHost: localhost\r\n\r\n")
        return server.recv(4) == b"HTTP"
    return False


def time_start(processes: Processes, node: int, command: list[str], port: int) -> float:
    began = time.monotonic()
    processes.spawn(node, ["env", "-C", processes.folder(node), "ASPNETCORE_ENVIRONMENT=Development", *command])
    while not answers(port):
        if processes.nodes[node].poll() is not None or time.monotonic() - began > 60:
            raise Failure(f"{command[1]} has not started")
        time.sleep(0.01)
    seconds = time.monotonic() - began
    time.sleep(1)  # Until it has finished its start, so that it stops as it does after some use.
    processes.nodes[node].terminate()
    processes.nodes[node].wait()
    return seconds


def main() -> None:
    o = options()
    programs = {(project, build): make(project, build) for project in TITLES for build in BUILDS if project == SHOP or "file" not in build}
    times: dict[tuple[str, str], list[float]] = {key: [] for key in programs}
    single_node = ["--Raft:NodeId=1", f"--Raft:Nodes:1=127.0.0.1:{o.port + 1}", "--Raft:DataPath=../wallets-{node}"]
    with tempfile.TemporaryDirectory(prefix="restart-") as data, Processes("restart", data) as processes:
        for number in range(o.rounds + 1):
            say(f"round {number} of {o.rounds}" if number else "creating the data")
            for node, ((project, build), program) in enumerate(programs.items()):
                settings = [word.format(node=node) for word in single_node if project == WALLETS]
                seconds = time_start(processes, node, ["dotnet", program, f"--urls=http://127.0.0.1:{o.port}", *settings], o.port)
                times[project, build] += [seconds] if number else []

    def cell(values: list[float]) -> str:
        return f"{statistics.median(values):.2f} s ({min(values):.2f} to {max(values):.2f})" if values else ""

    table("A restart", BUILDS, [(title, [cell(times.get((project, build), [])) for build in BUILDS]) for project, title in TITLES.items()])


if __name__ == "__main__":
    main()
