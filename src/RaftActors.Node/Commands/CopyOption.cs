using System.CommandLine;
using System.Globalization;
using System.Net;
using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Hosting;
using RaftActors.Internal.Configuration;
using RaftActors.Protocol;

namespace RaftActors.Node.Commands;

/// <summary><c>raftactors restore --copy</c>: restores all streams to one node, for reading beside production.</summary>
internal sealed class CopyOption
{
    private const string Name = "--copy";

    private readonly Option<string?> _address = new(Name)
    {
        Description = "HOST:PORT: restore a copy for reading, on one node at this address. It never acts on the world.",
    };

    /// <param name="command">Gets the option.</param>
    /// <param name="members">Its option that cannot be combined with this one.</param>
    /// <param name="purpose">Another such option.</param>
    public CopyOption(Command command, Option members, Option purpose)
    {
        command.Add(_address);
        OptionRules.MustBe(
            _address,
            "HOST:PORT, at which you will reach the copy, such as localhost:4100",
            text => OptionRules.IsAddress(text!) && text.AsSpan().IndexOfAny("@/?# ") < 0
                && RaftNodeOptions.Split(Name, text!).Host is not ("0.0.0.0" or "::"));
        _address.Validators.Add(result => OptionRules.Require(
            result, result.GetResult(members) is null or { Implicit: true }, $"A copy has one node, so {Name} excludes {members.Name}."));
        _address.Validators.Add(result => OptionRules.Require(
            result, result.GetResult(purpose) is null or { Implicit: true }, $"A copy is for reading, so {Name} excludes {purpose.Name}."));
    }

    /// <summary>Null without the option.</summary>
    /// <exception cref="RaftConfigurationException">The address or the storage is not the copy's own.</exception>
    public async Task<Target?> LoadAsync(ParseResult parsed, string path, uint? nodeId, string? dataPath, CancellationToken token)
    {
        if (parsed.GetValue(_address) is not { } address)
        {
            return null;
        }

        return await AppSettingsFile.TryReadAsync(path, token).ConfigureAwait(false) is { } production
            ? OfApplication(production, address, nodeId, dataPath)
            : OfHocon(await RestoreCommand.LoadAsync(path, nodeId, dataPath, token).ConfigureAwait(false), address, path);
    }

    private static Target OfApplication(RaftNodeOptions options, string address, uint? nodeId, string? dataPath)
    {
        if (options.Nodes.FirstOrDefault(node => IsSame(node.Value, address)) is { Key: { } taken })
        {
            throw new RaftConfigurationException(Name, address, $"is the address of node {taken}. Give the copy a port of its own");
        }

        // Never the configured folder: if that node has not started yet, it would become a copy.
        options.DataPath = Path.GetFullPath(
            dataPath ?? throw new ConfigFileException("A copy needs a folder of its own. Name an empty one with --data-path."));
        options.NodeId = (nodeId ?? options.NodeId) is > 0 and var given ? given
            : uint.TryParse(options.Nodes.Keys.FirstOrDefault(), CultureInfo.InvariantCulture, out uint first) && first > 0 ? first
            : 1;
        options.Tls = null;
        options.Secret = null;
        CopyMarker marker = new(new NodeId(options.NodeId), address);
        Config config = RestoreCommand.Offline.WithFallback(CopyNode.Adopt(options, marker)).WithFallback(options.ToConfig());
        return new(
            config,
            marker,
            $"Start your application with its usual settings, another port for HTTP, and: --Raft:DataPath \"{options.DataPath}\" "
            + "--Raft:NodeId 0\nThe folder has the copy's ID. With 0, a mistyped path cannot start a node of production.");
    }

    private static Target OfHocon(Config config, string address, string path)
    {
        RaftSettings settings = new(config);
        CopyMarker marker = new(settings.NodeId, address);
        marker.Check(settings.Nodes);
        return settings.StateDirectory.Length > 0
            ? new(config, marker, $"Start it with: raftactors node --config \"{path}\" --node-id {marker.Node}")
            : throw new RaftConfigurationException(CopyMarker.DirectoryKey, null, "must name an empty folder, for the marker of the copy");
    }

    private static bool IsSame(string listed, string address)
    {
        return Normalize(listed[(listed.LastIndexOf('@') + 1)..]) == Normalize(address);

        static (string, int) Normalize(string text)
        {
            (string host, int port) = RaftNodeOptions.Split(nameof(RaftNodeOptions.Nodes), text);
            return (IPAddress.TryParse(host, out IPAddress? ip) && IPAddress.IsLoopback(ip) ? "localhost" : host.ToLowerInvariant(), port);
        }
    }

    /// <summary>The node that a copy is restored to.</summary>
    /// <param name="Config">Its configuration, for the restore.</param>
    /// <param name="Marker">Its ID and address.</param>
    /// <param name="Start">The sentence that says how to start it.</param>
    internal sealed record Target(Config Config, CopyMarker Marker, string Start)
    {
        /// <summary>What to print after the restore.</summary>
        public string Advice =>
            $"It is a copy for reading at {Marker.Address}: no timers, readers, leader services or locks run there.\n{Start}";

        /// <summary>The label gives the copy other identities than a production node that is restored from the same backup.</summary>
        public RestoreOptions Apply(RestoreOptions options) => options with
        {
            Copy = Marker,
            Members = [new Member(Marker.Node, MemberKind.Voter, Marker.Address)],
            Label = $"copy {Marker.Address} {options.Label}",
        };
    }
}
