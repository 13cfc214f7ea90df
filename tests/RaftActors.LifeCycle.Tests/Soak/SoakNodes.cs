using System.Collections.Immutable;
using System.Net;
using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using static RaftActors.LifeCycle.Tests.Model.ViolationException;

namespace RaftActors.LifeCycle.Tests.Soak;

/// <summary>Three processes of tests/Benchmarks/SoakNode, and a load balancer in front of them.</summary>
/// <param name="assembly">Its full path.</param>
/// <param name="logs">The folder for their output.</param>
internal sealed class SoakNodes(string assembly, string logs) : WebProcesses(null)
{
    /// <summary>Runs for the whole time.</summary>
    public const int Steady = 1;

    /// <summary>The only node that loses data, so that the disks of the others show the whole run.</summary>
    public const int Wiped = 3;

    /// <summary>How long anything may take, including the fault that it meets.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(4);

    public static readonly ImmutableArray<int> All = [1, 2, 3];

    private static readonly TimeSpan AttemptLimit = TimeSpan.FromSeconds(5);

    private readonly Lock _starting = new();
    private bool _isDisposed;

    /// <summary>The nodes that get requests.</summary>
    public ImmutableArray<int> Serving { get; set; } = All;

    public string BrokerUrl => UrlOf(0);

    public async Task FoundAsync()
    {
        foreach (int node in All)
        {
            File.Delete(LogOf(node));
            Start(node);
        }

        await Task.WhenAll(All.Select(UntilReadyAsync));
    }

    public void Start(int node, params string[] options)
    {
        TestProgram service = Application(
            node,
            assembly,
            [
                .. RaftArguments(node, All), "--Raft:WaitForAllFounders=true", $"--Broker={BrokerUrl}", .. options,
                "--Logging:LogLevel:RaftActors=Information", "--Logging:Console:FormatterName=simple",
                "--Logging:Console:FormatterOptions:SingleLine=true", "--Logging:Console:FormatterOptions:TimestampFormat=HH:mm:ss.fff ",
            ]);

        lock (_starting)
        {
            // A fault may still be under way when the soak fails.
            ObjectDisposedException.ThrowIf(_isDisposed, this);

            // An ended process keeps the pipe of its input until it is disposed.
            RunsOf(node).LastOrDefault()?.Dispose();

            // Into a file, because the harness would keep every line in memory.
            Start(node, new TestProgram(["sh", "-c", "exec \"$@\" >>\"$0\" 2>&1", LogOf(node), .. service.Words]));
        }
    }

    public void EnsureRunning(int node) => ThrowUnless(!this[node].HasExited, "a node has exited", () => $"see {LogOf(node)}");

    public Task UntilReadyAsync(int node) => UntilAsync(
        () => TrySendAsync(node, HttpMethod.Get, "/health/ready"), reply => reply is { IsSuccess: true }, $"node {node} is ready");

    public int Any() => Random.Shared.GetItems(Serving.AsSpan(), 1)[0];

    /// <summary>One attempt. Null if the outcome is unknown; any other failure is a defect.</summary>
    public async Task<WebReply?> TryCallAsync(int node, HttpMethod method, string path, string? key = null)
    {
        WebReply? reply = await TrySendAsync(node, method, path, key, AttemptLimit);
        bool isUnavailable = reply is null or { Status: HttpStatusCode.ServiceUnavailable };
        ThrowUnless(isUnavailable || reply!.IsSuccess, "unexpected answer", () => $"node {node} to {method} {path}: {reply}");
        return isUnavailable ? null : reply;
    }

    /// <summary>Repeats a request that does no harm twice until it succeeds: on that node, or on any.</summary>
    public Task<WebReply> CallAsync(HttpMethod method, string path, int? node = null) =>
        RetryAsync(() => TryCallAsync(node ?? Any(), method, path), $"{method} {path}");

    public static async Task<WebReply> RetryAsync(Func<Task<WebReply?>> attempt, string what) =>
        (await UntilAsync(attempt, reply => reply is not null, $"the service answers {what}"))!;

    /// <summary>As <see cref="Poll"/>, but less often: a node that is starting needs the processors.</summary>
    public static Task<T> UntilAsync<T>(Func<Task<T>> read, Func<T, bool> condition, string what)
    {
        int attempts = 0;
        return Poll.UntilAsync(
            async () =>
            {
                await Task.Delay(Math.Min(attempts++ * 50, 500));
                return await read();
            },
            condition,
            Limit,
            what);
    }

    public async Task<Status[]> MembersAsync(int node) => (await CallAsync(HttpMethod.Get, "/members", node)).As<Status[]>();

    public override void Dispose()
    {
        lock (_starting)
        {
            _isDisposed = true;
        }

        base.Dispose();
    }

    private string LogOf(int node) => Path.Combine(logs, $"node{node}.log");

    /// <summary>A node's member of one stream.</summary>
    public sealed record Status(string Name, string Health, string? HealthReason, long Applied, long Verified);
}
