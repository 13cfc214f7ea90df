using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Backup;

/// <summary>A backup folder of format 1, which every later release must restore. Never replace the sample.</summary>
/// <remarks>
/// A <see cref="BackedUpBank"/> has written it: 2 deposits for anna, 3 for bob and 25 for <c>main</c>; whole backups; a command that has
/// thrown; 5 deposits for <c>main</c>; the <see cref="Moment"/>; the deletion of bob; 4 deposits for <c>main</c>.
/// </remarks>
[Collection(VirtualTime.Name)]
public sealed class BackupFolderFormatSpec
{
    private const string Moment = "2030-01-01T00:00:40.185Z";

    [Theory]
    [InlineData(Moment, 30, "anna=2 bob=3")]
    [InlineData(null, 34, "anna=2")]
    public async Task The_sample_must_be_restored_from_code(string? until, long balance, string tenants)
    {
        using ReleasedFolders sample = new("backup-folder-1.tar.gz");
        RestoreOptions options = new() { Until = until is null ? null : DateTimeOffset.Parse(until, null) };
        await using VirtualHosts hosts = new(
            1,
            host => host.Services.AddRaftStream<Deposit>(BackedUpBank.Main).AddRaftCatalog<Account, Deposit>("accounts"),
            akka => akka.WithActors((system, _) => RaftBackup.RestoreAsync(system, [sample.Path], options))
                .WithRaftStream<Account>(BackedUpBank.Main));
        BackedUpBank.Expect(await hosts.RunToolAsync("backup", "--verify", sample.Path), 0, "All files are there and intact");

        await hosts.StartAllAsync();

        Assert.Equal(balance, await hosts[1].GetRequiredService<RaftStream<Deposit>>().QueryAsync(new Balance()));
        Assert.Equal(tenants, await BackedUpBank.TenantsAsync(hosts));
    }
}
