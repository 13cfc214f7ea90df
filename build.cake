// The build of RaftActors. Run it through ./build.sh, which lists the targets and restores Cake.
using System.Diagnostics;
using System.Text.RegularExpressions;

var target = Argument("target", "Build");
var configuration = Argument("configuration", "Release");
var filter = Argument("filter", "");
var project = Argument("project", "");
var all = HasArgument("all") || IsTarget("verify");
var rest = HasArgument("rest");
var extended = HasArgument("extended");

// The analyzers take longer than the compiler, so a target that only runs what it has built leaves them out.
var analyzes = HasArgument("analyzers") || IsTarget("build") || IsTarget("verify") || IsTarget("pack");

const string Solution = "RaftActors.sln";

var runtime = System.IO.Path.GetDirectoryName(typeof(object).Assembly.Location);
var aspNetCore = runtime.Replace("Microsoft.NETCore.App", "Microsoft.AspNetCore.App");

bool IsTarget(string name) => target.Equals(name, StringComparison.OrdinalIgnoreCase);

int Dotnet(string arguments, bool mayFail = false)
{
    var info = new ProcessStartInfo("dotnet", arguments) { UseShellExecute = false };
    if (arguments.Split(' ')[0] is "build" or "pack")
    {
        // Directory.Build.props leaves them to this script.
        info.Environment.TryAdd("RunAnalyzers", analyzes ? "true" : "false");

        // The compiler ends before profile-guided compilation pays, and its server GC needs spare cores. The size is hexadecimal.
        info.Environment["DOTNET_TieredPGO"] = "0";
        if (System.Environment.ProcessorCount <= 2)
        {
            info.Environment["DOTNET_gcServer"] = info.Environment["DOTNET_gcConcurrent"] = "0";
            info.Environment["DOTNET_GCgen0size"] = "8000000";
        }
    }
    using var process = Process.Start(info)!;
    process.WaitForExit();
    if (process.ExitCode != 0 && !mayFail) throw new Exception($"dotnet {arguments.Split(' ')[0]} failed with exit code {process.ExitCode}.");
    return process.ExitCode;
}

(int ExitCode, string Output) Capture(string program, params string[] arguments)
{
    using var process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;
    var output = process.StandardOutput.ReadToEnd();
    process.WaitForExit();
    return (process.ExitCode, output);
}

void Build(string what)
{
    if (!HasArgument("no-build")) Dotnet($"build {what} -c {configuration} -v quiet -nologo -clp:NoSummary");
}

// Builds the test projects that have a quick test, and what they refer to, such as the runner. Returns the names of the others.
string[] BuildQuickTier()
{
    const string SolutionFilter = "artifacts/quick.slnf";
    var projects = System.IO.Directory.GetDirectories("tests")
        .SelectMany(folder => System.IO.Directory.GetFiles(folder, "*Tests.csproj"))
        .Order(StringComparer.Ordinal)
        .ToLookup(HasQuickTest);
    var content = new { solution = new { path = $"../{Solution}", projects = projects[true].Select(file => file.Replace('/', '\\')) } };
    System.IO.Directory.CreateDirectory("artifacts");
    System.IO.File.WriteAllText(SolutionFilter, System.Text.Json.JsonSerializer.Serialize(content));
    Build($"{SolutionFilter} -p:QuickTier=true");
    return projects[false].Select(file => System.IO.Path.GetFileNameWithoutExtension(file)).ToArray();
}

bool HasQuickTest(string projectFile) =>
    System.IO.Directory.EnumerateFiles(System.IO.Path.GetDirectoryName(projectFile), "*.cs", SearchOption.AllDirectories)
        .Any(file => System.IO.File.ReadAllText(file).Contains("\"Tier\", \"Quick\""));

