using RaftActors.Internal.Members.FsmCaller.Stores;

namespace RaftActors.Internal.Members.FsmCaller.Typed;

/// <summary>The two classes of an <see cref="IMovedFrom{TInMemory}"/>. The one on disk is in use until <see cref="UseMemory"/>.</summary>
internal interface IMovable
{
    /// <summary>The version of the class in memory.</summary>
    int LastVersionInMemory { get; }

    bool HasSnapshotsInMemory { get; }

    /// <summary>The store of the class on disk, also while that is not in use.</summary>
    MemberStore Store { get; }

    /// <summary>Continues with an empty state machine in memory.</summary>
    void UseMemory();

    /// <summary>Raises the version across the move, within the store's open raise. The class in memory stays in use.</summary>
    void Import(int previous, int current);

    void UseDisk();

    /// <summary>Gives its last call to the state machine on disk, unless that is in use.</summary>
    void ShutDownUnused();
}
