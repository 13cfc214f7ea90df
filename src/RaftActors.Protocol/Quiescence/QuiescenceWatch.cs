using System.ComponentModel;

namespace RaftActors.Protocol;

/// <summary>
/// Stands in for the heartbeats of a member that rests (<see cref="Effect.Quiesced"/>). The shell of each such member says
/// <see cref="StillQuiescent"/> to those that it watches, for all its streams at once, and hears the same from them. Not thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class QuiescenceWatch
{
    private readonly NodeId[] _peers;
    private readonly TimeSpan[] _heardAt;

    /// <summary>Begins to watch.</summary>
    /// <param name="quiesced">What the core has said.</param>
    /// <param name="now">The time, on the clock that all other calls use.</param>
    public QuiescenceWatch(Effect.Quiesced quiesced, TimeSpan now)
    {
        ArgumentNullException.ThrowIfNull(quiesced);
        Term = quiesced.Term;
        _peers = [.. quiesced.Watched];
        _heardAt = new TimeSpan[_peers.Length];
        Array.Fill(_heardAt, now);
    }

    /// <summary>The term in which the member rests. Who rests in another one does not follow the same leader.</summary>
    public Term Term { get; }

    /// <summary>Who is watched, and has to hear of this member.</summary>
    public IReadOnlyList<NodeId> Peers => _peers;

    /// <summary>A member has said that it rests.</summary>
    /// <returns>True when it is one of those that are watched, and follows the same leader.</returns>
    public bool Heard(NodeId from, Term term, TimeSpan now)
    {
        int at = Array.IndexOf(_peers, from);
        if (at < 0 || term != Term)
        {
            return false;
        }

        _heardAt[at] = now;
        return true;
    }

    /// <summary>Somebody who has not been heard for so long; none while all are there. The core learns it by <see cref="RaftInput.PeerSilent"/>.</summary>
    public NodeId FindSilent(TimeSpan now, TimeSpan patience)
    {
        for (int i = 0; i < _peers.Length; i++)
        {
            if (now - _heardAt[i] >= patience)
            {
                return _peers[i];
            }
        }

        return NodeId.None;
    }

    /// <summary>This process stood still for so long, and could hear nobody.</summary>
    public void Forgive(TimeSpan pause)
    {
        for (int i = 0; i < _heardAt.Length; i++)
        {
            _heardAt[i] += pause;
        }
    }
}
