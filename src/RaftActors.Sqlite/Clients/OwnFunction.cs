namespace RaftActors.Sqlite.Clients;

/// <summary>A function or collation of the application. Its values are a long, a double, a string, bytes or <see cref="DBNull"/>.</summary>
/// <param name="Name">Its ASCII letters are in upper case.</param>
internal abstract record OwnFunction(string Name)
{
    /// <summary>All that SQLite is told of it. Those with the same signature can replace each other on a native connection.</summary>
    public abstract string Signature { get; }

    public bool HasName(string name) => Name.Equals(name, StringComparison.OrdinalIgnoreCase);

    /// <summary>It replaces the other, if both are added to a connection.</summary>
    public bool Replaces(OwnFunction other) => Name == other.Name && (this, other) switch
    {
        (Collation, Collation) => true,
        (Callable left, Callable right) => left.Arguments == right.Arguments,
        _ => false,
    };

    /// <summary>A function that takes that many arguments; -1 for any number.</summary>
    public abstract record Callable(string Name, int Arguments, bool IsDeterministic) : OwnFunction(Name)
    {
        public override string Signature => $"{GetType().Name} {Name} {Arguments} {IsDeterministic}";
    }

    public sealed record Scalar(string Name, int Arguments, bool IsDeterministic, Func<object[], object?> Call)
        : Callable(Name, Arguments, IsDeterministic);

    /// <summary>Its step gets the result of the previous step, or the seed. Its finish gets that of the last.</summary>
    public sealed record Aggregate(
        string Name, int Arguments, object? Seed, Func<object?, object[], object?> Step, Func<object?, object?> Finish)
        : Callable(Name, Arguments, IsDeterministic: false);

    public sealed record Collation(string Name, Comparison<string> Compare) : OwnFunction(Name)
    {
        public override string Signature => $"Collation {Name}";
    }
}
