using System.Text;
using Akka.Actor;

namespace RaftActors.Internal.Network.Adapter;

/// <summary>
/// A quarantine between this process and one other, which the adapter enforces in place of Akka.Remote. Akka.Remote knows a process by
/// the UID in its handshake, and cuts all traffic with it. Shown another UID, it connects again, and the adapter lets only RaftActors' own
/// messages pass. Thread-safe.
/// </summary>
/// <param name="uid">The peer's real UID.</param>
internal sealed class Quarantine(long uid)
{
    private int _generation = 1;
    private int _idleTicks;
    private volatile bool _isOwn;

    /// <summary>What Akka.Remote is told instead of the peer's UID.</summary>
    public long Alias => uid ^ Volatile.Read(ref _generation);

    /// <summary>This side has quarantined the peer; otherwise it has only been told of the peer's quarantine.</summary>
    public bool IsOwn
    {
        get => _isOwn;
        set => _isOwn = value;
    }

    /// <summary>Both sides decide by this, so neither sends what the other would refuse.</summary>
    public static bool LetsPass(WireEnvelope envelope)
    {
        WireMessage content = envelope.Message.Content;
        return !envelope.IsSystemMessage
            && (content.IsPeerFrame || content.IsOfClients || content.IsOfOperators
                || envelope.Message.SelectsRaft() || envelope.Message.SelectsRaftService() || IsOurs(envelope.Recipient)
                || (content.IsActorIdentity && IsOurs(envelope.Sender)));
    }

    /// <summary>As in Akka.Remote's own quarantine. The dead letters answer a <c>Watch</c> and an <c>Identify</c> at once.</summary>
    public void Bounce(WireEnvelope envelope, ExtendedActorSystem system)
    {
        if (IsOwn)
        {
            Volatile.Write(ref _idleTicks, 0);
        }

        WireMessage message = envelope.Message;
        object letter;
        try
        {
            string? manifest = message.Manifest.IsEmpty ? null : Encoding.UTF8.GetString(message.Manifest);
            letter = system.Serialization.Deserialize(message.Bytes.ToArray(), message.Serializer, manifest);
        }
        catch (Exception)
        {
            // The application's serializers may throw anything, and need not read what they write.
            return;
        }

        system.DeadLetters.Tell(
            letter, envelope.Sender.IsEmpty ? null : system.Provider.ResolveActorRef(Encoding.UTF8.GetString(envelope.Sender)));
    }

    /// <summary>Akka.Remote has refused a connection on which it was shown this UID. It may quarantine an alias too.</summary>
    public void OnRefused(long shown)
    {
        IsOwn = true;
        int generation = Volatile.Read(ref _generation);
        if (shown == (uid ^ generation))
        {
            Interlocked.CompareExchange(ref _generation, generation + 1, generation);
        }
    }

    /// <summary>Called every second. Returns for how many the application has sent nothing that would prolong the quarantine.</summary>
    public int Tick() => Interlocked.Increment(ref _idleTicks);

    private static bool IsOurs(ReadOnlySpan<byte> actor) =>
        ActorPath.TryParse(Encoding.UTF8.GetString(actor), out ActorPath? path) && path.Elements switch
        {
            ["user", "raft", ..] => true,
            ["system", var name] => name.StartsWith("raft-", StringComparison.Ordinal),
            _ => false,
        };
}
