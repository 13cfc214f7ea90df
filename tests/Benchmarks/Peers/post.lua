-- For web.py: wrk posts, and its last line is JSON.
wrk.method = "POST"
wrk.body = ""

function done(summary, latency)
  local e = summary.errors
  io.write(string.format('{"answers": %d, "refused": %d, "broken": %d, "secs": %f, "p50_ms": %f, "p99_ms": %f}\n',
    summary.requests, e.status, e.connect + e.read + e.write + e.timeout, summary.duration / 1e6,
    latency:percentile(50) / 1e3, latency:percentile(99) / 1e3))
end
