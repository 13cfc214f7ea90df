using System.Collections.Concurrent;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>Encodes the requests of a client in a form that the members can read, also during a deployment.</summary>
internal sealed class ClientFormat(ObjectCodec codec, Type commands)
{
    /// <summary>
    /// This build's description of the types in a request, for each pair of its declared and actual type. It serves to encode the request
    /// again under an earlier build's names, and is cached because deriving it needs reflection.
    /// </summary>
    private static readonly ConcurrentDictionary<(Type Declared, Type Actual), BuildSchema> Schemas = new();

    /// <summary>
    /// Describes how the stream's base type of commands is serialized. Each command is encoded as a value of that declared type.
    /// </summary>
    private readonly Shape _commands = Shape.Of(commands);

    /// <summary>True if the message is a command of this client's type, or one that is wrapped with an idempotency key.</summary>
    public bool IsCommand(object message) => commands.IsInstanceOfType(message) || message is IdempotentCommand;

    public byte[] EncodeCommand(object command) => codec.EncodeCommand(command, _commands);

    /// <summary>
    /// Repeats a request that a member may have been unable to read, and returns the last answer. It is encoded again under the type names
    /// of the finalized build, whose schema the stream has recorded. The member is asked for the schema each time, so that this client
    /// caches nothing that a deployment or a rollback could outdate.
    /// </summary>
    public async Task<object> AskAgainAsync(
        ReadOnlyMemory<byte> request, object answer, Func<ReadOnlyMemory<byte>, Task<object>> repeat, Func<Query, Task<object>> ask)
    {
        object schema = await ask(new Query(ObjectCodec.SchemaQuery, ReadConsistency.Stale)).ConfigureAwait(false);
        if (schema is ReadFailed { CanRetry: true })
        {
            // The member may have its names later.
            return answer is ProposalRefused refused ? new NotLeader(NodeId.None, null) { Reason = refused.Reason } : answer;
        }

        byte[]? form;
        try
        {
            form = FinalizedFormOf(request, answer is ReadFailed ? Shape.Any : _commands, schema as ReadCompleted);
        }
        catch (Exception)
        {
            // The request has no such form. The member's own answer is the better explanation.
            return answer;
        }

        return form is null ? answer : await repeat(form).ConfigureAwait(false);
    }

    /// <summary>
    /// Encodes a request again under the type and member names in the <paramref name="schema"/> that the member has sent, so that an
    /// earlier build can read it. Returns null if the request has that form already.
    /// </summary>
    private byte[]? FinalizedFormOf(ReadOnlyMemory<byte> request, Shape declared, ReadCompleted? schema)
    {
        Type actual = ValueFormat.ShapeOf(FinalizedRequests.ValueIn(request).Span, declared, out _).Type;
        BuildSchema own = Schemas.GetOrAdd(
            (declared.Type, actual), static key => new(key.Actual, [key.Declared, key.Actual], null) { IsOfClient = true });
        return FinalizedRequests.Rewrite(request, declared, own.FormUnder(schema is null ? [] : [.. schema.Result.Span]), codec.System);
    }
}
