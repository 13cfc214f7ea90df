using Akka.Actor;
using Akka.Actor.Setup;
using RaftActors.Configuration;
using RaftActors.Internal.Configuration.Files;

namespace RaftActors.Internal.Configuration;

/// <summary>Finds the <see cref="RunMode"/> of a node. As a setup of an actor system, it passes on what its host knows.</summary>
/// <param name="environmentOfHost">The environment that the host was told to run in; null if it has only assumed production.</param>
internal sealed class RunModes(Func<ActorSystem, string?> environmentOfHost) : Setup
{
    private Func<ActorSystem, string?> EnvironmentOfHost => environmentOfHost;

    public static RunMode Of(ActorSystem system, RaftSettings settings) =>
        Of(settings, system.Settings.Setup.Get<RunModes>() is { HasValue: true } host ? host.Value.EnvironmentOfHost(system) : null);

    public static RunMode Of(RaftSettings settings, string? environmentOfHost = null)
    {
        string? environment = environmentOfHost ?? Variable("DOTNET_ENVIRONMENT") ?? Variable("ASPNETCORE_ENVIRONMENT");
        if (settings.IsDevelopment is null && environment is null)
        {
            return RunsFromProject() ? RunMode.FromProject : RunMode.Production;
        }

        bool isDevelopment = settings.IsDevelopment ?? nameof(RunMode.Development).Equals(environment, StringComparison.OrdinalIgnoreCase);
        return isDevelopment ? RunMode.Development : RunMode.Production;
    }

    private static string? Variable(string name) => Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;

    /// <summary>True if the program is in <c>bin/CONFIGURATION/FRAMEWORK</c> of its project, and that is in the working directory.</summary>
    private static bool RunsFromProject() => Folders.Contains(Environment.CurrentDirectory, AppContext.BaseDirectory)
        && File.Exists(Path.Combine(AppContext.BaseDirectory, "..", "..", "..", "obj", "project.assets.json"));
}
