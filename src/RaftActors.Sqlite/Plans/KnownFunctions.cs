namespace RaftActors.Sqlite.Plans;

/// <summary>The SQL functions that take linear time, and that all supported versions of SQLite have.</summary>
internal static class KnownFunctions
{
    /// <summary>False if the instruction calls any other function.</summary>
    public static bool Allow(Instruction instruction) => instruction.Function switch
    {
        null => true,
        "changes" or "total_changes" or "last_insert_rowid" or "random" or "randomblob" => true,
        "current_date" or "current_time" or "current_timestamp" or "date" or "time" or "datetime" or "strftime" => true,
        "count" or "typeof" or "json_valid" => true,
        "ef_add" or "ef_multiply" or "ef_divide" or "ef_mod" or "ef_compare" or "ef_negate" => true,

        // These are quadratic in their pattern. PureFunc is a call in a check, an index or a generated column, where no client chooses it.
        "like" or "glob" or "instr" or "replace" => instruction.Opcode == "PureFunc",
        var name => MayReturnReal(name) || ReadsText(name) || WritesJson(name),
    };

    public static bool MayReturnReal(string? name) =>
        name is "abs" or "min" or "max" or "nullif" or "julianday" or "unixepoch" or "json_extract" or "->>";

    /// <summary>Whether it converts its first argument to text.</summary>
    public static bool ReadsText(string? name) =>
        name is "length" or "lower" or "upper" or "hex" or "substr" or "substring" or "trim" or "ltrim" or "rtrim";

    /// <summary>Whether it may put any of its arguments into a JSON text.</summary>
    public static bool WritesJson(string? name) =>
        name is "json" or "json_set" or "json_insert" or "json_replace" or "json_remove" or "json_object" or "json_array";
}