void RunTests(string tiers, params string[] options)
{
    var program = $"tests/Runner/bin/{configuration}/net10.0/Runner.dll";
    if (!System.IO.File.Exists(program)) throw new Exception("Nothing has been built yet. Leave out --no-build.");
    List<string> words = [program, $"--configuration={configuration}", $"--tiers={tiers}", $"--project={project}", $"--filter={filter}"];
    words.AddRange(new[] { "jobs", "shard", "resume" }.Where(HasArgument).Select(name => $"--{name}={Argument(name, "true")}"));
    words.AddRange(new[] { "record-times", "no-build", "precompile" }.Where(HasArgument).Select(name => $"--{name}"));
    words.AddRange(options);
    using var runner = Process.Start("dotnet", words);
    runner.WaitForExit();
    if (runner.ExitCode != 0) throw new Exception("The tests have not passed; the reason stands above.");
}

Task("Build").Does(() => Build(Solution));

Task("Test").Does(() =>
{
    if (all || rest || extended)
    {
        Build(Solution);
        var tiers = all ? "QuickAndFull" : "Full";
        var withExtended = all ? "All" : "FullAndExtended";
        if (extended) tiers = all || rest ? withExtended : "Extended";
        RunTests(tiers, "--precompile");
    }
    else if (filter != "" || project != "")
    {
        // What is asked for by name need not be quick.
        Build(Solution);
        RunTests("QuickAndFull");
    }
    else
    {
        var unbuilt = BuildQuickTier();
        RunTests("Quick", $"--unbuilt={string.Join(",", unbuilt)}");
    }
});

Task("Search").Does(() =>
{
    Build(Solution);
    RunTests("Search");
});

Task("Demo").Does(() =>
{
    Dotnet($"build examples/Runtime/Demo/Demo.csproj -c {configuration} -v quiet -nologo -clp:NoSummary");
    var exit = Dotnet($"run --project examples/Runtime/Demo/Demo.csproj -c {configuration} --no-build -- " + (HasArgument("fresh") ? "--fresh" : ""), mayFail: true);
    if (exit != 0) throw new Exception($"The demo failed with exit code {exit}; what was lost stands above.");
});

Task("Bench").Does(() =>
{
    const string Generator = "tests/Benchmarks/Cluster";
    Dotnet($"build {Generator} -c {configuration} -v quiet -nologo -clp:NoSummary");
    System.IO.Directory.CreateDirectory("artifacts/bench");
    var exit = Dotnet($"run --project {Generator} -c {configuration} --no-build -- bench --table artifacts/bench/table.md --plot artifacts/bench/plot.svg --seconds {Argument("seconds", "5")} --runs {Argument("runs", "3")}" + (Argument("postgresql", "") is { Length: > 0 } server ? $" --postgresql \"{server}\"" : ""), mayFail: true);
    if (exit != 0) throw new Exception($"The benchmark ended with exit code {exit}; what was wrong stands above.");
});

Task("Soak").Does(() =>
{
    // Otherwise a misspelled option would cost an hour.
    string[] forwarded = ["minutes", "rate", "fault-seconds"];
    if (Arguments().Keys.Except([.. forwarded, "seed", "configuration", "target", "verbosity"]).FirstOrDefault() is { } unknown)
        throw new Exception($"The soak has no option --{unknown}. It takes --{string.Join(", --", forwarded)} and --seed.");

    const string Driver = "tests/RaftActors.LifeCycle.Tests";
    Dotnet($"build {Driver} -c {configuration} -v quiet -nologo -clp:NoSummary");

    // Ahead of time, as users deploy it. With a build folder of its own, because a platform changes what the projects restore.
    CleanDirectory("artifacts/soak-node/service");
    Dotnet($"publish tests/Benchmarks/SoakNode -c {configuration} --use-current-runtime --no-self-contained -v quiet -nologo"
        + " -p:PublishReadyToRun=true -p:RunAnalyzers=false --artifacts-path artifacts/soak-node/build -o artifacts/soak-node/service");
    var options = "--service artifacts/soak-node/service/SoakNode.dll"
        + string.Concat(forwarded.Where(HasArgument).Select(name => $" --{name} {Argument(name, "")}"));
    var seed = Argument("seed", $"{Random.Shared.Next(1, 1_000_000_000)}");
    if (Dotnet($"run --project {Driver} -c {configuration} --no-build -- soak --seed {seed} {options}", mayFail: true) != 0)
        throw new Exception("The soak has not passed; the reason stands above.");
});

