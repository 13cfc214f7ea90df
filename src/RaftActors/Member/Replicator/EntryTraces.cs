using System.Diagnostics;
using Akka.Actor;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Network.Frames;

namespace RaftActors.Internal.Members.Replicator;

/// <summary>
/// Tracks which log entries belong to a distributed trace, so that each member can add its journal write to that trace. A leader tells its
/// followers before it sends the entries. Holds nothing while no proposal is traced. Runs in the node's actor.
/// </summary>
internal sealed class EntryTraces(MemberChannels channels)
{
    /// <summary>
    /// The limit of announced traces whose entries have not arrived. It is far more than is ever in flight, and only bounds the memory for
    /// entries that a leader announces and never sends.
    /// </summary>
    private const int MaxExpected = 4096;

    /// <summary>
    /// On a follower: the traces that the leader has announced, by the index of their entry. Each is removed when its entry is written.
    /// </summary>
    private readonly Dictionary<LogIndex, ActivityContext> _expected = [];

    /// <summary>The term of the leader that announced the expected traces. They apply only to entries of this term.</summary>
    private Term _term;

    /// <summary>On the leader: the batch that the core is being given, if any of its proposals is traced; otherwise null.</summary>
    private PendingProposal[]? _proposing;

    /// <summary>
    /// Remembers the batch that the leader's core is about to get, if any of its proposals is traced. If the core accepts the batch, it is
    /// the next that goes to the journal, where <see cref="Take"/> matches it.
    /// </summary>
    public void BeginPropose(PendingProposal[] batch) => _proposing = Array.Exists(batch, static p => p.Trace != default) ? batch : null;

    /// <summary>Forgets the batch of <see cref="BeginPropose"/>, after the core has accepted or refused it.</summary>
    public void EndPropose() => _proposing = null;

    /// <summary>
    /// On a follower: remembers which coming entries the leader has announced as traced. An announcement of an older term is ignored, and
    /// one of a newer term discards the earlier ones.
    /// </summary>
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

    /// <summary>
    /// Finds the traces of a batch that is going to the journal. A leader also announces them to its followers, which get the batch right
    /// after this.
    /// </summary>
    /// <returns>The trace contexts of its traced entries; null or empty if there are none, as nearly always.</returns>
    public List<ActivityContext>? Take(EntryBatch batch)
    {
        if (_proposing is { } proposals && proposals.Length == batch.Count)
        {
            _proposing = null;
            return AnnounceToFollowers(batch, proposals);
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

    /// <summary>
    /// On the leader: tells every peer which entries of a batch are traced, and returns their trace contexts. There is one proposal for
    /// each entry.
    /// </summary>
    private List<ActivityContext> AnnounceToFollowers(EntryBatch batch, PendingProposal[] proposals)
    {
        List<TracedWrite> traced = [];
        for (int i = 0; i < proposals.Length; i++)
        {
            ActivityContext trace = proposals[i].Trace;
            if (trace != default)
            {
                traced.Add(new TracedWrite((ulong)(batch.FirstIndex + i).Value, trace));
            }
        }

        TracedEntries announcement = new(batch.Term, traced);
        foreach (IActorRef channel in channels.Actors.Values)
        {
            channel.Tell(announcement);
        }

        return [.. traced.Select(t => t.Context)];
    }
}
