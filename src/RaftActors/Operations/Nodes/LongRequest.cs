using RaftActors.Administration;

namespace RaftActors.Internal.Operations.Nodes;

/// <summary>
/// A request that takes any time, or whose answer exceeds a frame. Its sender polls, and the node answers each poll within
/// <see cref="MaxWait"/>. So the sender can tell a busy node from a dead one, and the node notices a sender that has gone.
/// </summary>
internal static class LongRequest
{
    /// <summary>How long a node holds a poll while it has nothing new.</summary>
    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(1);

    /// <summary>Polls until the node refuses or the answer is complete, and returns that last reply.</summary>
    /// <param name="poll">Sends one poll.</param>
    /// <param name="take">Gets each accepted reply in order, and returns true for the last.</param>
    /// <param name="window">The number of polls in flight.</param>
    public static async Task<AdminReply> PollAsync(Func<Task<AdminReply>> poll, Func<AdminReply, ValueTask<bool>> take, int window = 1)
    {
        Queue<Task<AdminReply>> inFlight = new();
        while (true)
        {
            while (inFlight.Count < window)
            {
                inFlight.Enqueue(poll());
            }

            AdminReply reply = await inFlight.Dequeue().ConfigureAwait(false);
            if (!reply.Accepted)
            {
                return reply;
            }

            if (await take(reply).ConfigureAwait(false))
            {
                // The other polls are answered at once. Abandoned, their replies would be logged as dead letters.
                await ((Task)Task.WhenAll(inFlight)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                return reply;
            }
        }
    }
}