Task("Simulate").Does(() =>
{
    if (HasArgument("life"))
    {
        const string Lives = "tests/RaftActors.LifeCycle.Tests";
        Dotnet($"build {Lives} -c {configuration} -v quiet -nologo -clp:NoSummary");
        var (start, count) = (Argument("seed", Random.Shared.Next(1, 1_000_000_000)), Argument("seeds", 1000));
        var which = Argument("plan", "") is { Length: > 0 } plan ? $"--plan \"{plan}\"" : $"--seed {start} --seeds {count}";
        var switches = string.Concat(new[] { "keep-going", "steps" }.Where(name => HasArgument(name)).Select(name => $" --{name}"));

        // A process spends its first minute compiling, and takes up to 2 GB. The coverage is that of one process.
        var memory = (int)(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes >> 30);
        var worthwhile = Math.Max(1, new[] { System.Environment.ProcessorCount, count / 10, memory / 2 }.Min());
        if (!HasArgument("plan") && !HasArgument("coverage")) switches += $" --jobs {Argument("jobs", worthwhile)}";
        const string Report = "artifacts/simulation/coverage.xml";
        var collector = !HasArgument("coverage") ? ""
            : $"tool exec dotnet-coverage@18.12.0 --yes -- collect -s {Lives}/Coverage/settings.xml -f cobertura -o {Report} -- dotnet ";
        var program = $"{Lives}/bin/{configuration}/net10.0/RaftActors.LifeCycle.Tests.dll";
        var verdict = Dotnet($"{collector}{program} {which}{switches}", mayFail: true);
        if (collector != "") Dotnet($"{program} coverage {Report}");
        if (verdict != 0) throw new Exception("The simulation has not passed; the reason stands above.");
        return;
    }

    const string Cores = "tests/RaftActors.Protocol.Tests";
    Dotnet($"build {Cores} -c {configuration} -v quiet -nologo -clp:NoSummary");
    var first = Argument("seed", Random.Shared.NextInt64(1, long.MaxValue - 1_000_000_000).ToString());
    var arguments = $"--seed {first} --seeds {Argument("seeds", "100000")} --faults {Argument("faults", "all")} --out artifacts/simulation";
    if (HasArgument("nodes")) arguments += $" --nodes {Argument("nodes", "")}";
    if (HasArgument("actors")) arguments += " --actors";
    Console.WriteLine($"simulate {arguments}");
    var exit = Dotnet($"{Cores}/bin/{configuration}/net10.0/RaftActors.Protocol.Tests.dll {arguments}", mayFail: true);
    if (exit != 0) throw new Exception($"The simulation ended with exit code {exit}; the seed and the picture stand above.");
});

// Packages for users are built apart from everything else, and name their commit. The tests pack what they have compiled already.
Task("Pack").Does(() => Dotnet($"pack {Solution} -c {configuration} -o artifacts/packages -v minimal -nologo"
    + (HasArgument("no-build") ? " --no-build" : " --artifacts-path artifacts/pack -p:ContinuousIntegrationBuild=true")
    + (Argument("suffix", "") is { Length: > 0 } suffix ? $" --version-suffix {suffix}" : "")));

// docfx is large, so only this target installs it.
Task("Docs").Does(() =>
{
    CleanDirectories(new[] { "artifacts/api", "artifacts/api-assemblies", "artifacts/docs" });
    // Between them, these bring every library and what it depends on.
    foreach (var name in new[] { "Node", "Dcf", "EntityFrameworkCore", "TestKit" })
    {
        Dotnet($"build src/RaftActors.{name} -c {configuration} -v quiet -nologo -clp:NoSummary -p:CopyLocalLockFileAssemblies=true");
        CopyFiles($"src/RaftActors.{name}/bin/{configuration}/net10.0/*.{{dll,xml}}", "artifacts/api-assemblies");
    }
    CopyFiles($"{aspNetCore}/*.dll", "artifacts/api-assemblies");
    Dotnet("tool exec docfx@2.81.0 --yes -- docs/reference/api/docfx.json --logLevel warning");
    Console.WriteLine("The API reference is in artifacts/docs/index.html.");
});

