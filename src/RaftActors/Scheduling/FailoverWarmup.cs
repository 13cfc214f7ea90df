using System.Reflection;
using System.Runtime.CompilerServices;

namespace RaftActors.Internal.Scheduling;

/// <summary>
/// Compiles the code that a follower first runs when its leader fails. The JIT would otherwise do so while clients wait, one method after
/// the other, which takes several times as long as the election. It runs once in a process, on a thread of its own.
/// </summary>
internal static class FailoverWarmup
{
    /// <summary>The start of the process goes first: this counts from the last stream that has started.</summary>
    public static readonly TimeSpan Delay = TimeSpan.FromSeconds(2);

    /// <summary>Streams that start later than this after the first do not postpone it.</summary>
    public static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(30);

    private const BindingFlags Declared =
        BindingFlags.DeclaredOnly | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static;

    private static readonly string[] Folders =
    [
        "Network.Adapter", "Members.Replicator", "Members.Election", "Host.Heartbeats", "Client.Requests", "Members.Node",
        "Members.Node.Writes",
    ];

    // The compiler generates these for every record, and a failover calls hardly any.
    private static readonly string[] Boilerplate =
        ["ToString", "PrintMembers", "Equals", "GetHashCode", "Deconstruct", "op_Equality", "op_Inequality", "get_EqualityContract"];

    private static int _hasStarted;

    /// <param name="onFailure">Nothing but the first failover's speed depends on this, so a failure does not end the process.</param>
    public static void Start(Action<Exception> onFailure)
    {
        if (Interlocked.Exchange(ref _hasStarted, 1) == 0)
        {
            new Thread(() => Run(onFailure)) { Name = "raft-warmup", IsBackground = true, Priority = ThreadPriority.Lowest }.UnsafeStart();
        }
    }

    /// <summary>Generic code is compiled for each use, so it is left out.</summary>
    public static IEnumerable<MethodBase> Methods() =>
        typeof(RaftCore).Assembly.GetTypes()
            .Concat(typeof(FailoverWarmup).Assembly.GetTypes().InFolders())
            .Where(type => !type.ContainsGenericParameters && !type.IsSubclassOf(typeof(Delegate)))
            .SelectMany(type => type.GetMethods(Declared).Concat<MethodBase>(type.GetConstructors(Declared & ~BindingFlags.Static)))
            .Where(method => method is { IsAbstract: false, ContainsGenericParameters: false } && !Boilerplate.Contains(method.Name));

    public static void Run(Action<Exception> onFailure)
    {
        try
        {
            foreach (MethodBase method in Methods())
            {
                RuntimeHelpers.PrepareMethod(method.MethodHandle);
            }
        }
        catch (Exception e)
        {
            onFailure(e);
        }
    }

    private static IEnumerable<Type> InFolders(this Type[] types)
    {
        HashSet<string?> namespaces = [.. Folders.Select(folder => $"{nameof(RaftActors)}.{nameof(Internal)}.{folder}")];
        return types.Where(type => namespaces.Contains(type.Namespace));
    }
}
