using Akka.Actor;

namespace RaftActors.Hosting.Dashboard;

/// <summary>Something that happened to a stream here, in words.</summary>
internal sealed record DashboardEvent(DateTimeOffset Time, string Stream, string Text);

/// <summary>Hears of elections, changes of members and failures.</summary>
internal sealed class EventListener : UntypedActor
{
    private readonly DashboardFeed _feed;

    public EventListener(DashboardFeed feed) => _feed = feed;

    public static string Describe(StreamMembership membership) =>
        string.Join(", ", membership.Members.Select(m => m.Kind == MemberKind.Voter ? $"{m.Id}" : $"{m.Id} ({m.Kind})"));

    protected override void OnReceive(object message)
    {
        if (message is StreamEvent happened && InWords(happened) is { } text)
        {
            string? name = RaftStreams.Get(Context.System).TryGetStream(happened.Stream, out RaftStream? stream) ? stream.Definition.Name : null;
            _feed.Add(new DashboardEvent(DateTimeOffset.UtcNow, name ?? happened.Stream.ToString(), text));
        }
    }

    private static string? InWords(StreamEvent happened) => happened switch
    {
        StreamRoleChanged e => $"{e.Role} in term {e.Term}, {(e.Leader == NodeId.None ? "no leader known" : $"leader is node {e.Leader}")}: {e.Reason}",
        StreamMembershipChanged e => $"The membership is changing to {Describe(e.Membership)}",
        StreamMembershipCommitted e => $"Members are {Describe(e.Membership)}",
        StreamMemberLostJournal e => $"Node {e.Member} lost its journal",
        StreamSnapshotInstalled e => $"The leader's snapshot is installed, up to entry {e.Index}",
        StreamRecoveryForced e => $"A recovery was forced on node {e.Origin}",
        StreamMemberFenced => "A forced recovery excluded this member",
        StreamFailed e => $"Failed: {e.Reason}",
        StreamStarted => "Started",
        StreamStopped => "Stopped",
        _ => null,
    };
}
