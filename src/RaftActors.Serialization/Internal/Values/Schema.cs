using System.Collections.Immutable;

namespace RaftActors.Internal.Values;

/// <summary>The names that one build of an application writes. It needs none of that build's types.</summary>
/// <remarks>
/// Extend-only: format 1, <see cref="Renames"/> 8 (little-endian), <see cref="State"/>, the number of entries, and for each: scope, name,
/// arity, the number of bases and each base, the number of members and the name and type of each. Numbers are varints. A string is its
/// number in the order of first use, from 0; at that first use its length and UTF-8 follow.
/// </remarks>
/// <param name="Renames">A digest of all <see cref="FormerNameAttribute"/>s, so that renaming an unlisted type counts too.</param>
/// <param name="State">The type of the snapshot (<see cref="TypeText"/>), <see cref="NoState"/> or <see cref="StreamedState"/>.</param>
/// <param name="Entries">The application's types, without their type arguments.</param>
internal sealed record Schema(ulong Renames, string State, Schema.Entry[] Entries)
{
    public const string NoState = "";
    public const string StreamedState = "*";

    private const byte Format = 1;

    /// <summary>Null if the bytes are empty or damaged.</summary>
    public static Schema? Decode(ImmutableArray<byte> bytes)
    {
        if (bytes is not [Format, ..])
        {
            return null;
        }

        List<string> strings = [];
        using BinaryReader from = new(new MemoryStream([.. bytes.AsSpan()[1..]]));
        try
        {
            return new(from.ReadUInt64(), Text(), Many(Type));
        }
        catch (Exception e) when (e is IOException or FormatException or ArgumentException)
        {
            return null;
        }

        Entry Type() => new(Text(), Text(), Number(), Many(Number), Many(() => (Text(), Text())));

        int Number() => from.Read7BitEncodedInt() is >= 0 and int number && number <= bytes.Length ? number : throw new FormatException();

        T[] Many<T>(Func<T> read) => [.. Enumerable.Range(0, Number()).Select(_ => read())];

        string Text()
        {
            int number = Number();
            if (number == strings.Count)
            {
                strings.Add(from.ReadString());
            }

            return strings[number];
        }
    }

    public ImmutableArray<byte> Encode()
    {
        Dictionary<string, int> strings = new(StringComparer.Ordinal);
        using MemoryStream bytes = new();
        using BinaryWriter to = new(bytes);
        to.Write(Format);
        to.Write(Renames);
        Text(State);
        to.Write7BitEncodedInt(Entries.Length);
        foreach (Entry entry in Entries)
        {
            Text(entry.Scope);
            Text(entry.Name);
            Array.ForEach([entry.Arity, entry.Bases.Length, .. entry.Bases, entry.Members.Length], to.Write7BitEncodedInt);
            foreach ((string name, string type) in entry.Members)
            {
                Text(name);
                Text(type);
            }
        }

        return [.. bytes.ToArray()];

        void Text(string text)
        {
            bool isNew = strings.TryAdd(text, strings.Count);
            to.Write7BitEncodedInt(strings[text]);
            if (isNew)
            {
                to.Write(text);
            }
        }
    }

    /// <param name="Scope">The namespace and the outer types.</param>
    /// <param name="Name">The simple name.</param>
    /// <param name="Arity">The number of type parameters.</param>
    /// <param name="Bases">The numbers of the entries that it derives from.</param>
    /// <param name="Members">Its stored members with their types (<see cref="TypeText"/>), or the values of an enum.</param>
    internal sealed record Entry(string Scope, string Name, int Arity, int[] Bases, (string Name, string Type)[] Members)
    {
        public string FullName => $"{Scope}.{Name}".TrimStart('.');
    }
}
