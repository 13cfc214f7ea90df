using static RaftActors.Sqlite.Native.Sqlite3;

namespace RaftActors.Sqlite.Native;

/// <summary>A large parameter that SQLite reads in place, without a copy. Whoever binds it keeps it alive while it is bound.</summary>
/// <param name="length">The number of its bytes.</param>
/// <param name="isText">True for a text in UTF-8, and false for a blob.</param>
internal sealed unsafe class PinnedValue(int length, bool isText)
{
    private const nint Static = 0;

    public byte[] Bytes { get; } = GC.AllocateUninitializedArray<byte>(length, pinned: true);

    public bool IsText => isText;

    /// <summary>Returns SQLite's result code.</summary>
    public int BindTo(nint statement, int index)
    {
        fixed (byte* start = Bytes)
        {
            return isText
                ? sqlite3_bind_text(statement, index, start, Bytes.Length, Static)
                : sqlite3_bind_blob(statement, index, start, Bytes.Length, Static);
        }
    }
}
