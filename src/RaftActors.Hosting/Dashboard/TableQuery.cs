using System.Globalization;
using Microsoft.AspNetCore.Http;

namespace RaftActors.Hosting.Dashboard;

/// <summary>Which streams one browser shows. The server filters, sorts and pages, so a message does not grow with their number.</summary>
internal sealed record TableQuery
{
    public const int PageSize = 25;

    /// <summary>A part of the name.</summary>
    public string Filter { get; init; } = "";

    /// <summary>The name of a <see cref="Condition"/>, or the key of a <see cref="StreamProblem"/>.</summary>
    public string Show { get; init; } = "";

    /// <summary>Only streams with a member on this node.</summary>
    public uint? Node { get; init; }

    /// <summary>A column, after a minus for the reverse order. By default the streams in the worst condition come first.</summary>
    public string Sort { get; init; } = "";

    /// <summary>From 1.</summary>
    public uint Page { get; init; } = 1;

    /// <summary>The key of the stream whose details are open.</summary>
    public string Stream { get; init; } = "";

    /// <summary>What cannot be read has its default.</summary>
    public static TableQuery Of(IQueryCollection query) => new()
    {
        Filter = query["filter"].ToString().Trim(),
        Show = query["show"].ToString(),
        Node = uint.TryParse(query["node"], CultureInfo.InvariantCulture, out uint node) ? node : null,
        Sort = query["sort"].ToString(),
        Page = uint.TryParse(query["page"], CultureInfo.InvariantCulture, out uint page) ? page : 1,
        Stream = query["stream"].ToString(),
    };

    /// <param name="byName">All streams, in the order of their names.</param>
    public DashboardStream[] Select(IEnumerable<DashboardStream> byName)
    {
        IEnumerable<DashboardStream> found = byName.Where(s => s.Name.Contains(Filter, StringComparison.OrdinalIgnoreCase)
            && (Node is null || s.Members.Any(m => m.Node == Node))
            && (Show.Length == 0 || Show == s.Condition.ToString() || s.Problems.Any(p => p.Key == Show)));
        Func<DashboardStream, long>? key = Sort.TrimStart('-') switch
        {
            "name" => null,
            "leader" => s => s.Leader,
            "tolerates" => s => s.ToleratedFailures ?? int.MaxValue,
            "term" => s => s.Own.Term,
            "commit" => s => s.Own.Commit,
            "lag" => s => s.Lag ?? -1,
            _ => s => -(long)s.Condition,
        };
        return Sort.StartsWith('-')
            ? [.. key is null ? found.Reverse() : found.OrderByDescending(key)]
            : [.. key is null ? found : found.OrderBy(key)];
    }
}
