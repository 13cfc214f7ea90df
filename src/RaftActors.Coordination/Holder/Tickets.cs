using RaftActors.Coordination.Table;

namespace RaftActors.Coordination.Holder;

/// <summary>Keeps the voters' queues in step with the waiting claims of a <see cref="HolderSession"/>.</summary>
internal sealed class Tickets
{
    private readonly Dictionary<long, Claim> _claims = [];
    private readonly SortedSet<long> _unconfirmed = [];
    private readonly HashSet<long> _leaves = [];
    private long _last;
    private long _since;

    /// <summary>The last answer came from version 1, which keeps queues and scopes.</summary>
    public bool AreKept => _since != 0;

    /// <summary>The session must be renewed, or it loses its places.</summary>
    public bool HasPlaces => AreKept && _claims.Count > 0;

    public bool HasChanges => _leaves.Count > 0 || (AreKept && _unconfirmed.Count > 0);

    /// <summary>The claims without a confirmed place, in their order of arrival.</summary>
    public IEnumerable<Claim> Joins => AreKept ? _unconfirmed.Select(ticket => _claims[ticket]) : [];

    public IReadOnlyCollection<long> Leaves => _leaves;

    public Claim? Find(long ticket) => _claims.GetValueOrDefault(ticket);

    public void Issue(Claim claim)
    {
        if (claim.WaitsInQueue)
        {
            _claims.Add(claim.Ticket = ++_last, claim);
            _unconfirmed.Add(claim.Ticket);
        }
    }

    /// <summary>The claim no longer waits.</summary>
    public void Return(Claim claim)
    {
        _unconfirmed.Remove(claim.Ticket);
        if (_claims.Remove(claim.Ticket) && claim.MayBeQueued)
        {
            _leaves.Add(claim.Ticket);
        }
    }

    public void Confirm(RenewTrailer sent, QueueStatus? status)
    {
        _leaves.ExceptWith(sent.Leaves);
        if ((status?.Since ?? 0) != _since)
        {
            ForgetPlaces(status?.Since ?? 0);
        }

        if (status is null)
        {
            return;
        }

        foreach (long ticket in sent.Terms.Select(terms => terms.Ticket).Concat(sent.Joins.Select(join => join.Ticket)))
        {
            if (_unconfirmed.Remove(ticket))
            {
                _claims[ticket].IsQueued = true;
            }
        }

        // A delayed request can bring back an expired session with a ticket that was given up long ago.
        _leaves.UnionWith(status.Turns.Where(ticket => !_claims.ContainsKey(ticket)));
    }

    /// <summary>The voters do not know the session.</summary>
    public void Reset()
    {
        _leaves.Clear();
        ForgetPlaces(since: 0);
    }

    private void ForgetPlaces(long since)
    {
        _since = since;
        foreach (Claim claim in _claims.Values)
        {
            claim.IsQueued = false;
            _unconfirmed.Add(claim.Ticket);
        }
    }
}
