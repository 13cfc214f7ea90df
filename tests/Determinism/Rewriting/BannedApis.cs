using System.Text.RegularExpressions;
using Mono.Cecil;

namespace RaftActors.Determinism.Rewriting;

/// <summary>The APIs that would make a run unrepeatable. Simulated code may call only those of them that have a substitute.</summary>
public static partial class BannedApis
{
    /// <summary>Lists the calls in an assembly that have no substitute, each as "type: API".</summary>
    public static IReadOnlyList<string> UsedBy(string assemblyPath)
    {
        using ModuleDefinition module = ModuleDefinition.ReadModule(assemblyPath);
        return
        [
            .. (from type in module.GetTypes()
                from method in type.Methods.Where(method => method.HasBody)
                from called in method.Body.Instructions.Select(instruction => instruction.Operand).OfType<MethodReference>()
                where Contains(called) && SubstituteTable.Find(called) is null
                select $"{type.FullName.Split('/')[0]}: {SubstituteTable.SignatureOf(called)}").Distinct(),
        ];
    }

    /// <summary>Stands before each such call. It ends the run, even if the caller catches the exception.</summary>
    public static void Refuse(string api) => throw EventLoop.Current.Fail(
        $"{api} has no substitute. Use another API, or add one in tests/Determinism/Substitutes.\n{Environment.StackTrace}");

    internal static bool Contains(MethodReference method) =>
        method is not MethodDefinition && Banned().IsMatch(SubstituteTable.SignatureOf(method));

    [GeneratedRegex("""
        ^System\.(
          DateTime(Offset)?::(Now|UtcNow|Today)\( | TimeProvider::System | Environment::(TickCount|Exit\(|FailFast)
        | Diagnostics\.Stopwatch::(?!GetElapsedTime\(Int64,Int64) | Timers\. | Progress`1:: | IO\.FileSystemWatcher::New
        | Random::(Shared|NewRandom\(\)) | Guid::(NewGuid\(\)|CreateVersion7) | Security\.Cryptography\.RandomNumberGenerator::
        | IO\.Path::Get(Random|Temp) | IO\.Directory::CreateTemp | Linq\.(Enumerable::Shuffle|ParallelEnumerable)
        | IO\.(File|RandomAccess)::\w+Async | Net\.(Dns::|Sockets\.(Socket|TcpClient|TcpListener)::New) | Diagnostics\.Process::Start
        | Collections\.Concurrent\.BlockingCollection`1::(Take|GetConsuming|Try\w+\(.*(TimeSpan|Int32))
        | Threading\.(
            ThreadPool::\w*(Queue|Register) | Thread::(NewThread|Start|UnsafeStart|Join|Sleep|Yield|Interrupt|IsAlive|ThreadState)
          | SpinWait::SpinUntil | Timer::(New|Change) | PeriodicTimer::New\w+\(TimeSpan\)
          | CancellationTokenSource::(New\w+\(\w|CancelAfter|CancelAsync)
          | (Monitor|Lock)::(Enter|Wait|Pulse|TryEnter\(.*(TimeSpan|Int32)) | Barrier::SignalAndWait
          | (SemaphoreSlim|ManualResetEventSlim|CountdownEvent|WaitHandle)::Wait(Async|One|Any|All)?\(
          | Tasks\.(
              Task(`1)?::(Run\(|Start|ContinueWith|Delay|Wait(Any|All)?\(|WhenEach|WaitAsync\(.*TimeSpan(?!,TimeProvider))
            | TaskFactory(`1)?::(StartNew|Continue|FromAsync) | Parallel::(For|ForEach|Invoke)\( | ConcurrentExclusive)))
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture)]
    private static partial Regex Banned();
}
