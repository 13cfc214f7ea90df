#!/usr/bin/env python3
"""Measures what bad requests and long reports cost the other clients of a service, and prints Markdown tables. Linux only.

A row is sqlite:COUNT, immutable:COUNT or memory:COUNT (a Dictionary) for bad requests, or report:COUNT for queries in SQLite. A count of
orders is like 100k or 1m.
A bad request has the type of the good ones, and an unknown ID. The kinds are:

  same       one request, repeated, whose handler changes the state and then throws
  different  the same, but no two requests are equal
  early      no two are equal, and the handler throws before it changes anything

Progress goes to stderr.
"""
import argparse, collections, concurrent.futures, contextlib, itertools, random, re, statistics, subprocess, sys, time

sys.dont_write_bytecode = True
from service import CACHE, CLIENTS, ROOT, Failure, Service, build, build_against, duration, run_main, say, table

ROWS = ["sqlite:20k", "immutable:1m", "memory:100k", "memory:1m", "report:20k"]
KINDS = ["same", "different", "early"]
NONE = "none"
UNKNOWN_IDS = itertools.count(10 ** 9)
LIMIT = 120


def row(text):
    if not (match := re.fullmatch(r"(sqlite|immutable|memory|report):([1-9]\d*)([km]?)", text)):
        raise argparse.ArgumentTypeError(f"'{text}' is not like {', '.join(ROWS)}")
    return match[1], int(match[2]) * {"": 1, "k": 1000, "m": 1000000}[match[3]]


def commit(text):
    found = subprocess.run(["git", "-C", ROOT, "rev-parse", "--verify", text + "^{commit}"], capture_output=True, text=True)
    if found.returncode != 0:
        raise argparse.ArgumentTypeError(f"this clone has no commit '{text}'")
    return found.stdout.strip()


def options():
    a = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    a.add_argument("--rows", type=row, nargs="+", default=[row(text) for text in ROWS], help=f"default: {' '.join(ROWS)}")
    a.add_argument("--kinds", nargs="*", choices=KINDS, default=KINDS, help="of bad requests")
    a.add_argument("--bad-rate", type=float, default=10, help="bad requests a second")
    a.add_argument("--node-down", action="store_true", help="kill a follower before the measurement")
    a.add_argument("--http", action="store_true", help="the good clients use HTTP too, instead of calling RaftStream")
    a.add_argument("--write-rate", type=float, default=1000, help="writes a second beside the report")
    a.add_argument("--report-seconds", type=float, default=2, help="about how long one report takes")
    a.add_argument("--against", type=commit, metavar="COMMIT", help="run the report row in turns with the libraries of this commit")
    a.add_argument("--rounds", type=int, default=3, help="each has one window of every kind")
    a.add_argument("--seconds", type=float, default=5, help="of one window")
    a.add_argument("--warm-up", type=float, default=15, help="seconds of requests for the JIT compiler")
    a.add_argument("--cache", default=CACHE, help="where the build of --against is kept; default: %(default)s")
    a.add_argument("--data", help="a folder on the disk to measure; the default is the temporary folder")
    a.add_argument("--no-build", action="store_true")
    return a.parse_args()


def in_turns(cases, rounds):
    """Every other round is reversed, so that a drift of the machine favors no case."""
    return [case for number in range(rounds) for case in (reversed(cases) if number % 2 else cases)]


def median(windows, figure):
    return statistics.median(window[figure] for window in windows)


def ratio(windows, baselines, figure):
    """The median and the range of the rounds' ratios."""
    ratios = [window[figure] / max(baseline[figure], 1e-9) for window, baseline in zip(windows, baselines)]
    return f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})"


def failed_and_slowest(windows):
    return [f"{sum(w['errors'] for w in windows):,}", duration(max(w["max_ms"] for w in windows))]


@contextlib.contextmanager
def filled_service(program, records, o, state="records"):
    with Service(program, [f"--State={state}"], o.data) as service:
        service.fill(1, records, 5000)
        service.catch_up(LIMIT)
        service.call_all("POST", "/snapshot")
        if o.node_down:
            victim = service.followers()[0]
            victim.kill()
            service.nodes.remove(victim)
        yield service


def bad_requests(kind, records):
    """Every window repeats a request of its own, so it includes the cost of the first one."""
    pairs = ((random.randint(1, records), unknown) for unknown in UNKNOWN_IDS)
    for known, unknown in itertools.repeat(next(pairs)) if kind == "same" else pairs:
        yield f"/move?from={unknown}&to={known}" if kind == "early" else f"/move?from={known}&to={unknown}"


