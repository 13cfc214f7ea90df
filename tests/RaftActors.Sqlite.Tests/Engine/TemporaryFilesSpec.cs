using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using RaftActors.Sqlite.Native;

namespace RaftActors.Sqlite.Tests.Engine;

/// <summary>A container with a read-only root has no folder for temporary files.</summary>
public sealed unsafe class TemporaryFilesSpec
{
    private const int NoTemporaryFolder = 6410;

    private static readonly Vfs* Original = Sqlite3.sqlite3_vfs_find(null);

    [Fact]
    public void Without_a_temporary_folder_a_large_command_must_be_applied_or_undone()
    {
        const string Rows = """
            CREATE TABLE t (id INTEGER PRIMARY KEY, v);
            WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 200) INSERT INTO t SELECT i, zeroblob(4000) FROM n
            """;
        string name = Vfs.Derive(null, "read-only-root", static vfs => vfs->Open = &Open);
        using TestStore store = new(Rows, TestStore.Options with { Vfs = name });

        Assert.Null(store.Apply("UPDATE t SET v = randomblob(3999)"));
        Assert.NotNull(store.Apply("UPDATE t SET v = zeroblob(4000); INSERT INTO t VALUES (1, 0)"));

        Assert.Equal("200", store.Text("SELECT count(*) FROM t WHERE length(v) = 3999"));
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Open(Vfs* vfs, byte* name, VfsFile* file, int flags, int* granted)
    {
        file->Methods = null;
        return name is null ? NoTemporaryFolder : Original->Open(Original, name, file, flags, granted);
    }
}
