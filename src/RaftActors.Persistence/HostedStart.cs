using Akka.Actor;
using Akka.Actor.Setup;

namespace RaftActors.Persistence;

/// <summary>
/// When a host starts the journal's member. Akka.Hosting creates all actors before it runs the first startup. Their creation may wait for a
/// recovery, which needs the member, and a startup may restore a backup, which must precede it. Neither is known in advance.
/// </summary>
internal sealed class HostedStart : Setup
{
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(2);

    private readonly TaskCompletionSource _turn = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The startups that were added before <c>WithRaftPersistence</c> have run.</summary>
    public static void Release(ActorSystem system) => Of(system)?._turn.TrySetResult();

    /// <summary>Only a node without state can be restored, so no other waits.</summary>
    public static Task WaitAsync(ActorSystem system)
    {
        if (Of(system) is not { } start || HasState(system.Settings.Config.GetString("raft-actors.state-directory", "")))
        {
            return Task.CompletedTask;
        }

        system.Scheduler.Advanced.ScheduleOnce(MaxWait, () => Release(system));
        return start._turn.Task;
    }

    private static HostedStart? Of(ActorSystem system) => system.Settings.Setup.Get<HostedStart>().GetOrElse(null!);

    private static bool HasState(string directory) => Directory.Exists(directory)
        && Directory.EnumerateDirectories(directory, "*-state", new EnumerationOptions { IgnoreInaccessible = true }).Any();
}
