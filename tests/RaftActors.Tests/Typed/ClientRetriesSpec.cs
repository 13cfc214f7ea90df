using Akka.Actor;
using RaftActors.Internal.Typed;

namespace RaftActors.Tests.Typed;

/// <summary>Whom a stream client asks next, and how long it waits: a dead leader must not use up the time of a command.</summary>
public sealed class ClientRetriesSpec : Akka.TestKit.Xunit2.TestKit
{
    private static readonly TimeSpan Most = TimeSpan.FromSeconds(10);
    private static readonly string[] Members = ["akka.tcp://shop@a:1", "akka.tcp://shop@b:1", "akka.tcp://shop@c:1"];

    [Fact]
    public void Quick_refusals_must_not_lengthen_the_wait_for_the_next_member()
    {
        OpeningCall call = new();
        for (int i = 0; i < 5; i++)
        {
            call.AttemptTook(TimeSpan.FromMilliseconds(30), Most);
        }

        Assert.Equal(TimeSpan.FromSeconds(1), call.Patience);
    }

    [Fact]
    public void Attempts_that_run_out_of_time_must_get_twice_as_much_up_to_the_timeout()
    {
        OpeningCall call = new();
        foreach (int seconds in (int[])[2, 4, 8, 10, 10])
        {
            call.AttemptTook(call.Patience, Most);
            Assert.Equal(TimeSpan.FromSeconds(seconds), call.Patience);
        }
    }

    [Fact]
    public void Silent_leader_must_be_left_for_each_of_the_others_in_turn()
    {
        MemberContacts contacts = Contacts(Members);
        List<string> asked = [];
        for (int i = 0; i < 4; i++)
        {
            contacts.Follow(Members[0], contacts.Current);
            contacts.Leave(contacts.Current);
            asked.Add(contacts.Current.ToString());
        }

        Assert.Equal([Members[1], Members[1], Members[2], Members[2]], asked.Order());
    }

    [Fact]
    public void Dead_addresses_must_not_lengthen_the_wait_unless_all_members_are_silent()
    {
        OpeningCall call = new();
        bool[] answers = [false, false, true, false, false, false, false];
        Assert.Equal([false, false, true, false, false, true, true], answers.Select(answered => call.MayNeedMoreTime(answered, 3)));
    }

    [Fact]
    public void Leader_at_an_address_that_was_not_configured_must_take_its_turn_later()
    {
        const string Moved = "akka.tcp://shop@moved:1";
        MemberContacts contacts = Contacts(Members[0]);
        contacts.Follow(Moved, contacts.Current);
        contacts.Record(contacts.Current, hasAnswered: true);
        List<string> asked = [];
        for (int i = 0; i < 2; i++)
        {
            contacts.Leave(contacts.Current);
            asked.Add(contacts.Current.ToString());
        }

        Assert.Equal([Members[0], Moved], asked);
    }

    [Fact]
    public void Only_member_must_be_asked_again()
    {
        MemberContacts contacts = Contacts(Members[0]);
        contacts.Leave(contacts.Current);
        Assert.Equal(Members[0], contacts.Current.ToString());
    }

    private MemberContacts Contacts(params string[] members) =>
        new((ExtendedActorSystem)Sys, new StreamClientOptions { Stream = new StreamId(1), Members = members });
}
