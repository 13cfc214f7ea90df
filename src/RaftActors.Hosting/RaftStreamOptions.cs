using RaftActors.Configuration;
using RaftActors.Internal.Members.FsmCaller.Stores;

namespace RaftActors.Hosting;

/// <summary>The options of one stream; all are optional.</summary>
public sealed class RaftStreamOptions
{
    /// <summary>
    /// The stream's ID, the same on every node; null to derive it from the name. To rename a stream, set this to its former ID.
    /// </summary>
    public uint? Id { get; set; }

    /// <summary>The members at the stream's first start; null for all nodes as voters. The same on every node.</summary>
    public IReadOnlyList<Member>? Members { get; set; }

    /// <summary>True on a node that is added to an existing stream: it waits until the leader adds it.</summary>
    public bool Join { get; set; }

    /// <summary>Overrides of <c>raft-actors.stream-defaults</c> as HOCON, for instance <c>election-timeout-min = 2s</c>.</summary>
    public string? Settings { get; set; }

    /// <summary>Receives the stream's events on this node; null for none.</summary>
    public IStreamObserver? Observer { get; set; }

    /// <inheritdoc cref="StreamDefinition.StopsLast"/>
    public bool StopsLast { get; set; }

    internal (string Path, int Version)? Import { get; set; }

    /// <summary>The default ID of a stream: the FNV-1a hash of its name. It is part of the stored format.</summary>
    /// <param name="name">The stream's name.</param>
    public static StreamId IdOf(string name)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        return RaftSettings.IdOf(name);
    }

    /// <summary>
    /// Founds the stream with an existing SQLite database. The call can stay: the file is read only when all members have answered
    /// that they are empty, and is not needed afterwards. A node without the file never founds an empty stream.
    /// </summary>
    /// <param name="path">A database file, or the output of <c>.dump</c>. It is not changed.</param>
    /// <param name="version">
    /// The <c>StateMachineVersion</c> that the file's schema stands for. <c>OnVersionRaised</c> runs only for later versions; with 0, for
    /// all of them.
    /// </param>
    public void ImportFrom(string path, int version)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(path);
        ArgumentOutOfRangeException.ThrowIfNegative(version);
        Import = (Path.GetFullPath(path), version);
    }

    internal StreamId IdFor(string name) => Id is { } id ? new StreamId(id) : IdOf(name);

    internal StreamDefinition Define(string name, RaftSettings node, Func<IStateMachine> stateMachine) => new()
    {
        Id = IdFor(name),
        Name = name,
        NodeId = node.NodeId,
        Members = Members is null ? [.. node.Nodes.Select(n => new Member(n.Key, MemberKind.Voter, n.Value))] : [.. Members],
        Join = Join || node.Join,
        Settings = NodeConfiguration.Parse(Settings, $"{nameof(Settings)} of stream {name}"),
        Observer = Observer,
        StopsLast = StopsLast,
        StateMachine = stateMachine,
        Import = Import is var (path, version) ? new FileImport(path, version, File.Exists(path)) : null,
    };
}
