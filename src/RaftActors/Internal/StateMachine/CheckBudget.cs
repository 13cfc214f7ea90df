namespace RaftActors.Internal.StateMachine;

/// <summary>Limits a check of replays to 5% of the time, so that a series of bad commands does not stall a large state.</summary>
/// <param name="context">The caller's.</param>
/// <param name="burst">How much time checks may take in a row.</param>
internal sealed class CheckBudget(CallerContext context, TimeSpan burst)
{
    private const int CostFactor = 20;

    // The time from which all checks so far are within their share.
    private TimeSpan _paidAt;

    public bool HasRoom => _paidAt - context.Clock.Now <= burst * CostFactor;

    public T Charge<T>(Func<T> check)
    {
        TimeSpan begin = context.Clock.Now;
        T result = check();
        _paidAt = (_paidAt > begin ? _paidAt : begin) + ((context.Clock.Now - begin) * CostFactor);
        return result;
    }
}
