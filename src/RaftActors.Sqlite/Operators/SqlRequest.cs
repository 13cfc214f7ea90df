namespace RaftActors.Sqlite.Operators;

/// <summary>An operator's statements, as a query or as a change. Logs keep the latter, so the format is extend-only.</summary>
/// <remarks>As <see cref="BinaryWriter"/> writes them: the text, the bounds, the number of parameters, each name and value.</remarks>
/// <param name="Text">One or more statements.</param>
/// <param name="Parameters">Texts by name.</param>
/// <param name="MinRows">A change is rejected if it changes fewer rows.</param>
/// <param name="MaxRows">The same for more rows.</param>
internal sealed record SqlRequest(string Text, (string Name, string Value)[] Parameters, long MinRows = 0, long MaxRows = long.MaxValue)
{
    /// <exception cref="CommandRejectedException">The bytes are damaged.</exception>
    public static SqlRequest Decode(ReadOnlyMemory<byte> bytes)
    {
        using BinaryReader from = new(new MemoryStream(bytes.ToArray()));
        try
        {
            (string text, long min, long max) = (from.ReadString(), from.ReadInt64(), from.ReadInt64());
            List<(string, string)> parameters = [];
            for (int left = from.ReadInt32(); left > 0; left--)
            {
                parameters.Add((from.ReadString(), from.ReadString()));
            }

            return new(text, [.. parameters], min, max);
        }
        catch (Exception e) when (e is IOException or FormatException)
        {
            throw new CommandRejectedException("The request is damaged.");
        }
    }

    public byte[] Encode()
    {
        using MemoryStream bytes = new();
        using BinaryWriter to = new(bytes);
        to.Write(Text);
        to.Write(MinRows);
        to.Write(MaxRows);
        to.Write(Parameters.Length);
        foreach ((string name, string value) in Parameters)
        {
            to.Write(name);
            to.Write(value);
        }

        return bytes.ToArray();
    }
}
