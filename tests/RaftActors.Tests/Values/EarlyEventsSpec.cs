using RaftActors.Features.Readers;
using RaftActors.Internal.Client.Readers;
using RaftActors.Internal.Members.FsmCaller.Deployments;
using RaftActors.Internal.Values;

namespace RaftActors.Tests.Values;

/// <summary>What each build reads of the events that a command emits during a deployment.</summary>
[Trait("Tier", "Quick")]
public sealed class EarlyEventsSpec(Codecs codecs) : IClassFixture<Codecs>
{
    private static readonly New.Sent[] Sent = [new(1), new(2, By: "ann"), new(3, New.Way.Air)];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void New_build_must_lose_no_event_of_a_known_type_and_the_previous_one_must_get_what_it_can_read(bool isEarly)
    {
        FinalizedForm form = new BuildSchema(typeof(New), [typeof(New.Sent), typeof(New.Billed)], null)
            .FormUnder(new BuildSchema(typeof(Old), [typeof(Old.Sent)], null).Bytes)!;
        FinalizedEvents events = new(codecs.Objects);
        IRaftEvent[] emitted = [.. Sent, new New.Billed(4)];

        Array.ForEach(emitted, one => events.Add(codecs.Objects.Values.Encode(one, Shape.Any, ValueUse.Request), form, isEarly));

        CommandEvents result = events.Result!.Value;
        Assert.Equal([new Old.Sent(1), new Old.Sent(2)], AppliedEntry.DecodeEvents(result.Events, codecs.Objects));
        Assert.Equal(
            isEarly ? emitted : [new Old.Sent(1), new Old.Sent(2), Sent[2]],
            AppliedEntry.DecodeEvents(result.Both, codecs.Objects));
    }

    [Theory]
    [InlineData("""Shop/NeverHeardOf {}""")]
    [InlineData("""RaftActors.Tests.Values.EarlyEventsSpec/Old.Sent {"Id":1,"Way":"Road","By":"ann"}""")]
    public void Reader_that_lacks_an_early_name_must_get_the_finalized_events(string early)
    {
        byte[] finalized = EmittedEvents.Join([codecs.Objects.Values.Encode(new Old.Sent(1), Shape.Any, ValueUse.Request)]);

        byte[] both = new CommandEvents(1, finalized, EmittedEvents.Join([Codecs.Stored(early)])).Both;

        Assert.Equal([new Old.Sent(1)], AppliedEntry.DecodeEvents(both, codecs.Objects));
    }

    private static class Old
    {
        public enum Way { Road }

        public sealed record Sent(int Id, Way Way = Way.Road) : IRaftEvent;
    }

    private static class New
    {
        public enum Way { Road, Air }

        public sealed record Sent(int Id, Way Way = Way.Road, string? By = null) : IRaftEvent;

        public sealed record Billed(int Id) : IRaftEvent;
    }
}
