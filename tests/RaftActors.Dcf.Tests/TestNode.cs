using System.Collections.Concurrent;
using Akka.Configuration;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Dcf.Tests;

/// <summary>A node with everything its callbacks reported.</summary>
internal sealed class TestNode
{
    /// <inheritdoc cref="DcfCluster.Create"/>
    public TestNode(string folder, uint id, bool join, bool inFiles, string more)
    {
        Id = id;
        Config journal = inFiles ? Config.Empty : SqlJournal(Path.Combine(folder, $"journal-{id}.db"));
        Dcf = new Dcf(new DcfOptions
        {
            DataPath = folder,
            Join = join,
            Config = ConfigurationFactory.ParseString(more).WithFallback(ConfigurationFactory.ParseString($$"""
                akka.loglevel = WARNING
                akka.remote.retry-gate-closed-for = 200 ms

                # The first segment is filled with zeroes and synced, which holds up the disk for all other nodes.
                raft-actors.journal.wal.segment-size = 1m
                raft-actors.stream-defaults.heartbeat-interval = 50 ms
                """)).WithFallback(InProcessCluster.Steady).WithFallback(journal),
        });
        TestLog log = TestLog.Current;
        Dcf.RegisterLogOutput((level, source, message, cause) => log.Add($"node {id}", $"[{level}][{source}] {message} {cause}"));
        Dcf.RegisterAfterWriter((stream, index, buffer, key, error) => Written.Enqueue((stream, index, Text(buffer), key, error)));
        Dcf.RegisterConsensusNotify((stream, index, buffer, key) => Committed.Enqueue((stream, index, Text(buffer), key)));
        Dcf.RegisterStatusNotify((stream, role) => Roles.Enqueue((stream, role)));
        Dcf.RegisterMsgProc((stream, source, buffer) => Messages.Enqueue((stream, source, Text(buffer))));
        Dcf.RegisterExceptionReport((_, exception) => Exceptions.Enqueue(exception));
        Dcf.RegisterElectionNotify((stream, leader) => Leaders.Enqueue((stream, leader)));
    }

    public uint Id { get; }

    public Dcf Dcf { get; }

    public ConcurrentQueue<(StreamId Stream, LogIndex Index, string Text, ulong Key, int Error)> Written { get; } = new();

    public ConcurrentQueue<(StreamId Stream, LogIndex Index, string Text, ulong Key)> Committed { get; } = new();

    public ConcurrentQueue<(StreamId Stream, Role Role)> Roles { get; } = new();

    public ConcurrentQueue<(StreamId Stream, NodeId Source, string Text)> Messages { get; } = new();

    public ConcurrentQueue<(StreamId Stream, NodeId Leader)> Leaders { get; } = new();

    public ConcurrentQueue<Exception> Exceptions { get; } = new();

    /// <summary>The settings for a log in this SQLite file, without a snapshot store.</summary>
    public static Config SqlJournal(string file) => ConfigurationFactory.ParseString($$"""
        akka.persistence.journal.plugin = "akka.persistence.journal.sql"
        akka.persistence.journal.sql {
          class = "Akka.Persistence.Sql.Journal.SqlWriteJournal, Akka.Persistence.Sql"
          provider-name = "SQLite.MS"
          connection-string = {{TestHocon.Quote($"Data Source={file}")}}
          auto-initialize = true
          replay-filter.mode = fail

          # The first journals of a process compile their queries, which can take over 30 s on a busy machine.
          recovery-event-timeout = 2m
        }
        akka.persistence.snapshot-store.plugin = "akka.persistence.no-snapshot-store"
        """);

    /// <summary>Makes it the leader of a stream that has none, as soon as it may stand for election.</summary>
    public Task ElectAsync(StreamId stream) => Dcf.GetStream(stream).CampaignAsync();

    private static string Text(ReadOnlyMemory<byte> bytes) => System.Text.Encoding.UTF8.GetString(bytes.Span);
}
