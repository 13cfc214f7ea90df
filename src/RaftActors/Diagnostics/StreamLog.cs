using Akka.Actor;
using Akka.Event;

namespace RaftActors.Internal.Diagnostics;

/// <summary>
/// Puts a stream's name into its log lines. The text shows the name in place of the id. The structured field <c>Stream</c> stays the id,
/// because alerts filter on it, and <c>StreamName</c> is added.
/// </summary>
internal static class StreamLog
{
    public static ILoggingAdapter Of(IActorContext context, StreamDefinition stream) =>
        stream.Name is { Length: > 0 } name
            ? context.GetLogger(new Naming(context.System.Settings.LogFormatter, stream.Id, name)).WithContext("StreamName", name)
            : context.GetLogger();

    public static ILoggingAdapter Of(ActorSystem system, object source, StreamDefinition stream) =>
        stream.Name is { Length: > 0 } name
            ? Logging.GetLogger(system, source, new Naming(system.Settings.LogFormatter, stream.Id, name)).WithContext("StreamName", name)
            : Logging.GetLogger(system, source);

    private sealed class Naming(ILogMessageFormatter inner, StreamId id, string name) : ILogMessageFormatter
    {
        public string Format(string format, params object[] args) => Format(format, args.AsEnumerable());

        public string Format(string format, IEnumerable<object> args) =>
            inner.Format(format, args.Select(value => id.Equals(value) ? name : value).ToArray());
    }
}
