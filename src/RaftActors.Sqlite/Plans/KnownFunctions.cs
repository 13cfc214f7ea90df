namespace RaftActors.Sqlite.Plans;

/// <summary>The SQL functions that take linear time, and that all supported versions of SQLite have.</summary>
internal static class KnownFunctions
{
    private const int MaxRandomBytes = 1024;

    /// <summary>False if the program calls any other function.</summary>
    public static bool Cover(List<Instruction> program) => program.TrueForAll(instruction => IsKnown(instruction, program));

    public static bool MayReturnReal(string? name) =>
        name is "abs" or "min" or "max" or "nullif" or "julianday" or "unixepoch" or "json_extract" or "->>";

    /// <summary>Whether it converts its first argument to text.</summary>
    public static bool ReadsText(string? name) =>
        name is "length" or "lower" or "upper" or "hex" or "substr" or "substring" or "trim" or "ltrim" or "rtrim";

    /// <summary>Whether it may put any of its arguments into a JSON text.</summary>
    public static bool WritesJson(string? name) =>
        name is "json" or "json_set" or "json_insert" or "json_replace" or "json_remove" or "json_object" or "json_array";

    private static bool IsKnown(Instruction instruction, List<Instruction> program) => instruction.Function switch
    {
        null => true,
        "changes" or "total_changes" or "last_insert_rowid" or "random" => true,
        "randomblob" => LiteralOf(instruction, 0, program) is { Opcode: "Integer", P1: <= MaxRandomBytes },
        "current_date" or "current_time" or "current_timestamp" or "date" or "time" or "datetime" or "strftime" => true,
        "count" or "typeof" or "json_valid" => true,
        "ef_add" or "ef_multiply" or "ef_divide" or "ef_mod" or "ef_compare" or "ef_negate" => true,

        // These are quadratic in their pattern.
        "like" or "glob" => IsLiteralOfSchema(instruction, 0, program),
        "instr" => IsLiteralOfSchema(instruction, 1, program),
        "replace" => IsLiteralOfSchema(instruction, 1, program) && IsLiteralOfSchema(instruction, 2, program),
        _ when instruction.P4 is "trim(2)" or "ltrim(2)" or "rtrim(2)" => LiteralOf(instruction, 1, program) is not null,
        var name => MayReturnReal(name) || ReadsText(name) || WritesJson(name),
    };

    /// <summary>Whether no client chooses that argument. PureFunc is a call in a check, an index or a generated column.</summary>
    private static bool IsLiteralOfSchema(Instruction call, int argument, List<Instruction> program) =>
        call.Opcode == "PureFunc" && LiteralOf(call, argument, program) is not null;

    /// <summary>The instruction that loads an argument of a call, if that is a literal. P1 has a bit for each constant argument.</summary>
    private static Instruction? LiteralOf(Instruction call, int argument, List<Instruction> program) => (call.P1 & (1 << argument)) == 0
        ? null
        : program.Find(load => load.Opcode is "Integer" or "String8" && load.P2 == call.P2 + argument);
}
