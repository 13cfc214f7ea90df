using Akka.Actor;
using Akka.Dispatch;
using RaftActors.Internal.Scheduling;

namespace RaftActors.Internal.Members;

/// <summary>
/// The members of this node whose events wait for the write-ahead log. The journal's actor gets this object as one message for all of them,
/// and no further message while it is writing: it takes more by itself after each sync. Thread-safe.
/// </summary>
internal sealed class WriteGroup(IActorRef journal) : IWriteGroup, IRunnable, INoSerializationVerificationNeeded
{
    /// <summary>
    /// Guards <see cref="_ready"/> and <see cref="_isJournalNotified"/>, which the members' actors share with the journal's actor.
    /// </summary>
    private readonly Lock _gate = new();

    /// <summary>The members that have events to write and no write in progress, in the order in which they became ready.</summary>
    private readonly Queue<IMember> _ready = new();

    /// <summary>
    /// True from when this group is scheduled to go to the journal's actor until that actor releases it with nothing ready. Meanwhile a
    /// member that becomes ready needs no message of its own.
    /// </summary>
    private bool _isJournalNotified;

    /// <summary>
    /// The queue of one member's unwritten events, from which the group takes writes. <see cref="Log.JournalTail"/> implements it.
    /// </summary>
    internal interface IMember
    {
        /// <summary>
        /// Turns the member's waiting events into one write; null if none wait any more, as after the member has stopped.
        /// </summary>
        IWriteGroup.IWrite? Take();
    }

    /// <summary>
    /// Queues a member that has events to write and no write in progress, and notifies the journal's actor unless it is notified already.
    /// </summary>
    public void Add(IMember member)
    {
        lock (_gate)
        {
            _ready.Enqueue(member);
            if (_isJournalNotified)
            {
                return;
            }

            _isJournalNotified = true;
        }

        SendToJournal();
    }

    /// <summary>
    /// Returns the write of the member that has waited longest; null if no member has one. The journal's actor calls it to fill a batch.
    /// </summary>
    public IWriteGroup.IWrite? Take()
    {
        while (DequeueReady() is { } member)
        {
            if (member.Take() is { } write)
            {
                return write;
            }
        }

        return null;
    }

    /// <summary>
    /// Called by the journal's actor when it has found no more writes. If a member has become ready since then, the group is sent to that
    /// actor again. Otherwise the next <see cref="Add"/> sends it.
    /// </summary>
    public void Release()
    {
        lock (_gate)
        {
            _isJournalNotified = _ready.Count > 0;
            if (!_isJournalNotified)
            {
                return;
            }
        }

        SendToJournal();
    }

    /// <summary>
    /// Sends this group to the journal's actor, which then takes the waiting writes. The scheduler calls it as deferred work.
    /// </summary>
    public void Run() => journal.Tell(this, ActorRefs.NoSender);

    /// <summary>
    /// Sends this group to the journal's actor, like <see cref="Run"/>. <see cref="IRunnable"/> requires it, for execution as a thread pool
    /// work item.
    /// </summary>
    public void Execute() => Run();

    /// <summary>Removes and returns the member that has waited longest to write; null if none waits.</summary>
    private IMember? DequeueReady()
    {
        lock (_gate)
        {
            return _ready.TryDequeue(out IMember? member) ? member : null;
        }
    }

    /// <summary>
    /// Sends this group to the journal's actor, if possible after the work that is already queued for the consensus threads. So streams
    /// that are about to run join this sync, and a leader sends its entries before it wakes the log's thread.
    /// </summary>
    private void SendToJournal()
    {
        if (!WorkScheduler.TryDefer(this))
        {
            Run();
        }
    }
}
