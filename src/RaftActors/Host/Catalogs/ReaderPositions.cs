using System.Globalization;

namespace RaftActors.Internal.Host.Catalogs;

/// <summary>The answer about a stream's durable readers, from its leader or from a member that runs one of them.</summary>
/// <param name="Applied">Every command that was acknowledged before the question is at or below this index.</param>
/// <param name="Readers">How far each reader has handled the log, and its last failure or empty.</param>
internal sealed record ReaderPositions(long Applied, IReadOnlyList<(string Name, long Position, string Failure)> Readers)
{
    public static ReaderPositions FromLines(IReadOnlyList<string> lines) =>
        new(Number(lines[0]), [.. lines.Skip(1).Chunk(3).Select(reader => (reader[0], Number(reader[1]), reader[2]))]);

    public IEnumerable<string> ToLines() =>
        Readers.SelectMany(r => new[] { r.Name, r.Position.ToString(CultureInfo.InvariantCulture), r.Failure }).Prepend($"{Applied}");

    private static long Number(string line) => long.Parse(line, CultureInfo.InvariantCulture);
}
