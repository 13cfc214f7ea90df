using System.Globalization;

namespace RaftActors.Internal.Host.Catalogs;

/// <summary>What a node can take of one catalog. It is asked for and never stored. On the wire it is three lines, in this order.</summary>
/// <param name="Replicas">For how many it has the file descriptors, including those that it runs.</param>
/// <param name="Limit">Why not more.</param>
/// <param name="WhyDiskFull">Empty if it has disk space.</param>
internal sealed record NodeCapacity(int Replicas, string Limit, string WhyDiskFull)
{
    /// <summary>Also stands for a node that does not say.</summary>
    public static NodeCapacity Unlimited { get; } = new(int.MaxValue, "", "");

    public bool IsDiskFull => WhyDiskFull.Length > 0;

    public static NodeCapacity FromLines(IReadOnlyList<string> lines) =>
        lines is [var text, var limit, var disk, ..] && int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int most)
            ? new(most, limit, disk)
            : Unlimited;

    public string[] ToLines() => [Replicas.ToString(CultureInfo.InvariantCulture), Limit, WhyDiskFull];
}
