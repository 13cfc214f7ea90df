namespace RaftActors.Hosting.Tests.Costs;

/// <summary>What the three nodes and their client do together.</summary>
/// <param name="Messages">Those that pass a mailbox.</param>
/// <param name="Bytes">Allocated on the managed heap, also by the simulated network, timers and threads.</param>
/// <param name="Frames">Packets that are written to a connection. A bundle is one.</param>
/// <param name="Syncs">Of the write-ahead log and of snapshot files.</param>
/// <param name="Statements">Those that SQLite runs.</param>
internal readonly record struct Cost(double Messages, double Bytes, double Frames, double Syncs, double Statements)
{
    public (string Name, double Count)[] Parts =>
        [("messages", Messages), ("bytes", Bytes), ("frames", Frames), ("syncs", Syncs), ("statements", Statements)];

    public Cost Since(Cost before, int writes) => new(
        (Messages - before.Messages) / writes,
        (Bytes - before.Bytes) / writes,
        (Frames - before.Frames) / writes,
        (Syncs - before.Syncs) / writes,
        (Statements - before.Statements) / writes);

    public override string ToString() => string.Join(", ", Parts.Select(part => $"{part.Count:#,0.###} {part.Name}"));
}
