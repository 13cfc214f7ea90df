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

    /// <summary>Its hash cannot be compared with that of a majority.</summary>
    Unknown = 18,

    /// <summary>Its outcomes differ from those of the same code, so no rollback would help. No health has this number.</summary>
    NotRepeatable = 100,
}

/// <summary>From the leader: hash your state when you have applied exactly this index.</summary>
internal sealed record HashPoll(LogIndex Index) : ReplicaMessage
{
    /// <summary>A member that lags by fewer comparisons than this is still judged.</summary>
    public const int MaxOpenRounds = 8;

    public override MessageFields Encode() => new(5, [Index.Value]);
}

/// <summary>The basis identifies what was hashed and how.</summary>
internal sealed record HashReport(LogIndex Index, ulong Hash, uint Basis, TimeSpan Cost) : ReplicaMessage
{
    /// <summary>Asks the leader for a comparison.</summary>
    public static HashReport Request { get; } = new(LogIndex.Zero, 0, 0, TimeSpan.Zero);

    /// <summary>The member's hash comes from a replay that has proved unreliable, so it confirms and outvotes nobody.</summary>
    public bool IsInDoubt { get; init; }

    /// <summary>
    /// The member serves nothing until a majority agrees with it, because it was outvoted before or has just restarted with new code. So it
    /// disputes no state that is served. Never from release 0.7.0.
    /// </summary>
    public bool Yields { get; init; }

    /// <summary>A hash of the simple name of the state machine's class.</summary>
    public uint Class { get; init; }

    /// <summary>Identifies the binaries and the runtime.</summary>
    public ulong Code { get; init; }

    /// <summary>
    /// For a hash of outcomes, identifies the handlers on every platform. It may miss a change, so it is 0 from a member that knows of one.
    /// </summary>
    public ulong Source { get; init; }

    /// <summary>What the digest of a state has depended on besides its basis and content.</summary>
    public ulong Layout { get; init; }

    /// <summary>The hash covers only results, which a correct state machine may give differently in a replay.</summary>
    public bool IsOfOutcomes { get; init; }

    /// <summary>
    /// The member's version of SQLite and, after a space, any other that had written its store. Empty unless the state is in SQLite.
    /// </summary>
    public string SqliteVersions { get; init; } = string.Empty;

    /// <summary>It is not sent.</summary>
    public Checkpoint? Checkpoint { get; init; }

    /// <summary>The hashes differ, and equal states would not have done that.</summary>
    public bool Contradicts(HashReport other) => Hash != other.Hash && IsComparableWith(other);

    public bool IsComparableWith(HashReport other) => Basis == other.Basis && (Layout == other.Layout || Code == other.Code);

    public bool HasCodeOf(HashReport other) => Code == other.Code || (Source != 0 && Source == other.Source);

    public override MessageFields Encode()
    {
        long[] flags = Yields ? [1] : [];
        long[] added = IsInDoubt || Class != 0 || Code != 0 || Yields
            ? [IsInDoubt ? 1 : 0, Class, (long)Code, (long)Layout, IsOfOutcomes ? 1 : 0, (long)Source, .. flags]
            : [];
        return new(6, [Index.Value, (long)Hash, Basis, Cost.Ticks, .. added], SqliteVersions);
    }
}

/// <summary>From the leader, about the member that reported this hash.</summary>
internal sealed record HashVerdict(LogIndex Index, ulong Hash, Agreement Agreement, string Hashes) : ReplicaMessage
{
    /// <summary>That of the slowest member, which spaces the comparisons.</summary>
    public TimeSpan Cost { get; init; }

    /// <summary>The hashes differ, and more than one version of SQLite has written the states.</summary>
    public bool HasMixedSqlite { get; init; }

    public override MessageFields Encode()
    {
        long[] flags = HasMixedSqlite ? [1] : [];
        return new(7, [Index.Value, (long)Hash, (long)Agreement, Cost.Ticks, .. flags], Hashes);
    }
}

internal static class HashMessages
{
    public static ReplicaMessage? Decode(MessageFields fields) => (fields.Kind, fields.Numbers) switch
    {
        (5, [>= 0 and var index, ..]) => new HashPoll(new LogIndex(index)),
        (6, [>= 0, _, _, >= 0 and <= TimeSpan.TicksPerDay, ..] n) =>
            new HashReport(new LogIndex(n[0]), (ulong)n[1], (uint)n[2], TimeSpan.FromTicks(n[3]))
            {
                IsInDoubt = n is [_, _, _, _, 1, ..],
                Class = n.Length > 5 ? (uint)n[5] : 0,
                Code = n.Length > 6 ? (ulong)n[6] : 0,
                Layout = n.Length > 7 ? (ulong)n[7] : 0,
                IsOfOutcomes = n.Length > 8 && n[8] == 1,
                Source = n.Length > 9 ? (ulong)n[9] : 0,
                Yields = n.Length > 10 && n[10] == 1,
                SqliteVersions = fields.Text,
            },
        (7, [>= 0, _, _, >= 0 and <= TimeSpan.TicksPerDay, ..] n) =>
            new HashVerdict(new LogIndex(n[0]), (ulong)n[1], (Agreement)n[2], fields.Text)
            {
                Cost = TimeSpan.FromTicks(n[3]),
                HasMixedSqlite = n is [_, _, _, _, 1, ..],
            },
        _ => null,
    };
}
