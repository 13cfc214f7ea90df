using System.Diagnostics.Metrics;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Tests.Backup;
using RaftActors.Hosting.Tests.Problems;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Failures;

/// <summary>What a command that throws leaves in HTTP responses, logs, metrics and backups.</summary>
public sealed class FailedRequestSpec
{
    [Fact]
    public async Task Caller_must_get_500_and_only_the_operator_the_cause()
    {
        const string Name = "counted-shelf";
        long counted = 0;
        using MeterListener metrics = new() { InstrumentPublished = Listen };
        metrics.SetMeasurementEventCallback<long>(
            (_, value, tags, _) => Interlocked.Add(ref counted, tags.ToArray().Any(tag => tag.Value is Name) ? value : 0));
        metrics.Start();
        await using HostCluster cluster = new(
            1,
            host => host.Services.AddRaftStream<Move>(Name),
            akka => akka.WithRaftStream<Shelf>(Name).ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory()))
        {
            Endpoints = app =>
            {
                app.UseRaftProblemDetails();
                app.MapPost("/{by}", (int by, RaftStream<Move> shelf) => shelf.ProposeAsync(new Move(by)));
            },
        };
        await cluster.StartAsync(1);

        Reply reply = await Reply.OfAsync(cluster.Http(1), "POST /-1");

        Assert.Equal("500 internal-error not-applied -", reply.Summary);
        Assert.DoesNotMatch($"{Shelf.Secret}|Exception", reply.Body);
        Assert.Equal("200 1", (await Reply.OfAsync(cluster.Http(1), "POST /1")).Summary);
        await Poll.UntilAsync(() => cluster.Log.Any(line => line.LogClass == typeof(Microsoft.Extensions.Hosting.IHost)
            && $"{line.Cause}".Contains("Shelf.Apply", StringComparison.Ordinal)));
        await cluster.StopAsync(1);
        await cluster.StartAsync(1);
        Assert.Equal("200 2", (await Reply.OfAsync(cluster.Http(1), "POST /1")).Summary);
        Assert.Equal(1, counted);

        static void Listen(Instrument instrument, MeterListener listener)
        {
            if (instrument.Name == "raftactors.command.failures")
            {
                listener.EnableMeasurementEvents(instrument);
            }
        }
    }

    [Theory]
    [InlineData(false, "")]
    [InlineData(false, "in-memory-tail-entries = 1")]
    [InlineData(true, "")]
    public async Task Backup_among_bad_requests_must_restore_a_stream_that_survives_more(bool saves, string settings)
    {
        await using HostCluster old = Cluster(), fresh = Cluster();
        await old.StartAsync(1);
        RaftStream<Move> shelf = old.System(1).GetRaftStream<Move>("shelf");
        await shelf.ProposeAsync(new Move(5));
        await BurstAsync();
        string file = old.Folder.File("shelf.backup");
        Task backup = Task.Run(() => RaftBackup.WriteAsync(old.System(1), file));
        while (!backup.IsCompleted)
        {
            await BurstAsync();
        }

        await backup;
        await CatalogBackupSpec.RestoreAsync(fresh, 1, 1, [file]);
        await fresh.StartAsync(1);
        shelf = fresh.System(1).GetRaftStream<Move>("shelf");
        await BurstAsync();
        Assert.Equal(6, await shelf.ProposeAsync(new Move(1)));

        Task BurstAsync() => Task.WhenAll(Enumerable.Range(10, 4).Select(n => FailedCallSpec.FailsAsync(shelf.ProposeAsync(new Move(-n)))));

        HostCluster Cluster() =>
            new(1, streams: akka => _ = saves ? akka.WithRaftStream<Shelf.Saved>("shelf") : akka.WithRaftStream<Shelf>("shelf"))
            {
                Settings = $"raft-actors.stream-defaults {{ {settings} }}",
            };
    }
}
