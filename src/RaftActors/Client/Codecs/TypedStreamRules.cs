using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Client.Codecs;

/// <summary>What the serializer needs to know about typed streams. There is one for each actor system. Thread-safe.</summary>
internal sealed class TypedStreamRules(ActorSystem system) : IValueRules
{
    private readonly ConcurrentDictionary<string, bool> _logged = new(StringComparer.Ordinal);

    /// <summary>False for commands and queries that declare their result, which release 0.2.0 did not have.</summary>
    public bool MayBeOld(Type type) =>
        (ShapeAnalysis.ArgumentOf(type, typeof(ICommand<>)) ?? ShapeAnalysis.ArgumentOf(type, typeof(IQuery<>))) is null;

    /// <summary>Logs the findings that are new, in one line.</summary>
    public void Warn(IEnumerable<string> findings)
    {
        string[] news = [.. findings.Where(finding => !_logged.ContainsKey(finding) && _logged.TryAdd(finding, true))];
        if (news.Length > 0)
        {
            ValueLogLines.NotAllStored(Logging.GetLogger(system, typeof(RaftStreams)), string.Join(' ', news));
        }
    }
}
