using System.Collections;
using System.Runtime.CompilerServices;
using Akka.Actor;

namespace RaftActors.Internal.Values.Copies;

/// <summary>One deep copy of a value, equal to what writing and reading it would give. What cannot change is shared.</summary>
internal sealed class GraphCopy(ExtendedActorSystem system, CopyTable copies, ViewLinks views)
{
    private int _depth;

    public ExtendedActorSystem System => system;

    /// <summary>How often an instance was reached again. Its copy may have been incomplete then.</summary>
    public int References { get; private set; }

    /// <summary>What has to wait until all objects have their fields.</summary>
    public List<Action> Deferred { get; } = [];

    /// <summary>Null if the value has a part that only writing and reading can copy.</summary>
    public static object? Of(object value, Shape declared, ExtendedActorSystem system)
    {
        try
        {
            // The type of a root needs a stored name even if it is the declared one.
            declared.Names.NameOf(Shape.OfInstance(value.GetType()).Type, mustResolve: true);
            ViewLinks views = new();
            object copy = Run(value, declared, system, views);

            // Only now is it known whether the dictionary of a view belongs to the value.
            return views.Dictionaries.Any() ? Run(value, declared, system, views) : copy;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // If the value is at fault, encoding meets the same failure and reports it.
            return null;
        }
    }

    [MethodImpl(GraphCapture.WhileCommandsWait)]
    public object Copy(object value, Copier copier)
    {
        if (copier.IsShared(value, Copier.LookAhead))
        {
            return value;
        }

        int row = CopyTable.NoRow;
        if (copier.HasIdentity && !copies.TryAdd(value, out row))
        {
            References++;
            return copies[row] ?? throw new NotSupportedException();
        }

        if (++_depth >= ValueWriter.MaxDepth || (_depth > 16 && !RuntimeHelpers.TryEnsureSufficientExecutionStack()))
        {
            throw new NotSupportedException();
        }

        object copy = copier.ViewKind is { } kind && views.Meet(value) is { } owner
            ? Created(row, ViewLinks.ViewOf((IDictionary)Copy(owner, Copier.For(owner.GetType(), Shape.OfInstance(owner.GetType()))), kind))
            : copier.Copy(value, this, row);
        _depth--;
        return copy;
    }

    public void Reserve(int instances) => copies.Reserve(instances);

    /// <summary>Records a copy. That is done before its parts are copied, where possible, so that they can refer to it.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public object Created(int row, object copy) => copies[row] = copy;

    private static object Run(object value, Shape declared, ExtendedActorSystem system, ViewLinks views)
    {
        using CopyTable copies = new();
        GraphCopy graph = new(system, copies, views);
        object copy = graph.Copy(value, Copier.For(value.GetType(), declared));
        graph.Deferred.ForEach(work => work());
        views.Resolve(copies.Originals);
        return copy;
    }
}
