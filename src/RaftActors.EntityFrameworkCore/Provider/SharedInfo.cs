namespace RaftActors.EntityFrameworkCore.Provider;

/// <summary>All databases of a process share one set of EF Core's services, and so their models and compiled queries.</summary>
internal sealed class SharedInfo(IDbContextOptionsExtension extension) : DbContextOptionsExtensionInfo(extension)
{
    public override bool IsDatabaseProvider => false;

    public override string LogFragment => "using RaftActors ";

    public override int GetServiceProviderHashCode() => 0;

    public override bool ShouldUseSameServiceProvider(DbContextOptionsExtensionInfo other) =>
        other.Extension.GetType() == Extension.GetType();

    public override void PopulateDebugInfo(IDictionary<string, string> debugInfo) => debugInfo["RaftActors"] = "1";
}
