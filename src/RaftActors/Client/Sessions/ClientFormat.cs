using System.Collections.Concurrent;
using RaftActors.Features.Commands;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>
/// The format in which a client sends. A node of release 0.2.0 would commit a command that it cannot read, so
/// the current format is used only after a session grant has said that all members read it.
/// </summary>
internal sealed class ClientFormat(ObjectCodec codec, Type commands)
{
    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromSeconds(10);
    private static readonly ConcurrentDictionary<(Type Declared, Type Actual), BuildSchema> Schemas = new();

    private readonly Shape _commands = Shape.Of(commands);
    private volatile bool _isCurrent;
    private TimeSpan _grantedAt;

    public bool IsCommand(object message) => commands.IsInstanceOfType(message) || message is IdempotentCommand;

    public byte[] EncodeCommand(object command) => codec.EncodeCommand(command, _commands);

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
                : codec.Values.ToLegacy(command, _commands) ?? command;
            return null;
        }
        catch (Exception e)
        {
            // Serializers run the application's constructors and properties, which may throw anything.
            return new ProposalRefused(RefusalCode.VersionNotEffective, e.Message);
        }
    }

    /// <summary>
    /// Repeats a refused request under the names of the finalized build, and a query then in the format of release 0.2.0. The member tells
    /// its names each time, so this client keeps nothing that a deployment or a rollback could outdate.
    /// </summary>
    public async Task<object> AskAgainAsync(
        ReadOnlyMemory<byte> request, object answer, Func<ReadOnlyMemory<byte>, Task<object>> repeat, Func<Query, Task<object>> ask)
    {
        object schema = await ask(new Query(ObjectCodec.SchemaQuery, ReadConsistency.Stale)).ConfigureAwait(false);
        if (schema is not ReadFailed { CanRetry: true })
        {
            Shape declared = answer is ReadFailed ? Shape.Any : _commands;
            answer = await TryAsync(() => FinalizedFormOf(request, declared, schema as ReadCompleted)).ConfigureAwait(false);
        }
        else if (answer is ProposalRefused refused)
        {
            // The member may have its names later.
            return new NotLeader(NodeId.None, null) { Reason = refused.Reason };
        }

        return answer is ReadFailed { CanRetry: false } && !_isCurrent
            ? await TryAsync(() => codec.Values.ToLegacy(request, Shape.Any)).ConfigureAwait(false)
            : answer;

        Task<object> TryAsync(Func<byte[]?> write)
        {
            try
            {
                return write() is { } form ? repeat(form) : Task.FromResult(answer);
            }
            catch (Exception)
            {
                // The request has no such form. The member's own answer is the better explanation.
                return Task.FromResult(answer);
            }
        }
    }

    /// <summary>Null if the request has that form already.</summary>
    private byte[]? FinalizedFormOf(ReadOnlyMemory<byte> request, Shape declared, ReadCompleted? schema)
    {
        Type actual = ValueFormat.ShapeOf(FinalizedRequests.ValueIn(request).Span, declared, out _).Type;
        BuildSchema own = Schemas.GetOrAdd(
            (declared.Type, actual), static key => new(key.Actual, [key.Declared, key.Actual], null) { IsOfClient = true });
        return FinalizedRequests.Rewrite(request, declared, own.FormUnder(schema is null ? [] : [.. schema.Result.Span]), codec.System);
    }
}
