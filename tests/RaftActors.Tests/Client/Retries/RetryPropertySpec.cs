using RaftActors.Tests.Shared;
using RaftActors.Tests.Support;

namespace RaftActors.Tests.Client.Retries;

/// <summary>The retry engine against members that lose, delay and refuse what they get. RAFT_SEED repeats a run.</summary>
[Trait("Tier", "Quick")]
public sealed class RetryPropertySpec
{
    private const int Runs = 400;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Every_call_must_end_once_in_time_and_with_a_true_answer(bool hasExplicitSession)
    {
        HashSet<string> seen = [];
        ForEachSeed(seed => seen.UnionWith(new RetryModel(seed, hasExplicitSession, heals: false).Run().Select(a => a.GetType().Name)));

        // Otherwise the model's faults would be too rare to prove anything.
        Assert.Superset(
            new HashSet<string> { nameof(ProposalCommitted), nameof(OutcomeUnknown), nameof(ProposalRefused), nameof(Overloaded) }, seen);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Every_call_must_succeed_if_the_faults_end_before_its_deadline(bool hasExplicitSession) => ForEachSeed(seed =>
        Assert.All(new RetryModel(seed, hasExplicitSession, heals: true).Run(), a => Assert.True(a is ProposalCommitted or ReadCompleted)));

    private static void ForEachSeed(Action<int> run)
    {
        foreach (int seed in TestSeed.Range(TestSeed.Fresh(), Runs))
        {
            run(seed);
        }
    }
}
