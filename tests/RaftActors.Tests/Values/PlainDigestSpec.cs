using System.Text;
using System.Text.Json.Nodes;
using RaftActors.Internal.Values;
using RaftActors.Tests.Shared;

namespace RaftActors.Tests.Values;

/// <summary>Members compare digests, so the short way for plain records must give what the general one gives.</summary>
[Trait("Tier", "Quick")]
public sealed class PlainDigestSpec
{
    private static readonly string[] Texts = ["", "a", "1", "true", "a,b", "]}", "{[", ":", " ", "a$", "ü", "\"", "\\", "$x", "#"];

    [Fact]
    public void Items_must_count_in_a_run_as_they_do_in_their_array()
    {
        (Random random, int plain) = (new(TestSeed.Or(1)), 0);
        for (int round = 0; round < 2000; round++)
        {
            string items = new JsonArray([.. Enumerable.Range(0, random.Next(1, 4)).Select(_ => Draw(random, depth: 3))]).ToJsonString();
            plain += PlainDigest.TryAddItems(Encoding.UTF8.GetBytes(items), []) ? 1 : 0;
            ValueDigest inRun = new(EqualityMode.Content);
            inRun.AddRun("\u0003T [0".Length, Encoding.UTF8.GetBytes(items));

            ulong expected = ValueDigest.Of(Encoding.UTF8.GetBytes($"\u0003T [0,{items[1..]}"), EqualityMode.Content);
            Assert.True(expected == inRun.Compute("\u0003T [0]"u8), items);
        }

        Assert.InRange(plain, 500, 1900);
    }

    private static JsonNode? Draw(Random random, int depth) => random.Next(depth == 0 ? 5 : 8) switch
    {
        0 => null,
        1 => random.Next(2) == 0,
        2 => random.Next(-5, 1000),
        3 => (random.NextDouble() - 0.5) * 1e30,
        4 => Texts[random.Next(Texts.Length)],
        5 => new JsonArray([.. Enumerable.Range(0, random.Next(4)).Select(_ => Draw(random, depth - 1))]),
        _ => new JsonObject(Enumerable.Range(0, random.Next(4)).Select(i => KeyValuePair.Create($"Member{i}", Draw(random, depth - 1)))),
    };
}
