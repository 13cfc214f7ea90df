#!/usr/bin/env python3
"""Ours beside braft, in turns on the same machine and disk. Prints one line for each run, then the medians and their ratios.

    python3 compare.py --braft FILE [--clients 1,64,512] [--rounds 5] [--seconds 4] [--warm-up 15] [--bytes 128]
                       [--port 21100] [--data DIR] -- COMMAND...

FILE is braft_node, built from braft_node.cpp against baidu's braft (measured with commit ab0017f, on brpc 71871ee9).
COMMAND starts one of three nodes of ours; {id}, {dir} and {ports} are filled in, for instance
    dotnet RaftActors.Bench.dll bench-node --id {id} --data {dir} --ports {ports}
Both speak the same lines on port + 1000: state, waitlead, load CLIENTS SECONDS BYTES MAXOPS.
Each round starts both clusters anew, warms them up, and measures every load; who goes first alternates. Braft's three nodes
have the ports from --port on, ours those from 10 above it.
"""
import argparse, concurrent.futures, json, os, shutil, socket, statistics, subprocess, tempfile, time

MEASURED = ("per_s", "p50_ms", "p99_ms", "cpu_us", "switches")


class Cluster:
    def __init__(self, name, command, data, base, size=3):
        self.name, self.ports = name, [base + i for i in range(size)]
        self.data = os.path.join(data, name)
        shutil.rmtree(self.data, ignore_errors=True)
        self.nodes = []
        for i in range(size):
            folder = os.path.join(self.data, str(i))
            os.makedirs(folder)
            filled = [w.format(id=i, dir=folder, ports=",".join(map(str, self.ports))) for w in command]
            log = open(os.path.join(self.data, f"{i}.log"), "w")
            self.nodes.append(subprocess.Popen(filled, stdout=log, stderr=log, stdin=subprocess.DEVNULL))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()

    def wait_for(self, node, patience=60):
        end = time.time() + patience
        while True:
            try:
                return self.ask(node, "state", 2)
            except OSError:
                if time.time() > end:
                    raise
                time.sleep(0.1)

    def ask(self, node, line, timeout):
        with socket.create_connection(("127.0.0.1", self.ports[node] + 1000), timeout=timeout) as s:
            s.settimeout(timeout)
            s.sendall((line + "\n").encode())
            return s.makefile().readline().strip()

    def leader(self, patience=60):
        end = time.time() + patience
        while time.time() < end:
            for i in range(len(self.nodes)):
                try:
                    if self.ask(i, "state", 2).split()[0] == "1":
                        return i
                except (OSError, IndexError):
                    pass
            time.sleep(0.1)
        raise SystemExit(f"{self.name}: no leader; its log: {self.data}")

    def cpu(self):
        total = 0
        for p in self.nodes:
            fields = open(f"/proc/{p.pid}/stat").read().rsplit(")", 1)[1].split()
            total += int(fields[11]) + int(fields[12])
        return total / os.sysconf("SC_CLK_TCK")

    def switches(self):
        total = 0
        for p in self.nodes:
            for task in os.listdir(f"/proc/{p.pid}/task"):
                try:
                    with open(f"/proc/{p.pid}/task/{task}/status") as status:
                        total += next(int(line.split()[1]) for line in status if line.startswith("voluntary"))
                except OSError:
                    pass  # It has just ended.
        return total

    def load(self, clients, seconds, size, nodes=None):
        """At the leader, or spread over these nodes."""
        nodes = nodes and nodes[:clients]
        return self.run(f"load {clients // len(nodes or [0])} {seconds} {size} 100000000", seconds, nodes)

    def run(self, line, seconds, nodes=None):
        """Counts are summed over the nodes; of times, the longest is taken."""
        nodes = nodes or [self.leader()]
        before, slept = self.cpu(), self.switches()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            answers = list(pool.map(lambda node: json.loads(self.ask(node, line, seconds * 5 + 60)), nodes))
        if any("error" in a or not a["ops"] for a in answers):
            raise SystemExit(f"{self.name}: {answers}")
        answer = {key: (sum if key in ("ops", "errors") else max)(a[key] for a in answers) for key in answers[0]}
        answer["per_s"] = answer["ops"] / answer["secs"]
        answer["switches"] = (self.switches() - slept) / answer["ops"]
        answer["cpu_us"] = (self.cpu() - before) * 1e6 / answer["ops"]
        return answer

    def stop(self):
        for p in self.nodes:
            p.kill()
        for p in self.nodes:
            p.wait()
        shutil.rmtree(self.data, ignore_errors=True)


def main():
    a = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    a.add_argument("--braft", required=True, help="the built braft_node")
    a.add_argument("--clients", default="1,64,512")
    a.add_argument("--rounds", type=int, default=5)
    a.add_argument("--seconds", type=float, default=4)
    a.add_argument("--warm-up", type=float, default=15)
    a.add_argument("--bytes", type=int, default=128)
    a.add_argument("--port", type=int, default=21100)
    a.add_argument("--data")
    a.add_argument("command", nargs="+")
    o = a.parse_args()
    data = o.data or tempfile.mkdtemp(prefix="compare-")
    braft = [os.path.abspath(o.braft), "--id", "{id}", "--data", "{dir}", "--ports", "{ports}",
             "--raft_use_fsync_rather_than_fdatasync=false"]
    loads = [int(c) for c in o.clients.split(",")]
    seen = {}
    for r in range(o.rounds):
        pair = [("braft", braft, o.port), ("ours", o.command, o.port + 10)]
        for name, command, base in pair if r % 2 == 0 else reversed(pair):
            cluster = Cluster(name, command, data, base)
            try:
                cluster.leader()
                cluster.load(64, o.warm_up, o.bytes)
                for c in loads:
                    run = cluster.load(c, o.seconds, o.bytes)
                    seen.setdefault((c, name), []).append(run)
                    print(f"round {r + 1} {name:5} {c:4} clients {run['per_s']:9.0f}/s"
                          f"  p50 {run['p50_ms']:.3f}  p99 {run['p99_ms']:.3f} ms  {run['cpu_us']:.1f} us/entry"
                          f"  {run['switches']:.2f} switches  errors {run['errors']}", flush=True)
            finally:
                cluster.stop()
    print("\nmedians, and ours divided by braft (above 1 is more entries, below 1 is less time)")
    for c in loads:
        m = {n: {k: statistics.median(x[k] for x in seen[c, n]) for k in MEASURED} for n in ("braft", "ours")}
        medians = {f"{n}_{k}": round(v, 3) for n in m for k, v in m[n].items()}
        ratios = {f"ratio_{k}": round(m["ours"][k] / max(1e-9, m["braft"][k]), 2) for k in MEASURED}
        print(json.dumps({"clients": c, **medians, **ratios}))
    if not o.data:
        shutil.rmtree(data, ignore_errors=True)


if __name__ == "__main__":
    main()
