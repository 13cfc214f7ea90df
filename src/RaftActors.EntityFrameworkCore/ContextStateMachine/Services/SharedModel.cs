using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.EntityFrameworkCore.Metadata.Internal;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine.Services;

/// <summary>
/// The one object that <see cref="DbContext.Model"/> returns for all schemas of a context class. A query of <c>EF.CompileQuery</c> refuses
/// every context whose model is another object than at its first run. <see cref="StateDatabase"/> compiles it for each schema.
/// </summary>
/// <remarks>It forwards to the model of the context whose property this thread has read last. EF Core's services never get it.</remarks>
[SuppressMessage("Performance", "CA1852", Justification = "DispatchProxy derives from it.")]
[SuppressMessage("Design", "CA1001", Justification = "It lives as long as the process.")]
internal class SharedModel : DispatchProxy
{
    private readonly ThreadLocal<IModel?> _ofThread = new();

    // For a thread that was handed this object by another.
    private volatile IModel? _last;

    [SuppressMessage("Usage", "EF1001", Justification = "The change tracker casts DbContext.Model to this interface.")]
    public static SharedModel Create() => (SharedModel)Create<IRuntimeModel, SharedModel>();

    public IModel ForwardingTo(IModel model)
    {
        _ofThread.Value = _last = model;
        return (IModel)this;
    }

    protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) =>
        targetMethod!.Invoke(_ofThread.Value ?? _last, BindingFlags.DoNotWrapExceptions, null, args, null);
}