def bad_window(service, kind, records, seconds, o):
    """Bad requests go to the nodes in turn and on schedule, whether or not the earlier ones are answered."""
    nodes, count = service.nodes, 0 if kind == NONE else round(o.bad_rate * seconds)
    for i, node in enumerate(nodes):
        clients = len(range(i, CLIENTS, len(nodes)))
        node.call("POST", f"/load/start?kind={'http-move' if o.http else 'move'}&clients={clients}&records={records}")
    began, answers = time.monotonic(), []
    with concurrent.futures.ThreadPoolExecutor(count + 1) as pool:
        for i, path in zip(range(count), bad_requests(kind, records)):
            time.sleep(max(0, began + i / o.bad_rate - time.monotonic()))
            answers.append(pool.submit(nodes[i % len(nodes)].request, "POST", path, LIMIT))
        time.sleep(max(0, began + seconds - time.monotonic()))
        loads = service.call_all("POST", "/load/stop")
    result = {
        "per_s": sum(load["ops"] / load["secs"] for load in loads), "errors": sum(load["errors"] for load in loads),
        "max_ms": max(load["max_ms"] for load in loads), "statuses": [str(answer.result()[0] or "no answer") for answer in answers]}
    say(f"  {kind}: {result['per_s']:,.0f} a second, slowest {duration(result['max_ms'])}, {result['errors']} failed; {statuses([result])}")
    service.catch_up(LIMIT)
    return result


def statuses(windows):
    counts = collections.Counter(status for window in windows for status in window["statuses"])
    return ", ".join(f"{status} ({count} times)" for status, count in sorted(counts.items()))


def measure_bad_requests(name, program, records, o, state):
    windows = {kind: [] for kind in [NONE, *o.kinds]}
    with filled_service(program, records, o, state) as service:
        items = service.call_all("GET", "/items")
        bad_window(service, NONE, records, o.warm_up, o)
        say("  warmed up")
        for kind in in_turns(list(windows), o.rounds):
            windows[kind].append(bad_window(service, kind, records, o.seconds, o))
        if (left := service.call_all("GET", "/items")) != items:
            raise Failure(f"A bad request has left a change: the members had {items} items, and now have {left}.")
    return [[name, kind, f"{median(w, 'per_s'):,.0f}", "" if kind == NONE else ratio(w, windows[NONE], "per_s"), *failed_and_slowest(w),
             statuses(w)] for kind, w in windows.items()]


def closed_window(service, kind, records, seconds, clients=CLIENTS):
    service.start_load(kind, records, clients)
    time.sleep(seconds)
    return service.stop_load()


def report_window(service, kind, records, report_size, o):
    """Everything runs on the leader, where a report is most in the way."""
    if kind == "lookups":
        return closed_window(service, "lookup", records, o.seconds)
    leader = service.leader()
    if kind == "report":
        service.start_load("report", report_size, clients=1)
    result = leader.call("POST", f"/load/fixed?kind=update&rate={o.write_rate}&seconds={o.seconds}&records={records}")
    return {**result, "reports": service.stop_load() if kind == "report" else None}


def measure_reports(programs, records, o):
    windows = {(name, kind): [] for kind in [NONE, "report", "lookups"] for name in programs}
    with contextlib.ExitStack() as stack:
        services = {name: stack.enter_context(filled_service(program, records, o)) for name, program in programs.items()}
        for service in services.values():
            scan_ms = closed_window(service, "report", 10, 1, clients=1)["p50_ms"] / 10
            closed_window(service, "lookup", records, o.warm_up / 3)
            closed_window(service, "update", records, o.warm_up * 2 / 3)
        for name, kind in in_turns(list(windows), o.rounds):
            services[name].catch_up(LIMIT)
            result = report_window(services[name], kind, records, max(1, round(o.report_seconds * 1000 / scan_ms)), o)
            windows[name, kind].append(result)
            say(f"  {name}, {kind}: {result['ops'] / result['secs']:,.0f} a second, p99 {result['p99_ms']} ms, {result['errors']} failed")

    def cells(name):
        alone, beside, lookups = windows[name, NONE], windows[name, "report"], windows[name, "lookups"]
        reports = [window["reports"] for window in beside]
        return [f"{name}, {records:,} orders", f"{median(alone, 'p99_ms'):,.1f} ms", f"{median(beside, 'p99_ms'):,.1f} ms",
                ratio(beside, alone, "p99_ms"), *failed_and_slowest(beside), duration(median(reports, "p50_ms")),
                f"{median(lookups, 'per_s'):,.0f}", f"{sum(w['errors'] for w in reports + lookups):,}"]

    return [cells(name) for name in programs]


def main():
    o = options()
    projects = {kind: "MemoryNode" if kind in ("immutable", "memory") else "DiskNode" for kind, _ in o.rows}
    programs = {project: build(project, o.no_build) for project in sorted(set(projects.values()))}
    other = {o.against[:7]: build_against(o.against, "DiskNode", o.cache)} if o.against else {}
    bad, reports, failed = [], [], False
    try:
        for kind, records in o.rows:
            say(name := f"{kind}, {records:,} orders")
            try:
                if kind == "report":
                    reports += measure_reports({"this": programs["DiskNode"], **other}, records, o)
                else:
                    bad += measure_bad_requests(name, programs[projects[kind]], records, o, kind.replace("memory", "records"))
            except Failure as failure:
                failed = True
                say(f"  FAILED: {failure}")
    finally:
        table(["State", "Bad requests", "Good requests a second", "Ratio", "Failed", "Longest pause", "Status of the bad ones"], bad)
        table(["Build", "p99 of writes", "Beside a report", "Ratio", "Failed writes", "Slowest write", "A report takes",
               "Short queries a second", "Failed queries"], reports)
    return 1 if failed else 0


if __name__ == "__main__":
    run_main(main)
