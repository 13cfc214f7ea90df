using System.Reflection;
using System.Runtime.Loader;
using RaftActors.Sqlite.Files;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>A process loads the library once for each plug-in, and all copies share one SQLite.</summary>
[Trait("Tier", "Quick")]
public sealed class PlugInSpec
{
    [Fact]
    public void Each_copy_of_the_library_must_keep_its_clock_and_refuse_local_time()
    {
        Func<string> first = InNewPlugIn();
        Func<string> second = InNewPlugIn();

        string[] results = [first(), second(), first()];

        Assert.All(results, result => Assert.Equal("2031-02-03 04:05:06", result));
    }

    private static Func<string> InNewPlugIn()
    {
        AssemblyLoadContext plugIn = new("plug-in");
        plugIn.LoadFromAssemblyPath(typeof(SqliteStore).Assembly.Location);
        Type copy = plugIn.LoadFromAssemblyPath(typeof(PlugInSpec).Assembly.Location).GetType(typeof(PlugInSpec).FullName!)!;
        return copy.GetMethod(nameof(StoreTimes), BindingFlags.Static | BindingFlags.NonPublic)!.CreateDelegate<Func<string>>();
    }

    /// <summary>Tries to store the time of an entry and a local time, and returns what is stored.</summary>
    private static string StoreTimes()
    {
        Assert.NotSame(AssemblyLoadContext.Default, AssemblyLoadContext.GetLoadContext(typeof(SqliteStore).Assembly));
        using TestStore store = new("CREATE TABLE times (at)", new StoreOptions());
        store.Apply("INSERT INTO times VALUES (datetime('now'))");

        // A computed modifier is noticed only when SQLite asks for the time zone.
        store.Apply("INSERT INTO times VALUES (datetime('now', 'local' || 'time'))");
        return store.Text("SELECT at FROM times");
    }
}
