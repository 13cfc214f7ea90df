using RaftActors.Determinism.Substitutes;
using RaftActors.Tests.Shared;

namespace RaftActors.LifeCycle.Tests.Scheduler;

[Collection(VirtualTime.Name)]
[Trait("Tier", "Quick")]
public sealed class DriveSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private Drive _drive;

    public DriveSpec() => _drive = new Drive(_folder.File("drive"));

    [Fact]
    public void A_loss_of_power_tears_what_is_not_synced_and_a_kill_does_not()
    {
        Write("log", "aaa", isSynced: true);
        Files.TrySyncFolder(_drive.Folder);
        Write("log", "abb", isSynced: false);

        Assert.Equal(["log=aaa", "log=aab", "log=aba", "log=abb"], Outcomes(losesPower: true));
        Assert.Equal(["log=abb"], Outcomes(losesPower: false));

        _drive = _drive.CopyTo(_folder.File("after a kill"), losesPower: false);
        Assert.Equal(["log=aaa", "log=aab", "log=aba", "log=abb"], Outcomes(losesPower: true));
    }

    [Fact]
    public void A_name_is_durable_only_after_a_sync_of_its_folder()
    {
        Write("old", "a", isSynced: true);
        Assert.Equal(["", "old=a"], Outcomes(losesPower: true));

        Files.TrySyncFolder(_drive.Folder);
        Write("new", "b", isSynced: true);
        File.Move(Path.Combine(_drive.Folder, "new"), Path.Combine(_drive.Folder, "old"), overwrite: true);
        Assert.Equal(["old=a", "old=b"], Outcomes(losesPower: true));

        Files.TrySyncFolder(_drive.Folder);
        Assert.Equal(["old=b"], Outcomes(losesPower: true));
    }

    public void Dispose() => _folder.Dispose();

    private static string Describe(string path) =>
        $"{Path.GetFileName(path)}={string.Concat(File.ReadAllText(path).Chunk(512).Select(sector => sector.Distinct().Single()))}";

    private void Write(string name, string sectors, bool isSynced)
    {
        using FileStream file = new(Path.Combine(_drive.Folder, name), FileMode.OpenOrCreate);
        file.Write([.. sectors.SelectMany(letter => Enumerable.Repeat((byte)letter, 512))]);
        if (isSynced)
        {
            Files.TrySync(file.SafeFileHandle, metadata: false);
        }
    }

    private IEnumerable<string> Outcomes(bool losesPower) => Enumerable.Range(0, 200)
        .Select(_ => _drive.CopyTo(_folder.File(Path.GetRandomFileName()), losesPower))
        .Select(copy => string.Join(' ', Directory.GetFiles(copy.Folder).Select(Describe))).Distinct().Order(StringComparer.Ordinal);
}
