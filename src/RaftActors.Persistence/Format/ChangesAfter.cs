namespace RaftActors.Persistence.Format;

/// <summary>Asks for the encoded <see cref="Changes"/> after an offset. A wait needs a typed query.</summary>
internal sealed record ChangesAfter(long Offset, int MaxBytes) : IQuery<byte[]>;
