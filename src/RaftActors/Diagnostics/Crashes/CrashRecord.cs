using System.Buffers.Binary;

namespace RaftActors.Internal.Diagnostics.Crashes;

/// <summary>What one member leaves for the next process: whether it was running, in which calls, and how far it had applied.</summary>
/// <remarks>It holds no data of the application. Whoever reads or changes it holds its <see cref="Gate"/>, never during IO.</remarks>
internal sealed class CrashRecord(StreamId stream, int slot)
{
    public const int Size = 512;

    private const byte Format = 1;

    public Lock Gate { get; } = new();

    public StreamId Stream => stream;

    /// <summary>Its position in the <see cref="CrashFile"/>, in records.</summary>
    public int Slot => slot;

    /// <summary>Set before a state machine's first entry, and cleared after its last call has returned.</summary>
    public bool IsRunning { get; set; }

    /// <summary>The stream was stopped on purpose, so its next start tries held calls once more.</summary>
    public bool MayTryAgain { get; set; }

    /// <summary>How often the process has died since the member last applied the whole log that it had started with.</summary>
    public int Deaths { get; set; }

    /// <summary>A hash of the application's binaries.</summary>
    public ulong Build { get; set; }

    /// <summary>The last entry that any build has applied here. The file lags by up to a second.</summary>
    public EntryId Applied { get; set; }

    /// <summary>The same for <see cref="Build"/> alone.</summary>
    public EntryId AppliedByBuild { get; set; }

    public CallMark[] Marks { get; } = Array.ConvertAll(Enum.GetValues<WatchedCall>(), static kind => new CallMark(kind));

    /// <summary>Not stored: the value of <see cref="Deaths"/> when this process started.</summary>
    public int DeathsAtStart { get; private set; }

    /// <summary>Not stored: the last entry in which the previous process can have died. Null until the log is recovered.</summary>
    public EntryId? WatchedUpTo { get; set; }

    /// <summary>Not stored: it is queued for the next background write.</summary>
    public bool IsQueued { get; set; }

    public CallMark this[WatchedCall kind] => Marks[(int)kind];

    /// <summary>Null for a free slot, a damaged one, and one of a later format.</summary>
    public static CrashRecord? Decode(byte[] bytes, int slot)
    {
        using BinaryReader reader = new(new MemoryStream(bytes));
        if (reader.ReadUInt32() != Crc32C.Compute(bytes.AsSpan(sizeof(uint))) || reader.ReadByte() != Format)
        {
            return null;
        }

        CrashRecord record = new(new StreamId(reader.ReadUInt32()), slot)
        {
            IsRunning = reader.ReadBoolean(),
            MayTryAgain = reader.ReadBoolean(),
            Deaths = reader.ReadInt32(),
            Build = reader.ReadUInt64(),
            Applied = ReadEntry(),
            AppliedByBuild = ReadEntry(),
        };
        Array.ForEach(record.Marks, mark => (mark.Running, mark.Suspect, mark.Deaths) = (ReadEntry(), ReadEntry(), reader.ReadInt32()));
        return record;

        EntryId ReadEntry() => new(new Term(reader.ReadInt64()), new LogIndex(reader.ReadInt64()));
    }

    public byte[] Encode()
    {
        byte[] bytes = new byte[Size];
        using BinaryWriter writer = new(new MemoryStream(bytes) { Position = sizeof(uint) });
        writer.Write(Format);
        writer.Write(stream.Value);
        writer.Write(IsRunning);
        writer.Write(MayTryAgain);
        writer.Write(Deaths);
        writer.Write(Build);
        WriteEntry(Applied);
        WriteEntry(AppliedByBuild);
        foreach (CallMark mark in Marks)
        {
            WriteEntry(mark.Running);
            WriteEntry(mark.Suspect);
            writer.Write(mark.Deaths);
        }

        BinaryPrimitives.WriteUInt32LittleEndian(bytes, Crc32C.Compute(bytes.AsSpan(sizeof(uint))));
        return bytes;

        void WriteEntry(EntryId entry)
        {
            writer.Write(entry.Term.Value);
            writer.Write(entry.Index.Value);
        }
    }

    /// <summary>Turns what the previous process left as running into deaths. True if it has died, and the records have changed.</summary>
    public static bool CountDeath(IReadOnlyCollection<CrashRecord> ofNode)
    {
        CallMark[] running = [.. ofNode.Where(r => r.IsRunning).SelectMany(r => r.Marks).Where(mark => mark.Running != EntryId.Zero)];
        bool hasDied = ofNode.Any(static record => record.IsRunning), hasLikelyCause = running.Any(static mark => !mark.IsWeakEvidence);
        foreach (CallMark mark in running.Where(mark => !mark.IsWeakEvidence || !hasLikelyCause))
        {
            mark.CountDeath();
        }

        foreach (CrashRecord record in ofNode)
        {
            // Environment.Exit in one stream stops the others in good order. Two such streams would release each other for ever.
            record.MayTryAgain &= !hasDied;
            record.DeathsAtStart = record.Deaths += record.IsRunning ? 1 : 0;
            record.IsRunning = false;
        }

        return hasDied;
    }

    /// <summary>A new instance of the state machine takes the record over.</summary>
    public void Begin(ulong build)
    {
        bool isNewBuild = build != Build;
        foreach (CallMark mark in Marks)
        {
            mark.Running = EntryId.Zero;
            if (isNewBuild && mark.Kind != WatchedCall.Command)
            {
                mark.ClearSuspect();
            }
            else if (isNewBuild || MayTryAgain)
            {
                mark.AllowAnotherTry();
            }
        }

        (IsRunning, MayTryAgain, Build, AppliedByBuild) = (true, false, build, isNewBuild ? EntryId.Zero : AppliedByBuild);
    }
}
