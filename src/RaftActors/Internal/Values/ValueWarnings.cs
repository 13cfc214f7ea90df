using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Event;

namespace RaftActors.Internal.Values;

/// <summary>Tells once for each actor system what is tolerated for the sake of programs of release 0.2.0. Thread-safe.</summary>
internal static class ValueWarnings
{
    private static readonly ConditionalWeakTable<ActorSystem, ConcurrentDictionary<string, bool>> Told = [];

    /// <summary>Logs the findings that are new, in one line.</summary>
    public static void Tell(ActorSystem system, IEnumerable<string> findings)
    {
        ConcurrentDictionary<string, bool> told = Told.GetValue(system, static _ => new(StringComparer.Ordinal));
        string[] news = [.. findings.Where(finding => !told.ContainsKey(finding) && told.TryAdd(finding, true))];
        if (news.Length > 0)
        {
            ValueLogLines.NotAllStored(Logging.GetLogger(system, typeof(RaftStreams)), string.Join(' ', news));
        }
    }
}
