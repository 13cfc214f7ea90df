namespace RaftActors.Sqlite.Plans;

/// <summary>One row of <c>EXPLAIN</c>. https://sqlite.org/opcode.html says what the operands of each opcode mean.</summary>
internal sealed record Instruction(int Address, string Opcode, int P1, int P2, int P3, string P4, int P5)
{
    private const string TriggerPrefix = "-- TRIGGER ";

    // SQLite's number for that conflict resolution.
    private const int Rollback = 1;

    /// <summary>For the first instruction of a trigger's program, the name of that trigger; otherwise null.</summary>
    public string? Trigger =>
        Opcode == "Init" && P4.StartsWith(TriggerPrefix, StringComparison.Ordinal) ? P4[TriggerPrefix.Length..] : null;

    /// <summary>The name of the SQL function that it calls; null if it calls none.</summary>
    public string? Function => Opcode is "Function" or "PureFunc" or "AggStep" ? P4.Split('(')[0] : null;

    /// <summary>It may end the whole transaction for a conflict.</summary>
    public bool MayRollBack => this is { Opcode: "Halt" or "HaltIfNull", P2: Rollback } or { Opcode: "VUpdate", P5: Rollback };

    public static Instruction Of(object[] row)
    {
        return new(Number(0), (string)row[1], Number(2), Number(3), Number(4), row[5] as string ?? "", Number(6));

        int Number(int column) => (int)(long)row[column];
    }
}
