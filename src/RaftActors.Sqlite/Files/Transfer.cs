using System.Buffers;
using Microsoft.Win32.SafeHandles;
using RaftActors.Sqlite.Digests;
using RaftActors.Threads;

namespace RaftActors.Sqlite.Files;

/// <summary>Streams a database into and out of the <see cref="ExportFormat"/>, a megabyte at a time.</summary>
/// <remarks>An export has zeros in place of the <see cref="UnusedBytes"/>, so that it holds no deleted row.</remarks>
internal static class Transfer
{
    private const int StepBytes = 1 << 20;

    /// <summary>Pins the committed state before it returns its task. No batch may be committed until then.</summary>
    /// <param name="view">A new view. It is closed as soon as it is no longer needed, so that the WAL can restart.</param>
    /// <param name="checkedView">Another one, whose content is checked meanwhile.</param>
    /// <param name="file">The file that they read.</param>
    /// <param name="destination">Where to write.</param>
    /// <param name="onDrift">Called if rows were changed by something else than commands.</param>
    /// <param name="cancellation">Closes the views too.</param>
    public static async Task ExportAsync(
        ReadView view, ReadView checkedView, string file, Stream destination, Action onDrift, CancellationToken cancellation)
    {
        const string Pin = "BEGIN; PRAGMA schema_version; PRAGMA cache_size = 128";
        view.Use(static db => db.Execute(Pin));
        checkedView.Use(static db => db.Execute(Pin));
        ArrayBufferWriter<byte> buffer = new();
        ExportFormat format = ExportFormat.WriteHeader(buffer, view.Use(static db => (int)db.Number("PRAGMA page_size")));
        Task<List<string>?> check = OwnThread.Run(() => checkedView.Use(ContentCheck.Run)?.Tables);
        try
        {
            await WritePagesAsync().ConfigureAwait(false);
            await check.ConfigureAwait(false);
        }
        finally
        {
            view.Dispose();
            checkedView.Dispose();
            await ((Task)check).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        // Without its end nobody can import the copy, so a damaged one does not spread.
        if (await check.ConfigureAwait(false) is [_, ..] changed)
        {
            onDrift();
            throw new IOException(
                $"{file} is not copied, because rows of {string.Join(", ", changed)} were changed by another program or by the disk");
        }

        format.Write(buffer, 0, default);
        await WriteAsync().ConfigureAwait(false);

        Task WriteAsync() => destination.WriteAsync(buffer.WrittenMemory, cancellation).AsTask().WaitAsync(cancellation);

        async Task WritePagesAsync()
        {
            UnusedBytes? unused = await OwnThread.Run(() => FindUnusedBytes(view, file)).ConfigureAwait(false);
            byte[] cleared = new byte[format.PageBytes];
            PageReader pages = view.Own(db => new PageReader(db, file, (number, page) =>
            {
                page.CopyTo(cleared);
                unused?.Clear(number, cleared);
                format.Write(buffer, number, cleared);
            }));
            for (bool hasMore = true; hasMore && !check.IsFaulted; buffer.ResetWrittenCount())
            {
                hasMore = await OwnThread.Run(() => view.Use(_ => pages.Read(StepBytes / format.PageBytes))).ConfigureAwait(false);
                await WriteAsync().ConfigureAwait(false);
            }
        }
    }

    /// <summary>Writes the pages into an empty file, without syncing it.</summary>
    public static async Task ImportAsync(Stream source, SafeFileHandle file, CancellationToken cancellation)
    {
        byte[] buffer = new byte[ExportFormat.HeaderBytes];
        int length = await FillAsync().ConfigureAwait(false);
        ExportFormat format = ExportFormat.ReadHeader(buffer.AsSpan(0, length));
        buffer = new byte[StepBytes / format.PageBytes * format.RecordBytes];
        do
        {
            length = await FillAsync().ConfigureAwait(false);
        }
        while (await OwnThread.Run(WritePages).ConfigureAwait(false));

        Task<int> FillAsync() =>
            source.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, cancellation).AsTask().WaitAsync(cancellation);

        // Pages nearly always come in their order, and are then written with one call.
        bool WritePages()
        {
            cancellation.ThrowIfCancellationRequested();
            (long first, int count) = (0, 0);
            for (int at = 0; ; at += format.RecordBytes)
            {
                ReadOnlySpan<byte> page = default;
                uint number = at < buffer.Length ? format.Read(buffer.AsSpan(at..length), out page) : 0;
                if (count > 0 && number != first + count)
                {
                    RandomAccess.Write(file, buffer.AsSpan(0, count * format.PageBytes), (first - 1) * format.PageBytes);
                    count = 0;
                }

                if (number == 0)
                {
                    return at == buffer.Length;
                }

                first = count == 0 ? number : first;
                page.CopyTo(buffer.AsSpan(count++ * format.PageBytes));
            }
        }
    }

    private static UnusedBytes? FindUnusedBytes(ReadView view, string file)
    {
        if (view.Use(UnusedBytes.Of) is not { } unused)
        {
            return null;
        }

        PageReader pages = view.Own(db => new PageReader(db, file, unused.Show));
        for (bool hasMore = true; hasMore;)
        {
            hasMore = view.Use(_ => pages.Read(StepBytes / unused.PageBytes));
        }

        view.Use(_ => unused.Conclude());
        return unused;
    }
}
