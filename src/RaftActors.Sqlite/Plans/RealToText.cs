namespace RaftActors.Sqlite.Plans;

/// <summary>
/// Finds out whether a program may convert a REAL to text, for which versions of SQLite choose different digits. It follows values through
/// the registers, whatever the order of the instructions.
/// </summary>
/// <param name="program">The bytecode of a statement, or of one of its triggers.</param>
/// <param name="values">The values of the statement's parameters.</param>
/// <param name="types">Those of the statement's schema.</param>
internal sealed class RealToText(List<Instruction> program, object?[] values, ColumnTypes types)
{
    // The bits of a comparison's P5 that are its affinity.
    private const int AffinityMask = 0x47;

    public bool MayOccur()
    {
        HashSet<int> computed = WithCopies(program.Select(ComputedRealOf));
        HashSet<int> all = [.. computed, .. WithCopies(program.Select(StoredRealOf))];

        // A numeric column is never compared as text.
        return program.Exists(
            instruction => StoresAsText(instruction, all) || Converts(instruction, all) || ComparesAsText(instruction, computed));
    }

    private static bool ComparesAsText(Instruction instruction, HashSet<int> reals) =>
        instruction.Opcode is "Eq" or "Ne" or "Lt" or "Le" or "Gt" or "Ge" && (instruction.P5 & AffinityMask) == ColumnTypes.Text
        && (reals.Contains(instruction.P1) || reals.Contains(instruction.P3));

    private static bool Converts(Instruction instruction, HashSet<int> reals) => instruction.Opcode switch
    {
        "Concat" => reals.Contains(instruction.P1) || reals.Contains(instruction.P2),
        "Cast" => instruction.P2 <= ColumnTypes.Text && reals.Contains(instruction.P1),

        // The arguments begin at P2, and EXPLAIN does not show how many there are.
        _ when KnownFunctions.WritesJson(instruction.Function) => reals.Any(register => register >= instruction.P2),
        _ => KnownFunctions.ReadsText(instruction.Function) && reals.Contains(instruction.P2),
    };

    private bool StoresAsText(Instruction instruction, HashSet<int> reals)
    {
        // One letter for each register from P1 on. TypeCheck converts the row of a STRICT table.
        string affinities = instruction.Opcode switch
        {
            "MakeRecord" or "Affinity" => instruction.P4,
            "TypeCheck" => types.OfTable(instruction.P4),
            _ => "",
        };
        return affinities.Index().Any(column => column.Item == ColumnTypes.Text && reals.Contains(instruction.P1 + column.Index));
    }

    /// <summary>The register into which the instruction may put a REAL that is not from a column; null if there is none.</summary>
    private int? ComputedRealOf(Instruction instruction) => instruction.Opcode switch
    {
        "Real" => instruction.P2,
        "Variable" when values[instruction.P1 - 1] is double => instruction.P2,
        "Cast" when instruction.P2 is ColumnTypes.Numeric or ColumnTypes.Real => instruction.P1,
        "Add" or "Subtract" or "Multiply" or "Divide" => instruction.P3,
        _ => KnownFunctions.MayReturnReal(instruction.Function) ? instruction.P3 : null,
    };

    /// <summary>The register into which the instruction reads a column that may hold a REAL; null if there is none.</summary>
    private int? StoredRealOf(Instruction instruction) => instruction.Opcode switch
    {
        "RealAffinity" => instruction.P1,
        "Column" when TypesOfCursor(instruction.P1).ElementAtOrDefault(instruction.P2) == ColumnTypes.Numeric => instruction.P3,
        "Param" when TypesOfTriggerRows().ElementAtOrDefault(instruction.P1) == ColumnTypes.Numeric => instruction.P2,
        _ => null,
    };

    private string TypesOfCursor(int cursor) =>
        program.Find(open => open.Opcode is "OpenRead" or "OpenWrite" or "ReopenIdx" && open.P1 == cursor) is { } found
            ? types.OfTree(found.P2)
            : "";

    /// <summary>A trigger gets the old row and then the new one, each after its rowid.</summary>
    private string TypesOfTriggerRows()
    {
        string row = program[0].Trigger is { } name ? ColumnTypes.Integer + types.OfTrigger(name) : "";
        return row + row;
    }

    /// <summary>These registers, and all to which the program copies them.</summary>
    private HashSet<int> WithCopies(IEnumerable<int?> sources)
    {
        HashSet<int> registers = [.. sources.OfType<int>()];
        foreach (Instruction copy in program.Where(static instruction => instruction.Opcode is "Copy" or "SCopy"))
        {
            for (int i = 0; i <= copy.P3; i++)
            {
                if (registers.Contains(copy.P1 + i))
                {
                    registers.Add(copy.P2 + i);
                }
            }
        }

        return registers;
    }
}
