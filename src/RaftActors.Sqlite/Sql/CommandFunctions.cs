using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using RaftActors.Hashing;
using RaftActors.Internal.Scheduling;
using RaftActors.Sqlite.Digests;
using RaftActors.Sqlite.Native;
using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite.Sql;

/// <summary>
/// Replaces the SQL functions whose results depend on the member or on the connection's history with ones that depend only on the command.
/// </summary>
internal sealed unsafe class CommandFunctions
{
    private const int Utf8Innocuous = 1 | 0x200000;
    private const int MaxBlobBytes = 1_000_000_000;

    private readonly Database _db;
    private readonly RandomSequence _random = new();
    private readonly SystemSecrets _secrets = new();
    private (EntryId Id, DateTimeOffset Now) _command;
    private long _changes;
    private long _totalChanges;
    private bool _usesSqliteChanges;

    public CommandFunctions(Database db)
    {
        _db = db;
        Random = NewRandom();
        nint state = db.StateFor(this);
        Replace("random", 0, &RandomNumber);
        Replace("randomblob", 1, &RandomBlob);
        Replace("changes", 0, &Changes);
        Replace("total_changes", 0, &TotalChanges);
        ReplaceOfLibrary("sqlite_version", 0, &Version);
        ReplaceOfLibrary("sqlite_source_id", 0, &SourceId);
        ReplaceOfLibrary("sqlite_compileoption_get", 1, &CompileOption);
        ReplaceOfLibrary("sqlite_compileoption_used", 1, &HasCompileOption);
        ReplaceOfLibrary("fts5_source_id", 0, &Refuse);
        ReplaceOfLibrary("fts3_tokenizer", 1, &Refuse);

        // A function that describes the library is refused with any other number of arguments.
        void ReplaceOfLibrary(string name, int arguments, delegate* unmanaged[Cdecl]<nint, int, nint*, void> call)
        {
            for (int count = 0; count <= 2; count++)
            {
                Replace(name, count, count == arguments ? call : &Refuse);
            }
        }

        void Replace(string name, int arguments, delegate* unmanaged[Cdecl]<nint, int, nint*, void> call)
        {
            fixed (byte* text = Utf8(name))
            {
                db.Check(sqlite3_create_function(db.Handle, text, arguments, Utf8Innocuous, state, call, 0, 0));
            }
        }
    }

    /// <summary>The bytes that <c>randomblob</c> has ever made.</summary>
    public long RandomBytes { get; private set; }

    /// <summary>What the next random numbers follow from.</summary>
    public RandomState Random { get => _random.State; set => _random.State = value; }

    /// <summary>True if SQL has called <c>random</c> or <c>randomblob</c> since the latest command began.</summary>
    public bool HasCalledRandom { get; private set; }

    /// <summary>On a plain file it counts for the life of a connection, with triggers and indexes. No command knows that number.</summary>
    public bool RefusesTotalChanges { get; set; }

    /// <summary>The running statement may ask about the library, because no other member repeats it.</summary>
    public bool DescribesLibrary { get; set; }

    /// <summary>All that the next results depend on.</summary>
    public (RandomState Random, long Changes, long TotalChanges, long LastRowid) State
    {
        get => (Random, _changes, _totalChanges, sqlite3_last_insert_rowid(_db.Handle));
        set
        {
            (Random, _changes, _totalChanges, long rowid) = value;
            sqlite3_set_last_insert_rowid(_db.Handle, rowid);
        }
    }

    /// <summary>Returns the start of a sequence with a fresh seed from the system.</summary>
    public RandomState NewRandom() => new(_secrets.Next(), Position: 0);

    public void BeginCommand(EntryId id, DateTimeOffset now, UInt128 seed)
    {
        // The entry also counts beside a seed, because a test's node repeats its seeds after a restart.
        ulong start = SplitMix64.Mix(SplitMix64.Mix(SplitMix64.Mix((ulong)id.Term.Value) ^ (ulong)id.Index.Value) ^ (ulong)now.UtcTicks);
        Random = new(seed, start);
        HasCalledRandom = false;
        (_command, _changes, _totalChanges) = ((id, now), 0, 0);
        sqlite3_set_last_insert_rowid(_db.Handle, 0);
    }

