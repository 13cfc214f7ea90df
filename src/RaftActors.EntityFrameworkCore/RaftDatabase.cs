using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Diagnostics;
using RaftActors.Internal.Members.FsmCaller.Stores;
using RaftActors.Sqlite;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore;

/// <summary>
/// The state machine of a replicated database. Declare it with <c>WithRaftStream&lt;RaftDatabase&gt;(name)</c>, and connect contexts to it
/// with <see cref="RaftDbContextOptionsExtensions"/>. It applies their writes as SQL, and runs none of the application's code.
/// </summary>
/// <remarks>Its commands are internal. Derive from it only to override <see cref="SqliteStateMachine.MaxCommandSteps"/>.</remarks>
public class RaftDatabase : SqliteStateMachine, IStateMachine<byte[], object?>
{
    /// <summary>
    /// The version of the commands that this release understands. Version 1 is that of release 0.6.0, and stays in effect until an upgrade
    /// from it is finalized.
    /// </summary>
    internal const int CurrentVersion = 2;

    /// <summary>The version of its commands. The schema's version is in EF Core's history of migrations.</summary>
    public sealed override int StateMachineVersion => CurrentVersion;

    /// <summary>The replicated queue of the database's write lock. Commands change it, and this node's clients watch it.</summary>
    internal StoredQueue Queue { get; } = new();

    /// <summary>
    /// Gives the store the lock's queue as a write buffer, so that it is stored once for each batch and not with each command.
    /// </summary>
    internal override IWriteBuffer WriteBuffer => Queue;

    /// <summary>
    /// Always true: the commands are SQL, and run no code of the application. A command that throws on only some members then shows no bug
    /// that a person has to judge, so those members fetch the state of one that has applied it.
    /// </summary>
    internal override bool RunsOnlySql => true;

    /// <summary>Always false: a write that may draw random numbers brings its own seed, so that all other commands carry none.</summary>
    internal override bool NeedsSeeds => false;

    /// <summary>Leaves the schema alone: the application creates and migrates that.</summary>
    /// <param name="previous">The version so far.</param>
    /// <param name="current">The version afterwards.</param>
    public sealed override void OnVersionRaised(int previous, int current)
    {
        // The queue is stored even if it is empty, because an export recognizes a replicated database by its record.
        Queue.Current = Queue.Current with { };
    }

    /// <summary>Applies one committed log entry: a request for the write lock, a part of a large commit, or a write.</summary>
    /// <param name="command">An encoded request of a connection.</param>
    /// <returns>The encoded outcome, for the node that has proposed it.</returns>
    object? IStateMachine<byte[], object?>.Apply(byte[] command)
    {
        Outcome outcome = Request.Decode(command) switch
        {
            LockRequest request => Apply(request),
            PartRequest part => Apply(part),
            var write => Apply((WriteRequest)write),
        };
        Queue.DropLoneSharedTurnUnderVersion1();
        return outcome.Encode();
    }

    /// <summary>Returns a command as text that is safe to print for an operator; null if the bytes are no request.</summary>
    internal override string? Describe(byte[] command) => RequestText.Of(command) is { } text ? TerminalText.Escape(text) : null;

    /// <summary>
    /// Called when the store has been opened, or filled with a copy. It loads the lock's queue from the store, and tells the store that an
    /// operator's SQL has SQLite's own meaning from version 2 of the commands on.
    /// </summary>
    internal override void Check(IStateStore store)
    {
        SqliteStore sqlite = (SqliteStore)store;
        sqlite.FollowsSqliteFrom = 2;
        Queue.Load(sqlite);
    }

    /// <summary>
    /// Called within the command with which an operator changes the data, before that change. It evicts the holder of the write lock,
    /// because its open transaction has read the state without the change. It also counts a write, so that no earlier trial run of a write
    /// is committed.
    /// </summary>
    internal override void OnOperatorChange()
    {
        Queue.CountWrite();
        Queue.Current = Queue.Current.Evict(Queue.Current.Head).WithoutLoneSharedTurn();
    }

    /// <summary>
    /// Names the kind of work for a write that may take long by its nature, so that health does not take it for a hung command; null for an
    /// ordinary write.
    /// </summary>
    private static string? LongWorkOf(WriteRequest write) => write switch
    {
        { ChangesSchema: true } => "migration",
        { Upload: not null } => "large write",
        _ => null,
    };

    /// <summary>
    /// Returns the write lock's queue after a write has been let through. A write outside of a transaction that was blocked before is taken
    /// off the count of such waiting writes (the shared turn). A write of the node that holds the lock renews or releases it, as that write
    /// asks.
    /// </summary>
    private static WriteQueue QueueAfter(WriteRequest write, WriteQueue queue)
    {
        if (write.Ticket == Turn.Shared)
        {
            return write.HasWaited ? queue.RemoveWaitingWrite() : queue;
        }

        return write.KeepsLock ? queue.Renew(write.Ticket) : queue.Leave(write.Ticket);
    }

