using System.Runtime.InteropServices;

namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>A list of numbers as a state machine of bytes. Each entry is a number, and is answered with its place in the list.</summary>
internal sealed class Tape(Stalls stalls) : IStateMachine
{
    public const string Name = "tape";

    private List<long> _numbers = [];

    public bool SupportsSnapshots => true;

    public static long[] Decode(ReadOnlySpan<byte> bytes) => MemoryMarshal.Cast<byte, long>(bytes).ToArray();

    public void Apply(CommittedEntries entries)
    {
        foreach (CommittedEntry entry in entries)
        {
            if (stalls.FailsTapeOnce)
            {
                stalls.FailsTapeOnce = false;
                throw new IOException("A file of this node cannot be read.");
            }

            _numbers.Add(BitConverter.ToInt64(entry.Data.Span));
            entry.Reply(BitConverter.GetBytes(_numbers.Count));
        }
    }

    public ReadOnlyMemory<byte> Query(ReadOnlyMemory<byte> query) => MemoryMarshal.AsBytes(CollectionsMarshal.AsSpan(_numbers)).ToArray();

    public ulong StateHash() => NumberFile.HashOf(_numbers);

    public Task SaveSnapshotAsync(Stream destination, CancellationToken cancellationToken) =>
        NumberFile.WriteAsync([.. _numbers], destination, stalls, cancellationToken);

    public async Task LoadSnapshotAsync(Stream source, CancellationToken cancellationToken) =>
        _numbers = [.. await NumberFile.ReadAsync(source, cancellationToken)];
}
