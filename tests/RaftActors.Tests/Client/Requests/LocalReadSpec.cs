using RaftActors.Internal.Client.Requests;

namespace RaftActors.Tests.Client.Requests;

/// <summary>
/// A token shows that it is cancelled before its callbacks have run. A query that is interrupted in between fails, and that failure must
/// not reach the caller in place of the cancellation.
/// </summary>
public sealed class LocalReadSpec
{
    private static readonly ReadFailed Interrupted = new("the query was interrupted", NodeId.None, CanRetry: false);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Answer_that_is_delivered_later_must_reach_only_a_caller_who_has_not_cancelled(bool isCancelled)
    {
        LocalRead read = new(default, isBarrier: false, ReadConsistency.Linearizable, canDeferDelivery: true)
        {
            Cancellation = new CancellationToken(isCancelled),
        };

        read.AnswerForLater(Interrupted);
        read.DeliverLater();

        Assert.True(read.IsAnswered);
        Assert.Equal(!isCancelled, read.Task.IsCompleted);
    }
}
