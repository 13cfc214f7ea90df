using System.Diagnostics;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Members.FsmCaller.Typed;
using RaftActors.Internal.Values;
using RaftActors.Tests.Shared;
using Xunit.Abstractions;

namespace RaftActors.Tests.Values;

/// <summary>Bounds what the codec allocates, and prints the times that docs/reference/serialization.md quotes.</summary>
[Collection(Alone.Name)]
public sealed class ValueCostSpec(Codecs codecs, ITestOutputHelper output) : IClassFixture<Codecs>
{
    [Fact]
    public void Plain_record_must_allocate_little_more_than_its_bytes_and_its_copy()
    {
        Purchase purchase = new(Guid.NewGuid(), 12345, 3, new string('x', 100));
        (ObjectCodec objects, MachineCodec codec) = (codecs.Objects, codecs.For<Purchase>());
        AkkaFormat akka = new(codecs.Actors);
        Assert.InRange(Measure("record", 3000, 100, () => codec.DecodeCommand(objects.EncodeCommand(purchase, codec.Command))), 1, 768);
        Measure("record in the old format", 400, 20, () => akka.DecodeAsReleased(akka.Encode(purchase, AkkaFormat.LegacyKind)));
    }

    [Fact]
    public void Verified_snapshot_must_allocate_a_bounded_multiple_of_its_size()
    {
        Dictionary<int, Purchase> state = Enumerable.Range(0, 50_000).ToDictionary(i => i, i => new Purchase(default, i, 3, $"{i,100}"));
        MachineCodec codec = codecs.For<Dictionary<int, Purchase>>();
        int size = codec.EncodeState(state).Length;
        Assert.InRange(Measure($"snapshot of {size} bytes", 3, 1, () => codec.EncodeState(state)), size, 10L * size);
        Measure("digest", 3, 1, () => codec.Digest(() => state));
    }

    private long Measure(string what, int rounds, int calls, Action action)
    {
        (double time, long allocated) = (double.MaxValue, 0);
        for (int round = 0; round < rounds; round++)
        {
            (long before, long start) = (GC.GetAllocatedBytesForCurrentThread(), Stopwatch.GetTimestamp());
            for (int call = 0; call < calls; call++)
            {
                action();
            }

            time = Math.Min(time, Stopwatch.GetElapsedTime(start).TotalMicroseconds / calls);
            allocated = (GC.GetAllocatedBytesForCurrentThread() - before) / calls;
        }

        output.WriteLine($"{what}: {time:F2} µs, {allocated} bytes allocated");
        return allocated;
    }

    private sealed record Purchase(Guid Id, long Customer, int Pieces, string Note);
}
