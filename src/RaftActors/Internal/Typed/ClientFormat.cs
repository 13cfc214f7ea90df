using RaftActors.Internal.Values;
using RaftActors.Internal.Versions;

namespace RaftActors.Internal.Typed;

/// <summary>
/// The format in which a <see cref="StreamClientActor"/> sends. A node of release 0.2.0 would commit a command that it cannot read, so
/// the current format is used only after a session grant has said that all members read it.
/// </summary>
internal sealed class ClientFormat(ObjectCodec codec, Type commands)
{
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromSeconds(10);

    private readonly Shape _commands = Shape.Of(commands);
    private bool _isCurrent;
    private TimeSpan _grantedAt;

    public byte[] Encode(object message) =>
        message is StreamQuery query ? codec.EncodeQuery(query.Query) : codec.EncodeCommand(message, _commands);

    public void Learn(ProposalCommitted grant, TimeSpan now) => (_isCurrent, _grantedAt) = (SessionGrant.AllowsCurrentFormat(grant), now);

    /// <summary>True if the members may have been upgraded since the last grant, so that a new session should be opened.</summary>
    public bool IsStale(TimeSpan now) => !_isCurrent && now - _grantedAt >= AskAgainAfter;

    /// <summary>Converts a call to the old format where that is needed. Returns the reason if that format cannot carry it.</summary>
    public Exception? Adapt(ClientCall call)
    {
        try
        {
            switch (call)
            {
                case CommandCall command when !_isCurrent && CommandEnvelope.IsPresent(command.Data.Span):
                    throw new RaftSerializationException("Idempotency keys need a release after RaftActors 0.2.0 on all members.");
                case CommandCall command when !_isCurrent:
                    command.Data = CommandVersion.Of(command.Data.Span) is > 0 and int version
                        ? throw new RaftSerializationException($"The command requires state machine version {version} on all members.")
                        : codec.ToLegacy(command.Data, _commands) ?? command.Data;
                    break;
                case QueryCall { NeedsOldFormat: true } query:
                    query.Data = codec.ToLegacy(query.Data, Shape.Any) ?? query.Data;
                    break;
            }

            return null;
        }
        catch (Exception e) when (e is RaftActorsException or InvalidDataException)
        {
            return call is CommandCall command
                ? new ProposalFailedException(
                    command.IsUncertain ? new OutcomeUnknown(e.Message) : new ProposalRefused(RefusalCode.VersionNotEffective, e.Message))
                : e;
        }
    }
}
