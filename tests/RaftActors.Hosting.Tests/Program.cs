using RaftActors.Hosting.Tests.Crashes;
using RaftActors.Hosting.Tests.Health;
using RaftActors.Hosting.Tests.Operations;
using RaftActors.Hosting.Tests.Starting;
using RaftActors.Hosting.Tests.Stopping;

namespace RaftActors.Hosting.Tests;

/// <summary>The applications that tests run as processes of their own. The first argument chooses one.</summary>
internal static class Program
{
    public static Task Main(string[] args) => args switch
    {
        [nameof(BareHost), var variant, var address] => BareHost.RunAsync(variant, address),
        [nameof(DeadlyApplication), .. var rest] => DeadlyApplication.RunAsync(rest),
        [nameof(MistakenApplication), .. var rest] => MistakenApplication.RunAsync(rest),
        [nameof(ShopProgram)] => ShopProgram.RunAsync(),
        [nameof(StalledApplication), .. var rest] => StalledApplication.RunAsync(rest),
        [nameof(StockApplication), .. var rest] => StockApplication.RunAsync(rest),
        _ => throw new ArgumentException($"Name a program, such as {nameof(ShopProgram)}.", nameof(args)),
    };
}
