using System.Diagnostics;
using Akka.Actor;

namespace RaftActors.Internal.Typed;

/// <summary>Something that a <see cref="StreamClientActor"/> asks a member until it has an answer or its time is up.</summary>
internal abstract class ClientCall(IActorRef sender, TimeSpan deadline)
{
    private int _silences;

    public IActorRef Sender => sender;

    public TimeSpan Deadline => deadline;

    /// <summary>Counts the times that it was sent: an answer to an earlier time comes too late.</summary>
    public int Attempt { get; set; }

    /// <summary>How long the next answer may take.</summary>
    public TimeSpan Patience { get; private set; } = TimeSpan.FromSeconds(1);

    public TimeSpan Backoff { get; set; } = TimeSpan.FromMilliseconds(20);

    /// <summary>How often it was sent from one member to another since it last waited: two may take each other for the leader.</summary>
    public int Redirects { get; set; }

    /// <summary>Silence may come from a dead address. It counts as a slow network only when all members were silent in turn.</summary>
    public bool MayNeedMoreTime(bool wasAnswered, int members)
    {
        _silences = wasAnswered ? 0 : _silences + 1;
        return wasAnswered || _silences >= members;
    }

    /// <summary>Sets the patience for the next attempt.</summary>
    public void AttemptTook(TimeSpan time, TimeSpan mostPatience)
    {
        TimeSpan next = RepeatedCommand.NextPatience(Patience, time);
        if (next > Patience)
        {
            Patience = next < mostPatience ? next : mostPatience;
        }
    }

    /// <summary>What the member gets.</summary>
    public abstract object Message(TimeSpan patience);

    /// <summary>What the sender is told when the time is up.</summary>
    public abstract Exception TimeUp();
}

/// <summary>Opens a session for the commands to come. Nobody waits for it alone.</summary>
internal sealed class OpeningCall() : ClientCall(ActorRefs.Nobody, TimeSpan.MaxValue)
{
    public override object Message(TimeSpan patience) => new OpenSession(Wait: patience);

    public override Exception TimeUp() => throw new InvalidOperationException("Opening a session has no end.");
}

internal sealed class QueryCall(IActorRef sender, TimeSpan deadline, ReadOnlyMemory<byte> query, ReadConsistency consistency)
    : ClientCall(sender, deadline)
{
    public ReadFailed LastAnswer { get; set; } = new("no member answered in time", NodeId.None, true);

    public ReadOnlyMemory<byte> Data { get; set; } = query;

    /// <summary>A node of release 0.2.0 could not read it.</summary>
    public bool NeedsOldFormat { get; set; }

    public override object Message(TimeSpan patience) => new Query(Data, consistency, patience);

    public override Exception TimeUp() => new QueryFailedException(LastAnswer);
}

internal sealed class CommandCall(IActorRef sender, TimeSpan deadline, ReadOnlyMemory<byte> command) : ClientCall(sender, deadline)
{
    public ReadOnlyMemory<byte> Data { get; set; } = command;

    /// <summary>Its place among those that wait.</summary>
    public long Ticket { get; set; }

    /// <summary>Its entry in whichever list of the <see cref="CommandQueue"/> holds it.</summary>
    public LinkedListNode<CommandCall> Node => field ??= new(this);

    /// <summary>The same each time that it is sent in a session: what makes repeating safe.</summary>
    public SessionSerial Serial { get; set; }

    /// <summary>Null when nobody wants it.</summary>
    public Activity? Span { get; init; }

    /// <summary>An earlier attempt may have been applied.</summary>
    public bool IsUncertain { get; set; }

    public ProposalAnswer LastAnswer { get; set; } =
        new NotLeader(NodeId.None, null) { Reason = "no member has answered. Check the addresses, the actor system's name and TLS" };

    // Not forwarded: the answer of a member that does not lead says who does, and the next command goes there at once.
    public override object Message(TimeSpan patience) => new Propose(Data, Forward: false, Timeout: patience) { Session = Serial };

    public override Exception TimeUp() =>
        new ProposalFailedException(
            IsUncertain ? new OutcomeUnknown("no member answered in time; the command may have been executed") : LastAnswer);
}
