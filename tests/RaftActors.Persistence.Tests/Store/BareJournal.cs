using RaftActors.Tests.Shared;

namespace RaftActors.Persistence.Tests.Store;

/// <summary>The journal's state machine on its store, without a stream, so that a test decides where batches end.</summary>
internal sealed class BareJournal : IApplyContext, IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly JournalStateMachine _machine = new();

    public BareJournal()
    {
        Store = ((IStateOnDisk)_machine).OpenStore(_folder.Path);
        Store.BeginBatch();
        Store.BeginVersionRaise(Id, Now);
        _machine.OnVersionRaised(0, 1);
        Store.EndCommand(keepChanges: true);
    }

    public IStateStore Store { get; }

    public EntryId Id => default;

    public int Version => 1;

    public DateTimeOffset Now => DateTimeOffset.UnixEpoch;

    /// <summary>Returns the outcomes, or the rejection, as text.</summary>
    public string Apply(byte[] command, bool keepChanges)
    {
        Store.BeginCommand(Id, Now);
        try
        {
            return Convert.ToHexString(_machine.Apply(command, this));
        }
        catch (CommandRejectedException e)
        {
            keepChanges = false;
            return e.Message;
        }
        finally
        {
            Store.EndCommand(keepChanges);
        }
    }

    public void NextBatch()
    {
        Store.CommitBatch();
        Store.BeginBatch();
    }

    public void Dispose()
    {
        Store.Dispose();
        _folder.Dispose();
    }

    // A test sends the sweeps itself.
    void IApplyContext.Schedule(string key, object command, DateTimeOffset due)
    {
    }

    void IApplyContext.Schedule(string key, object command, TimeSpan delay)
    {
    }

    void IApplyContext.Cancel(string key)
    {
    }
}
