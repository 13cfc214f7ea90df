using System.Text.Json;
using RaftActors.Features.Rebuilds;
using RaftActors.Internal.Operations.Nodes;

namespace RaftActors.Internal.Operations.Requests;

/// <summary>Operates a stream on another node: each request is a line of words (<see cref="AdminVerbs"/>), its answer JSON.</summary>
internal sealed class RemoteStreamOperator(
    AdminChannel channel, string node, string system, StreamId stream, TimeSpan? defaultTimeout) : IStreamOperator
{
    // A new member has to catch up first.
    private static readonly TimeSpan ForMembers = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Usual = TimeSpan.FromSeconds(10);

    public StreamId Id => stream;

    public Task<MembershipAnswer> ChangeMembershipAsync(MembershipChange change, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(change);
        TimeSpan wait = timeout ?? defaultTimeout ?? ForMembers;
        return AskAsync(MembershipWords.Write(stream, change, wait), static a => a.AsMembership(), cancellationToken, wait);
    }

    public Task<TransferAnswer> TransferLeadershipAsync(NodeId target, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        TimeSpan wait = timeout ?? defaultTimeout ?? Usual;
        string words = $"{AdminVerbs.Transfer} {stream} {target.Value} {MembershipWords.Milliseconds(wait)}";
        return AskAsync(words, static a => a.AsTransfer(), cancellationToken, wait);
    }

    public Task<PauseAnswer> PauseReplicationAsync(NodeId peer, TimeSpan duration, CancellationToken cancellationToken)
    {
        long milliseconds = (long)Math.Clamp(duration.TotalMilliseconds, 0, int.MaxValue);
        return AskAsync($"{AdminVerbs.Pause} {stream} {peer.Value} {milliseconds}", a => a.AsPause(peer, duration), cancellationToken);
    }

    public Task<SnapshotAnswer> TakeSnapshotAsync(CancellationToken cancellationToken) =>
        AskAsync($"{AdminVerbs.Snapshot} {stream}", static a => a.AsSnapshot(), cancellationToken);

    public Task<TruncateAnswer> TruncateLogAsync(LogIndex firstKept, CancellationToken cancellationToken) =>
        AskAsync($"{AdminVerbs.Truncate} {stream} {firstKept}", static a => a.AsTruncation(), cancellationToken);

    public Task TuneAsync(RaftTuning tuning, CancellationToken cancellationToken) =>
        DoAsync($"{AdminVerbs.Tune} {stream} {JsonSerializer.Serialize(tuning)}", cancellationToken);

    public Task EnterReadOnlyModeAsync(CancellationToken cancellationToken) =>
        DoAsync($"{AdminVerbs.ReadOnly} {stream} on", cancellationToken);

    public Task LeaveReadOnlyModeAsync(CancellationToken cancellationToken) =>
        DoAsync($"{AdminVerbs.ReadOnly} {stream} off", cancellationToken);

    public Task TriggerElectionAsync(CancellationToken cancellationToken) => DoAsync($"{AdminVerbs.Elect} {stream}", cancellationToken);

    public Task StepDownAsync(CancellationToken cancellationToken) => DoAsync($"{AdminVerbs.StepDown} {stream}", cancellationToken);

    public Task<RepairAnswer> SkipEntryAsync(LogIndex index, bool confirm, CancellationToken cancellationToken) =>
        AskAsync($"{AdminVerbs.Skip} {stream} {index} {(confirm ? "confirmed" : "show")}", static a => a.AsRepair(), cancellationToken);

    /// <inheritdoc cref="RaftStream.SkipAllAsync"/>
    public Task<RepairAnswer> SkipAllAsync(LogIndex index, string confirmation, CancellationToken cancellationToken) =>
        AskAsync($"{AdminVerbs.Skip} {stream} {index} all {confirmation}".TrimEnd(), static a => a.AsRepair(), cancellationToken);

    public Task<RepairAnswer> RebuildAsync(TimeSpan? timeout, CancellationToken cancellationToken)
    {
        TimeSpan wait = timeout ?? RebuildRequest.DefaultTimeout;
        return AskAsync($"{AdminVerbs.Rebuild} {stream} {MembershipWords.Milliseconds(wait)}", a => a.AsRepair(), cancellationToken, wait);
    }

    private Task DoAsync(string words, CancellationToken cancellationToken) => AskAsync(words, static _ => true, cancellationToken);

    private async Task<T> AskAsync<T>(string words, Func<OperatorAnswer, T> read, CancellationToken token, TimeSpan? wait = null) =>
        read(await channel.AskAsync(node, system, words, wait ?? defaultTimeout ?? Usual, token).ConfigureAwait(false));
}
