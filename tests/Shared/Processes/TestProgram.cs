using System.Collections.Immutable;

namespace RaftActors.Tests.Shared.Processes;

/// <summary>A command line with its folder and environment. Every process of a test starts from one.</summary>
internal sealed record TestProgram(params string[] Words)
{
    private const string YoungGeneration = "DOTNET_GCgen0size";

    /// <summary>The <c>dotnet</c> that runs the tests.</summary>
    public static string DotnetHost { get; } =
        Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") is { Length: > 0 } host ? host : "dotnet";

    /// <summary>Null for the folder of the test run.</summary>
    public string? Folder { get; private init; }

    /// <summary>Changes to the inherited environment; null removes a variable. A node collects its garbage as a user's does.</summary>
    public ImmutableDictionary<string, string?> Variables { get; private init; } =
        ImmutableDictionary<string, string?>.Empty.Add(YoungGeneration, null);

    /// <summary>How long a test waits for it to exit.</summary>
    public TimeSpan Limit { get; private init; } = TimeSpan.FromMinutes(5);

    /// <param name="assembly">A full path, or the name of a file beside the tests.</param>
    public static TestProgram Dotnet(string assembly, params string[] arguments) => new([DotnetHost, Locate(assembly), .. arguments]);

    /// <summary>As <see cref="Dotnet"/>, and the program can load the types of this test project, such as state machines.</summary>
    public static TestProgram DotnetWithTestTypes(string assembly, params string[] arguments)
    {
        string dependencies = Path.ChangeExtension(typeof(TestProgram).Assembly.Location, "deps.json");
        return new([DotnetHost, "exec", "--depsfile", dependencies, Locate(assembly), .. arguments]);
    }

    public TestProgram In(string folder) => this with { Folder = folder };

    public TestProgram With(string variable, string? value) => this with { Variables = Variables.SetItem(variable, value) };

    public TestProgram LongRunning(TimeSpan limit) => this with { Limit = limit };

    /// <summary>For a program that runs tests or lives: 64 MiB for young objects, as the runner gives each test host.</summary>
    public TestProgram AsTestHost() => With(YoungGeneration, "4000000");

    /// <summary>For builds: they do not inherit the test runner's MSBuild settings, and leave no build nodes running.</summary>
    public TestProgram AsBuild() => Environment.GetEnvironmentVariables().Keys.Cast<string>()
        .Where(name => name.StartsWith("MSBuild", StringComparison.OrdinalIgnoreCase))
        .Aggregate(LongRunning(TimeSpan.FromMinutes(8)), (program, name) => program.With(name, null))
        .With("XDG_DATA_HOME", null)
        .With("MSBUILDDISABLENODEREUSE", "1")
        .With("DOTNET_NOLOGO", "1");

    /// <param name="onLine">Gets each line of its output and its errors, on any thread.</param>
    public TestProcess Start(Action<string>? onLine = null) => new(this, onLine);

    /// <summary>Runs it to its end.</summary>
    public async Task<ProcessResult> RunAsync()
    {
        using TestProcess process = Start();
        return await process.WaitAsync().ConfigureAwait(false);
    }

    public override string ToString() => string.Join(' ', Words);

    /// <summary>Where the tests' own folder cannot be precompiled, programs start from a copy that the runner has made.</summary>
    private static string Locate(string assembly)
    {
        string file = Path.Combine(AppContext.BaseDirectory, assembly);
        string name = Path.GetFileName(file);
        string? copy = Environment.GetEnvironmentVariable("RAFT_PRECOMPILED_PROGRAMS");
        bool isBesideTests = file == Path.Combine(AppContext.BaseDirectory, name);
        return isBesideTests && !string.IsNullOrEmpty(copy) ? Path.Combine(copy, name) : file;
    }
}
