using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Files;

/// <summary>Runs the checkpoints of one file so that they cannot meet SQLite's WAL-reset bug. Thread-safe.</summary>
/// <remarks>
/// Before SQLite 3.51.3, except from 3.44.6 and 3.50.7 on in their series, a checkpoint does not notice if another connection restarts the
/// WAL while it begins. It then marks new frames as copied, and their transactions are lost. A writer restarts the WAL only when all its
/// frames are copied. So a checkpoint is safe if it begins with a frame left to copy, and no other checkpoint can copy that frame first.
/// </remarks>
internal sealed class WalCheckpoints
{
    // Positions in the WAL's index, in words: https://sqlite.org/walformat.html. All libraries with the bug have this version of it.
    private const int IndexVersion = 3007000;
    private const int LastFrameWord = 4;
    private const int CopiedFramesWord = 24;

    private readonly Lock _running = new();

    /// <summary>Copies what no reader needs any more, without waiting. Null while another checkpoint runs.</summary>
    public (int Frames, int Copied)? TryRun(Database db)
    {
        if (!_running.TryEnter())
        {
            return null;
        }

        try
        {
            // A restart resets the last frame first. Read in this order, a WAL that is restarting never seems to have frames left.
            ReadOnlySpan<uint> index = db.WalIndex(0);
            int copied = (int)Volatile.Read(in index[CopiedFramesWord]);
            int frames = (int)Volatile.Read(in index[LastFrameWord]);
            if (index[0] != IndexVersion || copied < frames)
            {
                return db.Checkpoint();
            }

            return copied == frames ? (frames, copied) : (frames, 0);
        }
        finally
        {
            _running.Exit();
        }
    }
}
