using RaftActors.Sqlite.Clients;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>
/// Keeps the application's functions from using the connection that is calling them. Ending its reader or its transaction would free the
/// statement that SQLite is running.
/// </summary>
internal sealed class FunctionGuard
{
    // The thread that is within a function; 0 if none is.
    private int _thread;

    public OwnFunction Wrap(OwnFunction own) => own switch
    {
        OwnFunction.Scalar scalar => scalar with { Call = values => Run(() => scalar.Call(values)) },
        OwnFunction.Aggregate aggregate => aggregate with
        {
            Step = (accumulator, values) => Run(() => aggregate.Step(accumulator, values)),
            Finish = accumulator => Run(() => aggregate.Finish(accumulator)),
        },
        OwnFunction.Collation collation => collation with { Compare = (left, right) => Run(() => collation.Compare(left, right)) },
        _ => own,
    };

    /// <exception cref="InvalidOperationException">This thread is within one of the functions.</exception>
    public void Check()
    {
        if (_thread == Environment.CurrentManagedThreadId)
        {
            throw new InvalidOperationException("A function cannot use the connection that is calling it. Give it another connection.");
        }
    }

    private T Run<T>(Func<T> function)
    {
        _thread = Environment.CurrentManagedThreadId;
        try
        {
            return function();
        }
        finally
        {
            _thread = 0;
        }
    }
}
