using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Dispatch;
using RaftActors.Internal.Client.Requests;
using RaftActors.Internal.Members.FsmCaller;
using RaftActors.Internal.Members.FsmCaller.Stores;

namespace RaftActors.TestKit.Local;

/// <summary>
/// One life of a member, from a start to a crash or stop: its actor system and the turns of its actors that wait. Akka makes the dispatcher, scheduler and so on
/// from class names in the configuration; a key in that configuration leads them here.
/// </summary>
internal sealed class MemberRun
{
    public const string KeyPath = "raft-actors-testkit.run";

    private static readonly ConcurrentDictionary<string, MemberRun> Runs = new();
    private static long _count;

    private readonly Lock _lock = new();
    private readonly List<IRunnable> _ready = [];
    private CallbackWatch? _blocked;
    private IRunnable? _withheld;

    public MemberRun(LocalCluster cluster, LocalMember member)
    {
        Cluster = cluster;
        Member = member;
        Key = $"run-{Interlocked.Increment(ref _count)}";
        Runs[Key] = this;
    }

    public string Key { get; }

    public LocalCluster Cluster { get; }

    public LocalMember Member { get; }

    public bool Alive { get; private set; } = true;

    public ActorSystem? System { get; set; }

    public RaftStreams? Streams { get; set; }

    /// <summary>Where frames from peers go; null until the transport has started.</summary>
    public IActorRef? Receiver { get; set; }

    public Dictionary<NodeId, IActorRef> ReturnPaths { get; } = [];

    /// <summary>The states on disk. The actor system is abandoned at the end, so nobody else would close their files.</summary>
    public List<MemberStore> Stores { get; } = [];

    public int Ready
    {
        get
        {
            lock (_lock)
            {
                return _ready.Count;
            }
        }
    }

    public static MemberRun Of(Akka.Configuration.Config config) =>
        Runs.TryGetValue(config.GetString(KeyPath), out MemberRun? run) ? run : throw new InvalidOperationException("This configuration belongs to a LocalCluster that is gone.");

    public void Enqueue(IRunnable work)
    {
        Cluster.NoteThread();
        lock (_lock)
        {
            // What a crashed process would have done next does not happen.
            if (!Alive)
            {
                return;
            }

            if (IsBlocked(work))
            {
                _withheld = work;
            }
            else
            {
                _ready.Add(work);
            }
        }
    }

    /// <summary>Gives a stream's state machine no turn until <see cref="Unblock"/>, as if its thread were blocked.</summary>
    public void Block(RaftStream stream)
    {
        lock (_lock)
        {
            Unblock();
            _blocked = stream.Link.Calls;
            _withheld = _ready.Find(IsBlocked);
            _ready.RemoveAll(IsBlocked);
        }
    }

    public void Unblock()
    {
        lock (_lock)
        {
            if (_withheld is not null && Alive)
            {
                _ready.Add(_withheld);
            }

            (_blocked, _withheld) = (null, null);
        }
    }

    public IRunnable Take(int index)
    {
        lock (_lock)
        {
            IRunnable work = _ready[index];
            _ready.RemoveAt(index);
            return work;
        }
    }

    public void End()
    {
        lock (_lock)
        {
            Alive = false;
            _ready.Clear();
        }

        Runs.TryRemove(Key, out _);
        Stores.ForEach(store => store.Close());
    }

    private bool IsBlocked(IRunnable work) => work is MachineMailbox mailbox && mailbox.Calls == _blocked;
}
