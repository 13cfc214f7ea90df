using System.Diagnostics.Metrics;
using System.Security.Cryptography.X509Certificates;
using Akka.Event;
using Akka.TestKit;
using RaftActors.Tests.Shared;
using RaftActors.Transport.Tests.Support;

namespace RaftActors.Transport.Tests;

/// <summary>Expiry is announced in time, and only where somebody has to act. Alone, because the metric covers the whole process.</summary>
[Trait("Tier", "Quick")]
[Collection(Alone.Name)]
public sealed class ExpirySpec : IDisposable
{
    private readonly DateTimeOffset _now = DateTimeOffset.UtcNow;
    private readonly TemporaryFolder _folder = new();
    private readonly TestAuthority _root = new("root");

    public void Dispose()
    {
        _root.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task Certificate_must_be_announced_until_it_is_renewed()
    {
        Write(_root, -325, 40, _root.Pem);
        await using LoneTransport node = await StartAsync();
        Assert.Equal(40, DaysLeft("node"), tolerance: 0.1);
        Assert.Equal(730.5, DaysLeft("authority"), tolerance: 1);
        Assert.Empty(Warnings(node));

        await PassAsync(node, 11, () => Count<Warning>(node) == 1);
        Assert.StartsWith("the certificate [CN=own] expires at 2", Assert.Single(Warnings(node)), StringComparison.Ordinal);
        await PassAsync(node, 1.1, () => Count<Warning>(node) == 2);
        await PassAsync(node, 28.9, () => Count<Error>(node) == 1);
        Assert.Contains("expired at", Assert.Single(Warnings(node)), StringComparison.Ordinal);
        Assert.Equal(-1, DaysLeft("node"), tolerance: 0.1);

        // No connection is opened that would read the file.
        Write(_root, 0, 141, _root.Pem);
        await PassAsync(node, 0, () => Warnings(node).Count == 0);
        Assert.Equal(100, DaysLeft("node"), tolerance: 0.1);
        Assert.Equal((2, 1), (Count<Warning>(node), Count<Error>(node)));
    }

    [Theory]
    [InlineData(-61, 29, false)]
    [InlineData(-73, 17, true)]
    [InlineData(-0.6, 0.4, false)]
    [InlineData(-0.9, 0.1, true)]
    [InlineData(-3000, 31, false)]
    [InlineData(-3000, 29, true)]
    public async Task Warning_must_begin_with_the_last_fifth_of_the_lifetime_or_the_last_30_days(double from, double until, bool warns)
    {
        Write(_root, from, until, _root.Pem);

        await using LoneTransport node = await StartAsync();

        Assert.Equal(warns ? (1, 1) : (0, 0), (Warnings(node).Count, Count<Warning>(node)));
    }

    [Fact]
    public async Task Intermediate_that_expires_before_the_certificate_must_be_announced()
    {
        using TestAuthority issuer = new("issuer", _now.AddDays(5), _root);
        Write(issuer, 0, 365, _root.Pem);

        await using LoneTransport node = await StartAsync();

        Assert.Contains("[CN=issuer] expires", Assert.Single(Warnings(node)), StringComparison.Ordinal);
        Assert.Equal(5, DaysLeft("node"), tolerance: 0.1);
    }

    [Theory]
    [InlineData(5, true, "the authority [CN=old] expires")]
    [InlineData(5, false, "the authority [CN=old] expires")]
    [InlineData(-5, true, "the authority [CN=old] expired")]
    [InlineData(-5, false, null)]
    public async Task Authority_in_a_bundle_must_be_announced_unless_it_is_a_leftover(int days, bool isOwn, string? expected)
    {
        using TestAuthority old = new("old", _now.AddDays(days));
        Write(isOwn ? old : _root, -10, 365, $"{_root.Pem}\n{old.Pem}");

        await using LoneTransport node = await StartAsync();

        Assert.Equal(expected, Warnings(node).SingleOrDefault()?.Split(" at ")[0]);
        Assert.Equal(expected is null ? 730.5 : days, DaysLeft("authority"), tolerance: 1);
    }

    private static IReadOnlyList<string> Warnings(LoneTransport node) => RaftTransport.GetCertificateWarnings(node.System);

    private static int Count<T>(LoneTransport node) =>
        node.Log.Count(line => line is T && $"{line.Message}".StartsWith("Renew", StringComparison.Ordinal));

    // A check that falls due while the last one is still ending is left out, so a few more minutes may have to pass.
    private static async Task PassAsync(LoneTransport node, double days, Func<bool> until)
    {
        TestScheduler time = (TestScheduler)node.System.Scheduler;
        time.Advance(TimeSpan.FromDays(days));
        int minutes = 0;
        await Poll.UntilAsync(async () =>
        {
            if (!until() && minutes++ < 20)
            {
                time.Advance(TimeSpan.FromMinutes(1));
                await Task.Delay(minutes * minutes * 10);
            }

            return until();
        });
    }

    private static double DaysLeft(string certificate)
    {
        List<double> seconds = [];
        using MeterListener listener = new();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument is { Meter.Name: "RaftActors", Name: "raftactors.certificate.expiry", Unit: "s" })
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<double>((_, value, tags, _) =>
        {
            if (tags is [{ Key: "certificate", Value: string kind }] && kind == certificate)
            {
                seconds.Add(value);
            }
        });
        listener.Start();
        listener.RecordObservableInstruments();
        return TimeSpan.FromSeconds(Assert.Single(seconds)).TotalDays;
    }

    private void Write(TestAuthority issuer, double fromDay, double untilDay, string authorities)
    {
        using X509Certificate2 own = issuer.Issue("own", _now.AddDays(fromDay), _now.AddDays(untilDay));
        string key = own.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem();
        File.WriteAllLines(_folder.File("own.pem"), [own.ExportCertificatePem(), issuer.Pem, key]);
        File.WriteAllText(_folder.File("authorities.pem"), authorities);
    }

    private Task<LoneTransport> StartAsync() => LoneTransport.StartAsync(
        $$"""
        enable-ssl = on
        ssl.certificate.path = {{TestHocon.Quote(_folder.File("own.pem"))}}
        ssl.trusted-authorities = {{TestHocon.Quote(_folder.File("authorities.pem"))}}
        """,
        "scheduler.implementation = \"Akka.TestKit.TestScheduler, Akka.TestKit\"");
}
