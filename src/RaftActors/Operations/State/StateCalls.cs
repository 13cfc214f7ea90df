using System.Text.Json;
using Akka.Actor;
using RaftActors.Administration;
using RaftActors.Internal.Operations.Nodes;

namespace RaftActors.Internal.Operations.State;

/// <summary>Serves operators' reads and changes of states through this node, each as a <see cref="LongRequest"/>. Thread-safe.</summary>
/// <remarks>
/// The sender names its call. <c>state put CALL OFFSET BASE64</c> appends to its bytes, and <c>state run CALL JSON</c> starts the
/// <see cref="StateRequest"/>. That and <c>state get CALL OFFSET</c> are answered with no line while it runs, and then with two: the
/// <see cref="StateOutcome"/>, and the length of the answer, of which the reply's data is a piece. The last piece, <c>state end CALL</c> or
/// silence ends the call. <c>state where STREAM</c> is answered with a <see cref="StreamPlace"/>.
/// </remarks>
internal sealed class StateCalls(RaftStreams streams)
{
    /// <summary>The first word of the operator requests that read or change a stream's state, which this class serves.</summary>
    public const string Verb = "state";

    /// <summary>An operator's call is dropped once its sender has been silent for this long.</summary>
    public static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(10);

    /// <summary>How many operators' calls this node serves at once. Further ones are refused.</summary>
    private const int MaxOpen = 16;

    /// <summary>The most data that an operator may upload for one call. A call that exceeds it is refused and closed.</summary>
    private const int MaxRequestBytes = 64 << 20;

    /// <summary>The most bytes of an answer in one reply, so that the reply fits into the default frame of the asking side.</summary>
    private const int PieceBytes = 120_000;

    /// <summary>The bytes of a frame that are reserved for a reply's own fields, beside its piece of the answer.</summary>
    private const int ReplyBytes = 4096;

    /// <summary>
    /// The most characters of the operator's name, and of an outcome's text such as an SQL error. Longer ones are cut off.
    /// </summary>
    private const int MaxText = 600;

    /// <summary>The reply without content: an uploaded piece was taken, or the call is still running and has to be polled again.</summary>
    private static readonly AdminReply Accepted = new(true, []);

    /// <summary>
    /// The refusal for a call that this node does not know (any more), or for an uploaded piece that does not continue it.
    /// </summary>
    private static readonly AdminReply Dropped = new(false, ["it has restarted, or has dropped the request because its sender was silent"]);

    /// <summary>The operators' calls in progress, by the ids that their senders have chosen.</summary>
    private readonly OpenRequests<OpenStateRequest> _open = new(streams.ActorSystem.Scheduler, MaxOpen, IdleTimeout);

    /// <summary>Turns a node's refusal of a <c>state</c> request into a message for the operator.</summary>
    public static string Explain(string node, AdminReply refusal) => $"{node} refused: {string.Join(' ', refusal.Lines)}";

    /// <summary>
    /// Answers one <c>state</c> request, given its words after the verb: says where a stream runs, or uploads data for a call, starts it,
    /// fetches its answer, or ends it. Only the supervisor calls it, so the requests of one call arrive one after the other.
    /// </summary>
    public Task<AdminReply> RunAsync(string[] words, Address? sender) => words switch
    {
        ["where", .. var stream] => Task.FromResult(StreamPlace.Describe(streams, string.Join(' ', stream))),
        ["put", var id, var offset, var piece] => Task.FromResult(Put(id, offset, Convert.FromBase64String(piece))),
        ["end", var id] => Task.FromResult(_open.Close(id)),
        ["run" or "get", var id, ..] when _open.Find(id) is null => Task.FromResult(Dropped),
        ["run", var id, .. var json] when _open.Find(id) is { } call => Start(id, call, string.Join(' ', json), sender),
        ["get", var id, var offset] when _open.Find(id) is { Outcome: not null } call && AdminWords.Number<int>(offset) is { } at =>
            GetAsync(id, call, at),
        _ => AdminWords.Malformed,
    };