    /// <summary>The results are part of replicated states, and must never change.</summary>
    public Guid NewGuid(StreamId stream)
    {
        // One number has too few bits for keys that must be unique across streams. With a seed, a second one makes them unguessable.
        long first = (long)_random.Next();
        ReadOnlySpan<long> parts = Random.Seed == 0
            ? [stream.Value, _command.Id.Term.Value, _command.Id.Index.Value, _command.Now.UtcTicks, first]
            : [stream.Value, first, (long)_random.Next()];
        Span<byte> input = stackalloc byte[parts.Length * sizeof(long)], hash = stackalloc byte[SHA256.HashSizeInBytes];
        for (int i = 0; i < parts.Length; i++)
        {
            BinaryPrimitives.WriteInt64LittleEndian(input[(i * sizeof(long))..], parts[i]);
        }

        SHA256.HashData(input, hash);

        // Version 4, variant 2.
        (hash[6], hash[8]) = ((byte)((hash[6] & 0x0F) | 0x40), (byte)((hash[8] & 0x3F) | 0x80));
        return new Guid(hash[..16], bigEndian: true);
    }

    public void OnChanged(int rows) => (_changes, _totalChanges) = (rows, _totalChanges + rows);

    /// <summary>
    /// Makes <c>changes()</c> return SQLite's own count, which also follows the statements within a trigger. The digest must be paused.
    /// </summary>
    /// <remarks>
    /// That count has to start from ours, because it may be left from another command, or from the runtime's records. SQLite has no call
    /// that sets it, so this deletes as many rows, which it inserts first. No real record has a number as its key.
    /// </remarks>
    public void UseSqliteChanges()
    {
        if (sqlite3_changes(_db.Handle) != _changes)
        {
            _db.Execute(FormattableString.Invariant($"""
                WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT {_changes})
                INSERT INTO {TableSum.Records} SELECT i, 0 FROM n;
                DELETE FROM {TableSum.Records} WHERE key < ''
                """));
        }

        _usesSqliteChanges = true;
    }

    /// <summary>Ends <see cref="UseSqliteChanges"/>.</summary>
    public void UseOwnChanges() => _usesSqliteChanges = false;

    private static CommandFunctions Of(nint context) => Database.Target<CommandFunctions>(sqlite3_user_data(context));

    // Like SQLite's own, it avoids the one number that abs() cannot take.
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void RandomNumber(nint context, int count, nint* arguments) =>
        sqlite3_result_int64(context, Math.Max((long)Of(context).Next(), -long.MaxValue));

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void RandomBlob(nint context, int count, nint* arguments)
    {
        long length = Math.Max(1, sqlite3_value_int64(arguments[0]));
        if (length > MaxBlobBytes)
        {
            sqlite3_result_error_toobig(context);
            return;
        }

        try
        {
            CommandFunctions functions = Of(context);
            functions.RandomBytes += length;
            byte[] bytes = new byte[length + sizeof(ulong)];
            for (int at = 0; at < length; at += sizeof(ulong))
            {
                BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(at), functions.Next());
            }

            fixed (byte* start = bytes)
            {
                sqlite3_result_blob(context, start, (int)length, Transient);
            }
        }
        catch (OutOfMemoryException)
        {
            sqlite3_result_error_nomem(context);
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Changes(nint context, int count, nint* arguments)
    {
        CommandFunctions functions = Of(context);
        sqlite3_result_int64(context, functions._usesSqliteChanges ? sqlite3_changes(functions._db.Handle) : functions._changes);
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void TotalChanges(nint context, int count, nint* arguments)
    {
        if (Of(context).RefusesTotalChanges)
        {
            Fail(context, "total_changes() cannot be used on a replicated database. Add up changes() instead"u8);
            sqlite3_result_error_code(context, ResultCodes.Refused);
            return;
        }

        sqlite3_result_int64(context, Of(context)._totalChanges);
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Version(nint context, int count, nint* arguments) => Describe(context, sqlite3_libversion());

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void SourceId(nint context, int count, nint* arguments) => Describe(context, sqlite3_sourceid());

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void CompileOption(nint context, int count, nint* arguments) =>
        Describe(context, sqlite3_compileoption_get((int)sqlite3_value_int64(arguments[0])));

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void HasCompileOption(nint context, int count, nint* arguments)
    {
        byte* name = sqlite3_value_text(arguments[0]);
        if (!Of(context).DescribesLibrary)
        {
            FailForLibrary(context);
        }
        else if (name is not null)
        {
            sqlite3_result_int64(context, sqlite3_compileoption_used(name));
        }
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static void Refuse(nint context, int count, nint* arguments) => FailForLibrary(context);

    private static void Describe(nint context, byte* text)
    {
        if (Of(context).DescribesLibrary)
        {
            sqlite3_result_text(context, text, -1, Transient);
        }
        else
        {
            FailForLibrary(context);
        }
    }

    private static void FailForLibrary(nint context) =>
        Fail(context, "functions that describe the SQLite library differ between members, and cannot be used"u8);

    private static void Fail(nint context, ReadOnlySpan<byte> why)
    {
        fixed (byte* text = why)
        {
            sqlite3_result_error(context, text, why.Length);
        }
    }

    private ulong Next()
    {
        HasCalledRandom = true;
        return _random.Next();
    }
}
