using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests;

[Trait("Tier", "Quick")]
public sealed class FolderIdSpec
{
    [Fact]
    public void An_ID_must_have_one_holder_at_a_time_and_belong_to_its_folder()
    {
        using TemporaryFolder folder = new();
        using FolderId first = FolderId.TryLock(folder.File("a/process-1"))!;
        using FolderId other = FolderId.TryLock(folder.File("b/process-1"))!;
        Assert.Null(FolderId.TryLock(folder.File("a/process-1")));

        first.Dispose();

        using FolderId next = FolderId.TryLock(folder.File("a/process-1"))!;
        Assert.Equal(first.Value, next.Value);
        Assert.NotEqual(first.Value, other.Value);
    }

    [Theory]
    [InlineData("000102030405060708090A0B0C0D0E0F", true)]
    [InlineData("00000000000000000000000000000000", false)]
    [InlineData("000102030405060708", false)]
    public void A_stored_ID_must_be_kept_unless_it_is_damaged(string stored, bool isKept)
    {
        using TemporaryFolder folder = new();
        File.WriteAllBytes(folder.File("process-1"), Convert.FromHexString(stored));

        using FolderId id = FolderId.TryLock(folder.File("process-1"))!;

        Assert.Equal(isKept, id.Value.StartsWith(stored, StringComparison.Ordinal));
    }
}
