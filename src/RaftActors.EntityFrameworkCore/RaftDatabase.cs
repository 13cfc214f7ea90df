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
    /// <summary>Version 1 is that of release 0.6.0, and stays in effect until an upgrade from it is finalized.</summary>
    internal const int CurrentVersion = 2;

    /// <summary>The version of its commands. The schema's version is in EF Core's history of migrations.</summary>
    public sealed override int StateMachineVersion => CurrentVersion;

    internal StoredQueue Queue { get; } = new();

    internal override IWriteBuffer WriteBuffer => Queue;

    internal override bool RunsOnlySql => true;

    /// <summary>Leaves the schema alone: the application creates and migrates that.</summary>
    /// <param name="previous">The version so far.</param>
    /// <param name="current">The version afterwards.</param>
    public sealed override void OnVersionRaised(int previous, int current)
    {
        // The queue is stored even if it is empty, because an export recognizes a replicated database by its record.
        Queue.Current = Queue.Current with { };
    }

    /// <inheritdoc/>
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

    internal override string? Describe(byte[] command) => RequestText.Of(command) is { } text ? TerminalText.Escape(text) : null;

    internal override void Check(IStateStore store)
    {
        SqliteStore sqlite = (SqliteStore)store;
        sqlite.FollowsSqliteFrom = 2;
        Queue.Load(sqlite);
    }

    // An open transaction has read the state without this change.
    internal override void OnOperatorChange()
    {
        Queue.CountWrite();
        Queue.Current = Queue.Current.Evict(Queue.Current.Head).WithoutLoneSharedTurn();
    }

    private static string? LongWorkOf(WriteRequest write) => write switch
    {
        { ChangesSchema: true } => "migration",
        { Upload: not null } => "large write",
        _ => null,
    };

    private Outcome Apply(LockRequest request)
    {
        WriteQueue queue = Queue.Current = request.Action switch
        {
            LockAction.Join => Queue.Current.Join(request.Turn.Ticket),
            LockAction.Renew => Queue.Current.Renew(request.Turn.Ticket),
            LockAction.Leave => Queue.Current.Leave(request.Turn.Ticket),
            _ => Queue.Current.Evict(request.Turn),
        };
        return new(queue.Head.Ticket == request.Turn.Ticket ? Verdict.Done : Verdict.Blocked, queue.Version);
    }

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

        Queue.Current = write.Ticket == Turn.Shared ? (write.HasWaited ? queue.RemoveWaitingWrite() : queue)
            : write.KeepsLock ? queue.Renew(write.Ticket)
            : queue.Leave(write.Ticket);
        return outcome;
    }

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

        // Its values alone may exceed the limit on steps, and it has come to an end on its draft.
        session.IsUnlimited = true;
        return write.RunOn(session, PartFormat.Join(Queue.Parts.Read(upload.Parts)));
    }
}
