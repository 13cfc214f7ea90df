namespace RaftActors.LifeCycle.Tests.Soak;

/// <summary>Where a <see cref="Writer"/> keeps its pages.</summary>
internal enum WriterKind
{
    /// <summary>In one tenant, which it shares with other writers.</summary>
    Tenant,

    /// <summary>Each in a new tenant, which is deleted with it.</summary>
    Guests,

    /// <summary>In a persistent actor.</summary>
    Account,
}
