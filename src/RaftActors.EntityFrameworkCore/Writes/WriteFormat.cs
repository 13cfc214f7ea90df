using RaftActors.Sqlite.Operators;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.Writes;

/// <summary>
/// Encodes and decodes a <see cref="WriteRequest"/> for the log. Version 1 of the commands has no flags from 8 on, and ends with the steps.
/// Seeds are written only from typed format 3 on.
/// </summary>
internal static class WriteFormat
{
    /// <summary>The type tag of a text value, the same as in <see cref="SqlAnswer"/>.</summary>
    private const byte TextType = 3;

    /// <summary>The type tag of a blob value, the same as in <see cref="SqlAnswer"/>.</summary>
    private const byte BlobType = 4;

    /// <summary>The type tag of a <see cref="Step.Generated"/> value. It follows the tags of <see cref="SqlAnswer"/>.</summary>
    private const byte GeneratedType = 5;

    /// <summary>
    /// How many numbers a step's context has, with which members repeat it exactly: the time, the position of the random numbers, and
    /// three counters of SQLite. Each is stored as its XOR with that of the previous step, which is mostly small.
    /// </summary>
    private const int ContextNumbers = 5;

    /// <summary>The first bit of a step's <see cref="SqlOptions"/> within its byte of flags.</summary>
    private const int OptionsShift = 2;

    /// <summary>The flag of a request, and of a step, which says that it ends with a seed of 16 bytes.</summary>
    private const int HasSeed = 64;

    /// <summary>An upper bound for the bytes that one request, step or value needs for flags, numbers and lengths.</summary>
    private const int MaxFixedBytes = 96;

    /// <summary>The most bytes that one UTF-16 character needs in UTF-8.</summary>
    private const int MaxBytesPerCharacter = 3;

    /// <summary>
    /// Reads a write that <see cref="Write"/> has written. The bits of its first byte say which options are set, and which optional parts
    /// follow the steps.
    /// </summary>
    public static WriteRequest Read(BinaryReader from)
    {
        byte flags = from.ReadByte();
        long ticket = from.Read7BitEncodedInt64();
        (long, long) counters = from.ReadCounters();
        return new(ReadSteps(from))
        {
            Ticket = ticket,
            KeepsLock = (flags & 1) != 0,
            HasWaited = (flags & 2) != 0,
            ChangesSchema = (flags & 4) != 0,
            FollowsSqlite = (flags & 8) != 0,
            Schema = (flags & 16) != 0 ? from.ReadUInt64() : null,
            Draft = (flags & 32) != 0 ? ReadDraft(from) : null,
            Seed = ReadSeed(from, flags),
            Counters = counters,
        };
    }

    /// <summary>
    /// Writes a write's flags, ticket, counters and steps, and then its schema's hash, its draft's result and its seed if it has them.
    /// </summary>
    public static void Write(BinaryWriter to, WriteRequest write)
    {
        to.Write(Bits(
            write.KeepsLock, write.HasWaited, write.ChangesSchema, write.FollowsSqlite, write.Schema is not null, write.Draft is not null,
            write.Seed != 0));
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

        WriteSeed(to, write.Seed);
    }

    /// <summary>Returns an upper bound of a write's encoded length, which is far cheaper than encoding it.</summary>
    public static long MaxBytesOf(WriteRequest write) => MaxFixedBytes + MaxBytesOf(write.Steps) + MaxBytesOf(write.Draft?.Rows ?? []);

    /// <summary>Returns an upper bound of the encoded length of these steps, from the lengths of their SQL, names and values.</summary>
    private static long MaxBytesOf(Step[] steps)
    {
        long characters = 0;
        long bytes = 0;
        foreach (Step step in steps)
        {
            characters += step.Sql.Length;
            bytes += MaxFixedBytes;
            for (int i = 0; i < step.Names.Length; i++)
            {
                characters += step.Names[i].Length + ((step.Values[i] as string)?.Length ?? 0);
                bytes += MaxFixedBytes + ((step.Values[i] as byte[])?.Length ?? 0);
            }
        }

        return bytes + (characters * MaxBytesPerCharacter);
    }

    /// <summary>
    /// Reads the result that a commit had on its own node, which members have to reproduce, as <see cref="WriteDraft"/> has written it.
    /// </summary>
    private static DraftResult ReadDraft(BinaryReader from)
    {
        byte flags = from.ReadByte();
        return new(from.Read7BitEncodedInt(), from.ReadUInt64())
        {
            IsSlow = (flags & 1) != 0,
            Rows = (flags & 2) != 0 ? ReadSteps(from) : null,
        };
    }

    /// <summary>
    /// Writes the result that a commit had on its own node, which members have to reproduce: flags, the version of SQLite, the change of
    /// the content's checksum, and the changed rows if it has them.
    /// </summary>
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

    /// <summary>Reads a list of steps that <see cref="WriteSteps"/> has written.</summary>
    public static Step[] ReadSteps(BinaryReader from)
    {
        List<string> texts = [];
        long[] numbers = new long[ContextNumbers];
        return from.ReadMany(_ => ReadStep(from, texts, numbers));
    }

