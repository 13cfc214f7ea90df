using System.Diagnostics;
using System.Runtime.ExceptionServices;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>Notices a violation, a broken invariant or a programming error, even if a supervisor or a retry then hides it.</summary>
internal sealed class DefectWatch : IDisposable
{
    private readonly TaskCompletionSource _first = new();

    // Only the first throw counts, because the product passes on exceptions of the application.
    private readonly HashSet<Exception> _seen = [];

    public DefectWatch() => AppDomain.CurrentDomain.FirstChanceException += OnThrown;

    /// <summary>Fails with the first one, and otherwise never ends.</summary>
    public Task First => _first.Task;

    public void Dispose() => AppDomain.CurrentDomain.FirstChanceException -= OnThrown;

    private static bool IsProgrammingError(Exception e) =>
        e is InvariantViolationException or NullReferenceException or IndexOutOfRangeException or InvalidCastException
            or KeyNotFoundException
        || (e is InvalidOperationException && e.Message.Split(' ') is ["Collection", "was", ..] or ["Sequence", ..] or ["Nullable", ..]);

    /// <summary>The first caller outside of .NET's own libraries counts.</summary>
    private static bool IsInProduct(StackTrace stack) => stack.GetFrames().Select(frame => frame.GetMethod()?.Module.Name.Split('.'))
        .FirstOrDefault(module => module is not (null or ["System", ..])) is ["RaftActors", not ("LifeCycle" or "Determinism"), ..];

    private void OnThrown(object? sender, FirstChanceExceptionEventArgs thrown)
    {
        Exception e = thrown.Exception;
        if (e is ViolationException)
        {
            _first.TrySetException(e);
        }
        else if (IsProgrammingError(e) && _seen.Add(e) && IsInProduct(new StackTrace(skipFrames: 1)))
        {
            _first.TrySetException(new ViolationException(e.GetType().Name, $"{e.Message}\n{Environment.StackTrace}"));
        }
    }
}
