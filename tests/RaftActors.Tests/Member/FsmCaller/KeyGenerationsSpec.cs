using RaftActors.Features.Keys;
using RaftActors.Features.Tables;

namespace RaftActors.Tests.Members.FsmCaller;

/// <summary>Keys on disk whose index has many generations, which are small here.</summary>
[Trait("Tier", "Quick")]
public sealed class KeyGenerationsSpec
{
    private readonly MemoryRecords _records = new();

    [Theory]
    [InlineData(1, 4)]
    [InlineData(2, 50)]
    [InlineData(3, 128)]
    public void Keys_must_be_found_as_in_memory_through_expiry_reuse_and_restarts(int seed, int size)
    {
        Random random = new(seed);
        KeysInMemory expected = new();
        KeysOnDisk keys = new(_records, size);
        int mostFilters = 0;
        for (int batch = 0; batch < 600; batch++)
        {
            _records.InBatch(() =>
            {
                for (int left = random.Next(20); left > 0; left--)
                {
                    string key = $"ü{random.Next(1500)}";
                    Assert.Equal(expected.Find(key)?.Command, keys.Find(key)?.Command);
                    if (expected.Find(key) is null)
                    {
                        Add(expected, key);
                        Add(keys, key);
                    }
                }

                long first = random.Next(100) == 0 ? keys.End : Math.Max(keys.First, keys.End - random.Next(400, 800));
                expected.RemoveBefore(first);
                keys.RemoveBefore(first);
                keys.Flush();
            });
            mostFilters = Math.Max(mostFilters, _records.Content.Count(record => record.Key is [RecordKeys.KeysByName, 0xFF, ..]));
            keys = random.Next(10) == 0 ? new(_records, size) : keys;
        }

        keys.RemoveBefore(keys.End);
        for (int batch = 0; batch < 600; batch++)
        {
            _records.InBatch(keys.Flush);
        }

        Assert.True(mostFilters > 1);
        Assert.DoesNotContain(_records.Content, record => record.Key[0] != RecordKeys.Summaries);
    }

    [Fact]
    public void New_key_must_read_hardly_any_earlier_generation_and_leave_little_garbage()
    {
        const int Size = 256, Kept = 30 * Size, Lookups = 1000;
        KeysOnDisk keys = new(_records, Size);
        while (keys.End < (2 * Kept) + 100)
        {
            _records.InBatch(() =>
            {
                for (int i = 0; i < 20; i++)
                {
                    Add(keys, $"{keys.End}");
                }

                keys.RemoveBefore(Math.Max(0, keys.End - Kept));
                keys.Flush();
            });
        }

        keys = new(_records, Size);
        long before = _records.Work;

        Assert.All(Enumerable.Range(0, Lookups), i => Assert.Null(keys.Find($"new {i}")));
        Assert.InRange(_records.Work - before, Lookups, Lookups * 1.1);
        Assert.InRange(_records.CountOf(RecordKeys.KeysByName), Kept, Kept + (2 * Size));
    }

    [Fact]
    public void Damaged_filter_must_be_the_failure_of_the_store()
    {
        KeysOnDisk keys = new(_records, generationSize: 1);
        _records.InBatch(() =>
        {
            Add(keys, "k");
            keys.Flush();
            _records.Put([RecordKeys.KeysByName, .. RecordKeys.Of(0xFF, 0)], [1, 2, 3]);
        });

        Assert.Throws<InvalidDataException>(() => new KeysOnDisk(_records, generationSize: 1));
    }

    private static void Add(KeyStorage keys, string key) => keys.Add(new(Time: 0, Command: (ulong)keys.End, key, Reply: []), default);
}
