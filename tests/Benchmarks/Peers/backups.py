#!/usr/bin/env python3
"""What continuous backups cost the hosted counter, beside a cluster without them. Prints Markdown tables. Linux only.

writes   The two clusters take turns. Each turn begins with a lead-in that is not measured: meanwhile the other cluster saves its last
         entries, and this one's writer reaches its steady state. So the measured seconds should be a multiple of its period, 3 s.
tenants  A catalog gets its tenants, each with a snapshot, and is idle. It is restarted with backups, and is idle again after its first
         whole backups. Then one node is restored from the folder.

Progress goes to stderr. The exit code is 1 if a measurement fails; a missed goal is only reported.
"""
import argparse, concurrent.futures, glob, json, os, shutil, signal, statistics, subprocess, sys, tempfile, time
from typing import Callable

sys.dont_write_bytecode = True
from cluster import Cluster, Failure, Run, wait_until
from rows import README_NODE, Row, build, say, started, table

TOOL = "src/RaftActors.Node/RaftActors.Node"
FOLDERS = {"shared": "{dir}/../backups", "own": "{dir}/../backups/{id}"}
LEAD_IN = 4
GOAL = 0.9


def options() -> argparse.Namespace:
    a = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    a.add_argument("mode", choices=["writes", "tenants"])
    a.add_argument("--folder", choices=FOLDERS, default="shared", help="one backup folder for all nodes, or one for each")
    a.add_argument("--clients", type=int, nargs="+", default=[64])
    a.add_argument("--rounds", type=int, default=5)
    a.add_argument("--warm-up", type=float, default=25, help="seconds for each cluster")
    a.add_argument("--seconds", type=float, default=6, help="for each load")
    a.add_argument("--bytes", type=int, default=128)
    a.add_argument("--tenants", type=int, default=1000)
    a.add_argument("--minutes", type=int, default=1, help="for which the tenants are idle")
    a.add_argument("--port", type=int, default=21100, help="the first of six ports; those 500 and 1000 higher are used too")
    a.add_argument("--data", help="a folder on the disk to measure; the default is the temporary folder")
    a.add_argument("--no-build", action="store_true")
    return a.parse_args()


def with_backups(folder: str = "shared") -> list[str]:
    """Put it before the command of a node."""
    return ["env", f"Raft__BackupPath={FOLDERS[folder]}"]


def folder_of(cluster: Cluster) -> str:
    return os.path.join(cluster.data, "backups")


def files_in(folder: str, pattern: str = "*") -> dict[str, os.stat_result]:
    """Without those that are being written, whose names begin with a dot."""
    return {path: os.stat(path) for path in glob.glob(f"{folder}/**/{pattern}", recursive=True) if os.path.isfile(path)}


def wholes_in(folder: str) -> dict[str, os.stat_result]:
    return files_in(folder, "whole/*")


def bytes_of(files: dict[str, os.stat_result]) -> int:
    return sum(file.st_size for file in files.values())


def ratio_row(
        title: str, rounds: int, seconds: float, plain: Cluster, backed_up: Cluster, load: Callable[[Cluster, float], Run]) -> list[str]:
    """The medians of the rounds, and of the ratios within each round."""
    without: list[Run] = []
    including: list[Run] = []
    for number in range(rounds):
        for cluster, runs in ((backed_up, including), (plain, without)):
            load(cluster, LEAD_IN)
            before = bytes_of(files_in(folder_of(cluster)))
            run = load(cluster, seconds)
            runs.append({**run, "saved": bytes_of(files_in(folder_of(cluster))) - before})
            say(f"{title}, round {number + 1}, {cluster.name}: {run['per_s']:,.0f}/s, {run['cpu_us']:.1f} µs, {run['errors']} failed")
        if not including[-1]["saved"]:
            raise Failure(f"{backed_up.name} has saved nothing in {seconds:g} s")

    def both(key: str, digits: int = 0) -> str:
        return "; ".join(f"{statistics.median(run[key] for run in runs):,.{digits}f}" for runs in (without, including))

    ratios = [a["per_s"] / b["per_s"] for a, b in zip(including, without)]
    middle = statistics.median(ratios)
    return [
        both("per_s"), f"**{middle:.2f}** ({min(ratios):.2f} to {max(ratios):.2f})", f"{GOAL}: {'met' if middle >= GOAL else 'MISSED'}",
        both("cpu_us", 1), both("p99_ms", 1), f"{sum(run['saved'] for run in including) / sum(run['ops'] for run in including):.1f}",
        f"{len(wholes_in(folder_of(backed_up)))}", f"{sum(run['errors'] for run in including)}"]


