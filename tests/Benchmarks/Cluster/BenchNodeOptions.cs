using System.Globalization;
using RaftActors.Protocol;

namespace RaftActors.Bench;

/// <summary>Where a benchmark node keeps its log.</summary>
internal enum BenchJournal
{
    Wal,
    Sqlite,
    PostgreSql,
    Memory,
}

/// <summary>One of the nodes of a benchmark.</summary>
internal sealed record BenchNodeOptions
{
    /// <summary>How far above its remoting port a node listens for commands.</summary>
    public const int CommandPortOffset = 1000;

    /// <summary>Which of <see cref="Ports"/> is this node's, from 0.</summary>
    public required int Id { get; init; }

    public required string Data { get; init; }

    public required IReadOnlyList<int> Ports { get; init; }

    public BenchJournal Journal { get; init; } = BenchJournal.Wal;

    /// <summary>How to connect to the server, for <see cref="BenchJournal.PostgreSql"/>.</summary>
    public string? PostgreSql { get; init; }

    public int Streams { get; init; } = 1;

    /// <summary>Each stream has an actor system, and so a port, of its own: stream N the port N - 1 above <see cref="Port"/>.</summary>
    public bool OwnPorts { get; init; }

    public int ElectionTimeout { get; init; } = 1000;

    /// <summary>Off keeps the whole log: a start has to replay all of it.</summary>
    public bool Snapshots { get; init; } = true;

    /// <summary>The most that the managed heap may have; 0 for no limit.</summary>
    public int HeapLimit { get; init; }

    /// <summary>Entries hold noise instead of zeros.</summary>
    public bool Noise { get; init; }

    /// <summary>Who listens to metrics or traces, as <see cref="BenchListener"/> has it.</summary>
    public string Listener { get; init; } = BenchListener.Nobody;

    /// <summary>What clients propose.</summary>
    public BenchPayload Payload { get; init; }

    /// <summary>Orders go through a serializer of the benchmark's own instead of the default ones.</summary>
    public bool OwnSerializer { get; init; }

    /// <summary>Bytes that a snapshot holds besides what the benchmark needs.</summary>
    public long StateBytes { get; init; }

    /// <summary>Entries in one batch at the most; 0 for the default.</summary>
    public int BatchEntries { get; init; }

    /// <summary>More settings of the streams, KEY=VALUE each; they win over what the benchmark sets.</summary>
    public IReadOnlyList<string> Settings { get; init; } = [];

    /// <summary>Clients go on where their write was applied; otherwise all is as by default.</summary>
    public bool UserCodeOnConsensus { get; init; }

    /// <summary>Says nothing: standard output belongs to somebody else.</summary>
    public bool Quiet { get; init; }

    public int Port => Ports[Id];

    public int Systems => OwnPorts ? Streams : 1;

    public NodeId NodeId => new((uint)Id + 1);

    /// <summary>What an actor system of this node differs in, counted from 0.</summary>
    public BenchNodeOptions Of(int system) => Systems == 1 ? this : this with
    {
        Data = Path.Combine(Data, system.ToString(CultureInfo.InvariantCulture)),
        Ports = [.. Ports.Select(port => port + system)],
    };
}
