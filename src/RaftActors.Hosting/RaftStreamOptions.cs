using System.Collections.Immutable;
using System.Text;
using RaftActors.Configuration;

namespace RaftActors.Hosting;

/// <summary>What may be different for one stream. Nothing needs to be.</summary>
public sealed class RaftStreamOptions
{
    /// <summary>The stream's number; null for one that follows from its name. The same on every node. Renaming a stream without it makes another stream.</summary>
    public uint? Id { get; set; }

    /// <summary>The members at the stream's first start; null for all nodes as voters. The same on every node.</summary>
    public IReadOnlyList<Member>? Members { get; set; }

    /// <summary>True on a node that is added to a stream that exists: it waits until the leader takes it in.</summary>
    public bool Join { get; set; }

    /// <summary>Overrides of <c>raft-actors.stream-defaults</c> as HOCON, for instance <c>election-timeout-min = 2s</c>.</summary>
    public string? Settings { get; set; }

    /// <summary>Hears what happens to the stream here; null for nobody.</summary>
    public IStreamObserver? Observer { get; set; }

    /// <summary>The number of a stream that was given none: FNV-1a of its name, which is part of what is stored.</summary>
    /// <param name="name">The stream's name.</param>
    public static StreamId IdOf(string name)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        uint hash = 2166136261;
        foreach (byte b in Encoding.UTF8.GetBytes(name))
        {
            hash = (hash ^ b) * 16777619;
        }

        return new StreamId(hash);
    }

    internal StreamDefinition Define(string name, RaftSettings node, Func<IStateMachine> stateMachine) => new()
    {
        Id = Id is { } id ? new StreamId(id) : IdOf(name),
        Name = name,
        NodeId = node.NodeId,
        Members = Members is null ? [.. node.Nodes.Select(n => new Member(n.Key, MemberKind.Voter, n.Value))] : [.. Members],
        Join = Join || node.Join,
        Settings = NodeConfiguration.Parse(Settings, $"{nameof(Settings)} of stream {name}"),
        Observer = Observer,
        StateMachine = stateMachine,
    };
}