def ratio_table(rows: list[tuple[str, list[str]]]) -> None:
    table("Without backups; with them", [
        "Writes a second", "Ratio (lowest to highest round)", "Goal", "Processor time a write, in µs", "p99 in ms", "Bytes saved a write",
        "Whole backups so far", "Failed writes"], rows)


def restore(tool: str, cluster: Cluster, node: int, folder: str) -> tuple[float, int]:
    """Replaces the data of a node that has been killed. The seconds that the tool takes, and its peak memory in bytes."""
    shutil.rmtree(cluster.folder(node))
    with open(config := os.path.join(cluster.folder(node), "appsettings.json"), "w") as file:
        json.dump({"Raft": {"NodeId": node + 1, "Nodes": {i + 1: f"127.0.0.1:{port}" for i, port in enumerate(cluster.ports)}}}, file)
    began = time.monotonic()
    restore = ["dotnet", tool, "restore", "--from", folder, "--config", config, "--as", "production"]
    with subprocess.Popen(restore, stdout=subprocess.DEVNULL) as process:
        _, status, usage = os.wait4(process.pid, 0)
    if status != 0:
        raise Failure(f"the restore of node {node} of {cluster.name} has failed")
    return time.monotonic() - began, usage.ru_maxrss * 1024


def writes(o: argparse.Namespace, node: list[str], data: str) -> None:
    row = Row("orders with random text", arguments=("--varied",))
    with started("plain", row, node, data, o.port) as plain, \
            started("backed-up", row, [*with_backups(o.folder), *node], data, o.port + 3) as backed_up:
        for cluster in (backed_up, plain):
            cluster.load(64, o.warm_up, o.bytes)
        rows = []
        for clients in o.clients:
            title = f"{clients} client{'s' * (clients > 1)}"
            rows.append((title, ratio_row(title, o.rounds, o.seconds, plain, backed_up, lambda c, s: c.load(clients, s, o.bytes))))
        ratio_table(rows)


def idle_share(cluster: Cluster, seconds: int) -> str:
    """Of a core, for each node. It is the median of periods of 3 s, because the JIT compiler is still at work in some."""
    shares = []
    for _ in range(seconds // 3):
        before = sum(cluster.cpu())
        time.sleep(3)
        shares.append((sum(cluster.cpu()) - before) / 3 / len(cluster.nodes))
    return f"{statistics.median(shares):.1%} ({min(shares):.1%} to {max(shares):.1%})"


def tenants(o: argparse.Namespace, node: list[str], data: str) -> None:
    tool, row = build(TOOL, o.no_build), Row("tenants", arguments=("--catalog", str(o.tenants), "--snapshots"), catalog=o.tenants)
    with started("tenants", row, node, data, o.port) as cluster:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda member: cluster.ask(member, "snapshot", 120), cluster.nodes))
        say(f"idle without backups: {(without := idle_share(cluster, 21))}")
        cluster.kill_all()
        cluster.command = [*with_backups(o.folder), *cluster.command]
        cluster.start_all()
        folder, expected = folder_of(cluster), o.tenants * (1 if o.folder == "shared" else len(cluster.nodes))
        began = time.monotonic()
        wait_until(lambda: cluster.check() or time.sleep(1) or len(wholes_in(folder)) >= expected, "the first whole backups", 600)
        say(f"the tenants have whole backups {(first := time.monotonic() - began):.0f} s after the start")
        time.sleep(12)  # Until the nodes have noted the last of them in their log files.

        files = files_in(folder)
        say(f"idle with backups: {(including := idle_share(cluster, 60 * o.minutes))}")
        added = {path: file for path, file in files_in(folder).items() if path not in files}
        say(f"meanwhile: {len(added)} files, {bytes_of(added):,} bytes")
        times = [file.st_mtime for file in wholes_in(folder).values()]
        cluster.kill_all()
        seconds, memory = restore(tool, cluster, 0, folder)
    table(f"{o.tenants:,} tenants", ["Measured"], [
        ("the first whole backups", [f"{len(times):,} files in {max(times) - min(times):.0f} s; {first:.0f} s after the start"]),
        ("the folder then", [f"{len(files):,} files, {bytes_of(files):,} bytes"]),
        ("idle: written a minute, by all nodes", [f"{len(added) / o.minutes:g} files, {bytes_of(added) / o.minutes:,.0f} bytes"]),
        ("idle: share of a core for each node, without backups; with them", [f"{without}; {including}"]),
        ("the tool restores a node", [f"{seconds:.1f} s, {memory / 1e6:.0f} MB"])])


def main() -> None:
    o = options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # So that the nodes are stopped.
    node = ["dotnet", build(README_NODE, o.no_build)]
    with tempfile.TemporaryDirectory(prefix="backups-", dir=o.data) as data:
        {"writes": writes, "tenants": tenants}[o.mode](o, node, data)


if __name__ == "__main__":
    main()
