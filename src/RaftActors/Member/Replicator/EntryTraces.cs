using System.Diagnostics;
using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Network.Frames;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>
/// Which entries belong to a trace: a leader tells the others before it sends the entries, and each member adds its write to the trace.
/// Holds nothing while no proposal is traced.
/// </summary>
internal sealed class EntryTraces(MemberChannels channels)
{
    // What a leader has told of and never sent; far more than is ever under way.
    private const int MaxExpected = 4096;

    private readonly Dictionary<LogIndex, ActivityContext> _expected = [];
    private Term _term;
    private PendingProposal[]? _proposing;

    /// <summary>The core gets these now; if it takes them, they are the next that is persisted.</summary>
    public void Propose(PendingProposal[] batch) => _proposing = Array.Exists(batch, static p => p.Trace != default) ? batch : null;

    /// <summary>The core has taken them, or refused.</summary>
    public void Proposed() => _proposing = null;

    /// <summary>A leader says which entries come.</summary>
    public void Expect(TracedEntries traced)
    {
        if (!RaftTrace.IsOn || traced.Term < _term)
        {
            return;
        }

        if (traced.Term > _term || _expected.Count + traced.Entries.Count > MaxExpected)
        {
            _term = traced.Term;
            _expected.Clear();
        }

        foreach (TracedWrite entry in traced.Entries)
        {
            _expected[new LogIndex((long)entry.Number)] = entry.Context;
        }
    }

    /// <summary>A batch goes to the journal, and to the others right after this.</summary>
    /// <returns>The proposals of it that are traced; null, as nearly always, for none.</returns>
    public List<ActivityContext>? Take(EntryBatch batch)
    {
        if (_proposing is { } proposals && proposals.Length == batch.Count)
        {
            _proposing = null;
            return Tell(batch, proposals);
        }

        if (_expected.Count == 0 || batch.Term != _term)
        {
            return null;
        }

        List<ActivityContext> traces = [];
        for (LogIndex index = batch.FirstEntryIndex; index <= batch.LastIndex; index = index.Next)
        {
            if (_expected.Remove(index, out ActivityContext trace))
            {
                traces.Add(trace);
            }
        }

        return traces;
    }

    private List<ActivityContext> Tell(EntryBatch batch, PendingProposal[] proposals)
    {
        List<TracedWrite> traced = [];
        for (int i = 0; i < proposals.Length; i++)
        {
            if (proposals[i].Trace is var trace && trace != default)
            {
                traced.Add(new TracedWrite((ulong)(batch.FirstIndex + i).Value, trace));
            }
        }

        TracedEntries told = new(batch.Term, traced);
        foreach (IActorRef channel in channels.Actors.Values)
        {
            channel.Tell(told);
        }

        return [.. traced.Select(t => t.Context)];
    }
}
