using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace RaftActors;

/// <summary>Tells a library's default from the same value that an application has written, by the layer of fallbacks that has it.</summary>
/// <remarks>The file is part of every assembly that needs it.</remarks>
internal static class ConfigLayers
{
    /// <summary>Whether a setting's value comes from the reference.conf that also sets <paramref name="mark"/>.</summary>
    public static bool IsFromReference(Config config, string path, string mark)
    {
        Config source = Source(config, path);
        return Source(source, mark) == source && source.HasPath(mark);
    }

    /// <summary>A layer also shows the values of its fallbacks. The last one with the same element is where that was written.</summary>
    private static Config Source(Config config, string path)
    {
        IHoconElement? element = config.GetValue(path)?.Values.FirstOrDefault();
        for (Config? layer = config.Fallback; element is not null && layer is not null; layer = layer.Fallback)
        {
            if (ReferenceEquals(layer.GetValue(path)?.Values.FirstOrDefault(), element))
            {
                config = layer;
            }
        }

        return config;
    }
}
