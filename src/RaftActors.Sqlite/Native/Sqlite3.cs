using System.Runtime.InteropServices;
using System.Text;

namespace RaftActors.Sqlite.Native;

/// <summary>
/// The C interface of the SQLite library that Microsoft.Data.Sqlite uses. Neither that package nor SQLitePCLRaw offers the pre-update hook
/// or virtual file systems.
/// </summary>
internal static unsafe class Sqlite3
{
    /// <summary>As a destructor: SQLite copies the bytes.</summary>
    public const nint Transient = -1;

    public const int Integer = 1;
    public const int Float = 2;
    public const int Text = 3;
    public const int Blob = 4;

    private const string Library = "e_sqlite3";
    private const CallingConvention Cdecl = CallingConvention.Cdecl;

    private static readonly bool HasVariadicsOnStack =
        OperatingSystem.IsMacOS() && RuntimeInformation.ProcessArchitecture == Architecture.Arm64;

    /// <summary>A zero-terminated copy in UTF-8.</summary>
    public static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text + '\0');

    public static string? StringOf(byte* text) => Marshal.PtrToStringUTF8((nint)text);

    /// <summary>The bytes of a text or a blob, valid until the statement continues.</summary>
    public static ReadOnlySpan<byte> BytesOf(nint value)
    {
        // The length first: asking for it converts a text in UTF-16, and so moves its bytes.
        int length = sqlite3_value_bytes(value);
        byte* bytes = sqlite3_value_blob(value);
        return bytes is null ? default : new(bytes, length);
    }

    public static int Configure(nint db, int option, int value) =>
        HasVariadicsOnStack ? sqlite3_db_config(db, option, 0, 0, 0, 0, 0, 0, value, 0) : sqlite3_db_config(db, option, value, 0);

    /// <summary>Makes all connections of the process call this function in place of the C library's <c>localtime</c>.</summary>
    public static void ReplaceLocalTime(delegate* unmanaged[Cdecl]<void*, void*, int> replacement)
    {
        // SQLITE_TESTCTRL_LOCALTIME_FAULT, and its mode in which a function follows.
        const int LocalTimeControl = 18;
        const int WithReplacement = 2;
        _ = HasVariadicsOnStack
            ? sqlite3_test_control(LocalTimeControl, 0, 0, 0, 0, 0, 0, 0, WithReplacement, replacement)
            : sqlite3_test_control(LocalTimeControl, WithReplacement, replacement);
    }

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_open_v2(byte* file, nint* db, int flags, byte* vfs);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_close_v2(nint db);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_libversion_number();

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern byte* sqlite3_libversion();

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern byte* sqlite3_sourceid();

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_compileoption_used(byte* name);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern byte* sqlite3_compileoption_get(int number);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_db_status(nint db, int counter, int* current, int* highest, int reset);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_exec(nint db, byte* sql, nint callback, nint argument, nint error);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_prepare_v3(nint db, byte* sql, int length, uint flags, nint* statement, byte** tail);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_step(nint statement);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_reset(nint statement);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_finalize(nint statement);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_clear_bindings(nint statement);

    [DllImport(Library, CallingConvention = Cdecl), SuppressGCTransition]
    public static extern int sqlite3_stmt_readonly(nint statement);

    [DllImport(Library, CallingConvention = Cdecl), SuppressGCTransition]
    public static extern int sqlite3_get_autocommit(nint db);

    [DllImport(Library, CallingConvention = Cdecl), SuppressGCTransition]
    public static extern int sqlite3_changes(nint db);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern long sqlite3_total_changes64(nint db);

    [DllImport(Library, CallingConvention = Cdecl), SuppressGCTransition]
    public static extern void sqlite3_set_last_insert_rowid(nint db, long rowid);

    [DllImport(Library, CallingConvention = Cdecl), SuppressGCTransition]
    public static extern long sqlite3_last_insert_rowid(nint db);

    [DllImport(Library, CallingConvention = Cdecl), SuppressGCTransition]
    public static extern int sqlite3_stmt_status(nint statement, int counter, int reset);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern byte* sqlite3_sql(nint statement);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern void sqlite3_interrupt(nint db);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_busy_timeout(nint db, int milliseconds);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_limit(nint db, int limit, int value);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_file_control(nint db, byte* schema, int operation, void* argument);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern byte* sqlite3_errmsg(nint db);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern byte* sqlite3_errstr(int code);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_system_errno(nint db);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_bind_parameter_count(nint statement);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern byte* sqlite3_bind_parameter_name(nint statement, int index);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_bind_null(nint statement, int index);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_bind_int64(nint statement, int index, long value);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_bind_double(nint statement, int index, double value);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_bind_text(nint statement, int index, byte* text, int length, nint destructor);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_bind_blob(nint statement, int index, byte* bytes, int length, nint destructor);

    [DllImport(Library, CallingConvention = Cdecl), SuppressGCTransition]
    public static extern int sqlite3_column_count(nint statement);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern byte* sqlite3_column_name(nint statement, int column);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern byte* sqlite3_column_decltype(nint statement, int column);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern byte* sqlite3_column_table_name(nint statement, int column);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern byte* sqlite3_column_origin_name(nint statement, int column);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_table_column_metadata(
        nint db, byte* schema, byte* table, byte* column, byte** type, byte** collation, int* notNull, int* key, int* autoIncrement);

    [DllImport(Library, CallingConvention = Cdecl), SuppressGCTransition]
    public static extern nint sqlite3_column_value(nint statement, int column);

    [DllImport(Library, CallingConvention = Cdecl), SuppressGCTransition]
    public static extern int sqlite3_value_type(nint value);

    [DllImport(Library, CallingConvention = Cdecl), SuppressGCTransition]
    public static extern long sqlite3_value_int64(nint value);

    [DllImport(Library, CallingConvention = Cdecl), SuppressGCTransition]
    public static extern double sqlite3_value_double(nint value);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern byte* sqlite3_value_blob(nint value);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern byte* sqlite3_value_text(nint value);

    [DllImport(Library, CallingConvention = Cdecl), SuppressGCTransition]
    public static extern int sqlite3_value_bytes(nint value);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_create_function(
        nint db, byte* name, int arguments, int flags, nint state, void* call, nint step, nint final);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_create_collation(nint db, byte* name, int encoding, nint state, void* compare);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern void* sqlite3_aggregate_context(nint context, int bytes);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern void sqlite3_result_text(nint context, byte* text, int length, nint destructor);

    [DllImport(Library, CallingConvention = Cdecl), SuppressGCTransition]
    public static extern nint sqlite3_user_data(nint context);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern void sqlite3_result_int64(nint context, long value);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern void sqlite3_result_double(nint context, double value);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern void sqlite3_result_blob(nint context, byte* bytes, int length, nint destructor);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern void sqlite3_result_error_toobig(nint context);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern void sqlite3_result_error_nomem(nint context);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern void sqlite3_result_error_code(nint context, int code);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern void sqlite3_result_error(nint context, byte* message, int length);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_set_authorizer(nint db, void* callback, nint state);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern void sqlite3_progress_handler(nint db, int instructions, void* callback, nint state);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern nint sqlite3_wal_hook(nint db, void* callback, nint state);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_wal_checkpoint_v2(nint db, byte* schema, int mode, int* frames, int* copied);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern nint sqlite3_preupdate_hook(nint db, void* callback, nint state);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_preupdate_old(nint db, int column, nint* value);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_preupdate_new(nint db, int column, nint* value);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern nint sqlite3_backup_init(nint destination, byte* destinationSchema, nint source, byte* sourceSchema);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_backup_step(nint backup, int pages);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_backup_finish(nint backup);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern Vfs* sqlite3_vfs_find(byte* name);

    [DllImport(Library, CallingConvention = Cdecl)]
    public static extern int sqlite3_vfs_register(Vfs* vfs, int makeDefault);

    [DllImport(Library, CallingConvention = Cdecl)]
    private static extern int sqlite3_db_config(nint db, int option, int value, nint result);

    // Six more arguments fill the remaining registers.
    [DllImport(Library, CallingConvention = Cdecl)]
    private static extern int sqlite3_db_config(
        nint db, int option, nint a, nint b, nint c, nint d, nint e, nint f, nint value, nint result);

    [DllImport(Library, CallingConvention = Cdecl)]
    private static extern int sqlite3_test_control(int operation, int mode, void* function);

    // Seven more arguments fill the remaining registers.
    [DllImport(Library, CallingConvention = Cdecl)]
    private static extern int sqlite3_test_control(
        int operation, nint a, nint b, nint c, nint d, nint e, nint f, nint g, nint mode, void* function);
}
