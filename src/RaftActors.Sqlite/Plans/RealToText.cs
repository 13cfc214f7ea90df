using System.Globalization;

namespace RaftActors.Sqlite.Plans;

/// <summary>
/// Finds out whether a program may convert a REAL to text, for which versions of SQLite choose different digits. It follows values through
/// the registers, in one pass.
/// </summary>
/// <param name="program">The bytecode of a statement, or of one of its triggers.</param>
/// <param name="values">The values of the statement's parameters.</param>
/// <param name="types">Those of the statement's schema.</param>
internal sealed class RealToText(List<Instruction> program, object?[] values, ColumnTypes types)
{
    // The bits of a comparison's P5 that are its affinity.
    private const int AffinityMask = 0x47;

    // The registers that may hold a REAL at the current instruction.
    private readonly HashSet<int> _reals = [];

    // Those that did at a jump, as at the end of a branch of CASE. An instruction that overwrites them may not run.
    private readonly HashSet<int> _realsAtJumps = [];

    // The positions at which a record without affinities, as in a temporary table, has got a REAL.
    private readonly HashSet<int> _temporaryColumns = [];

    public bool MayOccur()
    {
        // The first instruction jumps to the end, where constants and parameters are loaded.
        int constants = program[0].P2;
        foreach (Instruction instruction in program.Skip(constants).Concat(program.Take(constants)))
        {
            if (Converts(instruction))
            {
                return true;
            }

            Follow(instruction);
        }

        return false;
    }

    // Versions also parse such a literal differently: 3.50.4 and 3.53.3 do from about 1e-90 down, and from 1e120 up.
    private static bool HasExtremeExponent(string literal) =>
        !double.TryParse(literal, CultureInfo.InvariantCulture, out double value) || Math.Abs(value) is (> 0 and < 1e-50) or > 1e50;

    private bool Converts(Instruction at) => at.Opcode switch
    {
        "MakeRecord" or "Affinity" => StoresAsText(at.P1, at.P4),
        "TypeCheck" => StoresAsText(at.P1, types.OfTable(at.P4)),
        "Real" => HasExtremeExponent(at.P4),
        "Concat" => _reals.Overlaps([at.P1, at.P2]),
        "Cast" => at.P2 <= ColumnTypes.Text && _reals.Contains(at.P1),
        "Eq" or "Ne" or "Lt" or "Le" or "Gt" or "Ge" => (at.P5 & AffinityMask) == ColumnTypes.Text && _reals.Overlaps([at.P1, at.P3]),

        // The arguments begin at P2, and EXPLAIN does not show how many there are.
        _ when KnownFunctions.WritesJson(at.Function) => _reals.Any(register => register >= at.P2),
        _ => KnownFunctions.ReadsText(at.Function) && _reals.Contains(at.P2),
    };

    private bool StoresAsText(int firstRegister, string affinities) =>
        affinities.Index().Any(column => column.Item == ColumnTypes.Text && _reals.Contains(firstRegister + column.Index));

    private void Follow(Instruction at)
    {
        if (ResultOf(at) is var (register, isReal))
        {
            Assign(register, isReal);
        }
        else if (at.Opcode is "Copy" or "SCopy")
        {
            for (int i = 0; i <= at.P3; i++)
            {
                Assign(at.P2 + i, _reals.Contains(at.P1 + i));
            }
        }
        else if (at is { Opcode: "MakeRecord", P4: "" })
        {
            _temporaryColumns.UnionWith(Enumerable.Range(0, at.P2).Where(column => _reals.Contains(at.P1 + column)));
        }
        else if (at.Opcode is "Goto" or "NotNull" or "Yield")
        {
            _realsAtJumps.UnionWith(_reals);
        }
    }

    private void Assign(int register, bool isReal)
    {
        if (isReal)
        {
            _reals.Add(register);
        }
        else if (!_realsAtJumps.Contains(register))
        {
            _reals.Remove(register);
        }
    }

    /// <summary>The register that the instruction writes, and whether that may then hold a REAL; null for other instructions.</summary>
    private (int Register, bool IsReal)? ResultOf(Instruction at) => at.Opcode switch
    {
        "Real" => (at.P2, true),
        "String8" or "Integer" => (at.P2, false),
        "Variable" => (at.P2, values[at.P1 - 1] is double),
        "RealAffinity" => (at.P1, true),
        "Cast" => (at.P1, at.P2 is ColumnTypes.Numeric or ColumnTypes.Real),
        "Add" or "Subtract" or "Multiply" or "Divide" or "Remainder" => (at.P3, true),
        "Concat" => (at.P3, false),
        "Column" => (at.P3, MayBeReal(cursor: at.P1, column: at.P2)),
        "Param" => (at.P2, TypesOfTriggerRows().ElementAtOrDefault(at.P1) == ColumnTypes.Numeric),
        _ => at.Function is { } name ? (at.P3, KnownFunctions.MayReturnReal(name)) : null,
    };

    private bool MayBeReal(int cursor, int column) =>
        program.Find(open => open.Opcode is "OpenRead" or "OpenWrite" or "ReopenIdx" && open.P1 == cursor) is { } found
            ? types.OfTree(found.P2).ElementAtOrDefault(column) == ColumnTypes.Numeric
            : _temporaryColumns.Contains(column);

    /// <summary>A trigger gets the old row and then the new one, each after its rowid.</summary>
    private string TypesOfTriggerRows()
    {
        string row = program[0].Trigger is { } name ? ColumnTypes.Integer + types.OfTrigger(name) : "";
        return row + row;
    }
}
