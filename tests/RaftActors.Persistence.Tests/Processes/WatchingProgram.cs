using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using RaftActors.Hosting;
using RaftActors.Persistence.Tests.Support;

namespace RaftActors.Persistence.Tests.Processes;

/// <summary>A voter without Akka.Cluster, whose own actor watches those of the other nodes.</summary>
internal static class WatchingProgram
{
    public static Task Main(string[] args)
    {
        WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
        string[] nodes = [.. builder.Configuration.GetSection("Raft:Nodes").GetChildren().Select(node => node.Value!)];
        ConcurrentDictionary<string, bool> seen = new();
        builder.Services.AddHealthChecks();
        builder.Services.AddAkka("app", akka => akka
            .WithRaft(builder.Configuration.GetSection("Raft"))
            .WithRaftPersistence()
            .AddHocon("akka.loglevel = DEBUG", HoconAddMode.Prepend)
            .WithActors((system, registry) =>
            {
                IActorRef watcher = system.ActorOf(Props.Create(() => new Watcher(nodes, seen)), "watcher");
                system.EventStream.Subscribe(watcher, typeof(Debug));
                registry.Register<Diary>(Diary.Start(system, $"diary-{builder.Configuration["Raft:NodeId"]}"));
            }));
        WebApplication app = builder.Build();
        app.MapRaftHealthChecks();
        app.MapGet("/seen", () => seen.Keys);
        app.MapPost("/write", (IRequiredActor<Diary> diary) => diary.ActorRef.Ask<long>("entry"));
        return app.RunAsync();
    }

    /// <summary>Keeps looking for the others, and notes what becomes of them.</summary>
    private sealed class Watcher : ReceiveActor, IWithTimers
    {
        public Watcher(string[] nodes, ConcurrentDictionary<string, bool> seen)
        {
            Receive<string>(_ => Array.ForEach(
                nodes, node => Context.ActorSelection($"akka.tcp://app@{node}/user/watcher").Tell(new Identify(node), Self)));
            Receive<ActorIdentity>(identity =>
            {
                if (identity.Subject is { } other)
                {
                    Context.Watch(other);
                    seen[$"{(seen.ContainsKey($"terminated {identity.MessageId}") ? "returned" : "found")} {identity.MessageId}"] = true;
                }
            });
            Receive<Terminated>(end => seen[$"terminated {Of(end.ActorRef.Path.Address)}"] = true);

            // Akka.Remote can quarantine only a process whose heartbeat it has had, and says so nowhere else.
            Receive<Debug>(line => Array.ForEach(
                Array.FindAll(nodes, n => $"{line.Message}".EndsWith($"rsp from [akka.tcp://app@{n}]", StringComparison.Ordinal)),
                node => seen[$"heard {node}"] = true));

            static string Of(Address node) => $"{node.Host}:{node.Port}";
        }

        public ITimerScheduler Timers { get; set; } = null!;

        protected override void PreStart() => Timers.StartPeriodicTimer("look", "look", TimeSpan.FromMilliseconds(500));
    }
}
