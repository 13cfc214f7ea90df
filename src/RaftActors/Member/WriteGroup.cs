using Akka.Actor;
using Akka.Dispatch;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members;

/// <summary>
/// The members of this node whose events wait for the write-ahead log. Its actor gets one message for all of them, and none while it is
/// writing: it comes back for more after each sync. Thread-safe.
/// </summary>
internal sealed class WriteGroup(IActorRef journal) : IWriteGroup, IRunnable, INoSerializationVerificationNeeded
{
    private readonly Lock _gate = new();
    private readonly Queue<IMember> _ready = new();
    private bool _isWithJournal;

    /// <summary>A journal that writes through the group.</summary>
    internal interface IMember
    {
        /// <summary>Makes one write of the events that wait; null if there are none any more.</summary>
        IWriteGroup.IWrite? Take();
    }

    /// <summary>Events of this member wait, and it has no write under way.</summary>
    public void Add(IMember member)
    {
        lock (_gate)
        {
            _ready.Enqueue(member);
            if (_isWithJournal)
            {
                return;
            }

            _isWithJournal = true;
        }

        Send();
    }

    public IWriteGroup.IWrite? Take()
    {
        while (Next() is { } member)
        {
            if (member.Take() is { } write)
            {
                return write;
            }
        }

        return null;
    }

    public void Release()
    {
        lock (_gate)
        {
            _isWithJournal = _ready.Count > 0;
            if (!_isWithJournal)
            {
                return;
            }
        }

        Send();
    }

    public void Run() => journal.Tell(this, ActorRefs.NoSender);

    public void Execute() => Run();

    private IMember? Next()
    {
        lock (_gate)
        {
            return _ready.TryDequeue(out IMember? member) ? member : null;
        }
    }

    // Deferred, so that the streams that are about to run join this sync, and a leader sends its entries before it wakes the log's thread.
    private void Send()
    {
        if (!WorkScheduler.TryDefer(this))
        {
            Run();
        }
    }
}
