using Akka.Actor;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace RaftActors.Hosting.Tests.Operations;

/// <summary>
/// This assembly as a hosted application, configured by the appsettings.json of its working directory: a node if that has the section
/// <c>Raft</c>, otherwise a client. It answers each line of its input with one line, logs to standard error, and ends with its input.
/// </summary>
internal static class ShopProgram
{
    public const string Stock = "stock";
    public const string Orders = "orders";

    public static string[] Command { get; } = ["dotnet", typeof(ShopProgram).Assembly.Location, nameof(ShopProgram)];

    public static async Task RunAsync()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        IConfigurationRoot settings = new ConfigurationBuilder().AddJsonFile(Path.GetFullPath("appsettings.json")).Build();
        builder.Logging.AddSimpleConsole(c => (c.SingleLine, c.TimestampFormat) = (true, "HH:mm:ss.fff "))
            .AddConsole(c => c.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.Services.AddAkka("shop", akka =>
        {
            akka.ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory());
            akka.AddHocon("akka.stdout-loglevel = OFF", HoconAddMode.Prepend);
            _ = settings.GetSection("Raft").Exists()
                ? akka.WithRaft(settings.GetSection("Raft")).WithRaftStream<Counter>(Stock).WithRaftStream<Counter>(Orders)
                : akka.WithRemoting(settings["Host"], 0).WithRaftClient<Add>(Stock, client =>
                {
                    client.Members = settings.GetSection("Members").Get<string[]>()!;
                    client.Tls = settings.GetSection("Tls").Get<RaftTlsOptions>();
                    client.Timeout = TimeSpan.FromSeconds(60);
                });
        });
        using IHost host = builder.Build();
        await host.StartAsync();
        new Thread(() => Serve(host.Services)) { IsBackground = true }.Start();
        await host.WaitForShutdownAsync();
    }

    private static void Serve(IServiceProvider services)
    {
        ActorSystem system = services.GetRequiredService<ActorSystem>();
        while (Console.ReadLine() is { } line)
        {
            Console.WriteLine(AnswerAsync(system, line).GetAwaiter().GetResult());
        }

        services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
    }

    private static async Task<string> AnswerAsync(ActorSystem system, string line)
    {
        try
        {
            return line.Split(' ') switch
            {
                ["add"] => $"{await ActorRegistry.For(system).Get<Add>().Ask<long>(new Add(1))}",
                ["total"] => $"{(await ActorRegistry.For(system).Get<Add>().Ask<Total>(new StreamQuery("total"))).Value}",
                ["add", var stream] => $"{await system.GetRaftStream<Add, long>(stream).ProposeAsync(new Add(1))}",
                ["total", var stream] => $"{(await system.GetRaftStream<Add, long>(stream).QueryAsync<Total>("total")).Value}",
                ["status", var stream] => StreamStatusJson.Write(await system.GetRaftStream(stream).GetStatusAsync()),
                _ => $"unknown request: {line}",
            };
        }
        catch (RaftActorsException e)
        {
            return e.Message.ReplaceLineEndings(" ");
        }
    }
}