    /// <summary>
    /// Applies a request to join the write lock's queue, or to renew, withdraw or evict a ticket (a node's place in it). The verdict is
    /// <see cref="Verdict.Done"/> if the request's ticket is the head afterwards, and so has the lock, and <see cref="Verdict.Blocked"/>
    /// otherwise.
    /// </summary>
    private Outcome Apply(LockRequest request)
    {
        WriteQueue queue = request.Action switch
        {
            LockAction.Join => Queue.Current.Join(request.Turn.Ticket),
            LockAction.Renew => Queue.Current.Renew(request.Turn.Ticket),
            LockAction.Leave => Queue.Current.Leave(request.Turn.Ticket),
            _ => Queue.Current.Evict(request.Turn),
        };
        Queue.Current = queue;
        return new(queue.Head.Ticket == request.Turn.Ticket ? Verdict.Done : Verdict.Blocked, queue.Version);
    }

    /// <summary>
    /// Stores one part of a commit that is too large for one log entry, if its sender holds the write lock and it is the next part in
    /// order. That also renews the lock. A duplicate is acknowledged and changes nothing, so the sender may repeat parts.
    /// </summary>
    private Outcome Apply(PartRequest part)
    {
        WriteQueue queue = Queue.Current;
        if (part.Ticket == Turn.Shared || part.Ticket != queue.Head.Ticket)
        {
            return new(Verdict.Blocked, queue.Version);
        }

        // The first part of a later commit replaces those of one that its sender has given up.
        Upload stored = part.Before.Number > queue.Upload.Number ? new(part.Before.Number, Parts: 0) : queue.Upload;
        if (part.Before != stored)
        {
            bool isDuplicate = part.Before.Number == stored.Number && part.Before.Parts < stored.Parts;
            return new(isDuplicate ? Verdict.Done : Verdict.OutOfOrder);
        }

        CallbackWatch.OnLargeWrite(part.Bytes.Length);
        Queue.Parts.Put(stored.Parts, part.Bytes);
        Queue.Current = queue.Renew(part.Ticket) with { Upload = stored with { Parts = stored.Parts + 1 } };
        return new(Verdict.Done);
    }

    /// <summary>
    /// Applies a write, if its ticket is the head of the write lock's queue: its node has the lock or, for a write outside of a
    /// transaction, no node has. Otherwise it is blocked, and a write outside of a transaction is counted in the queue as waiting. A write
    /// that was planned for another schema does not run. One whose SQL fails is thrown as a rejection, which undoes it.
    /// </summary>
    private Outcome Apply(WriteRequest write)
    {
        WriteQueue queue = Queue.Current;
        if (queue.Head.Ticket != write.Ticket)
        {
            Queue.Current = write.Ticket == Turn.Shared ? queue.AddWaitingWrite() : queue;
            return new(Verdict.Blocked, Queue.Current.Version);
        }

        CallbackWatch.OnDecoded(write, LongWorkOf(write));
        Queue.CountWrite();
        WriteSession session = (WriteSession)((StateConnection)Connection).Session!;
        bool isForOtherSchema = write.Schema is { } schema && schema != session.Digest.SchemaHash;
        Outcome outcome = isForOtherSchema ? new(Verdict.SchemaChanged) : Run(write, session);
        if (outcome.Verdict == Verdict.Failed)
        {
            // A rejection undoes the command. And members do not compare its text, which depends on their version of SQLite.
            throw outcome.AsRejection();
        }

        if (write.Upload is { } applied)
        {
            queue = queue with { Upload = applied with { Parts = 0 } };
        }

        Queue.Current = QueueAfter(write, queue);
        return outcome;
    }

    /// <summary>
    /// Runs a write's SQL on the member's connection. The steps of a large commit are read from its stored parts; it is rejected if those
    /// are not the parts that it names.
    /// </summary>
    private Outcome Run(WriteRequest write, WriteSession session)
    {
        if (write.Upload is not { } upload)
        {
            return write.RunOn(session);
        }

        if (upload != Queue.Current.Upload || upload.Parts == 0)
        {
            throw new CommandRejectedException("Nothing was written, because parts of this large write are missing. Repeat it.");
        }

        // The size of its values alone may exceed the limit on SQLite's steps, and its run on the draft has shown that it ends.
        session.IsUnlimited = true;
        return write.RunOn(session, PartFormat.Join(Queue.Parts.Read(upload.Parts)));
    }
}
