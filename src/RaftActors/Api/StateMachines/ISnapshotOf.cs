namespace RaftActors;

/// <summary>A typed state machine whose whole state is one object. Each snapshot is read back and compared.</summary>
/// <typeparam name="TState">The state. It is stored by its fields; docs/reference/serialization.md has the rules.</typeparam>
public interface ISnapshotOf<TState> : IObjectSnapshots
    where TState : notnull
{
    /// <summary>The state, for a snapshot or a comparison of the members. Return it as it is: no copy is needed.</summary>
    /// <remarks>
    /// The content of its mutable collections and objects is captured before the next command is applied, and is serialized while
    /// commands continue. Immutable records are shared, so they make the shortest pause.
    /// </remarks>
    TState Save();

    /// <summary>Replaces the whole state with what <see cref="Save"/> returned on this or another member.</summary>
    /// <param name="state">The state.</param>
    void Load(TState state);

    /// <inheritdoc/>
    object IObjectSnapshots.SaveObject() => Save();

    /// <inheritdoc/>
    void IObjectSnapshots.LoadObject(object state) => Load((TState)state);
}

/// <summary>The non-generic base of <see cref="ISnapshotOf{TState}"/>. Not for applications.</summary>
public interface IObjectSnapshots
{
    /// <summary>The state.</summary>
    object SaveObject();

    /// <summary>Replaces the whole state.</summary>
    /// <param name="state">What <see cref="SaveObject"/> returned.</param>
    void LoadObject(object state);
}
