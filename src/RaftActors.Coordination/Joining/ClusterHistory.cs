using System.Globalization;
using System.Security.Cryptography;
using Akka.Cluster;
using RaftActors.Coordination.Table;

namespace RaftActors.Coordination.Joining;

/// <summary>
/// Records in the lock stream who was downed, and who has founded a cluster. Gossip is lost with the last member. Restarted nodes could
/// then join one that was cut off and has not heard of its removal, and whose regions claim shards that have moved.
/// </summary>
/// <remarks>
/// A record is a session without locks, which voters of any release keep for a day. Its owner is a subject and a UID:
/// <c>downed ADDRESS UID</c> or <c>founded SYSTEM UID</c>. It replaces the earlier record with that subject. Not thread-safe.
/// </remarks>
internal sealed class ClusterHistory(RaftLocks locks, UniqueAddress own)
{
    private static readonly TimeSpan ReadEvery = TimeSpan.FromSeconds(2);

    private readonly string _founded = $"founded {own.Address.System} ";
    private Task<List<SessionInfo>[]?>? _reading;
    private TimeSpan _readAt;

    // The log index of the latest founding that this node knows; null before the first answer.
    private long? _foundedAt;

    // The record of this node's own cluster may arrive after that answer. It is then one of these, even if its founder has left meanwhile.
    private HashSet<string>? _ownFoundings;

    public void RecordFounding() => _ = Attempt.OrNullAsync(WriteAsync(_founded, own));

    public void RecordDowning(UniqueAddress member) => _ = Attempt.OrNullAsync(WriteAsync(Downed(member), member));

    /// <summary>Why this member has to end; null unless that is known. To be called periodically.</summary>
    public string? WhyOutdated(ClusterEvent.CurrentClusterState state, TimeSpan now)
    {
        _ownFoundings ??= [.. state.Members.Select(member => Text(_founded, member.UniqueAddress))];
        string? reason = null;
        if (_reading is { IsCompletedSuccessfully: true, Result: [{ } downings, { } foundings] })
        {
            bool isSuperseded = foundings is [var last, ..] && last.RenewedAt > _foundedAt && !_ownFoundings.Contains(last.Owner);
            _foundedAt = Math.Max(_foundedAt ?? 0, foundings.FirstOrDefault()?.RenewedAt ?? 0);
            reason = downings.Exists(record => record.Owner == Text(Downed(own), own)) ? "the cluster has continued without it"
                : isSuperseded ? "another cluster has been founded without it"
                : null;
        }

        if (_reading is not { IsCompleted: false } && now >= _readAt)
        {
            _readAt = now + ReadEvery;
            _reading = Attempt.OrNullAsync(Task.WhenAll(ReadAsync(Downed(own)), ReadAsync(_founded)));
        }

        return reason;
    }

    private static string Downed(UniqueAddress member) => $"downed {member.Address} ";

    private static string Text(string subject, UniqueAddress member) => subject + member.Uid.ToString(CultureInfo.InvariantCulture);

    private Task<List<SessionInfo>> ReadAsync(string subject) => locks.ListSessionsAsync(name: "", subject);

    private async Task<int[]> WriteAsync(string subject, UniqueAddress member)
    {
        // All members that see a downing write the same record.
        string text = Text(subject, member);
        Guid id = new(SHA256.HashData(LockFormat.Utf8.GetBytes(text)).AsSpan(0, 16));
        LockCommand.Renew record = new(id, Sequence: 1, LockLimits.MaxTimeout, HoldsNothing: true, text, [], []);
        await locks.ProposeAsync(record).ConfigureAwait(false);
        List<SessionInfo> newestFirst = await ReadAsync(subject).ConfigureAwait(false) ?? [];
        return await Task.WhenAll(newestFirst.Skip(1).Select(locks.ExpireAsync)).ConfigureAwait(false);
    }
}
