namespace RaftActors.Sqlite.Sql;

/// <summary>The pragmas that only read, by their names in upper case. They may also be used as tables.</summary>
internal static class PragmaRules
{
    /// <summary>All members give the same answer, so commands may use it.</summary>
    public static bool DescribesSchema(string? pragma) => pragma
        is "TABLE_INFO" or "TABLE_XINFO" or "INDEX_LIST" or "INDEX_INFO" or "INDEX_XINFO" or "FOREIGN_KEY_LIST" or "FOREIGN_KEY_CHECK";

    /// <summary>It describes this member's file or library, so only a client's queries may use it. An argument changes nothing.</summary>
    public static bool InspectsReplica(string? pragma) => pragma
        is "TABLE_LIST" or "INTEGRITY_CHECK" or "QUICK_CHECK" or "PAGE_COUNT" or "FREELIST_COUNT" or "COLLATION_LIST" or "COMPILE_OPTIONS"
        or "FUNCTION_LIST" or "MODULE_LIST" or "PRAGMA_LIST";

    /// <summary>The same, but only without an argument, which would change the file.</summary>
    public static bool IsFileFormat(string? pragma) => pragma is "PAGE_SIZE" or "AUTO_VACUUM" or "ENCODING" or "SCHEMA_VERSION";
}
