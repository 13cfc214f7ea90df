using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using Akka.Actor;

namespace RaftActors.Transport.Tls;

/// <summary>
/// Announces the expiry of certificates in the log, to health checks and as a metric. Open connections outlive their certificates, so
/// nothing else would notice before the next restart. Thread-safe.
/// </summary>
internal sealed class ExpiryWatch(ActorSystem system, TlsCredentials credentials, LogLines log)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan LogInterval = TimeSpan.FromDays(1);
    private static readonly ConditionalWeakTable<ExpiryWatch, ActorSystem> Running = [];
    private static readonly Meter Meter = new("RaftActors", typeof(ExpiryWatch).Assembly.GetName().Version?.ToString(3));

    private Dictionary<string, DateTimeOffset> _logged = [];
    private volatile Expiry[] _expiries = [];
    private Task _check = Task.CompletedTask;
    private ICancelable? _timer;

    static ExpiryWatch() => Meter.CreateObservableGauge(
        "raftactors.certificate.expiry", Measure, "s", "Time until the first TLS certificate of this kind expires; negative after that.");

    public IEnumerable<string> Warnings
    {
        get
        {
            DateTimeOffset now = Now;
            return Overdue(now).Select(expiry => expiry.Describe(now)).Concat(credentials.Problems);
        }
    }

    private DateTimeOffset Now => system.Scheduler.Now;

    public static IEnumerable<ExpiryWatch> Of(ActorSystem system) => Running.Where(r => r.Value == system).Select(r => r.Key);

    public void Start()
    {
        Check();
        Running.AddOrUpdate(this, system);

        // Not on the scheduler's thread, and one at a time: a volume may hang.
        _timer = system.Scheduler.Advanced.ScheduleRepeatedlyCancelable(
            CheckInterval, CheckInterval, () => _check = _check.IsCompleted ? Task.Run(Check) : _check);
    }

    public void Stop()
    {
        _timer?.Cancel();
        Running.Remove(this);
    }

    // One series for each kind, also if the process has several actor systems.
    private static IEnumerable<Measurement<double>> Measure() =>
        from running in Running
        from expiry in running.Key._expiries
        group (expiry.At - running.Key.Now).TotalSeconds by expiry.Kind into kind
        select new Measurement<double>(kind.Min(), new KeyValuePair<string, object?>("certificate", kind.Key));

    // An intermediate may be both sent and trusted.
    private IEnumerable<Expiry> Overdue(DateTimeOffset now) => _expiries.Where(e => now >= e.WarnFrom).DistinctBy(e => (e.Subject, e.At));

    private void Check()
    {
        DateTimeOffset now = Now;
        _expiries = Expiry.Of(credentials.Own(), credentials.Authorities(), now);
        Dictionary<string, DateTimeOffset> logged = [];
        foreach (Expiry expiry in Overdue(now))
        {
            string text = expiry.Describe(now);
            if (!_logged.TryGetValue(text, out DateTimeOffset last) || now - last >= LogInterval)
            {
                last = now;
                Action<string> write = now > expiry.At ? log.Expired : log.Expiring;
                write(text);
            }

            logged[text] = last;
        }

        _logged = logged;
    }
}
