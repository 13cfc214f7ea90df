using Akka.Actor;
using Akka.Configuration;
using RaftActors.Features.Versions;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Members;
using RaftActors.TestKit;

namespace RaftActors.Tests.Host.Deployments;

/// <summary>Nodes with several streams and a catalog, in virtual time. The test places the tenants. Nodes start at version 1.</summary>
internal sealed class Fleet : IDisposable
{
    /// <summary>Streams from this ID up to the catalog's have a typed state machine, which throws on "bad".</summary>
    public const uint FirstTyped = 50;

    public const uint Catalog = 100;

    private const string CatalogName = "tenants";

    private readonly SortedDictionary<uint, Member[]> _streams = [];
    private readonly Dictionary<uint, int> _versions = [];
    private readonly LocalCluster.Entered _entered;

    public Fleet(int nodes, bool holds = false, ulong seed = 1)
    {
        Local = new LocalCluster(new LocalClusterOptions
        {
            Members = nodes,
            Seed = seed,
            StateMachine = _ => new Echo(0),
            SystemConfig = ConfigurationFactory.ParseString($"raft-actors.finalize = {(holds ? "manual" : "automatic")}"),
        });
        Local.Mirror.Detach();
        _entered = Local.Enter();
        foreach (NodeId node in Local.Members)
        {
            Boot(node.Value);
        }
    }

    public LocalCluster Local { get; }

    /// <summary>Version 2 fails on every entry of this stream.</summary>
    public uint BrokenStream { get; set; }

    /// <summary>The schema that the catalog reports on nodes that start from now on.</summary>
    public byte[] TenantSchema { get; set; } = [];

    /// <summary>This node runs a typed state machine where the others have one of bytes, and the reverse.</summary>
    public uint OtherClassOn { get; init; }

    /// <summary>The settings of the streams that start from now on, for each node.</summary>
    public Func<uint, string> SettingsOn { get; set; } = _ => string.Empty;

    public HashSet<uint> Drained { get; } = [];

    public IEnumerable<uint> Running => Local.Running.Select(node => node.Value);

    public RaftStreams this[uint node] => Local.MemberOf(new NodeId(node)).Run!.Streams!;

    /// <summary>Founds a stream and writes one entry. IDs above <see cref="Catalog"/> are its tenants.</summary>
    /// <returns>The version under which the entry was applied.</returns>
    public int Found(uint stream, params uint[] voters) => Found(stream, [.. voters.Select(node => Member(node, MemberKind.Voter))]);

    public int Found(uint stream, Member[] members)
    {
        Declare(stream, members);
        int version = Write(stream);
        Pass(1);
        return version;
    }

    public void Declare(uint stream, Member[] members)
    {
        _streams[stream] = members;
        foreach (uint node in NodesOf(stream))
        {
            Start(stream, node);
        }
    }

    public Member Member(uint node, MemberKind kind) => Local.AsMember(new NodeId(node), kind);

    public int Write(uint stream)
    {
        Task<ProposalAnswer> answer = Handle(stream, Leader(stream)).ProposeAsync(new byte[1]);
        return Assert.IsType<ProposalCommitted>(Wait(answer)).Result.Span[0];
    }

    public bool TryApply(uint stream, string command)
    {
        uint leader = Leader(stream);
        Task<ProposalAnswer> answer = Handle(stream, leader).ProposeAsync(Local.Encode(new NodeId(leader), command));
        return !ObjectCodec.IsCommandFailure(Assert.IsType<ProposalCommitted>(Wait(answer)).Result.Span);
    }

    public uint Leader(uint stream)
    {
        Local.RunUntil(() => NodesOf(stream).Any(Leads));
        return NodesOf(stream).First(Leads);

        bool Leads(uint node) => this[node].TryGetStream(new StreamId(stream), out RaftStream? member)
            && member.Link.Status.Leading.Current != Term.Zero;
    }

