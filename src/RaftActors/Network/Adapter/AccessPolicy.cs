using System.Globalization;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using RaftActors.Internal.Configuration;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>The section <c>ssl.rights</c>: which certificate names are which node, and which have which role.</summary>
internal sealed class AccessPolicy
{
    private const string CommonNameOid = "2.5.4.3";

    private readonly Dictionary<uint, string> _members = [];
    private readonly ILookup<Endpoint, uint> _nodesAt;
    private readonly string[] _operators;
    private readonly string[] _clients;
    private readonly string[] _applications;

    private AccessPolicy(Config config, string path, string systemName)
    {
        foreach ((string key, HoconValue value) in Entries(config, $"{path}.members"))
        {
            _members[NodeOf(key)] = NodeOf(key) != 0 && value.IsString() && value.GetString() is { Length: > 0 } name
                ? name
                : throw new RaftConfigurationException($"{path}.members.{key}", null, "must map a node ID to a certificate name");
        }

        if (_members.Count == 0)
        {
            throw new RaftConfigurationException($"{path}.members", null, "must name the certificate of each node, as in { 1 = node1 }");
        }

        _operators = Names(config, $"{path}.operators");
        _clients = Names(config, $"{path}.clients");
        _applications = Names(config, $"{path}.applications");
        _nodesAt = Entries(config, "raft-actors.nodes").ToLookup(
            n => Endpoint.Of(PeerAddress.Resolve(n.Value.GetString() ?? "", new Address("akka.tcp", systemName))),
            n => NodeOf(n.Key));
    }

    /// <summary>Null if no rights are configured.</summary>
    /// <exception cref="RaftConfigurationException">The section is incomplete or has a wrong value.</exception>
    public static AccessPolicy? Read(Config config, string systemName) =>
        $"{TlsCheck.SectionOf(config)}.ssl.rights" is var path && config.HasPath(path) ? new AccessPolicy(config, path, systemName) : null;

    /// <param name="certificate">As the transport has validated it; null gives no rights.</param>
    public PeerRights RightsOf(X509Certificate2? certificate)
    {
        HashSet<string> names = new(certificate is null ? [] : NamesOf(certificate), StringComparer.OrdinalIgnoreCase);
        return new PeerRights(string.Join(", ", names), [.. _members.Where(m => names.Contains(m.Value)).Select(m => m.Key)])
        {
            IsOperator = names.Overlaps(_operators),
            IsClient = names.Overlaps(_clients),
            IsApplication = names.Overlaps(_applications),
        };
    }

    /// <summary>Why a peer may not have an address; null if it may. Akka.Remote sends to whoever announces an address.</summary>
    /// <param name="address">The address that the peer announces, or that was dialled.</param>
    /// <param name="peer">Its rights.</param>
    /// <param name="isInbound">False if this node dialled.</param>
    /// <param name="isMemberAddress">A stream has a member there, whether or not the configuration lists it.</param>
    /// <param name="connected">The peers that are connected under that address.</param>
    public string? WhyNotAt(Endpoint address, PeerRights peer, bool isInbound, bool isMemberAddress, IEnumerable<PeerRights> connected)
    {
        string[] holders = [.. connected.Select(c => c.Name)];
        string? problem = peer switch
        {
            { IsRestricted: true, IsClient: false, IsOperator: false } => "has no role",
            _ when _nodesAt.Contains(address) && !_nodesAt[address].Any(peer.IsNode) =>
                $"is not that of node {_nodesAt[address].First()}, which has the address {address}",
            { IsMember: false } when isMemberAddress => $"is not that of a member, and {address} is a member's address",
            { IsRestricted: true } when Array.Exists(holders, h => h != peer.Name) => $"is not that of the peer connected as {address}",
            { IsRestricted: true } when !isInbound && holders.Length == 0 => "is not that of a member",
            _ => null,
        };
        return problem is null ? null : $"the certificate [{peer.Name}] {problem}";
    }

    private static IEnumerable<string> NamesOf(X509Certificate2 certificate) => certificate.SubjectName
        .EnumerateRelativeDistinguishedNames()
        .Where(part => !part.HasMultipleElements && part.GetSingleElementType().Value == CommonNameOid)
        .Select(part => part.GetSingleElementValue())
        .OfType<string>()
        .Concat(certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().SelectMany(names => names.EnumerateDnsNames()));

    private static uint NodeOf(string key) => uint.TryParse(key, NumberStyles.None, CultureInfo.InvariantCulture, out uint id) ? id : 0;

    private static Dictionary<string, HoconValue> Entries(Config config, string path) =>
        config.GetValue(path)?.IsObject() == true ? SettingsKeys.Keys(config.GetConfig(path)) : [];

    private static string[] Names(Config config, string path) =>
        !config.HasPath(path) ? []
        : SettingsKeys.Elements(config.GetValue(path)) is { } names ? [.. names.Select(n => n.GetString())]
        : throw new RaftConfigurationException(path, config.GetValue(path).ToString(), "must be a list of certificate names, as in [web]");
}
