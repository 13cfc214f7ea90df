using System.Globalization;
using System.Numerics;
using Akka.Actor;
using RaftActors.Administration;
using RaftActors.Internal.Network.Adapter;

namespace RaftActors.Internal.Operations.Nodes;

/// <summary>What the handlers of operators' requests share: reading the words of a request, and refusing it.</summary>
internal static class AdminWords
{
    /// <summary>A handler returns this very task for words that do not fit. The operator gets the usage in its place.</summary>
    public static readonly Task<AdminReply> Malformed = Task.FromResult(new AdminReply(false, []));

    public static AdminReply Refusal(string reason) => new(false, [reason]);

    /// <summary>Null unless the word consists of digits, and fits the type.</summary>
    public static T? Number<T>(string word)
        where T : struct, INumberBase<T> => T.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out T number) ? number : null;

    /// <summary>The stream with this id, or else one with this name, which may consist of digits too.</summary>
    public static RaftStream? FindStream(RaftStreams node, string word) => Number<uint>(word) is { } id
        && node.TryGetStream(new StreamId(id), out RaftStream? found) ? found : node.All.FirstOrDefault(s => s.Definition.Name == word);

    /// <summary>The sender of a request, for the log: by its certificate's names if roles are set, and otherwise by its address.</summary>
    public static string Identify(RaftStreams node, Address? sender) =>
        sender?.Host is null ? "this process"
        : TransportAdapter.Of(node.ActorSystem)?.Associations.With(Endpoint.Of(sender)) is [{ Certificate: { } names }, ..]
            ? $"certificate [{names}]"
        : $"{sender.Host}:{sender.Port}";
}
