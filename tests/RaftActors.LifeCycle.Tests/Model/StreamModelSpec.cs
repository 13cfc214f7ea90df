namespace RaftActors.LifeCycle.Tests.Model;

/// <summary>A correct service never shows that the model notices these faults.</summary>
public sealed class StreamModelSpec
{
    private readonly StreamModel _model = new("orders");

    public StreamModelSpec()
    {
        _model.Begin(1, setsTimer: true);
        _model.Acknowledge(1, place: 1);
        _model.Begin(2, setsTimer: false);
        _model.Begin(3, setsTimer: false);
        _model.Refuse(3);
    }

    [Theory]
    [InlineData("lost write", new long[0])]
    [InlineData("applied twice", new long[] { 1, 2, 2 })]
    [InlineData("timer fired twice", new long[] { 1, -1, -1 })]
    [InlineData("false answer", new long[] { 2, 1 })]
    [InlineData("applied though refused or never sent", new long[] { 1, 3 })]
    [InlineData("applied though refused or never sent", new long[] { 1, 4 })]
    [InlineData("applied though refused or never sent", new long[] { 1, 2, -2 })]
    public void A_wrong_list_breaks_a_rule(string rule, long[] list) =>
        Assert.Equal(rule, Assert.Throws<ViolationException>(() => _model.Verify(list, _model.MinCount)).Rule);

    [Fact]
    public void A_restore_may_lose_only_what_came_after_the_backup()
    {
        StreamModel atBackup = _model.Copy();
        _model.Acknowledge(2, place: 2);
        StreamModel restored = atBackup.Permitting(_model);

        restored.Verify([1], restored.MinCount);

        Assert.Equal([1], restored.PendingTimers);
        Assert.Throws<ViolationException>(() => restored.Verify([], restored.MinCount));
        Assert.Throws<ViolationException>(() => _model.Verify([1], _model.MinCount));
    }
}
