using Akka.Configuration;
using Akka.Configuration.Hocon;
using Akka.Hosting;

namespace RaftActors;

/// <summary>
/// Replaces one of Akka's defaults, but no value that the application adds to the builder, earlier or later. It is decided when it is
/// read, because the builder has no callback between its last HOCON and the first shard region.
/// </summary>
/// <param name="builder">The actor system's builder.</param>
/// <param name="path">The setting.</param>
/// <param name="akkaDefault">For sharding and singletons, whose defaults Akka.Cluster.Hosting mixes into the application's HOCON.</param>
/// <param name="instead">Our default, given the whole configuration.</param>
internal sealed class LateDefault(AkkaConfigurationBuilder builder, string path, string? akkaDefault, Func<Config, string> instead)
    : IHoconElement
{
    // The reference.conf of sharding and that of singletons each set one of these, and an application has no reason to.
    private static readonly string[] Marks = ["akka.actor.serializers.akka-sharding", "akka.actor.serializers.akka-singleton"];

    private string Path => path;

    /// <summary>Whether the value in this configuration comes from Akka's own defaults, and not from the application.</summary>
    public static bool IsOfAkka(Config config, string path, string? akkaDefault) =>
        config.GetString(path, null) == akkaDefault && Array.Exists(Marks, mark => ConfigLayers.IsFromReference(config, path, mark));

    /// <summary>Adds several as one layer, because each layer copies the whole configuration.</summary>
    public static void Add(AkkaConfigurationBuilder builder, LateDefault[] defaults)
    {
        Config layer = ConfigurationFactory.ParseString(string.Join('\n', defaults.Select(setting => $"{setting.Path} = late")));
        Array.ForEach(defaults, setting => layer.GetValue(setting.Path).NewValue(setting));
        builder.AddHocon(layer, HoconAddMode.Prepend);
    }

    public void Add() => Add(builder, [this]);

    public bool IsString() => true;

    public string GetString()
    {
        Config whole = builder.Configuration.GetOrElse(Config.Empty);
        return OfApplication(whole, path, akkaDefault) ?? instead(whole);
    }

    /// <summary>The value that the application has set; null if there are only defaults.</summary>
    public static string? OfApplication(Config whole, string path, string? akkaDefault = null)
    {
        for (Config? layer = whole; layer is not null; layer = layer.Fallback)
        {
            if (layer.GetValue(path) is { } value
                && !value.Values.Exists(static element => element is LateDefault)
                && value.GetString() is { } text
                && !IsOfAkka(layer, path, akkaDefault))
            {
                return text;
            }
        }

        return null;
    }

    public bool IsArray() => false;

    public IList<HoconValue> GetArray() => [];
}
