using Akka.Configuration;
using RaftActors.Internal.Configuration.Hocon;

namespace RaftActors.Configuration;

/// <summary>
/// Reads HOCON files for an actor system. Akka's own parser ignores mistakes: a surplus brace ends the file, and a missing bracket is never
/// closed. This reader rejects them, and supports includes, substitutions, <c>+=</c> and environment variables. The keys of known settings
/// are case-insensitive.
/// </summary>
/// <remarks>
/// Included files must exist. <c>${a.b}</c> is a key, else an environment variable; <c>${?a.b}</c> may be missing. Files are UTF-8 or
/// UTF-16, with any line endings. Leading and trailing spaces of a string are trimmed, also in quotes. Limits: 4 MiB in 200 included files,
/// 16 includes deep, 100 levels, 200 chained substitutions.
/// </remarks>
public static class HoconFile
{
    /// <summary>Reads a file and everything that it includes. Includes are resolved relative to the including file.</summary>
    /// <param name="path">The file.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <exception cref="HoconFileException">A file cannot be read or is not HOCON; the message says where and why.</exception>
    public static Task<Config> LoadAsync(string path, CancellationToken cancellationToken = default) =>
        LoadAsync(path, null, cancellationToken);

    /// <summary>Reads a file and everything that it includes. Includes are resolved relative to the including file.</summary>
    /// <param name="path">The file.</param>
    /// <param name="defaults">Defaults of the application's own settings, whose keys are known then too. They are not part of the
    /// result.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <exception cref="HoconFileException">A file cannot be read or is not HOCON; the message says where and why.</exception>
    public static async Task<Config> LoadAsync(string path, Config? defaults, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        SectionNode document = await new HoconLoader(cancellationToken).LoadAsync(path).ConfigureAwait(false);
        return Build(document, KnownKeys.Of(defaults));
    }

    /// <summary>Reads HOCON text as strictly as a file. Use it instead of <c>ConfigurationFactory.ParseString</c>.</summary>
    /// <param name="text">The text, at most 4 MiB. It cannot include files.</param>
    /// <param name="source">What messages call the text, in place of a file name.</param>
    /// <exception cref="HoconFileException">It is not HOCON; the message says where and why.</exception>
    public static Config Parse(string text, string source)
    {
        ArgumentNullException.ThrowIfNull(text);
        ArgumentException.ThrowIfNullOrEmpty(source);
        return Build(HoconLoader.Parse(text, source), KnownKeys.Of(null));
    }

    private static Config Build(SectionNode document, KnownKeys known)
    {
        ObjectNode root = new TreeBuilder(known).Build(document);
        return AkkaTree.Write(new Resolver(root).Resolve(), known);
    }
}
