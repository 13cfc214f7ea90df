using Microsoft.EntityFrameworkCore;

namespace WebShop;

/// <summary>Takes a test's commands from the standard input, because the web server stands still while the pool is blocked.</summary>
internal sealed class Terminal(IServiceProvider services)
{
    private const int PictureBytes = 1 << 20;

    // This task is queued behind the work that blocks the pool, so it must never run.
    private Task _canary = Task.CompletedTask;

    public void Serve()
    {
        while (Console.ReadLine() is { } command)
        {
            using IServiceScope scope = services.CreateScope();
            Console.WriteLine($"answer {Run(command, scope.ServiceProvider.GetRequiredService<StockContext>())}");
        }
    }

    private static void HoldUntilNextLine()
    {
        Console.WriteLine("answer holding");
        Console.ReadLine();
    }

    private object Run(string command, StockContext db) => command switch
    {
        "block" => BlockPool(),
        "is-blocked" => !_canary.IsCompleted,
        "blocking" => db.AddBlocking(1),
        "result" => db.AddWithResult(1),
        "transaction" => db.AddInTransactionAsync(1).Result,
        "hold" => db.AddInTransactionAsync(1, HoldUntilNextLine).Result,
        "total" => db.Items.SumAsync(item => item.Count, new CancellationTokenSource().Token).Result,
        "picture" => db.Database.ExecuteSql($"UPDATE Items SET Picture = {new byte[PictureBytes]} WHERE Id = 2"),
        _ => throw new ArgumentException($"There is no command '{command}'.", nameof(command)),
    };

    /// <summary>Keeps the pool from growing, and blocks all of its threads for good.</summary>
    private bool BlockPool()
    {
        ThreadPool.GetMinThreads(out int threads, out int completionThreads);
        bool isLimited = ThreadPool.SetMaxThreads(threads, Math.Max(threads, completionThreads));
        CountdownEvent blocked = new(threads);
        for (int i = 0; i < threads; i++)
        {
            ThreadPool.QueueUserWorkItem(_ =>
            {
                blocked.Signal();
                Thread.Sleep(Timeout.Infinite);
            });
        }

        blocked.Wait();
        _canary = Task.Run(static () => { });
        return isLimited;
    }
}