    /// <summary>
    /// Appends an uploaded piece to a call's data. The piece at offset 0 opens the call. It refuses if too many calls are open, the call is
    /// unknown or has started, the offset is not the end of the data, or the data would become too large.
    /// </summary>
    private AdminReply Put(string id, string offset, byte[] piece)
    {
        if (offset == "0" && (_open.Find(id) ?? _open.Open(id, () => new OpenStateRequest())) is null)
        {
            return AdminWords.Refusal($"{MaxOpen} requests of operators are running on it already. Try again later");
        }

        if (_open.Find(id) is not { Outcome: null } call || offset != $"{call.Bytes.Length}")
        {
            return Dropped;
        }

        if (call.Bytes.Length + piece.Length > MaxRequestBytes)
        {
            _open.Close(id);
            return AdminWords.Refusal($"a request may have at most {MaxRequestBytes >> 20} MiB");
        }

        call.Bytes.Write(piece);
        return Accepted;
    }

    /// <summary>
    /// Starts the read or change that the JSON describes, with the call's uploaded data, and replies like a first poll for its answer. A
    /// repeated request does not start it again, and an invalid one is refused.
    /// </summary>
    private Task<AdminReply> Start(string id, OpenStateRequest call, string json, Address? sender)
    {
        if (JsonSerializer.Deserialize<StateRequest>(json) is not { Stream: not null, Key: not null, Who: not null } request
            || !Enum.IsDefined(request.Action) || (request.Action == StateAction.Change && StateRequest.DateOf(request.Key) is null))
        {
            return AdminWords.Malformed;
        }

        StateRouter router = new(streams, request with { Who = $"{Plain(request.Who)} through {AdminWords.Identify(streams, sender)}" });
        call.Outcome ??= router.RunAsync(call.Bytes.GetBuffer().AsMemory(0, (int)call.Bytes.Length), call.Ending.Token);
        return GetAsync(id, call, 0);

        static string Plain(string text) => string.Concat(text.Take(MaxText).Select(c => char.IsControl(c) ? ' ' : c));
    }

    /// <summary>
    /// Waits briefly for a started call, and replies with its outcome and the piece of its answer from offset <c>at</c>. The reply is empty
    /// while the call still runs. The last piece closes the call.
    /// </summary>
    private async Task<AdminReply> GetAsync(string id, OpenStateRequest call, int at)
    {
        Task waited = call.Outcome!.WaitAsync(LongRequest.MaxWait, CancellationToken.None);
        await waited.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!call.Outcome.IsCompleted)
        {
            return Accepted;
        }

        StateOutcome outcome = await call.Outcome.ConfigureAwait(false);
        ReadOnlyMemory<byte> rest = outcome.Data[at..];
        int piece = Math.Min(rest.Length, Math.Min(PieceBytes, streams.Environment.Transport.MaxFrameBytes - ReplyBytes));
        if (piece == rest.Length)
        {
            _open.Close(id);
        }

        // SQLite's messages may quote a value of any length.
        outcome = outcome.Text.Length > MaxText ? outcome with { Text = $"{outcome.Text[..MaxText]}..." } : outcome;
        return new(true, [JsonSerializer.Serialize(outcome), $"{outcome.Data.Length}"]) { Data = rest[..piece] };
    }

    /// <summary>
    /// One operator's read or change of a state, from the first uploaded byte until its answer is fetched or it is dropped.
    /// </summary>
    private sealed class OpenStateRequest : IDisposable
    {
        /// <summary>The request's data, as far as the operator has uploaded it.</summary>
        public MemoryStream Bytes { get; } = new();

        /// <summary>Cancels the running request when it is closed or dropped.</summary>
        public CancellationTokenSource Ending { get; } = new();

        /// <summary>The result of the request; null until the operator starts it.</summary>
        public Task<StateOutcome>? Outcome { get; set; }

        // Asynchronously, so that the request's continuations do not run on the scheduler's thread.
        public void Dispose() => _ = Ending.CancelAsync();
    }
}
