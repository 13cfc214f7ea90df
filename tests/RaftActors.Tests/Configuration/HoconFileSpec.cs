using System.Text;
using Akka.Configuration;
using RaftActors.Configuration;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Configuration;

/// <summary>
/// The reader of configuration files: what it understands, and what it refuses because Akka's own parser would pass over it.
/// </summary>
[Trait("Tier", "Quick")]
[Collection(Alone.Name)]
public sealed class HoconFileSpec : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("a = 1, b = 2\nc : 3", "a=1 b=2 c=3")]
    [InlineData("{ a : 1, b : 2, }", "a=1 b=2")]
    [InlineData("a { b = 1 }, c = 2", "a.b=1 c=2")]
    [InlineData("a\n{\n  b.c = 1\n}\na.b.d = 2", "a.b.c=1 a.b.d=2")]
    [InlineData("a =\n{ b = 1 }", "a.b=1")]
    [InlineData("a = 1 # x\n// y\nb = 4250# the port", "a=1 b=4250")]
    [InlineData("a = x y  z , b = \"q, \\u00e9 \\\\ \" ", "a=x y  z b=q, é \\")]
    [InlineData("\"x.y\" = 1, a.\"b c\" = 2", "x.y=1 a.b c=2")]
    [InlineData("a = \"\"\"C:\\x \"y\" \"\"\"", "a=C:\\x \"y\"")]
    [InlineData("a = [], b = [ ], c = [1, 2,\n 3\n 4, ]", "a=[] b=[] c=[1|2|3|4]")]
    [InlineData("a = [1] [2], b = [x y, \"z\"]", "a=[1|2] b=[x y|z]")]
    [InlineData("a = 1, a = 2, b { c = 1 }, b { d = 2 }, e { f = 1 }, e = 3", "a=2 b.c=1 b.d=2 e=3")]
    [InlineData("a = ${b}, b = 1, c = x${b}y", "a=1 b=1 c=x1y")]
    [InlineData("a = 1, a = ${a}2, a = ${a}3", "a=123")]
    [InlineData("a = [1], a += 2, a += 3, b += 1", "a=[1|2|3] b=[1]")]
    [InlineData("x = [1], a = ${x}, a += 2, a += 3", "x=[1] a=[1|2|3]")]
    [InlineData("a = ${?nothing}, b = [${?nothing}, 1], c = 1, c = ${?nothing}, d = x ${?nothing}", "b=[1] c=1 d=x")]
    [InlineData("a = ${nothing}, a = 1", "a=1")]
    [InlineData("base { x = 1, y = 2 }, a = ${base} { y = 3, z = ${a.x} }", "base.x=1 base.y=2 a.x=1 a.y=3 a.z=1")]
    [InlineData("bar { foo = 42, baz = ${bar.foo} }, bar { foo = 43 }", "bar.foo=43 bar.baz=43")]
    [InlineData("foo { a { c = 1 } }, foo = ${foo.a}, foo { a = 2 }", "foo.a=2 foo.c=1")]
    [InlineData("a = ${RAFTACTORS_TEST_PORT}, b = \"h:\"${RAFTACTORS_TEST_PORT}", "a=4250 b=h:4250")]
    [InlineData("include = 1, included = 2, include.x = 3", "included=2 include.x=3")]
    public async Task Values_must_be_read_as_HOCON_says(string text, string expected)
    {
        Environment.SetEnvironmentVariable("RAFTACTORS_TEST_PORT", "4250\r");

        Assert.Equal(expected.Split(' ').Order(), Flat(await LoadAsync(text)).Split(' ').Order());
    }

    [Theory]
    [InlineData("a = 1\n}\nb = 2", 2, 1, "no '{' for this '}'")]
    [InlineData("a {\n  b = 1\n", 1, 3, "never closed")]
    [InlineData("a = 1\nb = [1, 2\n", 2, 5, "never closed")]
    [InlineData("a = [1}", 1, 7, "expected ',' or ']'")]
    [InlineData("a = [1,,2]", 1, 8, "expected an element")]
    [InlineData("a = 1,,b = 2", 1, 7, "expected a key")]
    [InlineData("a =\nb = 2", 1, 4, "expected a value for a")]
    [InlineData("a { b.c = }", 1, 11, "expected a value for b.c")]
    [InlineData("loglevel INFO\nb = 2", 1, 14, "expected '=', ':' or '{' after the key")]
    [InlineData("a..b = 1", 1, 3, "a key is missing")]
    [InlineData("a = http://x", 1, 9, "write \"...\" around")]
    [InlineData("a = x=y", 1, 6, "write \"...\" around")]
    [InlineData("a = secret#1", 1, 11, "would be a comment")]
    [InlineData("a = /var//data", 1, 9, "would be a comment")]
    [InlineData("a = 'x'", 1, 5, "write \" instead")]
    [InlineData("a = “x”", 1, 5, "write \" instead")]
    [InlineData("a = \"x\nb = 2", 1, 5, "does not end on its line")]
    [InlineData("a = \"C:\\data\"", 1, 8, "write \\\\ for a backslash")]
    [InlineData("a = \"\"\"x", 1, 5, "never ends")]
    [InlineData("a = \"null\"", 1, 5, "choose another")]
    [InlineData("a = [ { b = 1 } { b = 2 } ]", 1, 17, "would become one")]
    [InlineData("a = [1] x", 1, 5, "can be concatenated")]
    [InlineData("b = 1\na = ${nothing.there}", 2, 5, "there is no value for ${nothing.there}")]
    [InlineData("a = ${b}\nb = ${a}", 1, 5, "cycle")]
    [InlineData("a = 1, a += 2", 1, 13, "'+=' adds to a list")]
    [InlineData("include \"none.conf\"", 1, 1, "none.conf")]
    [InlineData("include common.conf", 1, 9, "in quotes")]
    [InlineData("include url(\"http://x\")", 1, 9, "nothing else can be included")]
    [InlineData("include file(\"x\"", 1, 17, "expected ')'")]
    [InlineData("include \"test.conf\"", 1, 1, "includes itself")]
    [InlineData("[1]", 1, 1, "not a list")]
    public async Task Mistakes_must_be_refused_with_file_line_and_column(string text, int line, int column, string says)
    {
        HoconFileException e = await Assert.ThrowsAsync<HoconFileException>(() => LoadAsync(text));

        Assert.Contains(says, e.Message, StringComparison.Ordinal);
        Assert.Equal((line, column, _folder.File("test.conf")), (e.Line, e.Column, e.File));
        Assert.StartsWith($"{e.File}, line {line}, column {column}: ", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Included_files_must_merge_where_they_stand_and_see_themselves_first()
    {
        Directory.CreateDirectory(_folder.File("more"));
        await File.WriteAllTextAsync(_folder.File("more/inner.conf"), "x = 7, own = ${x}, outer = ${top}, include file(\"last.conf\")");
        await File.WriteAllTextAsync(_folder.File("more/last.conf"), "a = 2, z = ${?x}");

        Config config = await LoadAsync("top = 1, x = 3, a = 1\ninclude required(file(\"more/last\"))\nb { a = 1, include \"more/inner.conf\" }\nc = ${b.own}");

        Assert.Equal("a=2 b.a=2 b.outer=1 b.own=7 b.x=7 b.z=7 c=7 top=1 x=3 z=3", Flat(config));
    }

    [Fact]
    public async Task A_mistake_in_an_included_file_must_name_that_file()
    {
        await File.WriteAllTextAsync(_folder.File("inner.conf"), "a = 1\nb = [");

        HoconFileException e = await Assert.ThrowsAsync<HoconFileException>(() => LoadAsync("include \"inner.conf\""));

        Assert.Equal((_folder.File("inner.conf"), 2, 5), (e.File, e.Line, e.Column));
    }

    [Theory]
    [InlineData("Raft-Actors.Node-ID = 7", "raft-actors.node-id=7")]
    [InlineData("RAFT-ACTORS { node-id = 1, Node-Id = 7 }", "raft-actors.node-id=7")]
    [InlineData("x = ${Raft-Actors.Node-Id}, raft-actors.node-id = 7", "x=7 raft-actors.node-id=7")]
    [InlineData("akka { Remote.dot-netty.tcp { PORT = \"4250\", Maximum-Frame-Size = 1.5 mib } }", "akka.remote.dot-netty.tcp.port=4250 akka.remote.dot-netty.tcp.maximum-frame-size=1572864b")]
    [InlineData("raft-actors.streams = [ { ID = 1, Members { 4 = { Kind = learner } }, Settings { Pre-Vote = No } } ]", "raft-actors.streams=[id=1,members.4.kind=learner,settings.pre-vote=off]")]
    [InlineData("akka.actor.serializers { JSON = x }, Mine = Yes", "akka.actor.serializers.JSON=x Mine=Yes")]
    public async Task Settings_that_are_known_may_be_written_in_any_case(string text, string expected) =>
        Assert.Equal(expected.Split(' ').Order(), Flat(await LoadAsync(text)).Split(' ').Order());

    [Fact]
    public async Task Bytes_that_are_no_text_must_be_refused_but_in_comments()
    {
        Encoding windows = Encoding.Latin1;
        string file = _folder.File("test.conf");
        await File.WriteAllBytesAsync(file, windows.GetBytes("a = 1 # für alle\n"));
        Assert.Equal("a=1", Flat(await HoconFile.LoadAsync(file)));

        await File.WriteAllBytesAsync(file, windows.GetBytes("a = 1\nb = \"für alle\"\n"));
        HoconFileException e = await Assert.ThrowsAsync<HoconFileException>(() => HoconFile.LoadAsync(file));
        Assert.Contains("line 2, column 5: there is a character here that is not UTF-8", e.Message, StringComparison.Ordinal);
    }

    public static TheoryData<string, string> Excesses => new()
    {
        { "nested lists", "a = " + new string('[', 200_000) },
        { "nested sections", string.Concat(Enumerable.Repeat("a {", 200_000)) },
        { "a long path", string.Join('.', Enumerable.Repeat("a", 200_000)) + " = 1" },
        { "texts that double", "a0 = xxxxxxxxxx\n" + string.Concat(Enumerable.Range(1, 60).Select(i => $"a{i} = ${{a{i - 1}}}${{a{i - 1}}}\n")) },
        { "lists that double", "a0 = [1]\n" + string.Concat(Enumerable.Range(1, 60).Select(i => $"a{i} = ${{a{i - 1}}} ${{a{i - 1}}}\n")) },
        { "sections that double", "a0 { x = 1 }\n" + string.Concat(Enumerable.Range(1, 60).Select(i => $"a{i} {{ x = ${{a{i - 1}}}, y = ${{a{i - 1}}} }}\n")) },
        { "a long chain", string.Concat(Enumerable.Range(0, 100_000).Select(i => $"a{i} = ${{a{i + 1}}}\n")) + "a100000 = 1" },
        { "a circle through sections", "a { b { c { d = ${a} } } }" },
        { "too long a file", new string('#', 5_000_000) },
    };

    [Theory]
    [Trait("Tier", "Full")]
    [MemberData(nameof(Excesses))]
    public async Task What_no_configuration_needs_must_be_refused(string what, string text)
    {
        HoconFileException e = await Assert.ThrowsAsync<HoconFileException>(() => LoadAsync(text));

        Assert.True(e.Message.Length < 1_000, what);
    }

    [Fact]
    [Trait("Tier", "Full")]
    public async Task Long_files_must_be_read()
    {
        StringBuilder text = new("first.d = 1\n");
        for (int i = 0; i < 20_000; i++)
        {
            text.Append(System.Globalization.CultureInfo.InvariantCulture, $"k{i} {{ a = [x y, {{ b = {i} }}], c = ${{first.d}} }}\nall += {i}\n");
        }

        Config config = await LoadAsync(text.ToString());

        Assert.Equal("1", config.GetString("k19999.c"));
        Assert.Equal(20_000, config.GetIntList("all").Count);
    }

    /// <summary>Everything in a configuration, a path and its value each.</summary>
    private static string Flat(Config config) => string.Join(' ', Lines(config.Root, "").Order(StringComparer.Ordinal));

    private static IEnumerable<string> Lines(Akka.Configuration.Hocon.HoconValue value, string path) =>
        value.GetObject() is { } section ? section.Items.SelectMany(i => Lines(i.Value, path.Length == 0 ? i.Key : $"{path}.{i.Key}"))
        : value.IsString() ? [$"{path}={value.GetString()}"]
        : [$"{path}=[{string.Join('|', value.GetArray().Select(e => string.Join(',', Lines(e, "")).TrimStart('=')))}]"];

    private async Task<Config> LoadAsync(string text)
    {
        await File.WriteAllTextAsync(_folder.File("test.conf"), text);
        return await HoconFile.LoadAsync(_folder.File("test.conf"));
    }
}
