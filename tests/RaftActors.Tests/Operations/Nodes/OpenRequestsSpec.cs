using Akka.TestKit;
using RaftActors.Internal.Operations.Nodes;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Operations.Nodes;

/// <summary>The limit and the expiry of the long requests that a node serves, in virtual time.</summary>
[Trait("Tier", "Quick")]
public sealed class OpenRequestsSpec : Akka.TestKit.Xunit2.TestKit
{
    private readonly OpenRequests<Request> _open;

    public OpenRequestsSpec()
        : base(TestConfig.TimeStandsStill) => _open = new(Sys.Scheduler, limit: 2, TimeSpan.FromSeconds(20));

    [Fact]
    public void Request_beyond_the_limit_must_not_be_created_until_another_is_closed()
    {
        Request first = Open("a");
        Open("b");

        Assert.Null(_open.Open("c", () => throw new InvalidOperationException("It was created.")));
        _open.Close("a");
        _open.Close("a");

        Assert.Same(Open("c"), _open.Find("c"));
        Assert.Equal(1, first.Disposals);
    }

    [Fact]
    public void Only_the_request_of_a_silent_sender_must_expire()
    {
        (Request polled, Request abandoned) = (Open("polled"), Open("abandoned"));

        for (int polls = 0; polls < 5; polls++)
        {
            Wait(seconds: 19);
            Assert.Same(polled, _open.Find("polled"));
        }

        Assert.Null(_open.Find("abandoned"));
        Assert.Equal((0, 1), (polled.Disposals, abandoned.Disposals));
        Wait(seconds: 26);
        Assert.Equal(1, polled.Disposals);
    }

    [Fact]
    public void Id_that_is_used_again_must_not_inherit_the_expiry()
    {
        Open("a");
        Wait(seconds: 19);
        _open.Close("a");

        Request second = Open("a");
        Wait(seconds: 19);

        Assert.Equal(0, second.Disposals);
    }

    private Request Open(string id) => _open.Open(id, () => new Request())!;

    private void Wait(int seconds)
    {
        for (int second = 0; second < seconds; second++)
        {
            ((TestScheduler)Sys.Scheduler).Advance(TimeSpan.FromSeconds(1));
        }
    }

    private sealed class Request : IDisposable
    {
        public int Disposals { get; private set; }

        public void Dispose() => Disposals++;
    }
}
