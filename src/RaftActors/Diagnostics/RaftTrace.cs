using System.Diagnostics;
using RaftActors.Internal.Configuration;

namespace RaftActors.Internal.Diagnostics;

/// <summary>
/// The activity source "RaftActors". One write is a span where its client is, and below that one for each member that brings it to its
/// disk.
/// </summary>
internal static class RaftTrace
{
    private static readonly ActivitySource Source = new(RaftMeter.Name, typeof(RaftTrace).Assembly.GetName().Version?.ToString(3));

    /// <summary>Somebody listens here.</summary>
    public static bool IsOn => Source.HasListeners();

    /// <summary>Begins the span of a proposal; null when nobody wants it.</summary>
    /// <param name="member">The stream.</param>
    /// <param name="caller">What it is a part of; by default the current activity of this thread.</param>
    public static Activity? Begin(StreamContext member, ActivityContext caller)
    {
        // The client's own activity stays the current one: what it does meanwhile is no part of the write.
        Activity? current = Activity.Current;
        Activity? span = Source.StartActivity("raftactors.propose", ActivityKind.Internal, caller, member.Tags);
        Activity.Current = current;
        return span;
    }

    /// <summary>
    /// Begins the span of a command that may go to a member elsewhere, below this thread's current activity. An actor has none, so there
    /// it is the first of its trace.
    /// </summary>
    /// <param name="stream">The stream; the client does not know its name.</param>
    public static Activity? BeginCommand(StreamId stream)
    {
        if (!IsOn)
        {
            return null;
        }

        Activity? current = Activity.Current;
        Activity? span = Source.StartActivity("raftactors.command", ActivityKind.Client);
        Activity.Current = current;
        return span?.SetTag("raftactors.stream.id", (long)stream.Value);
    }

    /// <summary>Ends it, on any thread.</summary>
    public static void End(Activity? span, string? error)
    {
        if (span is null)
        {
            return;
        }

        if (error is not null)
        {
            span.SetTag("error.type", error).SetStatus(ActivityStatusCode.Error);
        }

        // It would make what was current on the client's thread current on this one.
        Activity? current = Activity.Current;
        span.Stop();
        Activity.Current = current;
    }

    /// <summary>This member has brought an entry to its disk.</summary>
    /// <param name="member">The stream.</param>
    /// <param name="proposal">The span of the proposal that the entry was.</param>
    /// <param name="duration">How long the write took.</param>
    public static void Appended(StreamContext member, ActivityContext proposal, TimeSpan duration)
    {
        DateTimeOffset end = DateTimeOffset.UtcNow;
        Source.StartActivity("raftactors.append", ActivityKind.Internal, proposal, member.Tags, null, end - duration)?.Dispose();
    }
}
