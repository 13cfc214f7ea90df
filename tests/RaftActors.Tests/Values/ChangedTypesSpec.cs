using System.Text;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Values;

namespace RaftActors.Tests.Values;

/// <summary>Stored data outlives the declarations that wrote it.</summary>
[Trait("Tier", "Quick")]
public sealed class ChangedTypesSpec(Codecs codecs) : IClassFixture<Codecs>
{
    private interface IShopCommand;

    private enum Speed { Inserted, [FormerName("Quick")] Fast }

    [Fact]
    public void Moved_and_renamed_types_must_be_found()
    {
        Assert.Equal(new Sell(3), Read("""Old.Project/Sell {"Price":3}"""));
        Assert.Equal(new Ship("x", Speed.Fast), Read("""Old/Send {"Target":"x","Speed":"Quick","Fax":{"A":[1]}}"""));
        Assert.Equal([new Sell(1)], codecs.Decode<List<Sell>>(Codecs.Stored("""Old/Sell[] [{"Price":1}]""")));
    }

    [Fact]
    public void Moved_and_renamed_types_must_be_found_in_the_old_format()
    {
        static byte[] Old(string json) => [1, 1, 0, 0, 0, 0, 0, .. Encoding.UTF8.GetBytes(json)];
        Assert.Equal(
            new Ship("x", Speed.Fast), codecs.Decode<IShopCommand>(Old("""{"$id":"1","$type":"Old.Send, Old","Target":"x","Speed":1}""")));
        Assert.Equal(
            [new Sell(2)],
            codecs.Decode<List<Sell>>(Old("""
                {"$type":"System.Collections.Generic.List`1[[Old.A+Sell, Old]], System.Private.CoreLib",
                 "$values":[{"$type":"Old.A+Sell, Old","Price":{"$":"I2"}}]}
                """)));
        Assert.Contains(
            "[FormerName(\"Gone\")]",
            Assert.Throws<NewerVersionNeededException>(() => codecs.Decode<IShopCommand>(Old("""{"$type":"Old.Gone, Old"}"""))).Message);
    }

    [Theory]
    [InlineData("""Shop/Sell {"Price":100,"Discount":20}""", "[FormerName(\"Discount\")]")]
    [InlineData("""Shop/Sell {"Price":100,"Discount":null}""", "[RemovedMember(\"Discount\")] on Sell")]
    [InlineData("Shop/Refund {}", "[FormerName(\"Refund\")]")]
    [InlineData("""Shop/Ship {"Speed":"Express"}""", "'Express' of Speed")]
    [InlineData("""Shop/Tickets.Sell {"Price":1}""", "Shop.Tickets.Sell")]
    [InlineData("Shop/Create {}", "[FormerName(\"Shop.Create\")] on the right one")]
    public void Unknown_names_must_never_be_dropped_or_guessed(string stored, string expected) =>
        Assert.Contains(expected, Assert.Throws<NewerVersionNeededException>(() => Read(stored)).Message);

    [Fact]
    public void Types_of_the_same_name_must_be_told_apart()
    {
        Assert.EndsWith("/Users.Create {}", ObjectCodec.Describe(codecs.Encode<IShopCommand>(new Users.Create())));
        Assert.IsType<Users.Create>(Read("Old/Users.Create {}"));
        Assert.IsType<Orders.Create>(Read("Old.Orders/Create {}"));
    }

    [Fact]
    public void Added_members_must_get_their_initial_values_unless_these_differ_between_members()
    {
        Grown grown = Assert.IsType<Grown>(Read("""Shop/Grown {"Price":3,"Active":false}"""));
        Assert.Equal((3, 5, false, Guid.Empty, default(DateTime)), (grown.Price, grown.Discount, grown.Active, grown.Id, grown.Day));
        Assert.Empty(grown.Tags);
    }

    [Fact]
    public void Member_must_be_able_to_widen()
    {
        Widened read = codecs.Decode<Widened>(Codecs.Stored("""Old/Widened {"C":[3],"B":2,"A":1}"""));
        Assert.Equal((1L, (int?)2, 3), (read.A, read.B, read.C[0]));
    }

    [Fact]
    public void Changed_member_type_must_be_named() =>
        Assert.Contains("member Price", Assert.Throws<InvalidDataException>(() => Read("""Shop/Sell {"Price":1.5}""")).Message);

    [Fact]
    public void Older_client_must_read_a_result_that_has_grown() =>
        Assert.Equal(new Sell(1), codecs.Objects.DecodeReply<Sell>(Codecs.Stored("""Shop/Sell {"Price":1,"Discount":2}""")));

    private IShopCommand Read(string stored) => codecs.Decode<IShopCommand>(Codecs.Stored(stored));

    private sealed record Sell(int Price) : IShopCommand;

    private sealed record Widened(long A, int? B, List<int> C);

    [FormerName("Send")]
    [RemovedMember("Fax")]
    private sealed record Ship([FormerName("Target")] string To, Speed Speed) : IShopCommand;

    private sealed record Grown(int Price, int Discount = 5) : IShopCommand
    {
        public bool Active { get; init; } = true;

        public List<string> Tags { get; } = [];

        public Guid Id { get; } = Guid.NewGuid();

        public DateTime Day { get; } = DateTime.Today;
    }

    private static class Users
    {
        public sealed record Create : IShopCommand;
    }

    private static class Orders
    {
        public sealed record Create : IShopCommand;
    }
}
