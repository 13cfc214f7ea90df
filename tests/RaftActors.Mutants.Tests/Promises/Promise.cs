namespace RaftActors.Mutants.Tests.Promises;

/// <summary>A row of the table in docs/internals/promises.md.</summary>
/// <param name="Oracle">A rule of the simulation, an invariant, or a test as <c>Class.Method</c>.</param>
/// <param name="Mutant">The name of a mutant of the runtime or of the cores.</param>
internal sealed record Promise(Quotation Quotation, string Oracle, string Mutant)
{
    private static readonly ManualPage Page = new("internals/promises.md");

    public static Promise[] All { get; } = [.. Page.CellsUnder("Promises").Select(Parse)];

    /// <summary>The sentences that look like promises, but are advice or conditions.</summary>
    public static Quotation[] Exempt { get; } =
        [.. Page.CellsUnder("Advice and conditions").Select(cells => Quotation.Parse(cells[0], cells[1]))];

    private static Promise Parse(string[] cells) => cells is [var page, var words, var oracle, var mutant]
        ? new(Quotation.Parse(page, words), oracle.Trim('`'), mutant.Trim('`'))
        : throw new FormatException($"A promise needs a page, a quotation, an oracle and a mutant: {string.Join(" | ", cells)}");
}
