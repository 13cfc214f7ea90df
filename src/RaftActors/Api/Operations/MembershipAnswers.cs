using System.Text.Json.Serialization;

namespace RaftActors;

/// <summary>The outcome of a membership change. Exactly one of the three sealed records below.</summary>
[JsonDerivedType(typeof(MembershipCommitted), nameof(MembershipCommitted))]
[JsonDerivedType(typeof(MembershipNotChanged), nameof(MembershipNotChanged))]
[JsonDerivedType(typeof(MembershipOutcomeUnknown), nameof(MembershipOutcomeUnknown))]
public abstract record MembershipAnswer
{
    private protected MembershipAnswer()
    {
    }
}

/// <summary>The change is complete and committed.</summary>
/// <param name="Membership">The new membership.</param>
/// <param name="Index">The index of the membership entry.</param>
public sealed record MembershipCommitted(StreamMembership Membership, LogIndex Index) : MembershipAnswer;

/// <summary>The change did not take place.</summary>
/// <param name="Refusal">The reason, as a code.</param>
/// <param name="Reason">The reason, as text.</param>
/// <param name="Leader">The leader, if known.</param>
/// <param name="LeaderAddress">Where the leader is; null when unknown.</param>
public sealed record MembershipNotChanged(ChangeRefusal Refusal, string Reason, NodeId Leader, string? LeaderAddress) : MembershipAnswer;

/// <summary>
/// The change may or may not take effect, or may still be in progress. Check the membership in the status; repeating the same change is
/// safe.
/// </summary>
/// <param name="Reason">What happened.</param>
public sealed record MembershipOutcomeUnknown(string Reason) : MembershipAnswer;

/// <summary>The outcome of a leadership transfer. One of the two sealed records below.</summary>
[JsonDerivedType(typeof(LeadershipTransferred), nameof(LeadershipTransferred))]
[JsonDerivedType(typeof(LeadershipNotTransferred), nameof(LeadershipNotTransferred))]
public abstract record TransferAnswer
{
    private protected TransferAnswer()
    {
    }
}

/// <summary>Another member leads.</summary>
/// <param name="Leader">The new leader; usually the requested one.</param>
/// <param name="Term">Its term.</param>
public sealed record LeadershipTransferred(NodeId Leader, Term Term) : TransferAnswer;

/// <summary>Leadership was not transferred.</summary>
/// <param name="Outcome">The reason, as a code.</param>
/// <param name="Reason">The reason, as text.</param>
/// <param name="Leader">The leader, if known.</param>
/// <param name="LeaderAddress">Where the leader is; null when unknown.</param>
public sealed record LeadershipNotTransferred(TransferOutcome Outcome, string Reason, NodeId Leader, string? LeaderAddress) : TransferAnswer;
