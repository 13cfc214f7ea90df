using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Dispatch;
using RaftActors.Internal.Scheduling;
using Xunit;

namespace RaftActors.Tests.Scheduling;

[Trait("Tier", "Quick")]
public sealed class ConsensusThreadsSpec : IDisposable
{
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(1);

    // So long a turn that no pause of the machine ends one.
    private readonly ConsensusThreads _threads = new("test", 2, Long);

    public void Dispose() => _threads.Shutdown();

    [Fact]
    public void What_is_given_from_outside_runs_on_a_thread_of_its_own()
    {
        using BlockingCollection<Thread> ran = [];

        _threads.Execute(new Work(() => ran.Add(Thread.CurrentThread)));

        Assert.True(ran.TryTake(out Thread? thread, Long));
        Assert.NotEqual(Thread.CurrentThread, thread);
        Assert.StartsWith("test-", thread.Name, StringComparison.Ordinal);
        Assert.True(thread.IsBackground);
    }

    [Fact]
    public void What_work_leads_to_runs_behind_it_on_the_same_thread_in_order()
    {
        using BlockingCollection<(string Name, Thread Thread)> ran = [];
        _threads.Execute(new Work(() =>
        {
            _threads.Execute(new Work(() => ran.Add(("second", Thread.CurrentThread))));
            _threads.Execute(new Work(() => ran.Add(("third", Thread.CurrentThread))));
            ran.Add(("first", Thread.CurrentThread));
        }));

        (string Name, Thread Thread)[] all = [Take(ran), Take(ran), Take(ran)];

        Assert.Equal(["first", "second", "third"], all.Select(r => r.Name));
        Assert.Single(all.Select(r => r.Thread).Distinct());
    }

    [Fact]
    public void User_code_runs_in_turn_or_last_and_what_it_gives_waits_for_it()
    {
        using BlockingCollection<string> ran = [];
        _threads.Execute(new Work(() =>
        {
            // Keeps the watch away: it gives the chain to other threads when user code loses the processor for 5 ms.
            IsWatched(ConsensusThreads.Current!) = true;
            Assert.True(ConsensusThreads.Current!.TryAdd(UserCode(() => ran.Add("last")), last: true));
            Assert.True(WorkScheduler.TryRunHere(
                UserCode(() =>
                {
                    _threads.Execute(new Work(() => ran.Add("given")));
                    ran.Add("in turn");
                })));
            _threads.Execute(new Work(() => ran.Add("next")));
        }));

        Assert.Equal(["in turn", "next", "given", "last"], [Take(ran), Take(ran), Take(ran), Take(ran)]);
    }

    [Fact]
    public void Deferred_work_runs_behind_what_has_come_from_elsewhere()
    {
        ConsensusThreads threads = new("one", 1, Long);
        using ManualResetEventSlim queued = new();
        using BlockingCollection<string> ran = [];
        threads.Execute(new Work(() =>
        {
            queued.Wait(Long);
            WorkScheduler.TryDefer(new Work(() => ran.Add("deferred")));
            threads.Execute(new Work(() => ran.Add("next")));
        }));
        threads.Execute(new Work(() => ran.Add("from elsewhere")));
        queued.Set();

        Assert.Equal(["next", "from elsewhere", "deferred"], [Take(ran), Take(ran), Take(ran)]);
        Assert.False(WorkScheduler.TryDefer(new Work(() => { })));
        threads.Shutdown();
    }

    [Fact]
    public void What_has_come_before_user_code_blocked_the_only_thread_must_not_wait_for_it()
    {
        ConsensusThreads threads = new("one", 1, Long);
        using ManualResetEventSlim queued = new();
        using ManualResetEventSlim other = new();
        using BlockingCollection<bool> went = [];
        threads.Execute(new Work(() =>
        {
            queued.Wait(Long);
            WorkScheduler.TryRunHere(UserCode(() => went.Add(other.Wait(Long / 2))));
        }));
        threads.Execute(new Work(other.Set));
        queued.Set();

        Assert.True(Take(went));
        threads.Shutdown();
    }

    [Fact]
    public void Long_work_must_leave_an_actor_thread_and_stay_on_any_other()
    {
        using BlockingCollection<Thread> ran = [];
        _threads.Execute(new Work(() => _ = LeaveAsync()));
        Assert.True(Take(ran).IsThreadPoolThread);

        Assert.True(LeaveAsync().IsCompleted);
        Assert.Same(Thread.CurrentThread, Take(ran));

        async Task LeaveAsync()
        {
            await WorkScheduler.LeaveActorThread();
            ran.Add(Thread.CurrentThread);
        }
    }

    [Fact]
    public void Other_threads_have_nothing_to_do_with_user_code() =>
        Assert.False(WorkScheduler.TryRunHere(UserCode(() => { })));

