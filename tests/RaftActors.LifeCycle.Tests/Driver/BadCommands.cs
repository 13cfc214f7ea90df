using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>Sends commands and timers that throw. The models notice if one leaves a change, an event or a timer, now or later.</summary>
internal sealed class BadCommands(Cluster cluster, Clients clients)
{
    private static readonly CommandKind[] Neighbours = [CommandKind.Plain, CommandKind.Plain, CommandKind.Rejected, CommandKind.Remind];

    public static bool HasThrown(Exception e) =>
        e is ProposalFailedException { Answer: ProposalRefused { Code: RefusalCode.CommandFailed } };

    /// <summary>Returns if the caller is told that its handler has thrown, and throws any other failure.</summary>
    public async Task SendAsync(ServiceNode node, string name, long? number = null, CommandKind kind = CommandKind.Fail)
    {
        cluster.Trace.Note($"  a bad command goes to {name} through {node}");
        cluster.Incidents.OnBadCommand(name, isTimer: false);
        try
        {
            await clients.CallOnceAsync(node, name, kind, number);
        }
        catch (Exception e) when (HasThrown(e))
        {
            return;
        }

        throw new ViolationException("false answer", $"a command that throws was acknowledged in {name}");
    }

    /// <summary>Returns when the timers have fired.</summary>
    public async Task SetTimersAsync(ServiceNode node, string name)
    {
        cluster.Trace.Note($"  bad timers go to {name} through {node}");
        cluster.Incidents.OnBadCommand(name, isTimer: true);
        await clients.CallOnceAsync(node, name, CommandKind.FailingTimers);

        // A write waits for the decision on the timer before it, and the second timer may have waited for that too.
        foreach (double seconds in (double[])[3.5, 0.5])
        {
            await EventLoop.DelayAsync(seconds);
            await clients.CallOnceAsync(cluster.AnyNode(), name, CommandKind.Plain);
        }
    }

    /// <summary>Begins before the procedure, so that even a short one finds failed commands in the logs.</summary>
    public async Task SendDuringAsync(Func<Task> procedure)
    {
        await Task.WhenAll(cluster.Model.Streams.Select(s => TryAsync(s.Name, cluster.Random.Next(4) == 0)));
        Task running = BeginAsync();
        for (int round = 0; !running.IsCompleted; round++)
        {
            // A decision takes milliseconds. Only a burst lets a backup or a stop fall between it and its command.
            bool isBurst = round < 15;
            StreamModel[] streams = [.. cluster.Model.Streams];
            string[] names = [IAppClient.Orders, streams[cluster.Random.Next(streams.Length)].Name];
            await Task.WhenAll(names.Select(name => TryAsync(name, !isBurst && cluster.Random.Next(8) == 0)));
            await EventLoop.DelayAsync(0.001 + (isBurst ? 0 : cluster.Random.NextDouble() * 0.5));
        }

        await running;

        async Task BeginAsync()
        {
            await EventLoop.DelayAsync(cluster.Random.NextDouble() * 0.03);
            await procedure();
        }
    }

    public async Task SendFatalAsync()
    {
        await EventLoop.DelayAsync(cluster.UpTo(5));
        (string name, CommandKind kind) = (cluster.AnyStream(), cluster.OneOf(CommandKind.Hang, CommandKind.Crash));
        cluster.Trace.Note($"  a command goes to {name}, and will {kind}");
        cluster.Incidents.HasFatalCommand = true;
        await Cluster.TryAsync(() => clients.CallOnceAsync(cluster.AnyNode(), name, kind));
    }

    /// <summary>During a fault, any failure will do as the answer.</summary>
    public async Task TryAsync(string name, bool isTimer)
    {
        bool hasTwin = name == IAppClient.Orders && cluster.Plan.App.HasTally;
        Task twin = hasTwin ? Cluster.TryAsync(clients.Tallies.FailAsync) : Task.CompletedTask;
        try
        {
            ServiceNode node = cluster.AnyNode();
            CommandKind kind = cluster.IsOnDisk && cluster.Random.Next(2) == 0 ? CommandKind.EndlessSql : CommandKind.Fail;

            // The good commands of the same batch must not be undone with the bad one, and the rejected ones must stay undone.
            if (kind == CommandKind.EndlessSql || cluster.Random.Next(4) == 0)
            {
                IEnumerable<Task> before = cluster.Random.GetItems(Neighbours, cluster.OneOf(1, 3, 6, 6))
                    .Select(neighbour => Cluster.TryAsync(() => clients.ProposeAsync(node, name, neighbour)));
                twin = Task.WhenAll(before.Append(twin));
            }

            await (isTimer ? SetTimersAsync(node, name) : SendAsync(node, name, kind: kind));
        }
        catch (Exception e) when (Cluster.IsOrdinary(e))
        {
            cluster.Trace.Note($"    a bad command has no clear answer: {e.Message}");
        }

        await twin;
    }
}
