namespace RaftActors.Sqlite.Clients;

/// <summary>
/// A user-defined SQL function or collation of the application. Its values are a long, a double, a string, bytes or <see cref="DBNull"/>.
/// </summary>
/// <param name="Name">Its name in SQL, with ASCII letters in upper case.</param>
internal abstract record OwnFunction(string Name)
{
    /// <summary>
    /// A key of all that SQLite is told when the function is registered. Functions with the same signature can replace each other on a
    /// native connection without a new registration.
    /// </summary>
    public abstract string Signature { get; }

    /// <summary>True if this name in SQL means the function, ignoring case.</summary>
    public bool HasName(string name) => Name.Equals(name, StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// True if adding this to a connection replaces the other: both are collations of the same name, or functions with the same name and
    /// number of arguments.
    /// </summary>
    public bool Replaces(OwnFunction other) => Name == other.Name && (this, other) switch
    {
        (Collation, Collation) => true,
        (Callable left, Callable right) => left.Arguments == right.Arguments,
        _ => false,
    };

    /// <summary>
    /// A scalar or aggregate function, as opposed to a collation. It takes the given number of arguments; -1 means any number.
    /// </summary>
    public abstract record Callable(string Name, int Arguments, bool IsDeterministic) : OwnFunction(Name)
    {
        /// <summary>The function's kind, name, number of arguments and determinism: all that SQLite is told at its registration.</summary>
        public override string Signature => $"{GetType().Name} {Name} {Arguments} {IsDeterministic}";
    }

    /// <summary>A function that computes one value from its arguments, for each row.</summary>
    public sealed record Scalar(string Name, int Arguments, bool IsDeterministic, Func<object[], object?> Call)
        : Callable(Name, Arguments, IsDeterministic);

    /// <summary>
    /// A function that folds the rows of a group into one value. Its step gets the result of the previous step, or at first the seed. Its
    /// finish gets the result of the last step.
    /// </summary>
    public sealed record Aggregate(
        string Name, int Arguments, object? Seed, Func<object?, object[], object?> Step, Func<object?, object?> Finish)
        : Callable(Name, Arguments, IsDeterministic: false);

    /// <summary>A named order of texts, for <c>COLLATE</c>.</summary>
    public sealed record Collation(string Name, Comparison<string> Compare) : OwnFunction(Name)
    {
        /// <summary>The kind and the name, which is all that SQLite is told when a collation is registered.</summary>
        public override string Signature => $"Collation {Name}";
    }
}
