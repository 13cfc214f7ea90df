using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Protocol;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// Sends the steps of commits that are too large for one log entry to the members, in parts, while this node holds the write lock. Parts
/// change no row, so after any failure here the commit is certainly not applied.
/// </summary>
/// <param name="client">The client of the database.</param>
/// <param name="ticket">The ID of the node's turn in the write lock's queue. Members keep parts only while it is the head.</param>
internal sealed class PartSender(DatabaseClient client, long ticket)
{
    /// <summary>
    /// The size in bytes of one part of a large commit, unless the limit of a log entry is lower. Larger parts would be large objects for
    /// the garbage collector, and SQLite reads the whole of each record whose key it compares.
    /// </summary>
    private const int MaxPartBytes = 60 << 10;

    /// <summary>
    /// The lowest size in bytes of one part of a large commit. It matters only if <c>max-entry-size</c> is so small that the entry's own
    /// overhead would leave no space.
    /// </summary>
    private const int MinPartBytes = 64;

    /// <summary>
    /// How many parts of a large commit may be proposed and not yet answered. It is limited, because renewals of the lock and the entries
    /// of other nodes wait behind them.
    /// </summary>
    private const int MaxInFlight = 32;

    /// <summary>
    /// The disk space that a large write needs, as a multiple of its size. For a while, a member has it in its Raft log, its stored parts,
    /// SQLite's WAL, and the batch's redo log, which holds texts as UTF-16.
    /// </summary>
    private const int CopiesOnDisk = 5;

    /// <summary>The pause before parts are sent again after one was not stored.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// How many large commits this node has begun to send since it got the write lock. The count numbers each <see cref="Upload"/>, so that
    /// members can tell their parts apart.
    /// </summary>
    private int _uploads;

    /// <summary>
    /// Splits a commit's steps into parts, and proposes them until all are stored, in order. Returns the <see cref="Upload"/> that the
    /// final commit has to name; null if the lock is lost. The call's timeout applies to each part.
    /// </summary>
    /// <param name="steps">The commit's steps.</param>
    /// <param name="onProgress">Called after each part.</param>
    /// <param name="call">The call that waits.</param>
    /// <exception cref="ProposalFailedException">The commit is too large, a part has timed out, or the stream takes no writes.</exception>
    public async ValueTask<Upload?> SendAsync(Step[] steps, Action onProgress, CallContext call)
    {
        int partBytes = Math.Clamp(client.Link.Settings.MaxEntrySize - WriteRequest.EnvelopeBytes, MinPartBytes, MaxPartBytes);
        List<byte[]> parts = PartFormat.Split(steps, partBytes);
        RequireDiskSpace((long)parts.Count * partBytes * CopiesOnDisk);

        int number = ++_uploads;
        int stored = 0;
        Queue<Task<ProposalAnswer>> inFlight = new();
        CallContext sinceProgress = call.Restart(call.Limit);
        while (stored < parts.Count)
        {
            for (int next = stored + inFlight.Count; next < parts.Count && inFlight.Count < MaxInFlight; next++)
            {
                inFlight.Enqueue(client.Propose(new PartRequest(ticket, new(number, next), parts[next]), sinceProgress.Remaining));
            }

            ProposalAnswer answer = await call.AwaitAsync(inFlight.Dequeue(), call.Token).ConfigureAwait(false);
            switch (VerdictOf(answer))
            {
                case Verdict.Blocked:
                    return null;
                case Verdict.Done:
                    // A stored part is never sent again, so its memory is freed.
                    parts[stored] = [];
                    stored++;
                    sinceProgress = call.Restart(call.Limit);
                    onProgress();
                    break;
                case var _ when sinceProgress.HasTimedOut:
                    throw Failures.PartsNotStored();
                default:
                    // Members take parts only in order, so all from this one on are sent again.
                    inFlight.Clear();
                    await call.PauseAsync(RetryDelay).ConfigureAwait(false);
                    break;
            }
        }

        return new(number, stored);
    }

    /// <summary>
    /// Returns the members' verdict on a part, or throws if the stream has refused it. Returns null after any other failure, such as a
    /// change of leader, when another attempt may succeed.
    /// </summary>
    private Verdict? VerdictOf(ProposalAnswer answer) =>
        answer is ProposalCommitted or ProposalRefused ? client.Decode(answer).Verdict : null;

    /// <summary>
    /// Refuses the commit unless this node has the given bytes of free disk space. A disk that fills while the commit is applied would stop
    /// its member. This node's disk is taken as representative of the others.
    /// </summary>
    private void RequireDiskSpace(long bytes)
    {
        try
        {
            client.Link.Resources.States?.Require(bytes);
        }
        catch (IOException)
        {
            throw Failures.NoSpace(bytes);
        }
    }
}
