using System.Runtime.CompilerServices;

namespace RaftActors.Determinism.Substitutes;

/// <summary>Threads are real, but run only in their turn, from one blocking call to the next.</summary>
[Replaces(typeof(Thread), typeof(SpinWait))]
public static class Threads
{
    private static readonly ConditionalWeakTable<Thread, Adopted> Known = [];

    public static Thread NewThread(ThreadStart body)
    {
        Adopted adopted = new();
        (ThreadStart run, adopted.FirstStep) = EventLoop.Current.Threads.Adopt(() =>
        {
            body();
            adopted.HasEnded = true;
        });
        Thread thread = new(run);
        Known.Add(thread, adopted);
        return thread;
    }

    public static void Start(Thread thread) => Schedule(thread).Start();

    public static void UnsafeStart(Thread thread) => Schedule(thread).UnsafeStart();

    public static void Join(Thread thread) => Waits.Until(() => Known.GetOrCreateValue(thread).HasEnded);

    public static ThreadState ThreadState(Thread thread) =>
        thread == Thread.CurrentThread ? System.Threading.ThreadState.Running : System.Threading.ThreadState.WaitSleepJoin;

    public static void Sleep(int milliseconds) => Sleep(TimeSpan.FromMilliseconds(milliseconds));

    public static void Sleep(TimeSpan time) => Waits.Until(static () => false, time == TimeSpan.Zero ? TimeSpan.FromTicks(1) : time);

    public static void SpinOnce(ref SpinWait spin) => Sleep(0);

    public static void SpinUntil(Func<bool> condition) => Waits.Until(condition);

    private static Thread Schedule(Thread thread)
    {
        thread.IsBackground = true;
        EventLoop.Current.Post(Known.GetOrCreateValue(thread).FirstStep!);
        return thread;
    }

    private sealed class Adopted
    {
        public Action? FirstStep { get; set; }

        public bool HasEnded { get; set; }
    }
}
