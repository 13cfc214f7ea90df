using System.Collections.Concurrent;
using System.Net;
using Akka.Actor;
using Akka.Event;
using RaftActors.Logs;

namespace RaftActors.Transport;

/// <summary>
/// Every line that the transport logs. A peer that tries again five times a second must not fill the log: what is said of one host comes
/// at most once in ten seconds. Thread-safe.
/// </summary>
internal sealed class LogLines(ILoggingAdapter log)
{
    private const int MaxHosts = 1000;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);
    private readonly ConcurrentDictionary<(int Id, string Host), RateLimitedLog> _repeated = new();

    public void NotAccepted(string reason)
    {
        if (MayWrite(201, "", out long suppressed))
        {
            log.Event(201).Warning(
                "A connection could not be accepted: {Reason} ({Suppressed} similar messages suppressed)",
                reason, suppressed);
        }
    }

    public void Refused(EndPoint? remote, string reason)
    {
        if (MayWrite(202, (remote as IPEndPoint)?.Address.ToString() ?? "", out long suppressed))
        {
            log.Event(202).Warning(
                "A connection from [{Remote}] was refused: {Reason} ({Suppressed} similar messages suppressed)",
                remote, reason, suppressed);
        }
    }

    public void Ended(Address remote, bool isReset, string reason)
    {
        if (MayWrite(203, remote.Host ?? "", out long suppressed))
        {
            log.Event(203).Log(
                isReset ? LogLevel.InfoLevel : LogLevel.WarningLevel, null,
                "The connection with [{Remote}] has ended: {Reason} ({Suppressed} similar messages suppressed)",
                remote, reason, suppressed);
        }
    }

    public void FileRenewed(string path) => log.Event(204).Info(
        "[{Path}] was reloaded and is used for new connections.",
        path);

    public void FileUnusable(string path, string reason) =>
        log.Event(205).Warning(
            "[{Path}] has changed but cannot be used, so its previous content stays in use: {Reason}",
            path, reason);

    public void Expiring(string what) => log.Event(840).Warning(
        "Renew a TLS certificate: {Expiry}. After that, new connections fail, and a node that restarts cannot rejoin.",
        what);

    public void Expired(string what) => log.Event(841).Error(
        "Renew a TLS certificate: {Expiry}. Open connections continue, but new ones fail until its file is replaced.",
        what);

    private bool MayWrite(int id, string host, out long suppressed)
    {
        if (_repeated.Count >= MaxHosts)
        {
            _repeated.Clear();
        }

        return _repeated.GetOrAdd((id, host), static _ => new RateLimitedLog(Interval))
            .MayWrite(TimeSpan.FromMilliseconds(Environment.TickCount64), out suppressed);
    }
}
