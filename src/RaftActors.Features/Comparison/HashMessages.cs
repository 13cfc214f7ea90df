using RaftActors.Features.Messaging;
using RaftActors.Features.Versions;

namespace RaftActors.Features.Comparison;

/// <summary>What a comparison says about a member. The numbers are sent, and are those of the public <c>StreamHealth</c>.</summary>
internal enum Agreement
{
    Agrees = 1,
    Diverged = 13,

    /// <summary>The states differ, and no majority agrees.</summary>
    Disputed = 14,
}

/// <summary>From the leader: hash your state when you have applied exactly this index.</summary>
internal sealed record HashPoll(LogIndex Index) : ReplicaMessage
{
    /// <summary>A member that lags by fewer comparisons than this is still judged.</summary>
    public const int MaxOpenRounds = 8;

    public override MessageFields Encode() => new(5, [Index.Value]);
}

/// <summary>The build identifies the code that computed the hash.</summary>
internal sealed record HashReport(LogIndex Index, ulong Hash, uint Build, TimeSpan Cost) : ReplicaMessage
{
    public override MessageFields Encode() => new(6, [Index.Value, (long)Hash, Build, Cost.Ticks]);
}

/// <summary>From the leader, about the member that reported this hash.</summary>
internal sealed record HashVerdict(LogIndex Index, ulong Hash, Agreement Agreement, string Hashes) : ReplicaMessage
{
    public override MessageFields Encode() => new(7, [Index.Value, (long)Hash, (long)Agreement], Hashes);
}

internal static class HashMessages
{
    public static ReplicaMessage? Decode(MessageFields fields) => (fields.Kind, fields.Numbers) switch
    {
        (5, [>= 0 and var index, ..]) => new HashPoll(new LogIndex(index)),
        (6, [>= 0, _, _, >= 0 and <= TimeSpan.TicksPerDay, ..] n) =>
            new HashReport(new LogIndex(n[0]), (ulong)n[1], (uint)n[2], TimeSpan.FromTicks(n[3])),
        (7, [>= 0, _, _, ..] n) => new HashVerdict(new LogIndex(n[0]), (ulong)n[1], (Agreement)n[2], fields.Text),
        _ => null,
    };
}
