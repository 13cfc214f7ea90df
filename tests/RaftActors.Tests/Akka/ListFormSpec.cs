using Akka.Configuration;
using RaftActors.Internal.Configuration;

namespace RaftActors.Tests.AkkaAssumptions;

/// <summary>Akka's HOCON does not take an empty list for a list: <see cref="SettingsKeys.Elements"/> levels that out. When this fails because Akka has been mended, that method can go.</summary>
[Trait("Tier", "Quick")]
public sealed class ListFormSpec
{
    [Theory]
    [InlineData("[]", 0)]
    [InlineData("[ ]", 0)]
    [InlineData("[ { id = 1 } ]", 1)]
    [InlineData("[ { id = 1 }, { id = 2 } ]", 2)]
    public void List_must_have_its_elements_and_no_other(string text, int count) =>
        Assert.Equal(count, SettingsKeys.Elements(ConfigurationFactory.ParseString($"list = {text}").GetValue("list"))?.Count);

    [Theory]
    [InlineData("5")]
    [InlineData("{ a = 1 }")]
    public void What_is_no_list_must_be_none(string text) =>
        Assert.Null(SettingsKeys.Elements(ConfigurationFactory.ParseString($"list = {text}").GetValue("list")));

    [Fact]
    public void Akka_must_still_need_it() => Assert.False(ConfigurationFactory.ParseString("list = []").GetValue("list").IsArray());
}