    public void Deploy(int version, params uint[] nodes)
    {
        foreach (uint node in nodes)
        {
            _versions[node] = version;
            if (Running.Contains(node))
            {
                Local.Crash(new NodeId(node));
            }

            Local.Restart(new NodeId(node));
            Boot(node);
            Pass(8);
        }
    }

    public void Crash(uint node) => Local.Crash(new NodeId(node));

    public void Pass(double seconds) => Local.Advance(TimeSpan.FromSeconds(seconds));

    public RaftStream Handle(uint stream, uint node) => this[node].GetStream(new StreamId(stream));

    public StreamStatus Status(uint stream, uint node) => Wait(Handle(stream, node).RequestStatus(computesHash: false).Task);

    public StreamStatus[] Statuses(params uint[] streams) => [.. streams.SelectMany(s => NodesOf(s).Select(node => Status(s, node)))];

    public RepairAnswer FinalizeAt(uint node) => Wait(this[node].RequestFinalization(TimeSpan.FromSeconds(10)));

    public T Wait<T>(Task<T> task)
    {
        Local.RunUntil(() => task.IsCompleted);
        return task.Result;
    }

    private void Start(uint stream, uint node)
    {
        int version = stream == Catalog ? 0 : _versions.GetValueOrDefault(node, 1);
        ActorSystem system = Local.MemberOf(new NodeId(node)).Run!.System!;
        bool fails = version == 2 && stream == BrokenStream;
        if (stream == Catalog)
        {
            Build build = new(_versions.GetValueOrDefault(node, 1), 0, [.. TenantSchema]);
            CatalogKey key = new(CatalogName, Catalog + 1, uint.MaxValue);
            this[node].Environment.Catalogs.Add(
                new LocalCatalog(key, build, () => null, id => Drained.Contains(id.Value), _ => Task.FromResult(0)));
        }

        _ = this[node].StartStreamAsync(new StreamDefinition
        {
            Id = new StreamId(stream),
            NodeId = new NodeId(node),
            Name = stream == Catalog ? CatalogName : $"s{stream}",
            IsCatalog = stream == Catalog,
            Catalog = stream > Catalog ? CatalogName : null,
            Members = [.. _streams[stream]],
            Settings = SettingsOn(node) is { Length: > 0 } settings ? ConfigurationFactory.ParseString(settings) : null,
            StateMachine = TypedStreams.StateMachineOf(system, () => (stream >= FirstTyped && stream < Catalog) != (node == OtherClassOn)
                ? new TypedEcho(version)
                : new Echo(version, fails)),
        });
    }

    public void Stop(uint stream, uint node)
    {
        _ = this[node].StopStreamAsync(new StreamId(stream));
        Local.RunUntil(() => !this[node].TryGetStream(new StreamId(stream), out _));
    }

    public void Dispose()
    {
        _entered.Dispose();
        Local.Dispose();
    }

    private IEnumerable<uint> NodesOf(uint stream) => _streams[stream].Select(member => member.Id.Value).Intersect(Running);

    private void Boot(uint node)
    {
        // The cluster's own stream would connect all nodes.
        Stop(LocalCluster.Stream.Value, node);
        foreach (uint stream in _streams.Keys.Where(stream => NodesOf(stream).Contains(node)))
        {
            Start(stream, node);
        }
    }

    private sealed class TypedEcho(int version) : IStateMachine<string, string>
    {
        public int StateMachineVersion => version;

        public string Apply(string command) => command == "bad" ? throw new InvalidOperationException("a defect") : command;
    }

    private sealed class Echo(int version, bool fails = false) : IStateMachine
    {
        public int StateMachineVersion => version;

        public void Apply(CommittedEntries entries)
        {
            foreach (CommittedEntry entry in entries)
            {
                entry.Reply(fails ? throw new InvalidOperationException("a defect") : new[] { (byte)entries.EffectiveVersion });
            }
        }
    }
}
