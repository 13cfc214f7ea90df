using RaftActors.Features.Commands;
using RaftActors.Features.Migrations;
using RaftActors.Features.Versions;
using RaftActors.Internal.Client.Readers;

namespace RaftActors.Tests.Compatibility;

/// <summary>The seeds of typed format 3. The samples must never change.</summary>
[Trait("Tier", "Quick")]
public sealed class SeedFormatSpec
{
    private const string Time = "0700000000000000";
    private const string FrozenSeed = "0200000000000000" + "0100000000000000";
    private const string Keyed = "12" + "0900000000000000" + "01006B" + "AB";

    private static readonly UInt128 Seed = new(upper: 1, lower: 2);

    [Fact]
    public void Stamp_with_a_seed_must_stay_as_frozen_and_be_refused_when_truncated()
    {
        byte[] proposal = CommandEnvelope.Wrap(EnvelopeKind.Idempotent, 0, "k", [0xAB]);
        byte[] entry = Convert.FromHexString("1182" + Time + FrozenSeed + Keyed);
        CommandEnvelope read = CommandEnvelope.Read(entry);

        Assert.Equal(entry, CommandEnvelope.Stamp(proposal, 7, CommandEnvelope.TimersFull, new TimeSpan(9), Seed));
        Assert.Equal((7L, Seed, "k", "AB"), (read.Time!.Value, read.Seed, read.Key, Convert.ToHexString(read.Command.Span)));
        Assert.Equal(proposal, CommandEnvelope.WithoutStamp(entry));
        Assert.All(Enumerable.Range(1, 25), cut => Assert.Null(CommandEnvelope.TryRead(entry.AsMemory(0, cut))));
    }

    [Fact]
    public void Subscribers_must_get_an_entry_without_its_seed_as_release_0_7_0_reads_it()
    {
        LogIndex first = new(1);
        ProposedEntry entry = new(EntryKind.Normal, Convert.FromHexString("1182" + Time + FrozenSeed + Keyed));
        CommandPage page = new([EntryBatch.Create(new Term(1), first, [entry])], first, first, []);

        Assert.Equal("1102" + Time + Keyed, Convert.ToHexString(Assert.Single(page.Commands()).Entry.Span));
    }

    [Fact]
    public void Rules_with_a_seed_must_stay_as_frozen_and_the_rules_in_force_must_not_keep_it()
    {
        const string Frozen = "02000000" + "03" + "00000000" + "01000000EE" + "000000000000000000000000" + "00000000" + FrozenSeed;
        LogRules read = LogRules.Decode(Convert.FromHexString(Frozen))!;

        Assert.Equal(Frozen, Convert.ToHexString(new LogRules(2, LogRules.SeededFormat, []) { Schema = [0xEE], Seed = Seed }.Encode()));
        Assert.Equal((Seed, null, UInt128.Zero), (read.Seed, read.Failure, LogRules.None.Merge(read).Seed));
    }

    [Fact]
    public void Poll_about_a_migration_with_a_seed_must_stay_as_frozen()
    {
        MigrationPoll poll = new(7, new LogIndex(3), 2) { Seed = Seed };

        Assert.Equal("02000000" + FrozenSeed, Convert.ToHexString(poll.Encode().Data.Span));
        Assert.Equal(poll, MigrationMessages.Decode(poll.Encode()));
    }
}
