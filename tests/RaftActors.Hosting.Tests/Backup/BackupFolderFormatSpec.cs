using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting.Tests.Catalog;
using RaftActors.Tests.Shared;
using static RaftActors.Hosting.Tests.Backup.BackedUpBank;

namespace RaftActors.Hosting.Tests.Backup;

/// <summary>A backup folder of format 1, which every later release must restore. Never replace the sample.</summary>
/// <remarks>
/// A <see cref="BackedUpBank"/> has written it: 2 deposits for anna, 3 for bob and 25 for <c>main</c>; whole backups; a command that has
/// thrown; 5 deposits for <c>main</c>; the <see cref="Moment"/>; the deletion of bob; 4 deposits for <c>main</c>.
/// </remarks>
[Collection(VirtualTime.Name)]
public sealed class BackupFolderFormatSpec
{
    private const string Sample = "backup-folder-1.tar.gz";
    private const string Moment = "2030-01-01T00:00:40.185Z";

    [Theory]
    [InlineData(30, "anna=2 bob=3", "--until", Moment)]
    [InlineData(34, "anna=2")]
    public async Task The_tool_must_verify_and_restore_the_sample(long balance, string tenants, params string[] options)
    {
        using ReleasedFolders sample = new(Sample);
        await using BackedUpBank bank = new(1);

        Expect(await bank.Hosts.RunToolAsync("backup", "--verify", sample.Path), 0, "All files are there and intact");
        Expect(await bank.Hosts.RestoreAsync(1, ["--from", sample.Path, .. options]), 0);

        await bank.StartAsync();
        Assert.Equal((balance, tenants), (await bank.BalanceAsync(), await bank.TenantsAsync()));
    }

    [Fact]
    public async Task An_application_must_restore_a_moment_of_the_sample_as_it_starts()
    {
        using ReleasedFolders sample = new(Sample);
        RestoreOptions options = new() { Until = DateTimeOffset.Parse(Moment, null), Purpose = RestorePurpose.Production };
        await using VirtualHosts hosts = new(
            1,
            host => host.Services.AddRaftStream<Deposit>(Main),
            akka => akka.WithActors((system, _) => RaftBackup.RestoreAsync(system, [sample.Path], options)).WithRaftStream<Account>(Main));

        await hosts.StartAllAsync();

        Assert.Equal(30, await hosts[1].GetRequiredService<RaftStream<Deposit>>().QueryAsync(new Balance()));
    }
}
