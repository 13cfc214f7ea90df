namespace RaftActors.Internal.Values.Graphs;

/// <summary>The objects whose <c>[OnSerializing]</c> callbacks have run during one encoding.</summary>
/// <param name="undoes">
/// Snapshots, digests and results are written on some members only, so the callbacks must leave no trace in the state. A request is the
/// caller's own object, which other threads may be encoding too.
/// </param>
internal sealed class PackedObjects(bool undoes)
{
    private readonly Dictionary<object, Callbacks> _packed = new(ReferenceEqualityComparer.Instance);
    private readonly Checkpoint _before = new(withExcluded: true);

    /// <summary>Once for each instance, even if the value is written twice.</summary>
    public void Pack(object instance, Callbacks callbacks)
    {
        if (_packed.TryAdd(instance, callbacks))
        {
            _before.Add(undoes ? instance : null);
            callbacks.OnSerializing(instance);
        }
    }

    /// <summary>Returns the first failure of a callback.</summary>
    public Exception? Finish()
    {
        Exception? failure = null;
        foreach ((object instance, Callbacks callbacks) in _packed)
        {
            try
            {
                callbacks.OnSerialized(instance);
            }
            catch (Exception e)
            {
                failure ??= e;
            }
        }

        _before.Restore();
        return failure;
    }
}
