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
/// <param name="akkaDefault">If Akka.Cluster.Hosting mixes it into the application's configuration, where only its spelling tells.</param>
/// <param name="instead">Our default, given the whole configuration.</param>
internal sealed class LateDefault(AkkaConfigurationBuilder builder, string path, string? akkaDefault, Func<Config, string> instead)
    : IHoconElement
{
    public void Add()
    {
        Config setting = ConfigurationFactory.ParseString($"{path} = late");
        setting.GetValue(path).NewValue(this);
        builder.AddHocon(setting, HoconAddMode.Prepend);
    }

    public bool IsString() => true;

    public string GetString()
    {
        Config whole = builder.Configuration.GetOrElse(Config.Empty);
        for (Config? layer = whole; layer is not null; layer = layer.Fallback)
        {
            if (layer.GetValue(path) is { } value
                && !value.Values.Exists(static element => element is LateDefault)
                && value.GetString() is { } text
                && text != akkaDefault)
            {
                return text;
            }
        }

        return instead(whole);
    }

    public bool IsArray() => false;

    public IList<HoconValue> GetArray() => [];
}
