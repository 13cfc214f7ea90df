using Akka.Actor;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using RaftActors.Configuration;
using RaftActors.Internal.Configuration;
using RaftActors.Tests.Shared;

namespace RaftActors.Hosting.Tests.Backup;

/// <summary><c>Raft:BackupPath</c> and <c>Raft:BackupRetention</c>, as people type them.</summary>
public sealed class BackupOptionsSpec
{
    [Theory]
    [InlineData("", 168)]
    [InlineData("7d", 168)]
    [InlineData("30 Days", 720)]
    [InlineData("1.5d", 36)]
    [InlineData("36h", 36)]
    [InlineData("90min", 1.5)]
    [InlineData("3650d", 87_600)]
    [InlineData("7.00:00:00", 168)]
    [InlineData("12:00:00", 12)]
    public void Both_options_must_become_the_settings(string retention, double hours) => Assert.Equal(
        new BackupSettings(Path.GetFullPath("backups/2"), TimeSpan.FromHours(hours)), Read("backups/{NodeId}", retention));

    [Fact]
    public void An_empty_path_must_turn_backups_off() => Assert.Null(Read("", "7d"));

    [Theory]
    [InlineData("7")]
    [InlineData("24:00:00")]
    [InlineData("48:00")]
    [InlineData("6m")]
    [InlineData("1 week")]
    [InlineData("-7d")]
    [InlineData("9s")]
    [InlineData("99999999999999999999d")]
    [InlineData("99999999999.00:00:00")]
    public void A_retention_that_is_ambiguous_or_out_of_range_must_be_refused_with_examples(string retention)
    {
        RaftConfigurationException refusal = Assert.Throws<RaftConfigurationException>(() => Read("backups", retention));

        Assert.Equal("Raft:BackupRetention", refusal.Key);
        Assert.Contains("7d, 36h", refusal.Message);
    }

    [Fact]
    public void A_retention_in_code_must_be_checked_under_its_own_name()
    {
        RaftNodeOptions options = new() { NodeId = 1, Nodes = { ["1"] = "localhost:4001" }, BackupRetention = TimeSpan.Zero };

        Assert.Equal("BackupRetention", Assert.Throws<RaftConfigurationException>(options.ToConfig).Key);
    }

    [Fact]
    public async Task A_test_node_must_not_have_the_application_s_backup_folder()
    {
        using TemporaryFolder real = new();
        string hocon = $"raft-actors.backup.directory = {System.Text.Json.JsonSerializer.Serialize(real.Path)}";
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddRaftTestNode().AddAkka("shop", akka => akka
            .WithRaft(node => (node.BackupPath, node.Hocon) = (real.Path, hocon))
            .AddHocon(hocon, HoconAddMode.Prepend)
            .WithRaftStream<Counter>("counter"));
        using IHost host = builder.Build();

        await host.StartAsync();

        Assert.Null(RaftStreams.Get(host.Services.GetRequiredService<ActorSystem>()).Settings.Backup);
        await host.StopAsync();
        Assert.Empty(Directory.GetFileSystemEntries(real.Path));
    }

    private static BackupSettings? Read(string path, string retention)
    {
        string[] arguments =
            ["Raft:NodeId=2", "Raft:Nodes:2=localhost:4002", $"Raft:BackupPath={path}", $"Raft:BackupRetention={retention}"];
        AkkaConfigurationBuilder akka = new(new ServiceCollection(), "shop");
        akka.WithRaft(new ConfigurationBuilder().AddCommandLine(arguments).Build().GetSection("Raft"));
        return new RaftSettings(akka.Configuration.Value).Backup;
    }
}
