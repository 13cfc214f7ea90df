namespace RaftActors.Protocol.Tests.Simulation;

/// <summary>The journals that an older release has left on the disks of a stream's first members.</summary>
internal enum OldJournals
{
    /// <summary>The disks are empty, and the members found the stream.</summary>
    None,

    /// <summary>With incarnations and the stream's identity, but no founding record.</summary>
    WithoutFounding,

    /// <summary>With none of the three.</summary>
    WithoutIdentity,
}