    /// <summary>
    /// Reads a list of steps like <see cref="ReadSteps"/>, but yields them one by one. So a caller gets the complete steps from bytes that
    /// end within a step.
    /// </summary>
    public static IEnumerable<Step> EnumerateSteps(BinaryReader from)
    {
        List<string> texts = [];
        long[] numbers = new long[ContextNumbers];
        for (int left = from.Read7BitEncodedInt(); left > 0; left--)
        {
            yield return ReadStep(from, texts, numbers);
        }
    }

    /// <summary>Writes a count and then the steps. Each distinct SQL text or parameter name is written only once in the list.</summary>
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

    /// <summary>Packs up to eight flags into a byte, the first one as the lowest bit.</summary>
    private static byte Bits(params ReadOnlySpan<bool> flags)
    {
        int bits = 0;
        for (int i = 0; i < flags.Length; i++)
        {
            bits |= flags[i] ? 1 << i : 0;
        }

        return (byte)bits;
    }

    /// <summary>Reads the seed of a request or step with these flags; 0 if it has none.</summary>
    private static UInt128 ReadSeed(BinaryReader from, byte flags) =>
        (flags & HasSeed) == 0 ? 0 : new UInt128(lower: from.ReadUInt64(), upper: from.ReadUInt64());

    /// <summary>Writes a seed, little-endian, unless it is 0.</summary>
    private static void WriteSeed(BinaryWriter to, UInt128 seed)
    {
        if (seed != 0)
        {
            to.Write((ulong)seed);
            to.Write((ulong)(seed >> 64));
        }
    }

    /// <summary>Reads one step that <see cref="WriteStep"/> has written.</summary>
    /// <param name="from">The source.</param>
    /// <param name="texts">The SQL texts and names that the list has had so far. New ones are added.</param>
    /// <param name="numbers">The numbers of the previous step's context. They are updated to those of this step.</param>
    private static Step ReadStep(BinaryReader from, List<string> texts, long[] numbers)
    {
        byte flags = from.ReadByte();
        bool hasContext = (flags & 2) != 0;
        string sql = ReadText(from, texts);
        string[] names = from.ReadMany(from => ReadText(from, texts));
        object?[] values = Array.ConvertAll(names, _ => ReadValue(from));
        for (int i = 0; i < ContextNumbers && hasContext; i++)
        {
            numbers[i] ^= from.Read7BitEncodedInt64();
        }

        return new(sql, names, values)
        {
            ExpectsOneRow = (flags & 1) != 0,
            Context = !hasContext ? null : new StatementContext(
                new DateTimeOffset(numbers[0], TimeSpan.Zero),
                (new RandomState(ReadSeed(from, flags), (ulong)numbers[1]), numbers[2], numbers[3], numbers[4]),
                (SqlOptions)((flags & ~HasSeed) >> OptionsShift)),
        };
    }

    /// <summary>
    /// Reads one parameter's value, by its type tag. In the parts of a large commit, a text or blob is read so that a large one is not
    /// copied.
    /// </summary>
    private static object? ReadValue(BinaryReader from) => from.ReadByte() switch
    {
        GeneratedType => new Step.Generated(from.Read7BitEncodedInt(), from.Read7BitEncodedInt()),
        TextType when from.BaseStream is PartStream parts => parts.ReadValue(from.Read7BitEncodedInt(), isText: true),
        BlobType when from.BaseStream is PartStream parts => parts.ReadValue(from.Read7BitEncodedInt(), isText: false),
        var type => SqlAnswer.ReadValue(from, type),
    };

    /// <summary>Writes one step: its flags, SQL, parameter names and values, and then its context if it has one.</summary>
    /// <param name="to">The target.</param>
    /// <param name="step">The step.</param>
    /// <param name="texts">The number of each SQL text and name that the list has had so far. New ones are added.</param>
    /// <param name="numbers">The numbers of the previous step's context, with which this step's are XORed. They are updated.</param>
    private static void WriteStep(BinaryWriter to, Step step, Dictionary<string, int> texts, long[] numbers)
    {
        StatementContext context = step.Context.GetValueOrDefault();
        (RandomState random, long changes, long totalChanges, long lastRowid) = context.Functions;
        int flags = Bits(step.ExpectsOneRow, step.Context.HasValue) | ((int)context.Options << OptionsShift);
        to.Write((byte)(random.Seed == 0 ? flags : flags | HasSeed));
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

        ReadOnlySpan<long> next = [context.Now.UtcTicks, (long)random.Position, changes, totalChanges, lastRowid];
        for (int i = 0; i < ContextNumbers && step.Context.HasValue; i++)
        {
            to.Write7BitEncodedInt64(numbers[i] ^ next[i]);
            numbers[i] = next[i];
        }

        WriteSeed(to, random.Seed);
    }

    /// <summary>
    /// Reads a SQL text or a name that <see cref="WriteText"/> has written: its number in the list's table of texts, followed by the text
    /// only if it is new.
    /// </summary>
    private static string ReadText(BinaryReader from, List<string> texts)
    {
        int number = from.Read7BitEncodedInt();
        if (number == texts.Count)
        {
            texts.Add(from.ReadString());
        }

        return texts[number];
    }

    /// <summary>
    /// Writes a SQL text or a name as its number in the order of first use. The text itself follows only at that first use, so repeated
    /// statements stay small.
    /// </summary>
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
