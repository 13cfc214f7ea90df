using RaftActors.EntityFrameworkCore.Writes;
using RaftActors.Protocol;

namespace RaftActors.EntityFrameworkCore.Client;

/// <summary>
/// Sends the steps of large commits to the members, within one turn of this node. Parts change no row, so after any failure here the
/// commit is certainly not applied.
/// </summary>
/// <param name="client">The database.</param>
/// <param name="ticket">That of the lock.</param>
internal sealed class PartSender(DatabaseClient client, long ticket)
{
    // Larger parts would be large objects for the garbage collector, and SQLite reads the whole of each record whose key it compares.
    private const int MaxPartBytes = 60 << 10;
    private const int MinPartBytes = 64;

    // Renewals of the lock and the entries of other nodes wait behind these.
    private const int MaxInFlight = 32;

    // For a while, a member has the write in its log, its parts, SQLite's WAL, and the batch's redo log, which holds texts as UTF-16.
    private const int CopiesOnDisk = 5;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private int _uploads;

    /// <summary>Returns what the members then have; null if the lock is lost. The call's limit applies to each part.</summary>
    /// <param name="steps">The commit's steps.</param>
    /// <param name="onProgress">Called after each part.</param>
    /// <param name="call">The call that waits.</param>
    /// <exception cref="ProposalFailedException">It is too large, or the stream takes no writes.</exception>
    public async ValueTask<Upload?> SendAsync(Step[] steps, Action onProgress, Call call)
    {
        int partBytes = Math.Clamp(client.Link.Settings.MaxEntrySize - WriteRequest.EnvelopeBytes, MinPartBytes, MaxPartBytes);
        List<byte[]> parts = PartFormat.Split(steps, partBytes);
        RequireDiskSpace((long)parts.Count * partBytes * CopiesOnDisk);

        int number = ++_uploads;
        int stored = 0;
        Queue<Task<ProposalAnswer>> inFlight = new();
        Call sinceProgress = call.Restart(call.Limit);
        while (stored < parts.Count)
        {
            for (int next = stored + inFlight.Count; next < parts.Count && inFlight.Count < MaxInFlight; next++)
            {
                inFlight.Enqueue(client.Propose(new PartRequest(ticket, new(number, next), parts[next]), sinceProgress.Left));
            }

            ProposalAnswer answer = await call.AwaitAsync(inFlight.Dequeue(), call.Token).ConfigureAwait(false);
            switch (VerdictOf(answer))
            {
                case Verdict.Blocked:
                    return null;
                case Verdict.Done:
                    parts[stored++] = [];
                    sinceProgress = call.Restart(call.Limit);
                    onProgress();
                    break;
                case var _ when sinceProgress.IsOver:
                    throw Failures.PartsNotStored();
                default:
                    // Members take parts only in order, so all from this one on are sent again.
                    inFlight.Clear();
                    await call.PauseAsync(Pause).ConfigureAwait(false);
                    break;
            }
        }

        return new(number, stored);
    }

    /// <summary>Null if another attempt may succeed.</summary>
    private Verdict? VerdictOf(ProposalAnswer answer) =>
        answer is ProposalCommitted or ProposalRefused ? client.Decode(answer).Verdict : null;

    // A disk that fills while the commit is applied stops its member. This node's disk stands for those of the others.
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
