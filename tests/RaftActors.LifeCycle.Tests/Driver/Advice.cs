using System.Globalization;
using System.Text.RegularExpressions;
using RaftActors.LifeCycle.Tests.Model;
using RaftActors.Tests.Shared.Virtual;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>
/// The operator takes the commands of a repair from <c>raftactors status</c>, and knows only which nodes are gone for good. So advice that
/// never comes, gives up another node, or does not work fails the life.
/// </summary>
internal sealed partial class Advice(Cluster cluster)
{
    /// <summary>How often it may say something else after the faults have ended.</summary>
    private const int MaxAttempts = 20;

    // The step's own tool may be killed.
    private readonly Tool _tool = new(cluster);

    /// <summary>Asks until the next command matches the pattern, and returns its words. Null if the problem has passed.</summary>
    /// <param name="pattern">The kind of command that the trouble calls for.</param>
    /// <param name="gone">The nodes that are lost, or whose data is.</param>
    /// <param name="hasPassed">Whether a fault or an earlier command has ended the problem.</param>
    public async Task<string?> AskAsync(string pattern, ServiceNode[] gone, Func<Task<bool>>? hasPassed = null)
    {
        for (int attempt = 1; ; attempt += cluster.Turmoil is { IsCompleted: false } ? 0 : 1)
        {
            if (hasPassed is not null && await hasPassed())
            {
                return null;
            }

            string nodes = string.Join(',', cluster.Nodes.Union(gone).Select(node => node.Address));
            (int code, string output, _) = await _tool.RunAsync(["status", "--json", "--nodes", nodes]);
            bool hidesProblem = code == 0 && output.Contains("Problem:  ", StringComparison.Ordinal);
            ViolationException.ThrowUnless(!hidesProblem, "wrong advice", () => $"exit code 0 with a problem: {output}");
            string command = NextCommand().Match(output).Groups[1].Value;
            IEnumerable<uint> givenUp = Ids().Matches(command).Select(id => uint.Parse(id.Groups[1].Value, CultureInfo.InvariantCulture));
            if (Regex.IsMatch(command, $"^({pattern})", RegexOptions.None, Timeout.InfiniteTimeSpan)
                && givenUp.All(id => gone.Any(node => node.Id == id)))
            {
                return command;
            }

            ViolationException.ThrowUnless(attempt < MaxAttempts, "wrong advice", () => $"expected {pattern}: {output}");
            await EventLoop.DelayAsync(2);
        }
    }

    // Each run of the tool gets these options anew. The scripts force a recovery also if a restore would lose less.
    [GeneratedRegex("(?:Next|Or, losing more): +raftactors (.*) --system ")]
    private static partial Regex NextCommand();

    [GeneratedRegex("--id ([0-9]+)")]
    private static partial Regex Ids();
}
