using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Soak;

/// <summary>A correct service never shows that the soak notices these faults.</summary>
[Trait("Tier", "Quick")]
public sealed class PageSpec
{
    private static readonly long[] Complete = [1, 2, -1];

    private readonly Pages _pages = new();
    private readonly Page _page;

    public PageSpec()
    {
        _page = _pages.Add(id => new Page(id, "/books/ann", Reader.DurableReader, Reader.MovingQuery));
        _page.Model.Begin(1, setsTimer: true);
        _page.Model.Acknowledge(1, place: 1);
        _page.Model.Begin(2, setsTimer: false);
        _page.Model.Acknowledge(2, place: 2);
    }

    [Theory]
    [InlineData("lost write", new long[] { 1 })]
    [InlineData("applied twice", new long[] { 1, 2, 1 })]
    [InlineData("timer fired twice", new long[] { 1, 2, -1, -1 })]
    [InlineData("applied though refused or never sent", new long[] { 1, 0 })]
    public void A_wrong_list_must_break_a_rule_and_name_its_page(string rule, long[] list)
    {
        ViolationException violation = Assert.Throws<ViolationException>(() => _page.Check(list));

        Assert.Equal(rule, violation.Rule);
        Assert.Contains("/books/ann/1", violation.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Two_members_must_not_answer_differently()
    {
        _page.Check(Complete);

        Assert.Throws<ViolationException>(() => _page.Check([1, -1, 2]));
    }

    [Fact]
    public void A_page_must_be_incomplete_until_its_timers_have_fired_and_every_reader_has_every_event()
    {
        Assert.Equal("the timers of 1 have not fired", _page.Check([1, 2]));

        Deliver(Reader.DurableReader, 1, 2, 1, 2, 3);
        Deliver(Reader.MovingQuery, 1, 2);
        Assert.StartsWith("the MovingQuery lacks -1 in /books/ann/1", _page.Check(Complete), StringComparison.Ordinal);

        Deliver(Reader.MovingQuery, 3);
        Assert.Null(_page.Check(Complete));
    }

    [Fact]
    public void A_reader_must_not_skip_an_event_even_if_it_comes_later()
    {
        Deliver(Reader.DurableReader, 1, 3, 2);

        Assert.Equal("events are out of order", Assert.Throws<ViolationException>(() => _page.Check(Complete)).Rule);
    }

    private void Deliver(Reader reader, params int[] places) =>
        Array.ForEach(places, place => _pages.Deliver(reader, _page.Id, Complete[place - 1], place));
}
