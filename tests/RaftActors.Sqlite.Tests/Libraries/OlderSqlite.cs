using System.Runtime.InteropServices;
using RaftActors.Sqlite.Native;
using RaftActors.Sqlite.Tests.Limits;
using RaftActors.Tests.Shared.Processes;

namespace RaftActors.Sqlite.Tests.Libraries;

/// <summary>Gives a process of this assembly the library that the project file downloads, in place of the one that we ship.</summary>
internal static class OlderSqlite
{
    public const string Version = "3.50.4";

    private const string Variable = "RAFT_TEST_SQLITE";

    /// <summary>That of the test's own process.</summary>
    public static string Newer => SqliteLibrary.NameOf(SqliteLibrary.Version);

    public static TestProgram WithSqlite(this TestProgram program, string version) => program.With(Variable, version);

    /// <summary>Runs one of the <see cref="Programs"/> with the older library, and returns what it has printed.</summary>
    public static async Task<string> RunAsync(params string[] arguments) =>
        (await TestProgram.Dotnet(ShopProgram.Assembly, arguments).WithSqlite(Version).RunAsync()).MustBe(0).Output.Trim();

    /// <summary>Before the first use of SQLite.</summary>
    public static void LoadIfAsked()
    {
        if (Environment.GetEnvironmentVariable(Variable) != Version)
        {
            return;
        }

        nint library = NativeLibrary.Load(Directory.GetFiles(Path.Combine(AppContext.BaseDirectory, "older-sqlite")).Single());
        foreach (Type user in new[] { typeof(SqliteStateMachine), typeof(SQLitePCL.SQLite3Provider_e_sqlite3) })
        {
            NativeLibrary.SetDllImportResolver(user.Assembly, (name, _, _) => name == "e_sqlite3" ? library : 0);
        }
    }
}