    [Fact]
    public void Nothing_of_consensus_must_wait_for_user_code_that_blocks()
    {
        ConsensusThreads threads = new("one", 1, Long);
        using CountdownEvent given = new(3);
        using ManualResetEventSlim fromOutside = new();
        using BlockingCollection<bool> went = [];
        threads.Execute(new Work(() =>
        {
            Assert.True(WorkScheduler.TryRunHere(
                UserCode(() =>
                {
                    threads.Execute(new Work(() => given.Signal()));
                    bool first = SpinWait.SpinUntil(() => given.CurrentCount == 1, Long);

                    // By now it is known to be slow.
                    threads.Execute(new Work(() => given.Signal()));
                    went.Add(first && given.Wait(Long) && fromOutside.Wait(Long));
                })));
            threads.Execute(new Work(() => given.Signal()));
        }));
        Assert.True(given.Wait(Long));
        threads.Execute(new Work(fromOutside.Set));

        Assert.True(Take(went));
        threads.Shutdown();
    }

    [Fact]
    public void User_code_that_never_ends_must_not_take_all_threads()
    {
        ConsensusThreads threads = new("one", 1, Long);

        // Not disposed: the user code may begin to wait only after the test is over, and an exception there would end the process.
        ManualResetEventSlim end = new();
        using BlockingCollection<string> ran = [];
        Join(UserCode(() =>
        {
            ran.Add("kept");
            end.Wait(Long);
        }));
        Assert.Equal("kept", Take(ran));

        Join(new MeasuredWork(new Work(() => Assert.Fail("It took another thread.")), _ => ran.Add("home"), TimeProvider.System));
        Assert.Equal("home", Take(ran));
        threads.Execute(new Work(() => ran.Add("consensus")));
        Assert.Equal("consensus", Take(ran));
        end.Set();
        threads.Shutdown();

        void Join(MeasuredWork userCode) => threads.Execute(new Work(() => Assert.True(WorkScheduler.TryRunHere(userCode))));
    }

    [Fact]
    public void A_chain_that_never_ends_must_let_other_work_have_its_turn()
    {
        ConsensusThreads threads = new("one", 1, ConsensusThreads.UsualTurn);
        using ManualResetEventSlim other = new();
        using ManualResetEventSlim running = new();
        bool goesOn = true;
        void Again()
        {
            running.Set();
            if (Volatile.Read(ref goesOn))
            {
                threads.Execute(new Work(Again));
            }
        }

        threads.Execute(new Work(Again));
        Assert.True(running.Wait(Long));
        threads.Execute(new Work(other.Set));

        Assert.True(other.Wait(Long));
        Volatile.Write(ref goesOn, false);
        threads.Shutdown();
    }

    [Fact]
    public void Nothing_is_lost_and_no_chain_runs_twice_when_many_threads_give_work()
    {
        const int Givers = 8;
        const int Each = 20_000;
        int left = Givers * Each * 2;
        using ManualResetEventSlim done = new();
        void Count()
        {
            if (Interlocked.Decrement(ref left) == 0)
            {
                done.Set();
            }
        }

        Thread[] givers = [.. Enumerable.Range(0, Givers).Select(_ => new Thread(() =>
        {
            for (int i = 0; i < Each; i++)
            {
                _threads.Execute(new Work(() =>
                {
                    _threads.Execute(new Work(Count));
                    Count();
                }));
            }
        }))];
        Array.ForEach(givers, g => g.Start());

        Assert.True(done.Wait(Long), $"{left} pieces of work did not run");
        Array.ForEach(givers, g => g.Join());
    }

    [Fact]
    [Trait("Tier", "Full")]
    public void Threads_that_find_nothing_left_stay_for_what_comes_next()
    {
        const int Rounds = 5_000;
        const int Pieces = 3;
        using Barrier start = new(Pieces + 1);
        using SemaphoreSlim done = new(0);
        Thread[] givers = [.. Enumerable.Range(0, Pieces).Select(_ => new Thread(() =>
        {
            for (int i = 0; i < Rounds; i++)
            {
                start.SignalAndWait();
                _threads.Execute(new Work(() => done.Release()));
            }
        }) { IsBackground = true })];
        Array.ForEach(givers, g => g.Start());

        // All threads go to sleep between the rounds, and some of them take what others were about to stay awake for.
        for (int i = 0; i < Rounds; i++)
        {
            Assert.True(start.SignalAndWait(Long));
            for (int piece = 0; piece < Pieces; piece++)
            {
                Assert.True(done.Wait(Long), $"a piece of work of round {i} did not run");
            }
        }
    }

    [Fact]
    public void After_the_end_what_is_left_still_runs()
    {
        using BlockingCollection<Thread> ran = [];
        _threads.Shutdown();

        _threads.Execute(new Work(() => ran.Add(Thread.CurrentThread)));

        Assert.NotNull(Take(ran));
    }

    private static T Take<T>(BlockingCollection<T> ran)
    {
        Assert.True(ran.TryTake(out T? item, Long), "it did not run");
        return item;
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_isWatched")]
    private static extern ref bool IsWatched(WorkChain chain);

    private static MeasuredWork UserCode(Action run) => new(new Work(run), _ => Assert.Fail("It went home."), TimeProvider.System);

    private sealed class Work(Action run) : IRunnable
    {
        public void Run() => run();

        public void Execute() => run();
    }
}
