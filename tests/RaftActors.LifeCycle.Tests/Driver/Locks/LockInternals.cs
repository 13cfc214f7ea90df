using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using Akka.Actor;
using RaftActors.Coordination.Holder;
using RaftActors.Coordination.Table;
using RaftActors.Internal.Host;
using RaftActors.Internal.Members.FsmCaller;

namespace RaftActors.LifeCycle.Tests.Driver.Locks;

/// <summary>Reads private fields of the lock tables and their holders, for which the product has no hook.</summary>
internal static class LockInternals
{
    /// <summary>Null while the node has no member of the lock stream, or that has no state machine.</summary>
    public static LockStateMachine? MachineOf(ServiceNode node) =>
        node.Streams.TryGetStream(LockStateMachine.StreamId, out RaftStream? stream)
        && stream.Ref is ActorRefWithCell { Underlying: ActorCell cell } && ActorOf(cell) is StreamActor actor
        && MailboxOf(actor) is { } mailbox && CallerOf(mailbox) is { } caller
            ? GuardOf(caller).Typed?.Application as LockStateMachine
            : null;

    /// <summary>What the table would expire at that time. Unlike <see cref="LockTable.Overdue"/>, it starts no turn.</summary>
    public static Guid[] ExpiredAt(LockTable table, TimeSpan time)
    {
        (LockSession Session, TimeSpan? Since)[] turns = [.. SessionsOf(table).Values.Select(session => (session, session.TurnSeenAt))];
        Guid[] expired = [.. table.Overdue(time).Select(due => due.Command).OfType<LockCommand.Expire>().Select(expire => expire.Session)];
        Array.ForEach(turns, turn => turn.Session.TurnSeenAt = turn.Since);
        return expired;
    }

    /// <summary>The table has applied at least the entries up to this index.</summary>
    public static LogIndex ReachedBy(LockStateMachine machine) =>
        new(SessionsOf(TableOf(machine)).Values.Select(session => session.RenewedAt).Append(AppliedBy(machine).Index.Value).Max());

    public static bool IsWanted(HolderSession holder, string name) =>
        HeldBy(holder).ContainsKey(name) || AwaitedBy(holder).ContainsKey(name)
        || ((IDictionary)ReleasesOf(holder)).Contains(name);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_table")]
    public static extern ref LockTable TableOf(LockStateMachine machine);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_sessions")]
    public static extern ref Dictionary<Guid, LockSession> SessionsOf(LockTable table);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_queues")]
    public static extern ref WaitQueues QueuesOf(LockTable table);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "<session>P")]
    public static extern ref HolderSession HolderOf(LockClient client);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_id")]
    public static extern ref Guid IdOf(HolderSession holder);

    /// <summary>That of the latest request that it has sent.</summary>
    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_sequence")]
    public static extern ref long SequenceOf(HolderSession holder);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_validUntil")]
    public static extern ref TimeSpan ValidityOf(HolderSession holder);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_held")]
    public static extern ref Dictionary<string, Claim> HeldBy(HolderSession holder);

    // An accessor cannot name the private type of its values.
    private static object ReleasesOf(HolderSession holder) => typeof(HolderSession)
        .GetField("_releases", BindingFlags.Instance | BindingFlags.NonPublic)!.GetValue(holder)!;

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_waiting")]
    private static extern ref Dictionary<string, List<Claim>> AwaitedBy(HolderSession holder);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_applied")]
    private static extern ref EntryId AppliedBy(LockStateMachine machine);

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_Actor")]
    private static extern ActorBase? ActorOf(ActorCell cell);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_machine")]
    private static extern ref MachineMailbox? MailboxOf(StreamActor actor);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_caller")]
    private static extern ref MachineCaller? CallerOf(MachineMailbox mailbox);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_machine")]
    private static extern ref GuardedMachine GuardOf(MachineCaller caller);
}
