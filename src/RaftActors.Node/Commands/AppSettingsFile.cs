using System.Text;
using System.Text.Json;
using Akka.Configuration;
using Microsoft.Extensions.Configuration;
using RaftActors.Configuration;
using RaftActors.Hosting;
using RaftActors.Internal.Configuration.Files;

namespace RaftActors.Node.Commands;

/// <summary>The section <c>Raft</c> of a hosted application's appsettings.json, as <c>--config</c> takes it.</summary>
internal static class AppSettingsFile
{
    private const string Section = "Raft";
    private const int MaxBytes = 16 << 20;

    /// <summary>
    /// Reads the file as the application does: the file of its environment and <c>Raft__*</c> variables override it. Relative paths under
    /// <c>Tls</c> are looked up beside the file, then in the working directory.
    /// </summary>
    /// <returns>Null for a HOCON file, including one in JSON syntax.</returns>
    /// <exception cref="HoconFileException">The file cannot be read or has no such section.</exception>
    /// <exception cref="RaftConfigurationException">A key is unknown, or a value has the wrong form.</exception>
    public static async Task<RaftNodeOptions?> TryReadAsync(string path, CancellationToken cancellationToken)
    {
        if (!path.EndsWith(".json", StringComparison.OrdinalIgnoreCase))
        {
            return null;
        }

        string file = Path.GetFullPath(path);
        using ConfigurationManager settings = new();
        await AddAsync(settings, file, cancellationToken).ConfigureAwait(false);
        if (!settings.GetSection(Section).Exists() && settings.GetChildren().Any(c => c.Key.Split('.')[0] is "akka" or "raft-actors"))
        {
            return null;
        }

        string environment = Environment.GetEnvironmentVariable("DOTNET_ENVIRONMENT")
            ?? Environment.GetEnvironmentVariable("ASPNETCORE_ENVIRONMENT") ?? "Production";
        if (Path.ChangeExtension(file, $"{environment}.json") is var overrides && File.Exists(overrides))
        {
            await AddAsync(settings, overrides, cancellationToken).ConfigureAwait(false);
        }

        settings.AddEnvironmentVariables();
        if (!settings.GetSection(Section).Exists())
        {
            throw new HoconFileException(file, $"it has no section \"{Section}\" with the options of WithRaft, such as Nodes and Tls.");
        }

        RaftNodeOptions options = new();
        NodeConfiguration.Bind(settings.GetSection(Section), options);
        if (options.Tls is { } tls)
        {
            (tls.Certificate, tls.Key, tls.Authority) = (Beside(file, tls.Certificate), Beside(file, tls.Key), Beside(file, tls.Authority));
        }

        return options;
    }

    /// <summary>The nodes, TLS and HOCON of the options. The tool is no node, so it needs no node ID.</summary>
    public static Config ForAsking(RaftNodeOptions options) => NodeConfiguration.Overrides(options)
        .WithFallback(HoconFile.Parse($"raft-actors.nodes = {JsonSerializer.Serialize(options.Nodes)}", nameof(options.Nodes)));

    private static string? Beside(string file, string? path) =>
        path is not null && Path.Combine(Path.GetDirectoryName(file)!, path) is var beside && File.Exists(beside) ? beside : path;

    private static async Task AddAsync(ConfigurationManager settings, string file, CancellationToken cancellationToken)
    {
        try
        {
            string text = await TextFile.ReadAsync(file, MaxBytes, cancellationToken).ConfigureAwait(false);
            settings.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(text)));
        }
        catch (JsonException e)
        {
            throw new HoconFileException(
                file, (int)(e.LineNumber ?? 0) + 1, (int)(e.BytePositionInLine ?? 0) + 1, e.Message.Split(" LineNumber:")[0], e);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            throw new HoconFileException(file, e.Message, e);
        }
    }
}
