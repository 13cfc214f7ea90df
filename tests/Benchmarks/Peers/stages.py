#!/usr/bin/env python3
"""Where the time of a lone write goes and who wakes whom, from a trace of system calls. Needs Linux's perf and the right to trace.

    python3 stages.py [--warm-up 15] [--seconds 3] [--port 21100] -- COMMAND...
    python3 stages.py --trace FILE --leader PID

COMMAND starts a node; {id}, {dir} and {ports} are filled in, for instance
    dotnet RaftActors.Bench.dll bench-node --id {id} --data {dir} --ports {ports}
Two are started: with one follower, every message in the trace is on the path of the write.
FILE is what `perf script -F comm,pid,tid,time,event,trace` has printed. Tracing makes a write slower: compare traces with traces.
"""
import argparse, bisect, collections, os, re, shutil, statistics, subprocess, sys, tempfile

sys.dont_write_bytecode = True
from cluster import Cluster

CALLS = {"enter_sendto": "send", "enter_sendmsg": "send", "exit_recvfrom": "receive", "exit_recvmsg": "receive",
         "enter_pwrite64": "write", "enter_pwritev": "write", "exit_fdatasync": "synced"}
STAGES = ("leader sends, until the follower has read", "follower, until it writes", "write and fdatasync", "follower, until it answers",
          "answer, until the leader has read", "leader commits, applies, answers, and sends the next")
LINE = re.compile(r"\s*(?P<name>.+?)\s+(?P<pid>\d+)/(?P<tid>\d+)\s+(?P<time>[\d.]+):\s+\w+:(?:sys_)?(?P<event>\w+): (?P<rest>.*)")


def record(o):
    """The lines of a trace of one client's writes, and the leader's process."""
    with tempfile.TemporaryDirectory(prefix="stages-") as data:
        cluster = Cluster("ours", o.command, data, o.port, size=2)
        try:
            print(f"warming up for {o.warm_up} s", file=sys.stderr)
            cluster.load(1, o.warm_up, 128)
            events = ",".join(["sched:sched_waking", *(f"syscalls:sys_{call}" for call in CALLS)])
            file, pids = os.path.join(data, "perf.data"), ",".join(str(node.pid) for node in cluster.nodes.values())
            perf = subprocess.Popen(["perf", "record", "-q", "-m", "4096", "-e", events, "-o", file, "-p", pids, "sleep", str(o.seconds)])
            cluster.load(1, o.seconds + 1, 128)
            if perf.wait() != 0:
                raise SystemExit("perf could not record; it needs root, or kernel.perf_event_paranoid = -1")
            leader = cluster.nodes[cluster.leader()].pid
        finally:
            cluster.stop()
        script = ["perf", "script", "-i", file, "-F", "trace:comm,pid,tid,time,event,trace"]
        return subprocess.run(script, capture_output=True, text=True, errors="replace", check=True).stdout.splitlines(), leader


def read(lines, leader):
    """When each node made which call, and how often which thread woke which."""
    calls, threads, woken = collections.defaultdict(list), {}, []
    for line in filter(None, map(LINE.match, lines)):
        role = "leader" if int(line["pid"]) == leader else "follower"
        threads[line["tid"]] = f"{role} {line['name']}"
        if line["event"] == "sched_waking":
            woken.append((line["tid"], re.search(r" pid=(\d+)", line["rest"])[1]))
        elif line["event"] in CALLS and not line["rest"].startswith("0xffff"):  # A call that failed, or found nothing to read.
            calls[role, CALLS[line["event"]]].append(float(line["time"]))
    return calls, collections.Counter((threads[by], threads[whom]) for by, whom in woken if whom in threads)


def path(calls, synced):
    """The moments of the write that the follower had on disk at this time; None where the trace has only a part of it."""
    moments = [synced]
    for call in (("follower", "write"), ("follower", "receive"), ("leader", "send")):
        at = bisect.bisect_left(calls[call], moments[0])
        if at == 0:
            return None
        moments.insert(0, calls[call][at - 1])
    for call in (("follower", "send"), ("leader", "receive"), ("leader", "send")):
        at = bisect.bisect_right(calls[call], moments[-1])
        if at == len(calls[call]):
            return None
        moments.append(calls[call][at])
    return moments


def report(calls, wakes):
    writes = [p for p in (path(calls, synced) for synced in calls["follower", "synced"]) if p]
    if not writes:
        raise SystemExit("the trace has no whole write")
    print(f"medians of {len(writes)} writes, in microseconds")
    for i, stage in enumerate(STAGES):
        print(f"{statistics.median(w[i + 1] - w[i] for w in writes) * 1e6:6.0f}  {stage}")
    print(f"{statistics.median(w[-1] - w[0] for w in writes) * 1e6:6.0f}  the whole write")
    print(f"\n{sum(wakes.values()) / len(writes):6.1f}  wake-ups a write; the frequent ones:")
    for (by, whom), count in wakes.most_common():
        if count >= len(writes) / 4:
            print(f"{count / len(writes):6.1f}  {by} -> {whom}")


def main():
    a = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    a.add_argument("--warm-up", type=float, default=15)
    a.add_argument("--seconds", type=float, default=3)
    a.add_argument("--port", type=int, default=21100)
    a.add_argument("--trace", type=argparse.FileType(errors="replace"))
    a.add_argument("--leader", type=int)
    a.add_argument("command", nargs="*")
    o = a.parse_args()
    if bool(o.command) == bool(o.trace) or bool(o.trace) != bool(o.leader):
        a.error("give either a command, or --trace and --leader")
    if o.command and not shutil.which("perf"):
        a.error("perf is not on the PATH; Debian has it in linux-perf")
    report(*read(*(record(o) if o.command else (o.trace, o.leader))))


if __name__ == "__main__":
    main()
