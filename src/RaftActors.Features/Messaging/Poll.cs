namespace RaftActors.Features.Messaging;

/// <summary>
/// Collects reports in rounds, and ends the wait for them. Every feature polls through this class: the members of a stream as a
/// <see cref="MemberPoll{TReport}"/>, and the finalizer the nodes.
/// </summary>
/// <typeparam name="TSender">Identifies who reports.</typeparam>
/// <typeparam name="TReport">What is kept of an answer.</typeparam>
/// <param name="effects">Where its timer is started.</param>
/// <param name="counts">Whose reports are taken.</param>
internal class Poll<TSender, TReport>(EffectQueue effects, Func<TSender, bool> counts)
    where TSender : notnull
{
    private readonly SortedDictionary<TSender, TReport> _reports = [];
    private Wait? _wait;
    private long? _id;

    /// <summary>In the order of their senders.</summary>
    public IReadOnlyDictionary<TSender, TReport> Reports => _reports;

    public bool IsWaiting => _wait is not null;

    private FeatureTimer Timer => field ??= new FeatureTimer(effects, () => _wait!.OnElapsed());

    /// <summary>Starts a round. Reports that carry another ID are ignored from now on.</summary>
    public void Begin(long id)
    {
        End();
        _id = id;
    }

    /// <summary>Asks once, and waits for the condition or the timeout. The condition is checked now and after each report.</summary>
    public void AskOnce(Action ask, TimeSpan timeout, Func<bool> isSettled, Action then)
    {
        _wait = new Wait(isSettled, then, Settle);
        Timer.Start(timeout);
        ask();
        TrySettle();
    }

    /// <summary>Asks at every interval until the condition holds. It is checked now, then, and after each report.</summary>
    public void AskRepeatedly(Action ask, TimeSpan interval, Func<bool> isSettled, Action then)
    {
        _wait = new Wait(isSettled, then, Repeat);
        Repeat();

        void Repeat()
        {
            if (!TrySettle())
            {
                ask();
                Timer.Start(interval);
            }
        }
    }

    /// <summary>False if the report does not belong to this round. A later report of a sender replaces its earlier one.</summary>
    public bool Take(TSender from, long id, TReport report)
    {
        if (id != _id || !counts(from))
        {
            return false;
        }

        _reports[from] = report;
        TrySettle();
        return true;
    }

    /// <summary>Forgets the round.</summary>
    public void End()
    {
        (_id, _wait) = (null, null);
        _reports.Clear();
        Timer.Cancel();
    }

    /// <summary>Checks the condition now.</summary>
    public bool TrySettle()
    {
        if (_wait?.IsSettled() != true)
        {
            return false;
        }

        Settle();
        return true;
    }

    private void Settle()
    {
        (Action then, _wait) = (_wait!.Then, null);
        Timer.Cancel();
        then();
    }

    private sealed record Wait(Func<bool> IsSettled, Action Then, Action OnElapsed);
}
