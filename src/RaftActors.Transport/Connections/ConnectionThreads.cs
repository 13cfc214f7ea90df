namespace RaftActors.Transport.Connections;

/// <summary>
/// Threads that each wait for one connection, which then does not depend on the thread pool. Their number is limited: a node has few
/// neighbours, and beyond that threads cost more than they save.
/// </summary>
internal sealed class ConnectionThreads(int most)
{
    private int _running;

    /// <summary>False when there are enough already, or the process cannot start another.</summary>
    /// <param name="name">The name of the thread.</param>
    /// <param name="work">It must not throw.</param>
    /// <param name="isPreferred">It may use a reserve of the same size, which the others cannot use up.</param>
    public bool TryStart(string name, Action work, bool isPreferred = false)
    {
        try
        {
            if (Interlocked.Increment(ref _running) <= (isPreferred ? 2L * most : most))
            {
                new Thread(Run) { IsBackground = true, Name = name }.UnsafeStart();
                return true;
            }
        }
        catch (OutOfMemoryException)
        {
            // Starting a thread needs file descriptors.
        }

        Interlocked.Decrement(ref _running);
        return false;

        void Run()
        {
            work();
            Interlocked.Decrement(ref _running);
        }
    }
}
