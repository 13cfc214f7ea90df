using RaftActors.Features.Messaging;

namespace RaftActors.Features.Versions;

/// <summary>Rules have been appended to this member's log.</summary>
internal sealed record RulesLogged(EntryId Entry, LogRules Added) : IFeatureInput;

/// <summary>These rules are in force at this index.</summary>
internal sealed record RulesApplied(LogIndex Index, LogRules Rules) : IFeatureInput;

/// <summary>This member leads, and its role, the membership or what it has published has changed.</summary>
internal sealed record LeaderViewChanged : IFeatureInput;

/// <summary>This member follows, and has applied its log up to date.</summary>
internal sealed record FollowerServes : IFeatureInput;

/// <summary>To a leader: check whether you have a finalization to carry out.</summary>
/// <param name="Decided">A decision that no stream has committed yet; null for the latest committed one.</param>
/// <param name="Until">After this time the decision is void, because a rollback may have begun since the nodes answered.</param>
internal sealed record FinalizationDue(Finalization? Decided = null, TimeSpan Until = default) : IFeatureInput;

/// <summary>Tell the node's finalizer that this leader awaits a decision, and that something has changed.</summary>
internal sealed record WantDecision : FeatureEffect;

/// <summary>From a leader that founds the stream: which versions do you support? From a follower: append the schema again.</summary>
internal sealed record VersionPoll(long Poll) : ReplicaMessage
{
    public override MessageFields Encode() => new(1, [Poll]);
}

internal sealed record VersionReport(long Poll, int Version, byte Format) : ReplicaMessage
{
    /// <summary>0 without a schema.</summary>
    public long SchemaHash { get; init; }

    public override MessageFields Encode() => new(2, [Poll, Version, Format, SchemaHash]);
}

internal static class VersionMessages
{
    public static ReplicaMessage? Decode(MessageFields fields) => (fields.Kind, fields.Numbers) switch
    {
        // With more numbers, it is a poll between finalizers.
        (1, [var poll, ..] and { Length: < 3 }) => new VersionPoll(poll),
        (2, [var poll, >= 0 and <= int.MaxValue, >= 0 and <= byte.MaxValue, var schema, ..] n) =>
            new VersionReport(poll, (int)n[1], (byte)n[2]) { SchemaHash = schema },
        _ => null,
    };
}
