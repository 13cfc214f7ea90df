using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Microsoft.Data.Sqlite;

namespace RaftActors.Sqlite.Native;

/// <summary>
/// Fails a statement at the moment at which it asks for the machine's time zone, wherever its modifier 'localtime' or 'utc' has come from.
/// </summary>
/// <remarks>
/// SQLite lets a process replace its one call of the C library's <c>localtime</c>. The replacement passes the call on, except on a thread
/// that <see cref="IsOn"/>, so queries and the application's own connections are not affected. Replacing the date functions instead would
/// lose SQLite's refusal of 'now' in checks, indexes and generated columns.
/// </remarks>
internal static unsafe class LocalTimeGuard
{
    private static readonly ThreadLocal<bool> Switch = SwitchOfProcess();
    private static readonly Lazy<bool> IsInstalled = new(TryInstall);

    /// <summary>True while this thread runs a statement that all members repeat.</summary>
    public static bool IsOn
    {
        get => Switch.Value;
        set => Switch.Value = value;
    }

    /// <summary>Installs the guard, once for each copy of this library in the process.</summary>
    /// <exception cref="NotSupportedException">The library was built without that possibility.</exception>
    public static void Install()
    {
        if (!IsInstalled.Value)
        {
            throw new NotSupportedException(
                "This build of SQLite cannot keep the machine's time zone out of writes. Build it without SQLITE_UNTESTABLE.");
        }
    }

    /// <summary>True for the error with which SQLite ends a statement that the guard has stopped.</summary>
    public static bool HasCaused(SqliteException e) =>
        e.SqliteErrorCode == ResultCodes.Error && e.Message.Contains("'local time unavailable'", StringComparison.Ordinal);

    /// <summary>
    /// A process may load this assembly once for each of its plug-ins. SQLite calls only the latest replacement, so they share the switch.
    /// </summary>
    [SuppressMessage("Design", "MA0064", Justification = "No private object is common to the copies of an assembly.")]
    private static ThreadLocal<bool> SwitchOfProcess()
    {
        const string Key = "RaftActors.Sqlite.LocalTimeGuard";
        lock (AppDomain.CurrentDomain)
        {
            ThreadLocal<bool> shared = AppContext.GetData(Key) as ThreadLocal<bool> ?? new ThreadLocal<bool>();
            AppContext.SetData(Key, shared);
            return shared;
        }
    }

    private static bool TryInstall()
    {
        Sqlite3.ReplaceLocalTime(&ToLocalTime);
        using Database db = new(":memory:", Database.ReadWrite, vfs: null);
        IsOn = true;
        try
        {
            db.Execute("SELECT datetime('2000-01-01', 'localtime')");
            return false;
        }
        catch (SqliteException e) when (HasCaused(e))
        {
            return true;
        }
        finally
        {
            IsOn = false;
        }
    }

    /// <summary>Fills a <c>struct tm</c> from a <c>time_t</c>. Returns 0 on success.</summary>
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int ToLocalTime(void* time, void* result)
    {
        if (IsOn)
        {
            return 1;
        }

        if (OperatingSystem.IsWindows())
        {
            return LocalTimeOnWindows(result, time);
        }

        return LocalTimeOnUnix(time, result) is null ? 1 : 0;
    }

    [DllImport("libc", EntryPoint = "localtime_r", CallingConvention = CallingConvention.Cdecl)]
    private static extern void* LocalTimeOnUnix(void* time, void* result);

    [DllImport("ucrtbase", EntryPoint = "_localtime64_s", CallingConvention = CallingConvention.Cdecl)]
    private static extern int LocalTimeOnWindows(void* result, void* time);
}
