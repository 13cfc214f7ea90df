using Akka.Actor;
using RaftActors.Protocol;

namespace RaftActors.Dcf;

// The state of the application, for a node that lacks entries.
public sealed partial class Dcf
{
    private const int MaxBlockBytes = 1 << 20;
    private const int ReadAttempts = 5;
    private static readonly TimeSpan StateWait = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// Registers the callback that writes the application's state for a node that lacks entries (<see cref="FetchStateAsync"/>). Anyone who
    /// can reach the port of this node can ask for it, as with all traffic between nodes: use TLS on an untrusted network.
    /// </summary>
    /// <param name="callback">May be called for several nodes at the same time.</param>
    /// <exception cref="InvalidOperationException">The node is started already.</exception>
    public void RegisterStateSource(StateSource callback) => Register(() => _callbacks.StateSource = callback);

    /// <summary>
    /// Fetches the application's state from another node, after a <see cref="DcfMissingLogException"/>. That node's application writes it
    /// (<see cref="RegisterStateSource"/>) into a file below its data path,
    /// and this one reads it from there. When the state is in place here, <see cref="ResumeAsync"/> continues after it.
    /// </summary>
    /// <param name="stream">The stream.</param>
    /// <param name="destination">Where the state goes. When the call fails, a part of it may be there.</param>
    /// <param name="from">The node that gives it; null for the leader.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The last entry that is in the state.</returns>
    /// <exception cref="RaftActorsException">No such node, or it does not answer, or its application gives no state.</exception>
    public async Task<LogIndex> FetchStateAsync(
        StreamId stream, Stream destination, uint? from = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(destination);
        StreamStatus status = await GetStream(stream).GetStatusAsync(cancellationToken).ConfigureAwait(false);
        NodeId source = from is { } id ? new NodeId(id) : status.Leader;
        if (source == NodeId || status.Membership.Find(source) is not { } member)
        {
            throw new RaftActorsException(
                source.IsNone
                    ? $"Stream {stream} has no leader now; name the node to fetch the state from."
                    : $"Node {source} is not another node of stream {stream}.");
        }

        string protocol = ((ExtendedActorSystem)System).Provider.DefaultAddress.Protocol;
        string root = member.Address.Contains("://", StringComparison.Ordinal)
            ? member.Address
            : $"{protocol}://{System.Name}@{member.Address}";
        ActorSelection there = System.ActorSelection($"{root}/user/{StateSourceActor.Name}");
        byte[] opened = await AskAsync(
            there, source, StateFrames.Numbers(StateFrames.Open, stream.Value), cancellationToken).ConfigureAwait(false);
        _ = StateFrames.TryReadNumbers(opened, out ulong transfer, out _);
        long offset = 0;
        while (true)
        {
            byte[] answer = await AskAsync(
                there, source, StateFrames.Numbers(StateFrames.Read, transfer, offset), cancellationToken).ConfigureAwait(false);
            if (answer[0] == StateFrames.NotYet)
            {
                await Task.Delay(StateWait, cancellationToken).ConfigureAwait(false);
                continue;
            }

            (LogIndex index, long length, ReadOnlyMemory<byte> data) = StateFrames.ReadPart(answer);
            await destination.WriteAsync(data, cancellationToken).ConfigureAwait(false);
            offset += data.Length;
            if (offset >= length)
            {
                there.Tell(StateFrames.Numbers(StateFrames.Close, transfer), ActorRefs.NoSender);
                return index;
            }
        }
    }

    private void StartStateSource(string folder)
    {
        long frame = System.Settings.Config.GetByteSize("akka.remote.dot-netty.tcp.maximum-frame-size", 128_000) ?? 128_000;
        int block = (int)Math.Min(frame / 2, MaxBlockBytes);
        Props source = Props.Create(() => new StateSourceActor(_callbacks, Path.Combine(folder, "transfers"), block));
        System.ActorOf(source.WithDispatcher(UserCode), StateSourceActor.Name);
    }

    /// <summary>Reading is asked for again; what was opened in vain is deleted there after a while.</summary>
    private static async Task<byte[]> AskAsync(ActorSelection there, NodeId source, byte[] request, CancellationToken cancellationToken)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                byte[] answer = await there.Ask<byte[]>(request, AskWait, cancellationToken).ConfigureAwait(false);
                return answer is [StateFrames.Failed, ..]
                    ? throw new RaftActorsException($"Node {source} cannot provide its state: {StateFrames.ReasonOf(answer)}.")
                    : answer;
            }
            catch (AskTimeoutException e) when (attempt >= ReadAttempts)
            {
                throw new RaftActorsException($"Node {source} does not answer.", e);
            }
            catch (AskTimeoutException)
            {
                // The next attempt may reach it.
            }
        }
    }
}
