namespace RaftActors.Tests.Values;

public enum Tint { Red, Green = 5 }

public sealed record Box<T>(T Value);

public readonly record struct Cell<T>(T Value);

public sealed record AddSeats(IReadOnlyList<string> Seats);

public sealed record TwoConstructors(int A, int B)
{
    public TwoConstructors(int a)
        : this(a, 7)
    {
    }
}

public sealed class Initialized
{
    public bool Active { get; set; } = true;

    public int Quantity { get; set; } = 1;

    public string? Note { get; set; } = "none";
}

public sealed class Identified
{
    public Guid Id { get; } = Guid.NewGuid();
}

public sealed class Hidden<T>(T value)
{
    public T Reveal() => value;
}

public sealed class Level(IReadOnlyList<int> steps)
{
    public static Level Gold { get; } = new([1, 2]);

    public IReadOnlyList<int> Steps { get; } = steps;

    public override string ToString() => string.Join(' ', Steps);
}

public sealed class Hall
{
    public Dictionary<string, int> Seats { get; } = new(StringComparer.OrdinalIgnoreCase);
}

public sealed class Person(string name)
{
    // Declared first, so that in a cycle the set is read before the name that its items are hashed by.
    public HashSet<Person> Friends { get; } = [];

    public string Name { get; } = name;

    public override bool Equals(object? obj) => obj is Person other && other.Name == Name;

    public override int GetHashCode() => Name.GetHashCode();
}
