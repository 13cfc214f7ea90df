using Akka.Hosting;
using Examples.Shared;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting;

namespace WalShipping;

/// <summary>
/// One member: a stream whose entries are PostgreSQL's write-ahead log, and an archive of it on disk. Settings: <c>Raft</c> as everywhere,
/// <c>Archive</c> (a folder), <c>Primaries</c> (host:port, separated by commas).
/// </summary>
internal static class ShippingNode
{
    public const string Stream = "wal";

    public static Task<int> RunAsync(string[] args) => ExampleNode.RunAsync(
        "wal-shipping",
        args,
        (akka, _) => akka.WithRaftStream<WalArchive>(Stream),
        (services, _) => services.AddSingleton<WalReceiver>());
}
