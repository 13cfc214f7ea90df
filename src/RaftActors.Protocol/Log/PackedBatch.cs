using System.ComponentModel;

namespace RaftActors.Protocol;

/// <summary>
/// An <see cref="EntryBatch"/> in a shorter form, made once for journals and peers. The core carries it and does not look inside.
/// </summary>
/// <param name="bytes">The form, as it is stored and sent.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class PackedBatch(ReadOnlyMemory<byte> bytes)
{
    /// <summary>For a batch that has no shorter form: nobody need try again.</summary>
    public static PackedBatch None { get; } = new(default);

    /// <summary>The form; empty when there is none.</summary>
    public ReadOnlyMemory<byte> Bytes { get; } = bytes;
}
