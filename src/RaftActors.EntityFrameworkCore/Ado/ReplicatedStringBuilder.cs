using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;

namespace RaftActors.EntityFrameworkCore.Ado;

/// <summary>Builds and parses a connection string. It accepts only <c>Raft Stream</c>, in any letter case and spacing.</summary>
internal sealed class ReplicatedStringBuilder : DbConnectionStringBuilder
{
    /// <summary>Empty if none is set.</summary>
    public string Database => (string)this[ConnectionStrings.Keyword];

    [AllowNull]
    public override object this[string keyword]
    {
        get => base.TryGetValue(Checked(keyword), out object? value) ? value : "";
        set => base[Checked(keyword)] = value is null ? null : Convert.ToString(value, CultureInfo.InvariantCulture);
    }

    public override bool ContainsKey(string keyword) => base.ContainsKey(Normalized(keyword));

    public override bool Remove(string keyword) => base.Remove(Normalized(keyword));

    public override bool ShouldSerialize(string keyword) => base.ShouldSerialize(Normalized(keyword));

    public override bool TryGetValue(string keyword, [NotNullWhen(true)] out object? value) =>
        base.TryGetValue(Normalized(keyword), out value);

    private static string Normalized(string keyword) =>
        string.Concat(keyword.Where(static c => !char.IsWhiteSpace(c))).Equals("RaftStream", StringComparison.OrdinalIgnoreCase)
            ? ConnectionStrings.Keyword
            : keyword;

    private static string Checked(string keyword) => Normalized(keyword) == ConnectionStrings.Keyword
        ? ConnectionStrings.Keyword
        : throw new ArgumentException(
            $"A replicated database has no keyword '{keyword}'. Its whole connection string is \"{ConnectionStrings.Keyword}=name\", with "
            + "the name that WithRaftStream<RaftDatabase> got.",
            nameof(keyword));
}
