namespace RaftActors.Internal.Configuration;

/// <summary>Whether a node's data has to be treated as that of production. <see cref="RunModes"/> decides it.</summary>
internal enum RunMode
{
    /// <summary>Every check applies.</summary>
    Production,

    /// <summary>
    /// Nobody has named an environment, and the program runs where it was built, as with <c>dotnet run</c>. No deployment moves its
    /// working directory, so its paths may be relative.
    /// </summary>
    FromProject,

    /// <summary>The settings or the environment say so. Paths may be relative, and a deleted data folder means a fresh start.</summary>
    Development,
}
