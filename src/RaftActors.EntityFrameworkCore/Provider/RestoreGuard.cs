using System.Diagnostics.CodeAnalysis;
using RaftActors.EntityFrameworkCore.Client;
using RaftActors.Internal.Diagnostics.Advice;
using RaftActors.Internal.Diagnostics.LogLines;
using RaftActors.Internal.Host.Restores;
using RaftActors.Internal.Operations.Restoring;
using RaftActors.Protocol;

namespace RaftActors.EntityFrameworkCore.Provider;

/// <summary>Keeps start-up code from migrating restored data: the restore may have been meant to escape that migration.</summary>
[SuppressMessage("Design", "MA0042", Justification = "It also serves blocking calls; see CallContext.")]
internal sealed class RestoreGuard(DbContext context, DatabaseSource source, CallContext call)
{
    private const int PausesPerReport = 10;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(3);

    /// <summary>False on a copy. Otherwise it waits while the context would repeat a migration that a restore has undone.</summary>
    /// <remarks>The database must have answered.</remarks>
    /// <param name="target">The migration that the caller asks for; null for the latest.</param>
    public async ValueTask<bool> MayMigrateAsync(string? target)
    {
        DatabaseClient client = await source.ClientAsync(call.Restart(CallContext.Unlimited)).ConfigureAwait(false);
        if (!client.Link.Definition.IsInCopy)
        {
            if (client.Link.Status.Leader is { } leader && Epochs.IsAfterLeap(leader.Term)
                && await PendingAsync(target).ConfigureAwait(false) is [_, ..] pending)
            {
                Task adopting = PeerHolds.AdoptAsync(source.Node, client.Link.Id, pending);
                await call.WaitAsync(adopting, CallContext.Unlimited).ConfigureAwait(false);
                await adopting.ConfigureAwait(false);
                await AwaitReleaseAsync(client, target).ConfigureAwait(false);
            }

            return true;
        }

        // A database that the restore has left out has nothing to lose, and the application may need its tables to start.
        string[] applied = await AppliedAsync().ConfigureAwait(false);
        if (applied is [] || (target is null && !context.Database.GetMigrations().Except(applied).Any()))
        {
            return true;
        }

        BackupLogLines.CopyNotMigrated(client.Log, client.Name);
        return false;
    }

    private async ValueTask AwaitReleaseAsync(DatabaseClient client, string? target)
    {
        if (!source.Holds.In(client.Link.Id).Any())
        {
            return;
        }

        UndoneMigration[] held = [];
        try
        {
            for (int round = 0; await FindRepeatedAsync(client, target).ConfigureAwait(false) is [_, ..] repeated; round++)
            {
                string reason = $"this build would repeat the migration {repeated[0].Name}, {MemberFaults.Undone}. "
                    + "Deploy a build without it, or follow 'raftactors status'";
                source.Holds.SetAwaited(held = repeated, isAwaited: true);
                source.NoteWait(client.Link.Status.HeldMigration = reason);
                if (round % PausesPerReport == 0)
                {
                    BackupLogLines.MigrationHeld(client.Log, client.Name, reason);
                }

                // Nodes with another build must be able to start meanwhile.
                client.Startup?.ReleaseUntilNextUse();
                await call.Restart(CallContext.Unlimited).PauseAsync(Pause).ConfigureAwait(false);
                source.ThrowIfStopping();
            }
        }
        finally
        {
            source.Holds.SetAwaited(held, isAwaited: false);
            source.NoteWait(client.Link.Status.HeldMigration = null);
        }
    }

    /// <summary>Another node may have been allowed to apply them.</summary>
    private async ValueTask<UndoneMigration[]> FindRepeatedAsync(DatabaseClient client, string? target)
    {
        await source.ConnectAsync(call, isMigration: true).ConfigureAwait(false);
        string[] pending = await PendingAsync(target).ConfigureAwait(false);
        return [.. source.Holds.In(client.Link.Id).Where(migration => pending.Contains(migration.Name))];
    }

    private async ValueTask<string[]> PendingAsync(string? target)
    {
        string[] all = [.. context.Database.GetMigrations()];
        int count = target is null ? all.Length : 1 + Array.FindIndex(all, id => id.EndsWith(target, StringComparison.OrdinalIgnoreCase));
        return [.. all.Take(count).Except(await AppliedAsync().ConfigureAwait(false))];
    }

    private async ValueTask<string[]> AppliedAsync() => call.IsAsync
        ? [.. await context.Database.GetAppliedMigrationsAsync(call.Token).ConfigureAwait(false)]
        : [.. context.Database.GetAppliedMigrations()];
}
