using Microsoft.EntityFrameworkCore.ChangeTracking;
using RaftActors.Sqlite.Sql;

namespace RaftActors.EntityFrameworkCore.ContextStateMachine;

/// <summary>The context of one handler. A change tracker that lived longer would be state that no snapshot has.</summary>
internal sealed class ContextScope : IUnitOfWork
{
    // The handler knows that the tracker still has changes, because saving them has failed or it has not had them accepted.
    private bool _mayHaveChanges;

    public ContextScope(DbContext context)
    {
        Context = context;
        context.SavedChanges += (_, saved) => _mayHaveChanges = !saved.AcceptAllChangesOnSuccess;
        context.SaveChangesFailed += (_, failed) =>
        {
            _mayHaveChanges = true;
            if (failed.Exception is DbUpdateConcurrencyException conflict)
            {
                // Members must give the same reason, whichever version of EF Core they have.
                Rejections.Mark(conflict, "The data has been changed or deleted since it was read.");
            }
        };
    }

    public DbContext Context { get; }

    public Exception? FindUnfinished()
    {
        try
        {
            return !_mayHaveChanges && Context.ChangeTracker.HasChanges() && Context.ChangeTracker.Entries().First(IsChanged) is var entry
                ? new InvalidOperationException(
                    $"The handler has left a change to {entry.Metadata.DisplayName()} unsaved. Call SaveChanges, or discard the changes "
                    + "with ChangeTracker.Clear.")
                : null;
        }
        catch (ObjectDisposedException)
        {
            // A handler may dispose its context, out of habit.
            return null;
        }
        catch (Exception e)
        {
            return e;
        }

        static bool IsChanged(EntityEntry entry) => entry.State != EntityState.Unchanged;
    }

    public void Discard()
    {
        try
        {
            Context.Dispose();
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The handler's outcome is decided, and an override of Dispose must not turn it into a failure of the store.
        }
    }
}
