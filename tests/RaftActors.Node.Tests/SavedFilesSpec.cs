using System.Text;
using System.Text.RegularExpressions;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using RaftActors.Dcf;
using RaftActors.Tests.Shared;
using Xunit;

namespace RaftActors.Node.Tests;

/// <summary>Every sample of config/, saved as other editors and other people save it, says the same.</summary>
public sealed partial class SavedFilesSpec : IDisposable
{
    private static readonly string Samples = Path.Combine(Repository.Root, "config");

    private static readonly Dictionary<string, Func<string, byte[]>> Forms = new(StringComparer.Ordinal)
    {
        ["UTF-8 with a mark"] = text => [.. Encoding.UTF8.Preamble, .. Encoding.UTF8.GetBytes(text)],
        ["UTF-16"] = text => [.. Encoding.Unicode.Preamble, .. Encoding.Unicode.GetBytes(text)],
        ["UTF-16, big end first"] = text => [.. Encoding.BigEndianUnicode.Preamble, .. Encoding.BigEndianUnicode.GetBytes(text)],
        ["lines of Windows"] = text => Encoding.UTF8.GetBytes(text.ReplaceLineEndings("\r\n")),
        ["lines of old Macs"] = text => Encoding.UTF8.GetBytes(text.ReplaceLineEndings("\r")),
        ["empty lines"] = text => Encoding.UTF8.GetBytes("\n\n" + text.Replace("\n", "\n \n", StringComparison.Ordinal)),
        ["tabs"] = text => Encoding.UTF8.GetBytes(text.Replace("  ", "\t", StringComparison.Ordinal).Replace(" = ", "\t=\t", StringComparison.Ordinal)),
        ["comments"] = text => Encoding.UTF8.GetBytes("// first\n" + text.Replace("\n", " // 1, { \"x\n", StringComparison.Ordinal)),
        ["trailing commas"] = text => Encoding.UTF8.GetBytes(LastOfSeveral().Replace(text, "$1,$2")),
        ["numbers in quotes"] = text => Encoding.UTF8.GetBytes(Number().Replace(text, "$1\"$2\"")),
        ["other letters"] = text => Encoding.UTF8.GetBytes(Key().Replace(text, key => key.Value.ToUpperInvariant()).Replace("\"LEADER\"", "\"Leader\"", StringComparison.Ordinal)),
    };

    private readonly TemporaryFolder _folder = new();

    public static TheoryData<string> Names => [.. Forms.Keys];

    public void Dispose() => _folder.Dispose();

    [Theory]
    [MemberData(nameof(Names))]
    public async Task Every_HOCON_sample_says_the_same(string form)
    {
        // All of them first: they include each other.
        string[] files = Write("*.conf", form);
        Assert.True(files.Length > 15);
        foreach (string file in files)
        {
            Config clean = await NodeSettings.LoadAsync(Path.Combine(Samples, file), CancellationToken.None);
            Config saved = await NodeSettings.LoadAsync(_folder.File(file), CancellationToken.None);
            Assert.Equal(Lines(clean.Root, "").Order(StringComparer.Ordinal), Lines(saved.Root, "").Order(StringComparer.Ordinal));
        }
    }

    [Theory]
    [MemberData(nameof(Names))]
    public async Task Every_cluster_JSON_says_the_same(string form)
    {
        foreach (string file in Write("cluster.json", form))
        {
            DcfClusterConfig clean = await DcfClusterConfig.LoadAsync(Path.Combine(Samples, file));
            DcfClusterConfig saved = await DcfClusterConfig.LoadAsync(_folder.File(file));
            Assert.Equal(clean.ToJson(), saved.ToJson());
        }
    }

    private static IEnumerable<string> Lines(HoconValue value, string path) =>
        value.GetObject() is { } section ? section.Items.SelectMany(i => Lines(i.Value, $"{path}/{i.Key}"))
        : value.IsString() ? [$"{path} = {value.GetString()}"]
        : value.GetArray().SelectMany((element, i) => Lines(element, $"{path}/{i}"));

    private string[] Write(string pattern, string form)
    {
        string[] files = [.. Directory.GetFiles(Samples, pattern, SearchOption.AllDirectories).Select(f => Path.GetRelativePath(Samples, f))];
        bool differs = false;
        foreach (string file in files)
        {
            string clean = File.ReadAllText(Path.Combine(Samples, file));
            byte[] saved = Forms[form](clean);
            differs |= !saved.AsSpan().SequenceEqual(Encoding.UTF8.GetBytes(clean));
            Directory.CreateDirectory(Path.GetDirectoryName(_folder.File(file))!);
            File.WriteAllBytes(_folder.File(file), saved);
        }

        Assert.True(differs);
        return files;
    }

    [GeneratedRegex("""(?m)([\w"\]}])([ ]*(\n\s*)?[}\]])""")]
    private static partial Regex LastOfSeveral();

    [GeneratedRegex("""((?:=|:) )(\d+)(?=[\s,}])""")]
    private static partial Regex Number();

    // What stands in front of a sign or a section, in quotes or not. KvServer knows its own keys.
    [GeneratedRegex("""(?m)(?<=^\s*|[{,] )"?(?!kv-)[a-z][a-z0-9._-]*"?(?= [={]|: )""")]
    private static partial Regex Key();
}
