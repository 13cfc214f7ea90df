using Akka.Actor;
using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.EntityFrameworkCore;
using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Hosting;
using RaftActors.Internal.Configuration;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Operations.Backup;
using RaftActors.Internal.Operations.PointInTime;
using RaftActors.Node.Commands;
using RaftActors.Protocol;

namespace RaftActors.Node.Backups;

/// <summary>
/// Gets the state of one stream in a backup folder for an export. The commands of a replicated database are SQL, so this program applies
/// them itself, on a temporary copy without a network.
/// </summary>
internal sealed class FolderExport(FolderRestore folder, BackedUpStore store, string scratch, BackupOutput output)
{
    private static readonly CopyMarker Copy = new(new NodeId(1), "localhost:1");
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    /// <summary>Passes the state to the store, and returns what it is.</summary>
    /// <exception cref="BackupException">The folder has a gap, or only the application can apply the stream's commands.</exception>
    public async Task<StreamBackup> RunAsync(CancellationToken cancellation)
    {
        StreamCut cut = folder.WhyGaps is { } gaps
            ? throw new BackupException(gaps)
            : folder.Point.Cuts.Last(cut => folder.Point.Target.Names(cut.Timeline));
        (bool hasCommands, bool areSql) = await InspectAsync(cut, cancellation).ConfigureAwait(false);
        if (!hasCommands && cut.Backup.SnapshotIndex > LogIndex.Zero)
        {
            return await store.ReadAsync(cut.WriteAloneAsync, cancellation).ConfigureAwait(false);
        }

        if (!areSql)
        {
            throw new BackupException(
                $"Stream {cut.Backup.Label} has a state machine of its own, so only the application can apply its commands since the last "
                + "whole backup. Start a copy with 'raftactors restore --copy', and export from that with --node.");
        }

        await ReplayAsync(cut, cancellation).ConfigureAwait(false);
        return cut.Backup;
    }

    /// <summary>Release 0.6.0 has not noted the kind of a stream, so there its commands tell.</summary>
    private static async Task<(bool HasCommands, bool AreSql)> InspectAsync(StreamCut cut, CancellationToken cancellation)
    {
        if (cut.Timeline.Row.MaxSqlSteps is not null)
        {
            return (true, true);
        }

        bool hasCommands = false;
        await foreach (EntryBatch batch in cut.ReadAsync(cancellation).ConfigureAwait(false))
        {
            foreach (LogEntry entry in batch.Where(static entry => entry.Kind == EntryKind.Normal))
            {
                hasCommands = true;
                if (cut.Timeline.Row.IsTyped && MachineDescription.BytesIn(entry.Data) is { } bytes && RequestText.Of(bytes) is not null)
                {
                    return (true, true);
                }
            }
        }

        return (hasCommands || cut.Timeline.Migrations.Any(m => m.Index > cut.Backup.SnapshotIndex.Value && m.Index <= cut.Index), false);
    }

    private async Task ReplayAsync(StreamCut cut, CancellationToken cancellation)
    {
        RaftNodeOptions node = new() { NodeId = Copy.Node.Value, Nodes = { [$"{Copy.Node}"] = Copy.Address }, DataPath = scratch };
        Config config = RestoreCommand.Offline.WithFallback(node.ToConfig());
        ActorSystem system = await RestoreCommand.OpenStorageAsync(config, new RaftSettings(config), cancellation).ConfigureAwait(false);
        try
        {
            RestoreOptions options = new() { Copy = Copy, Members = [new Member(Copy.Node, MemberKind.Voter, Copy.Address)] };
            await NodeRestore.RunAsync((ExtendedActorSystem)system, () => Task.FromResult(folder.Plan), options, output, cancellation)
                .ConfigureAwait(false);
            RaftStreams streams = RaftStreams.Get(system);
            StreamDefinition definition = new()
            {
                Id = cut.Backup.Id,
                Name = cut.Backup.Name,
                NodeId = Copy.Node,
                Members = options.Members,
                StateMachine = TypedStreams.StateMachineOf(system, () => new ReplayedDatabase(cut.Timeline.Row.MaxSqlSteps)),
            };
            RaftStream stream = await streams.StartStreamAsync(definition, cancellation).ConfigureAwait(false);
            await AwaitReplayAsync(stream, cut.Backup, cancellation).ConfigureAwait(false);
            await store.ReadAsync(streams.Backups.Source([stream.Id], output.ShowCopying).WriteAsync, cancellation).ConfigureAwait(false);
        }
        catch (StreamStartException e)
        {
            throw new BackupException(e.Message, e);
        }
        finally
        {
            await system.Terminate().ConfigureAwait(false);
        }
    }

    private async Task AwaitReplayAsync(RaftStream stream, StreamBackup backup, CancellationToken cancellation)
    {
        while (await stream.ProbeAsync(cancellation).ConfigureAwait(false) is var status
            && !(status.IsReady && status.AppliedIndex >= backup.LastIndex))
        {
            if (status.Health is StreamHealth.Failed or StreamHealth.Diverged or StreamHealth.NeedsUpgrade)
            {
                string? reason = status.FailureReason ?? status.HealthReason;
                throw new BackupException($"The commands of stream {backup.Label} cannot be applied: {reason}");
            }

            output.ShowCopying($"applying entry {status.AppliedIndex} of {backup.LastIndex}");
            await Task.Delay(Pause, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>A command that has exceeded the application's limit has had no effect, so the replay needs the same limit.</summary>
    private sealed class ReplayedDatabase(long? maxSteps) : RaftDatabase
    {
        protected override long MaxCommandSteps => maxSteps ?? base.MaxCommandSteps;
    }
}
