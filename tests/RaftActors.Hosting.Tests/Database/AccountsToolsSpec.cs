using RaftActors.Tests.Shared;
using RaftActors.Tests.Shared.Processes;
using Xunit.Abstractions;

namespace RaftActors.Hosting.Tests.Database;

/// <summary><c>dotnet ef</c> on a copy of the example Accounts, which has no design-time factory. It gets the tool from NuGet.</summary>
[Trait("Tier", "Extended")]
public sealed class AccountsToolsSpec(ITestOutputHelper output) : IDisposable
{
    private static readonly string Example = Path.Combine(Repository.Root, "examples", "EfCore", "Accounts");
    private static readonly string Configuration = new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name;

    // As deep in the repository as the example, so that its project file works unchanged.
    private readonly string _copy = Path.Combine(Repository.Root, "artifacts", "copies", $"accounts-{Guid.NewGuid():N}");
    private readonly ProcessGroup _node = new(output);

    public void Dispose()
    {
        _node.Dispose();
        TemporaryFolder.Delete(_copy);
    }

    [Fact]
    public async Task Migration_must_be_added_without_starting_a_node()
    {
        string migrations = Directory.CreateDirectory(Path.Combine(_copy, "Migrations")).FullName;
        foreach (string file in Directory.GetFiles(Example).Concat(Directory.GetFiles(Path.Combine(Example, "Migrations"))))
        {
            File.Copy(file, Path.Combine(_copy, Path.GetRelativePath(Example, file)));
        }

        string note = Path.Combine(_copy, "Note.cs");
        File.WriteAllText(note, File.ReadAllText(note).Replace("public int Id", "public bool IsDone { get; set; } public int Id"));
        (await RunAsync("build", "--no-dependencies", "--configuration", Configuration)).MustBe(0);

        (await EfAsync("migrations", "add", "Done")).MustBe(0);

        string added = File.ReadAllText(Assert.Single(Directory.GetFiles(migrations, "*_Done.cs")));
        string[] operations = [.. added.Split('\n').Select(line => line.Trim()).Where(line => line.StartsWith("migrationBuilder."))];
        Assert.Equal(["migrationBuilder.AddColumn<bool>(", "migrationBuilder.DropColumn("], operations);
        (await EfAsync("database", "update")).MustBe(1, "Call Database.MigrateAsync() when the application starts");
        Assert.False(Directory.Exists(_node.DataOf(1)));
    }

    private Task<ProcessResult> EfAsync(params string[] arguments) =>
        RunAsync(["tool", "exec", "dotnet-ef@10.0.12", "--yes", "--", .. arguments, "--no-build", "--configuration", Configuration]);

    // With these settings, a node that was started by mistake would succeed, and leave its data folder.
    private Task<ProcessResult> RunAsync(params string[] arguments) => new TestProgram([TestProgram.DotnetHost, .. arguments])
        .AsBuild().In(_copy).With("Raft__NodeId", "1").With("Raft__DataPath", _node.DataOf(1))
        .With("Raft__Nodes__1", _node.AddressOf(1)).With("Raft__Nodes__2", _node.AddressOf(2)).With("Raft__Nodes__3", _node.AddressOf(3))
        .RunAsync();
}
