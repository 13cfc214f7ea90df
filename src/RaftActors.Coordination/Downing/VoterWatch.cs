using Akka.Actor;
using RaftActors.Coordination.Table;

namespace RaftActors.Coordination.Downing;

/// <summary>What this node knows about the voters of the lock stream. One actor refreshes it, and any thread may read it.</summary>
internal sealed class VoterWatch(ExtendedActorSystem system, RaftLocks locks)
{
    private Task _reading = Task.CompletedTask;
    private volatile Voters? _ofMember;
    private volatile bool _hasLeader;
    private volatile bool _awaitsMember = locks.Settings.Voters.Count == 0;

    /// <summary>The voters that the configuration lists.</summary>
    public Voters Configured { get; } = Voters.At(locks.VoterAddresses, system.Provider.DefaultAddress);

    /// <summary>The voters according to this node's member of the stream, or else the configured ones.</summary>
    public Voters Current => _ofMember ?? Configured;

    /// <summary>Whether <see cref="Current"/> comes from a member of the stream.</summary>
    public bool HasMember => _ofMember is not null;

    /// <summary>Whether that member knows a leader.</summary>
    public bool HasLeader => _hasLeader;

    /// <summary>False until this node's member has started, because the voters may have changed since they were configured.</summary>
    public bool IsQuorum(IReadOnlySet<Address> nodes) => !_awaitsMember && Current.IsQuorum(nodes);

    public void Refresh()
    {
        if (_reading.IsCompleted && locks.Settings.Voters.Count == 0
            && RaftStreams.Get(system).TryGetStream(LockStateMachine.StreamId, out RaftStream? stream))
        {
            _reading = ReadAsync(stream);
        }
    }

    private async Task ReadAsync(RaftStream stream)
    {
        StreamStatus? status = await Attempt.OrNullAsync(stream.GetStatusAsync(CancellationToken.None)).ConfigureAwait(false);
        _hasLeader = status is { Leader.IsNone: false };
        if (status?.Membership is { } membership && membership.Voters.Any())
        {
            _ofMember = new Voters(membership, system.Provider.DefaultAddress);
        }

        _awaitsMember &= status is null or { Health: StreamHealth.Starting };
    }
}
