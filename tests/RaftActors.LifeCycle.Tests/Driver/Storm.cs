namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>Faults, bad commands, clients and operators, all at once. Nothing waits for anything else, and any call may fail.</summary>
internal sealed class Storm(Cluster cluster, MachineFaults faults, BadCommands bad, Func<Task>[] activities)
{
    public async Task RunAsync(Step step)
    {
        // Each storm has its own subset, so that the same few things meet often.
        Func<Task>[] own = cluster.Random.GetItems(activities, 2 + (step.Pick % 5));
        Disturbance[] kinds = [.. step.Faults];
        List<Task> open = [];
        for (int round = 0; round < 6 + (step.Pick / 8); round++)
        {
            open.Add(Cluster.TryAsync(cluster.OneOf(own)));
            if (step.Has(Disturbance.BadCommands) && cluster.Random.Next(3) == 0)
            {
                open.Add(bad.TryAsync(cluster.AnyStream(), isTimer: cluster.Random.Next(4) == 0));
            }

            // The fault often meets what has just begun.
            await EventLoop.DelayAsync(cluster.UpTo(0.1));
            open.Add(kinds is [] ? Task.CompletedTask : faults.InjectAsync(cluster.OneOf(kinds), cluster.UpTo(5)));
            await EventLoop.DelayAsync(cluster.UpTo(3));
        }

        await Task.WhenAll(open);
    }
}
