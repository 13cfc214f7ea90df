namespace RaftActors.Sqlite.Plans;

/// <summary>Finds out whether a statement visits only the rows of given keys, so that its work does not grow with the other rows.</summary>
internal static class KeyLoops
{
    private const int MaxTriggerFanOut = 16;

    public static bool AreAllByKey(List<List<Instruction>> programs)
    {
        List<List<Instruction>> triggers = programs.FindAll(static program => program[0].Trigger is not null);

        // A trigger runs for each changed row, so a search in it is a nested loop.
        if (!programs.TrueForAll(IsByKey) || triggers.Exists(static trigger => CountSearches(trigger) > 0))
        {
            return false;
        }

        // No trigger is entered while it runs, so this product bounds the paths on which one changed row fires others.
        return triggers.Aggregate(1.0, static (paths, trigger) => paths * FanOutOf(trigger)) <= MaxTriggerFanOut;
    }

    /// <summary>The number of the program's loops over one key of an index that is not unique. Each may visit a whole table.</summary>
    public static int CountSearches(List<Instruction> program) => SearchesOf(program).Count();

    /// <summary>How often one run of a trigger may call other triggers or the actions of foreign keys; at least 1.</summary>
    private static double FanOutOf(List<Instruction> trigger)
    {
        int calls = trigger.Count(static instruction => instruction.Opcode == "Program");
        if (calls == 0)
        {
            return 1;
        }

        bool changesSeveralRows = LoopsOf(trigger).Any(end => !IsForeignKeyCheck(trigger, end))
            || trigger.Exists(static instruction => instruction.Opcode == "InitCoroutine");
        return changesSeveralRows ? double.PositiveInfinity : calls;
    }

    private static bool IsByKey(List<Instruction> program)
    {
        if (program.Exists(IsUnbounded) || !LoopsOf(program).All(end => IsOverList(program, end) || IsOverOneKey(program, end)))
        {
            return false;
        }

        Instruction[] loops = [.. LoopsOf(program).Where(end => !IsForeignKeyCheck(program, end))];
        for (int i = 1; i < loops.Length; i++)
        {
            bool containsPrevious = loops[i].P2 <= loops[i - 1].Address;
            if (containsPrevious)
            {
                return false;
            }
        }

        // One coroutine yields the rows of VALUES. Beside another one or a search, it may be a side of a join.
        int coroutines = program.Count(static instruction => instruction.Opcode == "InitCoroutine");
        if (!SearchesOf(program).Any())
        {
            return coroutines <= 1;
        }

        // Which rows are within a limit depends on the index that each member's planner chooses.
        bool hasLimit = program.Exists(static instruction => instruction.Opcode == "DecrJumpZero");
        return coroutines == 0 && !hasLimit;
    }

    /// <summary>True for recursion, sorting, grouping, counting a table, and any search of a virtual table but that for a rowid.</summary>
    private static bool IsUnbounded(Instruction instruction) => instruction
        is { Opcode: "OpenPseudo" or "OpenAutoindex" or "SorterOpen" or "Gosub" or "Count" }
        or { Opcode: "VFilter", P4: not "=" };

    /// <summary>
    /// The last instruction of each loop: P1 is its cursor, and P2 its first address. What follows <c>Transaction</c> is left out, because
    /// the only loop there finds the counter of AUTOINCREMENT.
    /// </summary>
    private static IEnumerable<Instruction> LoopsOf(List<Instruction> program) => program
        .TakeWhile(static instruction => instruction.Opcode != "Transaction")
        .Where(static instruction => instruction.Opcode is "Next" or "Prev");

    /// <summary>The loops that select rows of a table.</summary>
    private static IEnumerable<Instruction> SearchesOf(List<Instruction> program) =>
        LoopsOf(program).Where(end => !IsOverList(program, end) && !IsForeignKeyCheck(program, end));

    /// <summary>True if the program has collected the loop's rows itself, as it does for IN and RETURNING.</summary>
    private static bool IsOverList(List<Instruction> program, Instruction end) =>
        program.Exists(open => open.Opcode == "OpenEphemeral" && open.P1 == end.P1);

    /// <summary>True if the loop seeks a key in an index, and ends at the first entry after that same key.</summary>
    private static bool IsOverOneKey(List<Instruction> program, Instruction end) =>
        program[end.P2 - 1] is { Opcode: "SeekGE" } seek && program[end.P2] is { Opcode: "IdxGT" } test
        && seek.P3 == test.P3 && seek.P4 == test.P4;

    private static bool IsForeignKeyCheck(List<Instruction> program, Instruction end) => program[end.Address - 1].Opcode == "FkCounter";
}
