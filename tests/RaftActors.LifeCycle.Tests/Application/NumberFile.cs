using System.Runtime.InteropServices;

namespace RaftActors.LifeCycle.Tests.Application;

/// <summary>The snapshots and hashes of the state machines that make them themselves.</summary>
internal static class NumberFile
{
    public static ulong HashOf(IEnumerable<long> numbers) => numbers.Aggregate(17UL, (hash, number) => (hash * 31) + (ulong)number);

    /// <summary>Writes in two parts, between which commands are applied, and the write may fail.</summary>
    public static async Task WriteAsync(long[] numbers, Stream destination, Stalls stalls, CancellationToken token)
    {
        byte[] bytes = MemoryMarshal.AsBytes(numbers.AsSpan()).ToArray();
        await destination.WriteAsync(bytes.AsMemory(0, bytes.Length / 2), token);
        await Task.Delay(3, token);
        stalls.OnSave?.Invoke();
        await destination.WriteAsync(bytes.AsMemory(bytes.Length / 2), token);
    }

    public static async Task<long[]> ReadAsync(Stream source, CancellationToken token)
    {
        (List<byte> bytes, byte[] buffer) = ([], new byte[1000]);
        while (await source.ReadAsync(buffer, token) is > 0 and int count)
        {
            bytes.AddRange(buffer.AsSpan(0, count));
        }

        return Tape.Decode([.. bytes]);
    }
}
