namespace RaftActors.Features.Versions;

/// <summary>The entry that raises a state machine's version. The random numbers of the migration follow from it.</summary>
/// <param name="Id">The entry's term and index.</param>
/// <param name="Seed">Its <see cref="LogRules.Seed"/>.</param>
internal readonly record struct VersionRaise(EntryId Id, UInt128 Seed)
{
    /// <summary>
    /// The typed format that the migration runs under. For an entry of the log it follows from the seed, because members run a migration
    /// before its entry exists. A migration without a log, as in a bootstrap, sets it.
    /// </summary>
    public byte Format { get; init; } = Seed == 0 ? LogRules.OperatorFormat : LogRules.SeededFormat;

    /// <summary>Leaves out the seed, which is a secret.</summary>
    public override string ToString() => Id.ToString();
}
