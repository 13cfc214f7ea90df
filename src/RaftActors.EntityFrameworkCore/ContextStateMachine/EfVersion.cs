namespace RaftActors.EntityFrameworkCore.ContextStateMachine;

/// <summary>The types of this namespace use EF Core's internal APIs, which any major version may change.</summary>
internal static class EfVersion
{
    private const int SupportedMajor = 10;

    /// <summary>Refuses another major version, before a type that depends on those APIs is loaded.</summary>
    public static void Check(Version loaded, Type machine)
    {
        if (loaded.Major != SupportedMajor)
        {
            throw new NotSupportedException(
                $"{machine.Name} is a DbContextStateMachine, which works only with EF Core {SupportedMajor}, but the application has "
                + $"EF Core {loaded.Major}. Reference version {SupportedMajor} of the Microsoft.EntityFrameworkCore packages, or move the "
                + "data to a RaftDatabase and connect with UseRaft.");
        }
    }
}
