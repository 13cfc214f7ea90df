using Microsoft.Data.Sqlite;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Plain;

namespace RaftActors.Sqlite.Clients;

/// <summary>Writes the state of a view as a plain database, without the runtime's records. The file appears only when complete.</summary>
internal static class VacuumInto
{
    /// <summary>
    /// Carries out <c>VACUUM INTO</c>: copies the view's state to a new file. It blocks, and fails with the errors that SQLite's own
    /// statement would have.
    /// </summary>
    /// <param name="view">The state.</param>
    /// <param name="name">A path or a <c>file:</c> URI.</param>
    /// <param name="cancellation">Ends the copy, as closing the view does.</param>
    public static void Write(ClientView view, string name, CancellationToken cancellation)
    {
        if (PathOf(name) is not { } path)
        {
            return;
        }

        // An empty file may be there, such as one from GetTempFileName.
        if (new FileInfo(path) is { Exists: true, Length: > 0 })
        {
            throw ResultCodes.ExceptionOf(ResultCodes.Error, "output file already exists");
        }

        using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation, view.Closing);
        try
        {
            File.Delete(path);
            using PlainExport export = new(path);
            lock (view.Session.Gate)
            {
                view.Session.CheckAccess();
                export.Write(view.Session.Database, version: null, new FileWork(static _ => { }, ending.Token));
            }
        }
        catch (SqliteException) when (ending.IsCancellationRequested)
        {
            throw new OperationCanceledException(cancellation);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw ResultCodes.ExceptionOf(ResultCodes.CannotOpen, $"unable to open database: {name}: {e.Message}");
        }
    }

    /// <summary>
    /// Returns the full path for a file name or a <c>file:</c> URI. Returns null for an in-memory or unnamed database, which SQLite would
    /// discard at once.
    /// </summary>
    private static string? PathOf(string name)
    {
        if (name.StartsWith("file:", StringComparison.Ordinal))
        {
            name = name.StartsWith("file:/", StringComparison.Ordinal) && Uri.TryCreate(name, UriKind.Absolute, out Uri? uri)
                ? uri.LocalPath
                : Uri.UnescapeDataString(name["file:".Length..].Split('?')[0]);
        }

        if (name.Contains('\0', StringComparison.Ordinal))
        {
            throw ResultCodes.ExceptionOf(ResultCodes.CannotOpen, "unable to open database: its name is no path");
        }

        return name is "" or ":memory:" ? null : Path.GetFullPath(name);
    }
}
