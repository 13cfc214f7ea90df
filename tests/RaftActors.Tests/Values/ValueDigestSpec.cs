namespace RaftActors.Tests.Values;

/// <summary>Healthy members have the same digest; members that differ do not.</summary>
public sealed class ValueDigestSpec(Codecs codecs) : IClassFixture<Codecs>
{
    [Fact]
    public void Order_of_hash_tables_and_of_their_copies_must_not_count()
    {
        Dictionary<string, int> one = new() { ["a"] = 1, ["b"] = 2 }, other = new(StringComparer.Ordinal) { ["b"] = 2, ["a"] = 1 };
        Assert.Equal(Of(one), Of(other));
        Assert.Equal(Saved(() => one.ToList()), Saved(() => other.ToList()));
        Assert.Equal(Saved(() => new AddSeats([.. one.Keys])), Saved(() => new AddSeats([.. other.Keys])));
        Assert.Equal(Of(one.Keys), Of(other.Keys));
        Assert.NotEqual(Of(one), Of(new Dictionary<string, int> { ["a"] = 2, ["b"] = 1 }));
        Assert.NotEqual(Of(one.ToList()), Of(other.ToList()));
    }

    [Fact]
    public void Order_in_which_a_graph_is_reached_must_not_count()
    {
        static HashSet<Person> Ring(string names)
        {
            Person[] people = [.. names.Select(n => new Person($"{n}"))];
            Assert.All(people, (person, i) => person.Friends.Add(people[(i + 1) % people.Length]));
            return [.. people];
        }

        Assert.Equal(Of(Ring("abc")), Of(Ring("bca")));
        Assert.NotEqual(Of(Ring("abc")), Of(Ring("acb")));
        Hall shared = new();
        Assert.Equal(Of((shared, (object)shared)), Of((new Hall(), (object)new Hall())));
    }

    [Fact]
    public void Restored_state_must_have_the_digest_of_the_original()
    {
        for (int seed = 0; seed < 150; seed++)
        {
            object state = new Box<object?>(new RandomValues(new Random(seed)).Next(seed % 4).DynamicInvoke());
            Assert.Equal((seed, Of(state)), (seed, Of(codecs.Copies(state)[^1])));
        }

        AddSeats seats = new(["a", "b"]);
        Assert.Equal(Of(seats), Of(codecs.Copies(seats)[^1]));
    }

    private ulong Of(object state) => Saved(() => state);

    private ulong Saved(Func<object> save) => codecs.For<object>().Digest(save)!.Value;
}
