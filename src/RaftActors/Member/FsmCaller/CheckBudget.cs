namespace RaftActors.Internal.Members.FsmCaller;

/// <summary>Limits a check of replays to a share of the time, so that it cannot stall the stream.</summary>
/// <param name="context">The caller's.</param>
/// <param name="burst">How much time checks may take in a row.</param>
/// <param name="costFactor">After that, they may take one part in this many.</param>
internal sealed class CheckBudget(CallerContext context, TimeSpan burst, int costFactor = 20)
{
    // The time from which all checks so far are within their share.
    private TimeSpan _paidAt;

    public bool HasRoom => _paidAt - context.Clock.Now <= burst * costFactor;

    public T Charge<T>(Func<T> check)
    {
        TimeSpan begin = context.Clock.Now;
        T result = check();
        _paidAt = (_paidAt > begin ? _paidAt : begin) + ((context.Clock.Now - begin) * costFactor);
        return result;
    }
}
