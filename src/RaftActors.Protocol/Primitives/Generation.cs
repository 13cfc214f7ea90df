using System.Globalization;

namespace RaftActors.Protocol;

/// <summary>
/// Which history of a stream a member belongs to: the first one (0), or one that a forced recovery began. Members of different generations
/// ignore each other; the older generation yields. The member that began it is part of it, so that two recoveries that do not know of each
/// other are not mistaken for one.
/// </summary>
/// <param name="Number">How many forced recoveries led here.</param>
/// <param name="Origin">Where the last of them was forced; none in the first generation.</param>
public readonly record struct Generation(uint Number, NodeId Origin) : IComparable<Generation>
{
    /// <summary>The history that the stream began with.</summary>
    public static Generation First => default;

    /// <summary>
    /// The generation as one number that sorts in the same order: <see cref="Number"/> in the upper 32 bits, <see cref="Origin"/> in the
    /// lower.
    /// </summary>
    public ulong Value => ((ulong)Number << 32) | Origin.Value;

    /// <summary>Unpacks a generation from its <see cref="Value"/>.</summary>
    /// <param name="value">The number.</param>
    public static Generation Of(ulong value) => new((uint)(value >> 32), new NodeId((uint)value));

    /// <inheritdoc/>
    public int CompareTo(Generation other) => Value.CompareTo(other.Value);

    /// <summary>True when <paramref name="left"/> is older.</summary>
    public static bool operator <(Generation left, Generation right) => left.Value < right.Value;

    /// <summary>True when <paramref name="left"/> is newer.</summary>
    public static bool operator >(Generation left, Generation right) => left.Value > right.Value;

    /// <summary>True when <paramref name="left"/> is not newer.</summary>
    public static bool operator <=(Generation left, Generation right) => left.Value <= right.Value;

    /// <summary>True when <paramref name="left"/> is not older.</summary>
    public static bool operator >=(Generation left, Generation right) => left.Value >= right.Value;

    /// <inheritdoc/>
    public override string ToString() => Number == 0 ? "0" : string.Create(CultureInfo.InvariantCulture, $"{Number} (of member {Origin})");
}
