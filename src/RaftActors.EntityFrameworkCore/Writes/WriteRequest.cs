using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Ado;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Operators;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>Steps that are applied together or not at all.</summary>
internal sealed record WriteRequest(Step[] Steps) : Request
{
    // After the types of SqlAnswer's values.
    private const byte GeneratedType = 5;

    // Each number of a step's context is stored as its exclusive or with that of the previous step, which is mostly small.
    private const int ContextNumbers = 5;

    /// <summary>It is applied only if this is the head of the <see cref="WriteQueue"/>.</summary>
    public long Ticket { get; init; } = Turn.Shared;

    /// <summary>The ticket stays the head afterwards.</summary>
    public bool KeepsLock { get; init; }

    /// <summary>It was blocked before, and is counted in the shared turn.</summary>
    public bool HasWaited { get; init; }

    /// <summary>Only for steps that have run in a transaction, because these have no limit on their work.</summary>
    public bool ChangesSchema { get; init; }

    /// <inheritdoc cref="Session.FollowsSqlite"/>
    public bool FollowsSqlite { get; init; }

    /// <inheritdoc cref="Session.Counters"/>
    public (long Changes, long LastRowid) Counters { get; init; }

    public static WriteRequest Read(BinaryReader from)
    {
        (List<string> texts, long[] numbers) = ([], new long[ContextNumbers]);
        (byte flags, long ticket, (long, long) counters) = (from.ReadByte(), from.Read7BitEncodedInt64(), from.ReadCounters());
        return new(from.ReadMany(_ => ReadStep(from, texts, numbers)))
        {
            Ticket = ticket,
            KeepsLock = (flags & 1) != 0,
            HasWaited = (flags & 2) != 0,
            ChangesSchema = (flags & 4) != 0,
            FollowsSqlite = (flags & 8) != 0,
            Counters = counters,
        };
    }

    public void Write(BinaryWriter to)
    {
        Dictionary<string, int> texts = new(StringComparer.Ordinal);
        long[] numbers = new long[ContextNumbers];
        to.Write(Bits(KeepsLock, HasWaited, ChangesSchema, FollowsSqlite));
        to.Write7BitEncodedInt64(Ticket);
        to.Write(Counters);
        to.Write7BitEncodedInt(Steps.Length);
        foreach (Step step in Steps)
        {
            WriteStep(to, step, texts, numbers);
        }
    }

    /// <summary>Within a command, which the caller undoes if the outcome is <see cref="Verdict.Failed"/>.</summary>
    public Outcome RunOn(WriteSession session)
    {
        if (ChangesSchema)
        {
            session.AllowSchemaChanges();
        }

        session.FollowsSqlite = FollowsSqlite;
        session.Counters = Counters;
        List<StepResult> results = [];
        bool hasFailed = false;

        // It goes on after an unexpected number of rows, so that a client which tolerates those learns of all at once.
        for (int i = 0; i < Steps.Length && results is not [.., { Error: not null }]; i++)
        {
            results.Add(Run(Steps[i], session, results));
            hasFailed |= Steps[i].HasFailed(results[i]);
        }

        // A transaction has its results already.
        return new(hasFailed ? Verdict.Failed : Verdict.Done)
        {
            Results = hasFailed || Steps is [{ Context: null }, ..] ? [.. results] : [],
            Counters = session.Counters,
        };
    }

    private static StepResult Run(Step step, WriteSession session, List<StepResult> earlier)
    {
        try
        {
            if (step.Context is { } context)
            {
                session.Adopt(context);
            }

            return StepResult.Of(new StateReader(session, step.Sql, step.ParametersAfter(earlier)));
        }
        catch (SqliteException e) when (ResultCodes.IsOfStatement(e))
        {
            return new(0, []) { Error = (e.SqliteExtendedErrorCode, e.Message) };
        }
        catch (InvalidOperationException e) when (StateParameters.IsMissingValue(e))
        {
            return new(0, []) { Error = (ResultCodes.Ok, e.Message) };
        }
    }

    private static byte Bits(params ReadOnlySpan<bool> flags)
    {
        int bits = 0;
        for (int i = 0; i < flags.Length; i++)
        {
            bits |= flags[i] ? 1 << i : 0;
        }

        return (byte)bits;
    }

    private static Step ReadStep(BinaryReader from, List<string> texts, long[] numbers)
    {
        byte flags = from.ReadByte();
        (string sql, string[] names) = (ReadText(from, texts), from.ReadMany(from => ReadText(from, texts)));
        object?[] values = Array.ConvertAll(names, _ => ReadValue(from));
        for (int i = 0; i < ContextNumbers && (flags & 2) != 0; i++)
        {
            numbers[i] ^= from.Read7BitEncodedInt64();
        }

        return new(sql, names, values)
        {
            ExpectsOneRow = (flags & 1) != 0,
            Context = (flags & 2) == 0 ? null : new StatementContext(
                new DateTimeOffset(numbers[0], TimeSpan.Zero),
                ((ulong)numbers[1], numbers[2], numbers[3], numbers[4]),
                IgnoresForeignKeys: (flags & 4) != 0,
                IsLegacyAlter: (flags & 8) != 0,
                ChangesPlans: false),
        };
    }

    private static object? ReadValue(BinaryReader from) => from.ReadByte() is var type && type == GeneratedType
        ? new Step.Generated(from.Read7BitEncodedInt(), from.Read7BitEncodedInt())
        : SqlAnswer.ReadValue(from, type);

    private static void WriteStep(BinaryWriter to, Step step, Dictionary<string, int> texts, long[] numbers)
    {
        StatementContext context = step.Context.GetValueOrDefault();
        to.Write(Bits(step.ExpectsOneRow, step.Context.HasValue, context.IgnoresForeignKeys, context.IsLegacyAlter));
        WriteText(to, step.Sql, texts);
        to.Write7BitEncodedInt(step.Names.Length);
        foreach (string name in step.Names)
        {
            WriteText(to, name, texts);
        }

        foreach (object? value in step.Values)
        {
            if (value is Step.Generated source)
            {
                to.Write(GeneratedType);
                to.Write7BitEncodedInt(source.Step);
                to.Write7BitEncodedInt(source.Column);
            }
            else
            {
                SqlAnswer.WriteValue(to, value);
            }
        }

        (ulong seed, long changes, long totalChanges, long lastRowid) = context.Functions;
        ReadOnlySpan<long> next = [context.Now.UtcTicks, (long)seed, changes, totalChanges, lastRowid];
        for (int i = 0; i < ContextNumbers && step.Context.HasValue; i++)
        {
            to.Write7BitEncodedInt64(numbers[i] ^ next[i]);
            numbers[i] = next[i];
        }
    }

    // A text is its number in the order of first use, and follows that number only then.
    private static string ReadText(BinaryReader from, List<string> texts)
    {
        int number = from.Read7BitEncodedInt();
        if (number == texts.Count)
        {
            texts.Add(from.ReadString());
        }

        return texts[number];
    }

    private static void WriteText(BinaryWriter to, string text, Dictionary<string, int> texts)
    {
        bool isNew = texts.TryAdd(text, texts.Count);
        to.Write7BitEncodedInt(texts[text]);
        if (isNew)
        {
            to.Write(text);
        }
    }
}
