#!/usr/bin/env python3
"""Measures a service with a large state in memory, on this build and on release 0.5.0, and prints Markdown tables. Linux only.

A row is KIND:COUNT, such as records:1m, or KIND:COUNT:BUILD for one build only. The kinds are records (in a Dictionary), classes
(mutable, in a Dictionary), sorted (records in a SortedDictionary) and immutable (in an ImmutableDictionary).
tests/Benchmarks/README.md describes the method. Progress goes to stderr.
"""
import argparse, re, sys

sys.dont_write_bytecode = True
from service import CACHE, Failure, Service, build, build_against, duration, run_main, say, size, table

THIS, RELEASE = "this", "0.5.0"
RELEASE_COMMIT = "ed5a6fa04f0121abad272b7e5c5a19093001bc39"
SMALL = 1000
ROWS = ["records:1k", "records:1m", "records:3m", "immutable:1m", "classes:1m", "sorted:1m"]

# Two default intervals of the divergence check. If none has come by then, its cost has postponed it by minutes.
COMPARISON_WAIT = 20


def row(text):
    match = re.fullmatch(rf"(records|immutable|classes|sorted):([1-9]\d*)([km]?)(?::({THIS}|{re.escape(RELEASE)}))?", text)
    if not match:
        raise argparse.ArgumentTypeError(f"'{text}' is not like records:1m, classes:200k or sorted:1m:{THIS}")
    return match[1], int(match[2]) * {"": 1, "k": 1000, "m": 1000000}[match[3]], match[4]


def options():
    a = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    a.add_argument("--rows", type=row, nargs="*", default=[row(text) for text in ROWS], help=f"default: {' '.join(ROWS)}; none only builds")
    a.add_argument("--builds", nargs="+", choices=[THIS, RELEASE], default=[THIS, RELEASE])
    a.add_argument("--warm-up", type=float, default=15, help="the least seconds of writes before the window, for the JIT compiler")
    a.add_argument("--seconds", type=float, default=8, help="the shortest window; it lasts until every member has taken a snapshot")
    a.add_argument("--limit", type=float, default=300, help="seconds after which a phase is cut off")
    a.add_argument("--cache", default=CACHE, help=f"where the build of {RELEASE} is kept; default: %(default)s")
    a.add_argument("--data", help="a folder on the disk to measure; the default is the temporary folder")
    a.add_argument("--no-build", action="store_true", help="use this build's node as it was last built")
    return a.parse_args()


def measure(program, kind, records, o):
    with Service(program, [f"--State={kind}"], o.data) as service:
        def load(name, is_done, among=records):
            return service.load(name, "update", among, is_done, o.limit)

        # The first comparisons come 10 and 20 s after the start, and later ones rarely if they are costly. So the fill comes early.
        early = load("warm-up", lambda seconds, *_: seconds >= min(o.warm_up, 4), min(records, SMALL))["secs"]
        weighed = service.followers()[0]
        empty = weighed.call("POST", "/live-heap")
        service.fill(1, records, 20000)
        filled = service.catch_up(o.limit)
        heap = weighed.call("POST", "/live-heap") - empty

        def is_settled(seconds, _, now):
            compared = any(s["verified"] >= filled for s in now) or seconds > COMPARISON_WAIT
            return compared and early + seconds >= o.warm_up and all(s["snapshot"] > filled for s in now)

        phases = [load("first snapshot", is_settled)]
        seen = {0}

        def is_period(seconds, before, now):
            # It ends as it began, when the last member has finished a snapshot, so that the rate covers whole periods.
            rounds = min(n["snapshots"] - b["snapshots"] for b, n in zip(before, now))
            is_new = rounds not in seen
            seen.add(rounds)
            return is_new and seconds >= o.seconds

        previous = service.statuses()
        window = load("window", is_period)
        phases.append(window)

        # A crash comes on average halfway between two snapshots.
        def progress(node):
            then, now = previous[node.number - 1], node.last_status
            period = (now["snapshot"] - then["snapshot"]) / max(1, now["snapshots"] - then["snapshots"])
            return (now["commit"] - now["snapshot"]) / max(1, period)

        victim = max(service.followers(), key=progress)
        if progress(victim) < 0.5:
            phases.append(load("half a period", lambda *_: progress(victim) >= 0.5))
        service.catch_up(o.limit)
        status = victim.status()
        ready = service.restart(victim, o.limit)
        say(f"  ready after {ready:.1f} s, with {status['applied'] - status['snapshot']:,} entries after the snapshot")
        victim.sample_memory()
        return {
            "rate": window["per_s"], "window": window["secs"], "snapshots": window["snapshots"], "bytes": status["snapshotBytes"],
            "slowest": max(p["max_ms"] for p in phases), "failed": sum(p["errors"] for p in phases),
            "comparisons": sum(p["comparisons"] for p in phases), "complete": all(p["complete"] for p in phases),
            "heap": heap, "peak": max(node.peak for node in service.nodes), "ready": ready,
        }


def report(results):
    def name(kind, records):
        return f"{records:,} {kind}"

    def ratio(of, to, key):
        return f"{of[key] / to[key]:.2f}" if to and to[key] else ""

    table(
        ["State", "Build", "Writes a second", "Slowest write", "Failed", "Live heap", "Peak memory of a node", "Ready after `kill -9`",
         "Window", "Snapshots in it, by member", "Snapshot", "Comparisons"],
        [[name(kind, records), which, f"{r['rate']:,.0f}", duration(r["slowest"]), f"{r['failed']}",
          size(r["heap"]) if records > SMALL else "", size(r["peak"]), f"{r['ready']:.1f} s",
          f"{r['window']:.0f} s" + ("" if r["complete"] else " (cut off)"), ", ".join(map(str, r["snapshots"])),
          size(r["bytes"]), f"{r['comparisons']}"]
         for (kind, records, which), r in results.items()])

    large = {(kind, records): r for (kind, records, which), r in results.items() if which == THIS and records > SMALL}
    table(
        ["Ratios of this build", f"Slowest write to {RELEASE}'s", "Rate to the small state's (goal: 0.7)",
         "Peak memory to live heap (3)", f"Time to ready to {RELEASE}'s (0.5)"],
        [[name(*key), ratio(r, results.get((*key, RELEASE)), "slowest"), ratio(r, results.get(("records", SMALL, THIS)), "rate"),
          f"{r['peak'] / r['heap']:.2f}", ratio(r, results.get((*key, RELEASE)), "ready")]
         for key, r in large.items()])

    keys = sorted(large)
    table(
        ["Growth of this build", "Records", "Slowest write", "Peak memory", "Time to ready"],
        [[f"from {a[1]:,} to {name(*b)}", f"{b[1] / a[1]:.2f}", *(ratio(large[b], large[a], key) for key in ("slowest", "peak", "ready"))]
         for a, b in zip(keys, keys[1:]) if a[0] == b[0]])


def main():
    o = options()
    programs = {which: build("MemoryNode", o.no_build) if which == THIS else build_against(RELEASE_COMMIT, "MemoryNode", o.cache)
                for which in o.builds}
    results, failed = {}, False
    try:
        for kind, records, only in o.rows:
            for which in (b for b in o.builds if only in (None, b)):
                say(f"{records:,} {kind}, build {which}")
                try:
                    results[kind, records, which] = measure(programs[which], kind, records, o)
                except Failure as failure:
                    failed = True
                    say(f"  FAILED: {failure}")
    finally:
        report(results)
    return 1 if failed else 0


if __name__ == "__main__":
    run_main(main)
