using System.Runtime.ExceptionServices;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Driver;

/// <summary>Notices a broken invariant or a programming error in the product, even if a supervisor or a retry then hides it.</summary>
internal sealed class DefectWatch : IDisposable
{
    private readonly TaskCompletionSource _first = new();

    public DefectWatch() => AppDomain.CurrentDomain.FirstChanceException += OnThrown;

    /// <summary>Fails with the first one, and otherwise never ends.</summary>
    public Task First => _first.Task;

    public void Dispose() => AppDomain.CurrentDomain.FirstChanceException -= OnThrown;

    private void OnThrown(object? sender, FirstChanceExceptionEventArgs thrown)
    {
        Exception e = thrown.Exception;
        if (e is InvariantViolationException or NullReferenceException or IndexOutOfRangeException or InvalidCastException
            && e.TargetSite?.Module.Name.StartsWith(nameof(RaftActors), StringComparison.Ordinal) == true)
        {
            _first.TrySetException(new ViolationException(e.GetType().Name, $"{e.Message}\n{Environment.StackTrace}"));
        }
    }
}
