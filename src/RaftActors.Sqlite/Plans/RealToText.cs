namespace RaftActors.Sqlite.Plans;

/// <summary>
/// Finds out whether a statement may convert a REAL to text, for which versions of SQLite choose different digits. It follows values
/// through the registers of each program, whatever the order of the instructions.
/// </summary>
internal static class RealToText
{
    private const char TextAffinity = 'B';
    private const char NumericAffinity = 'C';
    private const char RealAffinity = 'E';

    /// <param name="programs">The statement's bytecode.</param>
    /// <param name="values">The values of its parameters.</param>
    public static bool MayOccurIn(List<List<Instruction>> programs, object?[] values)
    {
        // The bytecode marks each read of a REAL column, but not that of a column such as decimal(18,2), which holds REALs too.
        bool hasNumericColumn = programs.Exists(static program => program.Exists(
            static instruction => AffinitiesOf(instruction) is { Length: > 1 } row && row.Contains(NumericAffinity)));
        foreach (List<Instruction> program in programs)
        {
            HashSet<int> reals = WithCopies(program, program.Select(instruction => RealResultOf(instruction, values)));
            if (program.Exists(instruction => StoresAsText(instruction, reals)))
            {
                return true;
            }

            if (hasNumericColumn)
            {
                reals.UnionWith(WithCopies(program, program.Select(ColumnResultOf)));
            }

            if (program.Exists(instruction => Converts(instruction, reals)))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The register into which the instruction may put a REAL; null if there is none.</summary>
    private static int? RealResultOf(Instruction instruction, object?[] values) => instruction.Opcode switch
    {
        "Real" => instruction.P2,
        "Variable" when values[instruction.P1 - 1] is double => instruction.P2,
        "RealAffinity" => instruction.P1,
        "Cast" when instruction.P2 is NumericAffinity or RealAffinity => instruction.P1,
        "Add" or "Subtract" or "Multiply" or "Divide" => instruction.P3,
        _ => KnownFunctions.MayReturnReal(instruction.Function) ? instruction.P3 : null,
    };

    /// <summary>The register into which the instruction reads a column; null if it reads none.</summary>
    private static int? ColumnResultOf(Instruction instruction) => instruction.Opcode switch
    {
        "Column" => instruction.P3,
        "Param" => instruction.P2,
        _ => null,
    };

    /// <summary>These registers, and all to which the program copies them.</summary>
    private static HashSet<int> WithCopies(List<Instruction> program, IEnumerable<int?> sources)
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

    /// <summary>One letter for each register, from P1 on, that the instruction converts to the type of a column.</summary>
    private static string AffinitiesOf(Instruction instruction) => instruction.Opcode is "MakeRecord" or "Affinity" ? instruction.P4 : "";

    private static bool StoresAsText(Instruction instruction, HashSet<int> reals) =>
        AffinitiesOf(instruction).Index().Any(column => column.Item == TextAffinity && reals.Contains(instruction.P1 + column.Index));

    private static bool Converts(Instruction instruction, HashSet<int> reals) => instruction.Opcode switch
    {
        "Concat" => reals.Contains(instruction.P1) || reals.Contains(instruction.P2),
        "Cast" => instruction.P2 <= TextAffinity && reals.Contains(instruction.P1),

        // The arguments begin at P2, and EXPLAIN does not show how many there are.
        _ when KnownFunctions.WritesJson(instruction.Function) => reals.Any(register => register >= instruction.P2),
        _ => KnownFunctions.ReadsText(instruction.Function) && reals.Contains(instruction.P2),
    };
}