// By folder: white space needs no compilation. The programs that wrote released data stay as they were.
const string FormatWhitespace =
    "format whitespace . --folder --include src/ tests/ examples/ --exclude **/obj/ **/bin/ tests/Shared/ReleasedData/";

Task("Format").Does(() => Dotnet(FormatWhitespace));

// So many lines still have more than 140 characters. Write shorter ones, and lower this number when you have wrapped some.
const int MaxLongLines = 2200;

// Comments and empty lines do not count, so that explaining a type never pushes it over this limit.
const int MaxTypeLines = 550;

// These are still larger, and must not grow. Lower a number when you have moved something out, and add no type.
var largeTypes = new Dictionary<string, int>
{
    ["RaftActors.Dcf.Dcf"] = 802,
    ["RaftActors.Journal.Wal.LogWriter"] = 723,
    ["RaftActors.TestKit.LocalCluster"] = 895,
    ["RaftActors.Protocol.Tests.Simulation.SimulatedMember"] = 1105,
};

Task("Rules").Does(() =>
{
    // What must not stand in a tracked file, and what the layout must keep.
    var files = Capture("git", "ls-files").Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
    var wrong = new List<string>();
    foreach (var needed in new[] { "README.md", Solution, "build.cake", "build.sh", ".ci/run", "src", "tests", "config", "examples" })
        if (!System.IO.File.Exists(needed) && !System.IO.Directory.Exists(needed)) wrong.Add($"{needed} is missing at the top level");
    foreach (var file in files.Where(f => f.StartsWith("src/") && f.EndsWith(".csproj") && System.IO.File.Exists(f)))
    {
        var text = System.IO.File.ReadAllText(file);
        if (text.Contains("../tests/")) wrong.Add($"{file} refers to something under tests");
        var isLibrary = text.Contains("<IsPackable>true") && !file.Contains("Templates");
        if (isLibrary && !files.Contains(file[..file.LastIndexOf('/')] + "/PublicAPI.Shipped.txt")) wrong.Add($"{file} has no PublicAPI.Shipped.txt");
    }
    var unfinished = new Regex("NotImplemented" + "Exception|\\b(TO" + "DO|FIX" + "ME|HACK)\\b|[(,]\\s*Skip\\s*=\\s*\"");
    var longLines = new List<string>();

    bool isTest(string file) => file.StartsWith("tests/") && !file.StartsWith("tests/Benchmarks/") && !file.StartsWith("tests/Runner/");

    // One harness starts the processes of all tests.
    var startsProcess = new Regex(@"\bProcess(\.Start\b|StartInfo\b)|\bnew Process\b");
    bool mayStartProcess(string file) => !isTest(file) || file == "tests/Shared/Processes/TestProcess.cs";

    // The harnesses own the ports of all nodes, and start every actor system that listens.
    var picksPort = new Regex(@"\bFreePort\.Next\b|\bActorSystem\.Create\(.*\bRemoting\(");
    bool mayPickPort(string file) => !isTest(file) || file.StartsWith("tests/Shared/")
        || file == "tests/RaftActors.Journal.Tests/PostgreSql/PostgreSqlServer.cs"; // A database server, not a node.

    // On Windows, the backslashes of a path would be escape sequences.
    var pathInHocon = new Regex(@"\b((directory|dir|path|connection-string|trusted-authorities) =|include) \\?""[^""]*\{");

    // Tests compare files byte by byte, and bash runs no script with CRLF, so core.autocrlf must not decide what a checkout has.
    foreach (var line in Capture("git", "ls-files", "--eol").Output.Split('\n', StringSplitOptions.RemoveEmptyEntries))
    {
        var ending = line.EndsWith(".cmd") ? "eol=crlf" : "eol=lf";
        if (!line.Contains("attr/-text") && !line.Contains(ending)) wrong.Add($"{line.Split('\t')[1]} needs {ending} in .gitattributes");
    }

    // Lines of the log have numbers, which alerts go by, and stand together, so that no number is given twice.
    var logCall = new Regex(@"(\b_?log|GetLogger\(.*\))\.(Debug|Info|Warning|Error|Log)\(", RegexOptions.IgnoreCase);
    var numbers = new HashSet<string>();

    var partialType = new Regex(@"^(\w+ )*partial (class|struct|interface|record( class| struct)?) (?<name>\w+(<[^>]+>)?)");
    var sizes = new Dictionary<string, int>();

    var drawsSeed = new Regex(
        @"Environment\.TickCount\b|[sS]eed\b.*Random\.Shared|\b_?random = (new( Random)?\(\)|Random\.Shared)|""RAFT_\w*SEEDS?""");
    bool mayDrawSeed(string file) => !isTest(file) || file.EndsWith("/TestSeed.cs") || file.Contains("Analyzers.Tests");

    foreach (var file in files.Where(f => f.EndsWith(".cs", StringComparison.Ordinal) && System.IO.File.Exists(f)))
    {
        var lines = System.IO.File.ReadAllLines(file);
        var type = lines.Select(line => partialType.Match(line)).FirstOrDefault(match => match.Success) is { } part
            ? $"{lines.FirstOrDefault(line => line.StartsWith("namespace "))?[10..^1]}.{part.Groups["name"]}"
            : file;
        sizes[type] = sizes.GetValueOrDefault(type) + lines.Count(line => line.Trim() is not ("" or ['/', '/', ..]));
        for (var i = 0; i < lines.Length; i++)
        {
            if (unfinished.IsMatch(lines[i])) wrong.Add($"{file}:{i + 1}: {lines[i].Trim()}");
            if (file.StartsWith("src/") && logCall.IsMatch(lines[i])) wrong.Add($"{file}:{i + 1}: lines of the log stand in LogLines.cs, each with its .Event(number)");
            if (file.EndsWith("LogLines.cs") && Regex.Match(lines[i], @"\.Event\((\d+)\)") is { Success: true } number && !numbers.Add(number.Value)) wrong.Add($"{file}:{i + 1}: {number.Value} is another line's number");
            if (!mayStartProcess(file) && startsProcess.IsMatch(lines[i])) wrong.Add($"{file}:{i + 1}: start processes with TestProgram");
            if (!mayPickPort(file) && picksPort.IsMatch(lines[i])) wrong.Add($"{file}:{i + 1}: take ports from InProcessCluster or ProcessGroup");
            if (isTest(file) && pathInHocon.IsMatch(lines[i])) wrong.Add($"{file}:{i + 1}: put paths into HOCON with TestHocon.Quote");
            if (!mayDrawSeed(file) && drawsSeed.IsMatch(lines[i])) wrong.Add($"{file}:{i + 1}: take seeds from TestSeed");
            if (lines[i].Length > 140) longLines.Add($"{file}:{i + 1}");
        }
    }
    foreach (var (type, size) in sizes)
    {
        var limit = largeTypes.GetValueOrDefault(type, MaxTypeLines);
        if (size > limit) wrong.Add($"{type} has {size} lines of code, and may have {limit}. Split it into types: partial files count together");
    }
    if (longLines.Count > MaxLongLines) wrong.Add($"{longLines.Count} lines have more than 140 characters; {MaxLongLines} may. Wrap yours");
    if (wrong.Count > 0) throw new Exception("Repository rules are broken:\n  " + string.Join("\n  ", wrong));
    Dotnet($"{FormatWhitespace} --verify-no-changes");
});

Task("Verify").IsDependentOn("Rules").IsDependentOn("Test");

Task("Clean").Does(() =>
{
    CleanDirectories("./**/bin");
    CleanDirectories("./**/obj");
    CleanDirectory("./artifacts");
});

RunTarget(target);
