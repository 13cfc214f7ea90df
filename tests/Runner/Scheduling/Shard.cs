using System.Globalization;

namespace RaftActors.Runner.Scheduling;

/// <summary>One of several parts of a run, each of which runs on a machine of its own.</summary>
/// <param name="Number">From 1 to the count.</param>
internal sealed record Shard(int Number, int Count)
{
    public static Shard Whole { get; } = new(1, 1);

    public static Shard Parse(string text)
    {
        int[] numbers = [.. text.Split('/').Select(part => int.TryParse(part, CultureInfo.InvariantCulture, out int number) ? number : 0)];
        return numbers is [>= 1 and var number, var count] && number <= count
            ? new Shard(number, count)
            : throw new FormatException($"--shard={text} is not allowed. It names one of several parts, such as 2/3.");
    }
}
