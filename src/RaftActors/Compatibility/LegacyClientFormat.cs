using RaftActors.Features.Commands;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Compatibility;

/// <summary>
/// Sends a client's commands in the format of release 0.2.0. A node of that release would commit a command that it cannot read, so the
/// current format is used only after a session grant has said that all members read it.
/// </summary>
internal sealed class LegacyClientFormat(ValueCodec values, Shape commands)
{
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromSeconds(10);

    private volatile bool _isCurrent;
    private TimeSpan _grantedAt;

    public bool IsInUse => !_isCurrent;

    public void Learn(ProposalCommitted grant, TimeSpan now) => (_isCurrent, _grantedAt) = (SessionGrant.AllowsCurrentFormat(grant), now);

    /// <summary>True if the members may have been upgraded since the last grant, so that a new session should be opened.</summary>
    public bool IsStale(TimeSpan now) => !_isCurrent && now - _grantedAt >= AskAgainAfter;

    /// <summary>Converts a command to the old format where that is needed. Returns the refusal if that format cannot carry it.</summary>
    public ProposalRefused? Adapt(ref ReadOnlyMemory<byte> command)
    {
        if (_isCurrent)
        {
            return null;
        }

        try
        {
            command = CommandEnvelope.IsPresent(command.Span)
                    ? throw new RaftSerializationException("Idempotency keys need a release after RaftActors 0.2.0 on all members.")
                : CommandVersion.Of(command.Span) is > 0 and int version
                    ? throw new RaftSerializationException($"The command requires state machine version {version} on all members.")
                : values.ToLegacy(command, commands) ?? command;
            return null;
        }
        catch (Exception e)
        {
            // Serializers run the application's constructors and properties, which may throw anything.
            return new ProposalRefused(RefusalCode.VersionNotEffective, e.Message);
        }
    }
}
