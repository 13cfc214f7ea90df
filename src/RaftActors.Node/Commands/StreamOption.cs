using System.CommandLine;
using System.Globalization;
using RaftActors.Internal.Diagnostics;
using RaftActors.Protocol;

namespace RaftActors.Node.Commands;

/// <summary><c>--stream</c>: a stream's name, or its id.</summary>
internal static class StreamOption
{
    private const int MaxListed = 20;

    public static Option<string> Create(bool required = true, string description = "The stream's name or id.")
    {
        Option<string> option = new("--stream") { Description = description, Required = required };
        option.Validators.Add(r => OptionRules.Require(
            r, r.Tokens.All(t => !string.IsNullOrWhiteSpace(t.Value)), "--stream must be the name or id of a stream, such as stock or 1."));
        return option;
    }

    /// <summary>Asks a node for the id behind a name: an application can choose ids, so they cannot be computed here.</summary>
    /// <exception cref="NodeUnreachableException">The node did not answer, or runs no such stream.</exception>
    public static async Task<StreamId> ResolveAsync(
        string stream, RaftAdmin admin, string node, string system, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (IdIn(stream) is { } id)
        {
            return id;
        }

        // The default timeout allows for a new member to catch up; a dead node should be reported sooner.
        TimeSpan wait = admin.Channel.Extend(TimeSpan.FromSeconds(Math.Min(timeout.TotalSeconds, 15)));
        return FindInStatus(stream, node, await admin.GetStatusAsync(node, system, wait, cancellationToken).ConfigureAwait(false));
    }

    /// <exception cref="NodeUnreachableException">The node runs no such stream.</exception>
    public static StreamId FindInStatus(string stream, string node, IReadOnlyList<string> lines)
    {
        (StreamId, string?)[] known =
            [.. MemberReport.ReadAll(lines).Select(r => (new StreamId(r.StreamId), r.Stream))];
        return Find(stream, known, out string problem) ?? throw new NodeUnreachableException($"{node} {problem}.") { HasAnswered = true };
    }

    /// <summary>The one stream that is meant; null, and a phrase that says why, when there is none or several.</summary>
    public static StreamId? Find(string stream, IReadOnlyList<(StreamId Id, string? Name)> known, out string problem)
    {
        StreamId[] found = [.. known.Where(s => s.Id == IdIn(stream)).Select(s => s.Id)];
        found = found.Length > 0 ? found : [.. known.Where(s => s.Name == stream).Select(s => s.Id)];
        string names = string.Join(", ", known.Take(MaxListed).Select(s => TerminalText.Short(s.Name ?? s.Id.ToString())));
        bool isTenant = known.Any(catalog => stream.StartsWith($"{catalog.Name}/", StringComparison.Ordinal));
        problem = found.Length > 1 ? $"has several streams named '{stream}'; use one of the ids {string.Join(", ", found)}"
            : $"has no stream '{stream}'; it has {(known.Count == 0 ? "none" : names)}{(known.Count > MaxListed ? " and more" : "")}"
                + (isTenant ? ". If that tenant exists, name a node that has one of its replicas" : "");
        return found is [var only] ? only : null;
    }

    public static StreamId? IdIn(string stream) =>
        uint.TryParse(stream, NumberStyles.None, CultureInfo.InvariantCulture, out uint id) ? new StreamId(id) : null;
}
