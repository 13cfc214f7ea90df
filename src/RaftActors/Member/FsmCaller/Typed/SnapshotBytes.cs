using Akka.Actor;
using RaftActors.Internal.Members.Snapshots;
using RaftActors.Internal.Scheduling;
using RaftActors.Threads;

namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>Moves an encoded state between the serializer, which is synchronous, and the streams of snapshots.</summary>
internal static class SnapshotBytes
{
    // The stream copies all that it is given before it stores any of it.
    private const int MaxWrite = 256 << 10;

    public static async Task WriteAsync(SavedState state, Stream destination, ActorSystem system, CancellationToken cancellation)
    {
        if (state.IsLarge && OwnThread.IsAllowed(system))
        {
            // The thread is this snapshot's own, so it may wait for the store.
            long written = 0;
            await OwnThread.Run(() => state.WriteTo(Write, cancellation)).ConfigureAwait(false);
            return;

            void Write(ReadOnlyMemory<byte> bytes)
            {
                GcPauses.OnSnapshotOf(written += bytes.Length, system);
                WriteAsync(bytes, destination, cancellation).GetAwaiter().GetResult();
            }
        }

        await WorkScheduler.LeaveActorThread();
        List<byte[]> pieces = [];
        state.WriteTo(bytes => pieces.Add(bytes.ToArray()), cancellation);
        foreach (byte[] piece in pieces)
        {
            await WriteAsync(piece, destination, cancellation).ConfigureAwait(false);
        }
    }

    public static async Task<ReadOnlyMemory<byte>> ReadAsync(Stream source, ActorSystem system, CancellationToken cancellation)
    {
        // The runtime's stream knows its length, although it cannot seek. A buffer that doubles would take up to four times as much.
        long length = source.CanSeek || source is SnapshotReadStream ? source.Length - source.Position : 0;
        GcPauses.OnSnapshotOf(length, system);
        using MemoryStream bytes = new((int)Math.Min(length, Array.MaxLength));
        await source.CopyToAsync(bytes, cancellation).ConfigureAwait(false);
        return bytes.GetBuffer().AsMemory(0, (int)bytes.Length);
    }

    private static async Task WriteAsync(ReadOnlyMemory<byte> bytes, Stream destination, CancellationToken cancellation)
    {
        for (; !bytes.IsEmpty; bytes = bytes[Math.Min(bytes.Length, MaxWrite)..])
        {
            await destination.WriteAsync(bytes[..Math.Min(bytes.Length, MaxWrite)], cancellation).ConfigureAwait(false);
        }
    }
}
