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

    /// <summary>Pins the committed state before it returns its task, and disposes the view at its end.</summary>
    /// <param name="view">A new view.</param>
    /// <param name="file">The file that it reads.</param>
    /// <param name="destination">Where to write.</param>
    /// <param name="onDrift">Called if rows were changed by something else than commands.</param>
    /// <param name="cancellation">Closes the view too.</param>
    public static async Task ExportAsync(ReadView view, string file, Stream destination, Action onDrift, CancellationToken cancellation)
    {
        using (view)
        {
            ArrayBufferWriter<byte> buffer = new();
            ExportFormat format = ExportFormat.WriteHeader(buffer, view.Use(static db =>
            {
                db.Execute("BEGIN; PRAGMA schema_version; PRAGMA cache_size = 128");
                return (int)db.Number("PRAGMA page_size");
            }));
            UnusedBytes? unused = await OwnThread.Run(() => FindUnusedBytes(view, file)).ConfigureAwait(false);
            byte[] cleared = new byte[format.PageBytes];
            PageReader pages = view.Own(db => new PageReader(db, file, (number, page) =>
            {
                page.CopyTo(cleared);
                unused?.Clear(number, cleared);
                format.Write(buffer, number, cleared);
            }));
            for (bool hasMore = true; hasMore; buffer.ResetWrittenCount())
            {
                hasMore = await OwnThread.Run(() => view.Use(_ => pages.Read(StepBytes / format.PageBytes))).ConfigureAwait(false);
                await WriteAsync().ConfigureAwait(false);
            }

            // Without its end nobody can import the copy, so a damaged one does not spread.
            if (await OwnThread.Run(() => view.Use(ContentCheck.Run)).ConfigureAwait(false) is { Tables: [_, ..] changed })
            {
                onDrift();
                throw new IOException(
                    $"{file} is not copied, because rows of {string.Join(", ", changed)} were changed by another program or by the disk");
            }

            view.Dispose();
            format.Write(buffer, 0, default);
            await WriteAsync().ConfigureAwait(false);

            Task WriteAsync() => destination.WriteAsync(buffer.WrittenMemory, cancellation).AsTask().WaitAsync(cancellation);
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

        bool WritePages()
        {
            for (int at = 0; at < buffer.Length; at += format.RecordBytes)
            {
                cancellation.ThrowIfCancellationRequested();
                uint number = format.Read(buffer.AsSpan(at..length), out ReadOnlySpan<byte> page);
                if (number == 0)
                {
                    return false;
                }

                RandomAccess.Write(file, page, (number - 1L) * format.PageBytes);
            }

            return true;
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
