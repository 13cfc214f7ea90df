using System.Text;
using RaftActors.Features.Commands;

namespace RaftActors.Internal.Codecs;

/// <summary>
/// Decodes the reason in a reply. Two kinds have no code of their own, and are marked by their first bytes. Those are part of the format:
/// replies are stored with sessions and idempotency keys, so members of all releases must write the same ones.
/// </summary>
internal static class ReplyReasons
{
    /// <summary>With <see cref="RefusalCode.VersionNotEffective"/>: the leader could not compare the two commands of one key.</summary>
    public const string KeyInUse = "the idempotency key '";

    /// <summary>A constraint or a refused statement. The text names tables and columns, so it is not the application's own.</summary>
    private const string Sqlite = "SQLite Error ";

    public static ProposalFailedException Refusal(RefusalCode code, ReadOnlySpan<byte> bytes)
    {
        string reason = Encoding.UTF8.GetString(bytes);
        return new ProposalFailedException(new ProposalRefused(code, reason))
        {
            IsKeyInUse = code == RefusalCode.VersionNotEffective && reason.StartsWith(KeyInUse, StringComparison.Ordinal),
        };
    }

    public static CommandRejectedException Rejection(ReadOnlySpan<byte> bytes)
    {
        CommandRejectedException rejection = new(Encoding.UTF8.GetString(bytes));
        return rejection.Message.StartsWith(Sqlite, StringComparison.Ordinal) ? OwnFailure.Mark(rejection) : rejection;
    }
}
