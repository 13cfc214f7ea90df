using System.Text.Json.Serialization;

namespace RaftActors;

/// <summary>The answer to <see cref="RaftStream.ReadCommittedAsync"/>. Exactly one of the sealed records below.</summary>
[JsonDerivedType(typeof(CommittedEntryFound), nameof(CommittedEntryFound))]
[JsonDerivedType(typeof(CommittedEntryNotYet), nameof(CommittedEntryNotYet))]
[JsonDerivedType(typeof(CommittedEntryCompacted), nameof(CommittedEntryCompacted))]
[JsonDerivedType(typeof(CommittedEntryUnavailable), nameof(CommittedEntryUnavailable))]
public abstract record CommittedEntryAnswer
{
    private protected CommittedEntryAnswer()
    {
    }
}

/// <summary>The entry, as it is stored in the log.</summary>
/// <param name="Index">Its log index.</param>
/// <param name="Term">Its term.</param>
/// <param name="Kind">What it is for; <see cref="EntryKind.Normal"/> for users' entries.</param>
/// <param name="Key">The proposer's <see cref="ProposeOptions.Key"/>.</param>
/// <param name="Data">The proposer's bytes.</param>
public sealed record CommittedEntryFound(LogIndex Index, Term Term, EntryKind Kind, ulong Key, ReadOnlyMemory<byte> Data) : CommittedEntryAnswer;

/// <summary>No entry is known to be committed at that index yet.</summary>
/// <param name="CommitIndex">The highest index known to be committed.</param>
public sealed record CommittedEntryNotYet(LogIndex CommitIndex) : CommittedEntryAnswer;

/// <summary>Not returned: a compacted entry gives <see cref="CommittedEntryUnavailable"/> with that reason.</summary>
/// <param name="FirstIndex">The first index that the log still holds.</param>
public sealed record CommittedEntryCompacted(LogIndex FirstIndex) : CommittedEntryAnswer;

/// <summary>The stream could not answer.</summary>
/// <param name="Reason">The reason.</param>
public sealed record CommittedEntryUnavailable(string Reason) : CommittedEntryAnswer
{
    /// <summary>The index of the next entry if a restore or a forced recovery has left this index out; otherwise null.</summary>
    public LogIndex? GapEnd { get; internal init; }

    /// <summary>The entry after this one is compacted too.</summary>
    internal bool IsBeforeLog { get; init; }
}
