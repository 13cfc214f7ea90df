using System.Globalization;

namespace RaftActors.Protocol;

/// <summary>
/// Distinguishes a stream from all others with the same ID. It is generated at random when the stream is founded, and stays the same on all
/// of its members. It has 24 bits, because that is the reserved space in frames and journal records of the first version, which their
/// readers skip.
/// </summary>
/// <param name="Value">
/// 0: the frame or record names none; 1: the stream has none yet, as far as the sender knows; above that: the identity.
/// </param>
public readonly record struct StreamIdentity(uint Value)
{
    /// <summary>The highest identity, since only 24 bits are stored and sent.</summary>
    public const uint Highest = 0xFFFFFF;

    /// <summary>The frame or record does not say.</summary>
    public static StreamIdentity Unknown => default;

    /// <summary>The value of a sender whose stream has none yet.</summary>
    public static StreamIdentity None => new(1);

    /// <summary>True for an actual identity; false for <see cref="Unknown"/> and <see cref="None"/>.</summary>
    public bool IsGiven => Value > 1;

    /// <summary>True if both are actual identities and differ, which proves that they belong to different streams.</summary>
    public bool IsAnotherThan(StreamIdentity other) => IsGiven && other.IsGiven && Value != other.Value;

    /// <summary>Generates an identity from random bits.</summary>
    /// <param name="random">64 random bits.</param>
    public static StreamIdentity Draw(ulong random) => new(Math.Max(2, (uint)(random >> 40)));

    /// <inheritdoc/>
    public override string ToString() => IsGiven ? Value.ToString("x6", CultureInfo.InvariantCulture) : "none";
}
