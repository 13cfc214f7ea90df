using System.Collections.Concurrent;
using System.Reflection;

namespace RaftActors.Internal.Client.Codecs;

/// <summary>Reads the <see cref="RequiresVersionAttribute"/> of commands.</summary>
internal static class RequiredVersions
{
    private static readonly ConcurrentDictionary<Type, int> ByType = new();

    /// <summary>0 without the attribute.</summary>
    public static int Of(object? command) => command is null ? 0 : OfType(command.GetType());

    /// <inheritdoc cref="Of"/>
    public static int OfType(Type command) =>
        ByType.GetOrAdd(command, static type => type.GetCustomAttribute<RequiresVersionAttribute>()?.Version ?? 0);
}
