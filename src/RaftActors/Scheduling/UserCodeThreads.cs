using System.Runtime.CompilerServices;
using Akka.Dispatch;
using RaftActors.Dispatch;

namespace RaftActors.Internal.Scheduling;

/// <summary>
/// The threads of a <see cref="UserCodeExecutor"/>. An actor whose user code is quick runs on the thread of consensus that has work for it, as the last thing there, so that no thread is woken for it; one that is
/// slow or blocks runs here.
/// </summary>
internal sealed class UserCodeThreads(string id, int maxThreads, TimeProvider time) : WorkerThreads(id)
{
    private readonly ConditionalWeakTable<IRunnable, MeasuredWork> _measured = new();

    protected override int ThreadLimit => maxThreads + Stuck;

    public override void Execute(IRunnable run)
    {
        // Mailboxes are given again and again; anything else runs once, and nothing is known about it.
        if (run is Mailbox or IRecurringWork)
        {
            MeasuredWork work = _measured.GetValue(run, r => new MeasuredWork(r, Queue, time));
            if (work.Pace.IsQuick && ConsensusThreads.Current?.TryAdd(work, last: true) == true)
            {
                return;
            }
        }

        Queue(run);
    }

    protected override void OnExhausted() => Watch();

    protected override void Run(IRunnable work)
    {
        EnterUserCode();
        work.Run();
        LeaveUserCode();
    }
}
