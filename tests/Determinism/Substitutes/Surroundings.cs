using System.Reflection;
using System.Runtime.InteropServices;
using System.Runtime.Loader;
using System.Security.Cryptography;
using System.Text;

namespace RaftActors.Determinism.Substitutes;

/// <summary>What a process can learn about its machine is the same in every run.</summary>
[Replaces(typeof(Environment), typeof(GC), typeof(DriveInfo), typeof(AppDomain), typeof(MethodBase), typeof(PosixSignalRegistration),
    typeof(Module), "RaftActors.Threads.ThreadSignal", "RaftActors.Internal.Scheduling.FailoverWarmup",
    "RaftActors.Internal.Network.Remoting.SharedPort", "RaftActors.Internal.Diagnostics.Resources.FileUsage")]
public static class Surroundings
{
    public static int ProcessorCount() => 2;

    public static int ProcessId() => 1000;

    public static string MachineName() => "machine";

    public static string UserName() => "operator";

    public static long WorkingSet() => 200 << 20;

    public static long GetTotalMemory(bool forceFullCollection) => 100 << 20;

    public static long TotalSize(DriveInfo drive) => Drive.At(drive.Name)?.TotalBytes ?? Drive.UsualTotalBytes;

    public static long AvailableFreeSpace(DriveInfo drive) => Drive.At(drive.Name)?.FreeBytes ?? Drive.UsualFreeBytes;

    /// <summary>There is no limit on open files.</summary>
    public static object? OfProcess() => null;

    /// <summary>A real signal is meant for the simulation, not for a program in it.</summary>
    public static PosixSignalRegistration Create(PosixSignal signal, Action<PosixSignalContext> handler) =>
        PosixSignalRegistration.Create(signal, static _ => { });

    /// <summary>Hides the copy of the program outside of the sandbox.</summary>
    public static Assembly[] GetAssemblies(AppDomain domain) =>
        [typeof(object).Assembly, .. domain.GetAssemblies().Except(AssemblyLoadContext.Default.Assemblies)];

    /// <summary>The runtime reads the code of state machines. It must not follow their calls into the substitutes.</summary>
    public static MethodBody? GetMethodBody(MethodBase method) =>
        method.Module == typeof(Surroundings).Module ? null : method.GetMethodBody();

    /// <summary>
    /// Members send an identity of their binaries. That of a file ignores its build, so that a refactoring keeps the hash of a seed. A
    /// module that a test emits keeps its own, because it stands for another build.
    /// </summary>
    public static Guid ModuleVersionId(Module module) => module.Assembly.IsDynamic || module.Assembly.Location.Length == 0
        ? module.ModuleVersionId
        : new(SHA256.HashData(Encoding.UTF8.GetBytes(module.ScopeName)).AsSpan(0, 16));

    /// <summary>The sockets of the real machine do not compete for a simulated port.</summary>
    public static bool IsShared(int port) => false;

    /// <summary>The machine has no futex call, so <c>ThreadSignal</c> uses a monitor, as on Windows.</summary>
    public static nint CallNumber() => 0;

    /// <summary><c>FailoverWarmup</c> only exercises the JIT compiler, and would do so in the first run of a process alone.</summary>
    public static void Start(Action<Exception> onFailure)
    {
    }
}
