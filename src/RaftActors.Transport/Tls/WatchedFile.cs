using System.Security.Cryptography;
using System.Text;
using Akka.Configuration;

namespace RaftActors.Transport.Tls;

/// <summary>A file whose new content is used as soon as it is there. While it cannot be used, the old content stays in force.</summary>
/// <param name="key">The setting that names it.</param>
/// <param name="path">The file.</param>
/// <param name="parse">Makes the value; a <see cref="CryptographicException"/> when the content is of no use.</param>
/// <param name="log">Learns of new content, and of such that cannot be used.</param>
/// <param name="appendedPath">A second PEM file, read as if it followed the first; empty for none.</param>
internal sealed class WatchedFile<T>(string key, string path, Func<byte[], T> parse, LogLines log, string appendedPath = "")
    where T : class
{
    private readonly Lock _gate = new();
    private byte[] _content = [];
    private string? _problem;
    private T? _value;

    /// <summary>
    /// Rereads the file. Comparing the content costs less than the handshake it is for, and sees every way to replace a file.
    /// </summary>
    /// <exception cref="ConfigurationException">There has not been a usable one yet.</exception>
    public T Current()
    {
        lock (_gate)
        {
            try
            {
                byte[] content = appendedPath.Length == 0
                    ? File.ReadAllBytes(path)
                    : Encoding.UTF8.GetBytes($"{File.ReadAllText(path)}\n{File.ReadAllText(appendedPath)}");
                if (_value is null || !content.AsSpan().SequenceEqual(_content))
                {
                    bool renewed = _value is not null;
                    _value = parse(content);
                    _content = content;
                    if (renewed)
                    {
                        log.FileRenewed(path);
                    }
                }

                _problem = null;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
            {
                if (_value is null)
                {
                    throw new ConfigurationException($"{key} is [{path}], which cannot be used: {e.Message}", e);
                }

                if (_problem != e.Message)
                {
                    _problem = e.Message;
                    log.FileUnusable(path, e.Message);
                }
            }

            return _value;
        }
    }
}
