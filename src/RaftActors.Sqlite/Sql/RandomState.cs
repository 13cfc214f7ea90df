namespace RaftActors.Sqlite.Sql;

/// <summary>All that the next numbers of a <see cref="RandomSequence"/> depend on.</summary>
/// <param name="Seed">The secret. It is 0 in entries from before typed format 3, whose numbers follow from the position alone.</param>
/// <param name="Position">The place in the sequence of that seed. It changes with each number.</param>
internal readonly record struct RandomState(UInt128 Seed, ulong Position);
