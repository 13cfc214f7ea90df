using System.Text.Json.Nodes;
using RaftActors.Features;
using RaftActors.Features.Skips;

namespace RaftActors;

/// <summary>The answer to <see cref="IStreamOperator.SkipEntryAsync"/> and <see cref="IStreamOperator.RebuildAsync"/>.</summary>
/// <param name="Outcome">What happened, as a code.</param>
/// <param name="Reason">What happened, as text.</param>
public sealed record RepairAnswer(RepairOutcome Outcome, string Reason)
{
    /// <summary>The entry to skip in readable form; null when no member has stopped at it.</summary>
    public string? Entry { get; init; }

    /// <summary>Where to ask instead, when the request was refused because only the leader can serve it.</summary>
    public string? LeaderAddress { get; init; }

    /// <summary>The words that confirm a request to skip several entries.</summary>
    internal string? Confirmation { get; init; }

    internal static RepairAnswer Of(FeatureAnswer answer, string? leaderAddress) => new((RepairOutcome)answer.Outcome, answer.Reason)
    {
        Entry = (answer as SkipAnswer)?.Entry,
        Confirmation = (answer as SkipAnswer)?.Confirmation,
        LeaderAddress = leaderAddress,
    };

    /// <summary>The answer as one line of JSON, as the <c>raftactors</c> tool prints it.</summary>
    public string ToJson()
    {
        JsonObject json = new() { ["outcome"] = Outcome.ToString().ToLowerInvariant(), ["reason"] = Reason };
        if (Entry is not null)
        {
            json["entry"] = Entry;
        }

        if (Confirmation is not null)
        {
            json["confirm"] = Confirmation;
        }

        if (LeaderAddress is not null)
        {
            json["refusal"] = nameof(ChangeRefusal.NotLeader);
            json["leader_address"] = LeaderAddress;
        }

        return json.ToJsonString();
    }
}

/// <summary>How a repair ended.</summary>
public enum RepairOutcome
{
    /// <summary>It may or may not take effect. Repeating the request is safe.</summary>
    Unknown = 0,

    /// <summary>It is durable. The members concerned now restart their state machines.</summary>
    Done = 1,

    /// <summary>Nothing was changed.</summary>
    Refused = 2,

    /// <summary>Nothing was changed, but the same request with a confirmation would be carried out.</summary>
    Unconfirmed = 3,
}
