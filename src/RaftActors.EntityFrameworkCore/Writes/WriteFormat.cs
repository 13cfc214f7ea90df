using RaftActors.Sqlite.Operators;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>The bytes of a <see cref="WriteRequest"/>. Release 0.6.0 ignores the flags from 8 on, and all that follows the steps.</summary>
internal static class WriteFormat
{
    // Two of the types of SqlAnswer's values, and one after those.
    private const byte TextType = 3;
    private const byte BlobType = 4;
    private const byte GeneratedType = 5;

    // Each number of a step's context is stored as its exclusive or with that of the previous step, which is mostly small.
    private const int ContextNumbers = 5;

    // The flags of a step have its SqlOptions from this bit on.
    private const int OptionsShift = 2;

    // What a request, a step or a value has at most in flags, numbers and lengths.
    private const int MostFixedBytes = 96;
    private const int MostBytesPerCharacter = 3;

    public static WriteRequest Read(BinaryReader from)
    {
        (byte flags, long ticket, (long, long) counters) = (from.ReadByte(), from.Read7BitEncodedInt64(), from.ReadCounters());
        return new(ReadSteps(from))
        {
            Ticket = ticket,
            KeepsLock = (flags & 1) != 0,
            HasWaited = (flags & 2) != 0,
            ChangesSchema = (flags & 4) != 0,
            FollowsSqlite = (flags & 8) != 0,
            Schema = (flags & 16) != 0 ? from.ReadUInt64() : null,
            Draft = (flags & 32) != 0 ? ReadDraft(from) : null,
            Counters = counters,
        };
    }

    public static void Write(BinaryWriter to, WriteRequest write)
    {
        to.Write(Bits(
            write.KeepsLock, write.HasWaited, write.ChangesSchema, write.FollowsSqlite, write.Schema is not null, write.Draft is not null));
        to.Write7BitEncodedInt64(write.Ticket);
        to.Write(write.Counters);
        WriteSteps(to, write.Steps);
        if (write.Schema is { } schema)
        {
            to.Write(schema);
        }

        if (write.Draft is { } draft)
        {
            WriteDraft(to, draft);
        }
    }

    /// <summary>An upper bound of its length, which is far cheaper than encoding it.</summary>
    public static long MostBytesOf(WriteRequest write) => MostFixedBytes + MostBytesOf(write.Steps) + MostBytesOf(write.Draft?.Rows ?? []);

    private static long MostBytesOf(Step[] steps)
    {
        long characters = 0;
        long bytes = 0;
        foreach (Step step in steps)
        {
            characters += step.Sql.Length;
            bytes += MostFixedBytes;
            for (int i = 0; i < step.Names.Length; i++)
            {
                characters += step.Names[i].Length + ((step.Values[i] as string)?.Length ?? 0);
                bytes += MostFixedBytes + ((step.Values[i] as byte[])?.Length ?? 0);
            }
        }

        return bytes + (characters * MostBytesPerCharacter);
    }

    private static DraftResult ReadDraft(BinaryReader from)
    {
        byte flags = from.ReadByte();
        return new(from.Read7BitEncodedInt(), from.ReadUInt64())
        {
            IsSlow = (flags & 1) != 0,
            Rows = (flags & 2) != 0 ? ReadSteps(from) : null,
        };
    }

    private static void WriteDraft(BinaryWriter to, DraftResult draft)
    {
        to.Write(Bits(draft.IsSlow, draft.Rows is not null));
        to.Write7BitEncodedInt(draft.Library);
        to.Write(draft.DigestChange);
        if (draft.Rows is { } rows)
        {
            WriteSteps(to, rows);
        }
    }

    public static Step[] ReadSteps(BinaryReader from)
    {
        List<string> texts = [];
        long[] numbers = new long[ContextNumbers];
        return from.ReadMany(_ => ReadStep(from, texts, numbers));
    }

    /// <summary>The same one by one, for bytes that may end within a step.</summary>
    public static IEnumerable<Step> EnumerateSteps(BinaryReader from)
    {
        List<string> texts = [];
        long[] numbers = new long[ContextNumbers];
        for (int left = from.Read7BitEncodedInt(); left > 0; left--)
        {
            yield return ReadStep(from, texts, numbers);
        }
    }

    public static void WriteSteps(BinaryWriter to, Step[] steps)
    {
        Dictionary<string, int> texts = new(StringComparer.Ordinal);
        long[] numbers = new long[ContextNumbers];
        to.Write7BitEncodedInt(steps.Length);
        foreach (Step step in steps)
        {
            WriteStep(to, step, texts, numbers);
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
                (SqlOptions)(flags >> OptionsShift)),
        };
    }

    private static object? ReadValue(BinaryReader from) => from.ReadByte() switch
    {
        GeneratedType => new Step.Generated(from.Read7BitEncodedInt(), from.Read7BitEncodedInt()),
        TextType when from.BaseStream is PartStream parts => parts.ReadValue(from.Read7BitEncodedInt(), isText: true),
        BlobType when from.BaseStream is PartStream parts => parts.ReadValue(from.Read7BitEncodedInt(), isText: false),
        var type => SqlAnswer.ReadValue(from, type),
    };

    private static void WriteStep(BinaryWriter to, Step step, Dictionary<string, int> texts, long[] numbers)
    {
        StatementContext context = step.Context.GetValueOrDefault();
        to.Write((byte)(Bits(step.ExpectsOneRow, step.Context.HasValue) | ((int)context.Options << OptionsShift)));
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
