using System.Runtime.InteropServices;

namespace RaftActors.Hosting.Tests.Costs;

/// <summary>Counts the statements of all SQLite connections of this process that are opened while it exists.</summary>
internal sealed class SqlStatements : IDisposable
{
    private const string Library = "e_sqlite3";
    private const uint TraceStatements = 1;

    // Static, because a connection may outlive this object.
    private static readonly Trace OnStatement = (_, _, _, _) =>
    {
        Interlocked.Increment(ref _count);
        return 0;
    };

    private static readonly Extension OnOpened = (connection, _, _) => SetTrace(connection, TraceStatements, OnStatement, 0);
    private static long _count;

    public SqlStatements() => Assert.Equal(0, Register(OnOpened));

    private delegate int Extension(nint connection, nint error, nint api);

    private delegate int Trace(uint kind, nint context, nint statement, nint text);

    public static long Count => Interlocked.Read(ref _count);

    public void Dispose() => Assert.Equal(1, Unregister(OnOpened));

    [DllImport(Library, EntryPoint = "sqlite3_auto_extension")]
    private static extern int Register(Extension entry);

    [DllImport(Library, EntryPoint = "sqlite3_cancel_auto_extension")]
    private static extern int Unregister(Extension entry);

    [DllImport(Library, EntryPoint = "sqlite3_trace_v2")]
    private static extern int SetTrace(nint connection, uint kinds, Trace callback, nint context);
}
