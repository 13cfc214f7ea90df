namespace RaftActors.Mutants.Tests.Runtime;

/// <summary>The plan or test that fails when a mutant is switched on.</summary>
internal abstract record Killer
{
    /// <summary>Returns null if the line starts with neither <c>plan</c> nor <c>test</c>.</summary>
    public static Killer? Parse(string line) => line.Split(' ', 2) switch
    {
        ["plan", var rest] when rest.Split(" => ") is [var plan, var rules] => new Plan(plan, rules.Split(" | ")),
        ["test", var rest] when rest.Split(' ') is [var project, var name] && name.Contains('.') => new Test(project, name),
        ["plan" or "test", ..] => throw new FormatException($"'{line}' is neither 'plan PLAN => RULE' nor 'test PROJECT CLASS.METHOD'."),
        _ => null,
    };

    /// <summary>A plan of the life-cycle test without its seed, and the rules of which a life must break one.</summary>
    public sealed record Plan(string Text, string[] Rules) : Killer
    {
        public string WithSeed(int seed) => $"{seed} {Text}";
    }

    /// <summary>A test of another project, named as <c>Class.Method</c>.</summary>
    public sealed record Test(string Project, string Name) : Killer;
}
