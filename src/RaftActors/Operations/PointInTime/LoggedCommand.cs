using System.Runtime.CompilerServices;
using RaftActors.Features.Commands;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Client.Published;

namespace RaftActors.Internal.Operations.PointInTime;

/// <summary>
/// A command that was read from a backup folder. Operators list these to find a harmful one, and restore to just before it.
/// </summary>
/// <param name="Stream">Its stream.</param>
/// <param name="Index">Its entry.</param>
/// <param name="Time">A restore to this time or a later one includes it.</param>
/// <param name="Data">The bytes of the entry.</param>
internal sealed record LoggedCommand(Timeline Stream, long Index, long Time, ReadOnlyMemory<byte> Data)
{
    /// <summary>True if the log has decided to skip this command, so that it has no effect in a restored state.</summary>
    public bool IsSkipped => Stream.Skips.ContainsKey(Index);

    /// <summary>The request's bytes if an operator has sent this command with <c>raftactors sql</c>; null for any other command.</summary>
    public byte[]? OperatorSql => Stream.Row.IsTyped && OperatorChange.IsIn(Data) && CommandEnvelope.TryRead(Data) is { } envelope
        && OperatorChange.Decode(envelope.Command) is (var change, IsSql: true) ? change.ToArray() : null;

    /// <summary>Reads the commands that these streams committed within a period, merged in the order of their times.</summary>
    /// <exception cref="BackupException">It names a file that cannot be used.</exception>
    public static async IAsyncEnumerable<LoggedCommand> ReadAsync(
        IEnumerable<Timeline> streams, long from, long until, [EnumeratorCancellation] CancellationToken cancellation)
    {
        PriorityQueue<IAsyncEnumerator<LoggedCommand>, (long, StreamId)> heads = new();
        foreach (Timeline stream in streams)
        {
            await AdvanceAsync(ReadAsync(stream, from, until, cancellation).GetAsyncEnumerator(cancellation)).ConfigureAwait(false);
        }

        while (heads.TryDequeue(out IAsyncEnumerator<LoggedCommand>? head, out _))
        {
            yield return head.Current;
            await AdvanceAsync(head).ConfigureAwait(false);
        }

        async ValueTask AdvanceAsync(IAsyncEnumerator<LoggedCommand> commands)
        {
            if (await commands.MoveNextAsync().ConfigureAwait(false))
            {
                heads.Enqueue(commands, (commands.Current.Time, commands.Current.Stream.Id));
            }
        }
    }

    /// <summary>
    /// Reads the commands that one stream committed within a period, in log order. Entries without a command are left out.
    /// </summary>
    private static async IAsyncEnumerable<LoggedCommand> ReadAsync(
        Timeline stream, long from, long until, [EnumeratorCancellation] CancellationToken cancellation)
    {
        foreach (RunSlice slice in stream.Segments.SelectMany(static segment => segment.Slices)
            .Where(slice => slice.Stored.Run.LastTime >= from && slice.Stored.Run.FirstTime <= until))
        {
            (List<CommitMark> marks, List<EntryBatch> batches) = await slice.Stored.ReadAsync(cancellation).ConfigureAwait(false);
            int mark = 0;
            foreach (LogEntry entry in slice.SliceBatches(batches).SelectMany(static batch => batch))
            {
                mark = marks.FindIndex(mark, one => one.Index >= entry.Id.Index.Value);
                bool isCommand = entry.Kind == EntryKind.Normal && (!stream.Row.IsTyped || CommandEnvelope.HasCommand(entry.Data));
                if (isCommand && marks[mark].Time is var time && time >= from && time <= until)
                {
                    yield return new LoggedCommand(stream, entry.Id.Index.Value, time, entry.Data);
                }
            }
        }
    }
}
