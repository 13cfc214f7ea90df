namespace RaftActors.Internal.Network.Adapter;

/// <summary>
/// The adapter reads and writes Akka.Remote's internal frames, and grants rights by what they say. Akka keeps those frames within a minor
/// version. The packages ask for that version too, but NuGet only warns an application that overrides it.
/// </summary>
internal static class AkkaRelease
{
    /// <exception cref="RaftActorsException">This Akka.Remote may have other frames.</exception>
    public static void Check(Version loaded)
    {
        if (loaded is not { Major: 1, Minor: 5 })
        {
            throw new RaftActorsException(
                "This release of RaftActors needs Akka.Remote 1.5, whose internal frames it reads, but the application has "
                + $"{loaded.ToString(3)}. Reference Akka.NET 1.5, or a release of RaftActors that supports yours.");
        }
    }
}
