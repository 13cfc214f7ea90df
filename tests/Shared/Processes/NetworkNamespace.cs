namespace RaftActors.Tests.Shared.Processes;

/// <summary>
/// A Linux network namespace: a host with interfaces, routes and a firewall of its own. It has no name and lives as long as its
/// processes, so even a test run that is killed leaves nothing behind.
/// </summary>
internal sealed class NetworkNamespace : IDisposable
{
    // Other users than root may configure networks only inside a user namespace.
    private static readonly bool NeedsUserNamespace = !Environment.IsPrivilegedProcess;

    private readonly TestProcess _holder;

    private NetworkNamespace(TestProcess holder) => _holder = holder;

    /// <summary>What <c>ip link ... netns</c> takes.</summary>
    public int Id => _holder.Id;

    private string[] Enter => NeedsUserNamespace
        ? ["nsenter", "--target", $"{Id}", "--user", "--preserve-credentials", "--net"]
        : ["nsenter", "--target", $"{Id}", "--net"];

    /// <summary>A namespace that has no link to this machine's network.</summary>
    public static Task<NetworkNamespace> CreateOuterAsync() =>
        CreateAsync(NeedsUserNamespace ? ["unshare", "--user", "--map-root-user", "--net"] : ["unshare", "--net"]);

    public Task<NetworkNamespace> CreateInnerAsync() => CreateAsync([.. Enter, "unshare", "--net"]);

    /// <summary>The same program, to be run in this namespace.</summary>
    public TestProgram Inside(TestProgram program) => program with { Words = [.. Enter, .. program.Words] };

    public TestProcess Start(string folder, string[] command) => Inside(new TestProgram(command)).In(folder).Start();

    /// <summary>Runs shell commands inside, which must all succeed.</summary>
    public async Task RunAsync(string script) =>
        (await new TestProgram([.. Enter, "sh", "-ec", $"PATH=$PATH:/usr/sbin:/sbin\n{script}"]).RunAsync()).MustBe(0);

    public void Dispose() => _holder.Dispose();

    private static async Task<NetworkNamespace> CreateAsync(string[] unshare)
    {
        NetworkNamespace created = new(new TestProgram([.. unshare, "cat"]).Start());
        try
        {
            // Until cat runs, the process is still in its parent's namespace, which the test must never configure.
            await created._holder.AskAsync("inside");
            await created.RunAsync("ip link set lo up");
            return created;
        }
        catch
        {
            created.Dispose();
            throw;
        }
    }
}
