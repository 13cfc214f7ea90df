using RaftActors.Features.Commands;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Values;

namespace RaftActors.TestKit.Local;

/// <summary>What the members of a cluster have applied and acknowledged at each index. A contradiction is reported at once.</summary>
internal sealed class WriteHistory(bool isTyped, Action<string> violate)
{
    private readonly Dictionary<LogIndex, AppliedEntry> _applied = [];
    private readonly List<AcknowledgedWrite> _acknowledged = [];

    public int AcknowledgedCount => _acknowledged.Count;

    public LogIndex LastAcknowledged => _acknowledged.Max(write => write.Index);

    public void OnApplied(NodeId member, in CommittedEntry entry)
    {
        ReadOnlySpan<byte> data = entry.Data.Span;
        ulong digest = ValueDigest.OfBytes(isTyped && CommandEnvelope.IsPresent(data) ? CommandEnvelope.WithoutStamp(data) : data);
        if (!_applied.TryAdd(entry.Index, new AppliedEntry(digest, entry.Term, member, isTyped ? data.ToArray() : null))
            && _applied[entry.Index] is var other && (other.Digest != digest || other.Term != entry.Term))
        {
            violate($"members {other.By} and {member} applied different entries at index {entry.Index}");
        }
    }

    /// <param name="member">The member that has answered.</param>
    /// <param name="proposal">What was proposed.</param>
    /// <param name="isConverted">Whether an entry is that command in the form of another build.</param>
    /// <param name="answer">The answer.</param>
    public void OnAnswered(NodeId member, byte[] proposal, Func<byte[], bool>? isConverted, ProposalAnswer answer)
    {
        // A typed command that has thrown is committed, but applied nowhere.
        if (answer is not ProposalCommitted committed || (isTyped && ObjectCodec.IsCommandFailure(committed.Result.Span)))
        {
            return;
        }

        AcknowledgedWrite write = new(committed.Index, member, ValueDigest.OfBytes(proposal), isConverted);
        _acknowledged.Add(write);
        if (_applied.TryGetValue(write.Index, out AppliedEntry applied) && !write.Matches(applied))
        {
            violate($"member {member} acknowledged a write at index {write.Index}, where member {applied.By} applied another");
        }
    }

    /// <summary>Describes the first acknowledged write that was not applied at its index; null if there is none.</summary>
    public string? FindLostWrite()
    {
        foreach (AcknowledgedWrite write in _acknowledged)
        {
            bool isApplied = _applied.TryGetValue(write.Index, out AppliedEntry applied);
            if (!isApplied || !write.Matches(applied))
            {
                return $"the write that member {write.By} acknowledged at index {write.Index} is "
                    + (isApplied ? "another entry there" : "applied nowhere");
            }
        }

        return null;
    }

    private readonly record struct AppliedEntry(ulong Digest, Term Term, NodeId By, byte[]? Typed);

    private readonly record struct AcknowledgedWrite(LogIndex Index, NodeId By, ulong Digest, Func<byte[], bool>? IsConverted)
    {
        public bool Matches(AppliedEntry entry) => entry.Digest == Digest || IsConverted?.Invoke(entry.Typed!) == true;
    }
}
