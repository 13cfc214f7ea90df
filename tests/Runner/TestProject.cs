namespace RaftActors.Runner;

/// <summary>A test project that has been built.</summary>
internal sealed class TestProject(string file, string configuration)
{
    private Tiers? _tiers;

    public string Name { get; } = Path.GetFileNameWithoutExtension(file);

    public string Assembly => Path.GetFullPath(Path.Combine(Path.GetDirectoryName(file)!, "bin", configuration, "net10.0", $"{Name}.dll"));

    /// <summary>The tiers that it has tests of.</summary>
    public Tiers Tiers => _tiers ??= TestAssembly.TiersOf(Assembly);

    /// <summary>The folder that its tests start their programs from. Null for the tests' own.</summary>
    public string? PrecompiledPrograms { get; set; }

    public static TestProject[] FindAll(string configuration) =>
    [
        .. Directory.GetDirectories("tests")
            .SelectMany(folder => Directory.GetFiles(folder, "*Tests.csproj"))
            .Order(StringComparer.Ordinal)
            .Select(file => new TestProject(file, configuration)),
    ];

    public override string ToString() => Name;
}
