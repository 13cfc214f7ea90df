namespace RaftActors.Internal.Typed;

/// <summary>What the runtime needs of a typed state machine beyond <see cref="IStateMachine"/>.</summary>
internal interface ITypedMachine
{
    /// <summary>The application's class.</summary>
    Type MachineType { get; }

    /// <summary>It implements <c>StateHash</c>, or its state is one object.</summary>
    bool CanDigest { get; }

    /// <summary>Every member reads the current typed format. Changes at the same index on all members.</summary>
    bool WritesCurrentFormat { get; set; }

    /// <summary>The application's state hash, or else a digest of its snapshot.</summary>
    ulong Digest();

    /// <summary>The command in the format of release 0.2.0; throws if that would change it. Thread-safe.</summary>
    ReadOnlyMemory<byte> ToLegacy(ReadOnlyMemory<byte> command);

    /// <summary>Null unless it is certain that the command has no handler, and would stop every member. Thread-safe.</summary>
    string? WhyUnhandled(ReadOnlyMemory<byte> command);

    /// <summary>The command in readable form. Thread-safe.</summary>
    string Render(ReadOnlyMemory<byte> command);
}
