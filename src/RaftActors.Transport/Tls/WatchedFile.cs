using System.Security.Cryptography;
using Akka.Configuration;

namespace RaftActors.Transport.Tls;

/// <summary>A file whose new content is used as soon as it is there. While it cannot be used, the old content stays in force.</summary>
internal sealed class WatchedFile<T>
    where T : class
{
    private readonly Lock _gate = new();
    private readonly string[] _paths;
    private readonly Func<byte[][], T> _parse;
    private readonly LogLines _log;
    private byte[][] _contents;
    private volatile string? _problem;
    private T _value;

    /// <param name="key">The setting that names it.</param>
    /// <param name="paths">The file, and those that belong to it.</param>
    /// <param name="parse">Makes the value of their contents; a <see cref="CryptographicException"/> when they are of no use.</param>
    /// <param name="log">Learns of new content, and of such that cannot be used.</param>
    /// <exception cref="ConfigurationException">It cannot be used.</exception>
    public WatchedFile(string key, string[] paths, Func<byte[][], T> parse, LogLines log)
    {
        (_paths, _parse, _log) = (paths, parse, log);
        try
        {
            _contents = Array.ConvertAll(paths, File.ReadAllBytes);
            _value = parse(_contents);
        }
        catch (Exception e) when (IsOfFile(e))
        {
            string others = string.Concat(paths.Skip(1).Select(path => $" with [{path}]"));
            throw new ConfigurationException($"{key} is [{paths[0]}], which cannot be used{others}: {e.Message}", e);
        }
    }

    /// <summary>Null unless the last read has failed.</summary>
    public string? Problem => _problem is { } why ? $"[{_paths[0]}] cannot be used, so a restart would fail: {why.TrimEnd('.')}" : null;

    /// <summary>
    /// Rereads the file. Comparing the content costs less than the handshake it is for, and sees every way to replace a file.
    /// </summary>
    public T Current()
    {
        lock (_gate)
        {
            try
            {
                byte[][] contents = Array.ConvertAll(_paths, File.ReadAllBytes);
                if (!contents.Zip(_contents).All(pair => pair.First.AsSpan().SequenceEqual(pair.Second)))
                {
                    _value = _parse(contents);
                    _contents = contents;
                    _log.FileRenewed(_paths[0]);
                }

                _problem = null;
            }
            catch (Exception e) when (IsOfFile(e))
            {
                if (_problem != e.Message)
                {
                    _problem = e.Message;
                    _log.FileUnusable(_paths[0], e.Message);
                }
            }

            return _value;
        }
    }

    private static bool IsOfFile(Exception e) =>
        e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException or NotSupportedException;
}
