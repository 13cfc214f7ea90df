using System.Reflection;
using System.Reflection.Emit;
using RaftActors.Protocol;
using RaftActors.Tests.Shared;
using static RaftActors.TestKit.Tests.Replicas.Clusters;

namespace RaftActors.TestKit.Tests.Replicas;

/// <summary>A replay of a state machine whose state shows only in the enums and strings of its results.</summary>
[Trait("Tier", "Quick")]
public sealed class ResultLabelSpec
{
    public enum Tier { Low, High }

    [Theory]
    [InlineData(Tier.Low, Tier.High, StreamHealth.Diverged)]
    [InlineData("INV-0042", "INV-0043", StreamHealth.Diverged)]
    [InlineData("paid", "open", StreamHealth.Diverged)]
    [InlineData("paid", "paid", StreamHealth.Healthy)]
    [InlineData("the order is paid", "this order has been paid", StreamHealth.Healthy)]
    [InlineData("Paid", "Open", StreamHealth.Diverged)]
    [InlineData("paid", "Paid", StreamHealth.Diverged)]
    [InlineData("\u5b8c\u4e86", "\u6210\u529f", StreamHealth.Healthy)]
    public void Other_enum_or_code_must_be_noticed_and_another_sentence_must_not(object before, object after, StreamHealth health)
    {
        Assert.Equal(health, HealthAfter(before, after));
        Assert.Equal(health, HealthAfter(Wrap(before), Wrap(after)));

        static Answer Wrap(object label) => new(1, label as Tier?, label as string);
    }

    [Fact]
    public void Message_that_appears_must_be_noticed() =>
        Assert.Equal(StreamHealth.Diverged, HealthAfter(new Answer(1, null, null), new Answer(1, null, "It is sold out.")));

    [Theory]
    [InlineData(1, StreamHealth.Healthy)]
    [InlineData(2, StreamHealth.Diverged)]
    public void Renumbered_enum_must_raise_no_alarm_and_hide_no_changed_number(int count, StreamHealth health) =>
        Assert.Equal(health, HealthAfter(new Answer(1, Tier.Low, null), new NextAnswer(count, NextTier.Low, null)));

    [Theory]
    [InlineData("INV-0042", "INV-00042", Tier.Low, StreamHealth.Diverged)]
    [InlineData("INV-ABC", "INV-ABD", Tier.Low, StreamHealth.Diverged)]
    [InlineData("Paid", "Settled", Tier.Low, StreamHealth.Diverged)]
    [InlineData("It is paid", "It is settled", Tier.Low, StreamHealth.Healthy)]
    [InlineData("It is paid", "It is settled", Tier.High, StreamHealth.Diverged)]
    public void Word_or_enum_must_count_although_the_literals_have_changed(string before, string after, Tier tier, StreamHealth health)
    {
        Type old = Compile(before);
        Type next = Compile(after);

        Assert.Equal(health, HealthOf(() => Activator.CreateInstance(old, Tier.Low)!, () => Activator.CreateInstance(next, tier)!));
    }

    /// <summary>A <see cref="WordClerk"/> in an assembly of its own, which has the word as a literal.</summary>
    private static Type Compile(string word)
    {
        PersistedAssemblyBuilder assembly = new(new AssemblyName(OtherPlatform.AssemblyName), typeof(object).Assembly);
        TypeBuilder type = assembly.DefineDynamicModule(word).DefineType(nameof(Clerk), TypeAttributes.Sealed, typeof(WordClerk));
        ILGenerator code = type.DefineConstructor(MethodAttributes.Public, CallingConventions.HasThis, [typeof(Tier)]).GetILGenerator();
        code.Emit(OpCodes.Ldarg_0);
        code.Emit(OpCodes.Ldarg_1);
        code.Emit(OpCodes.Ldstr, word);
        code.Emit(OpCodes.Call, typeof(WordClerk).GetConstructors().Single());
        code.Emit(OpCodes.Ret);
        type.CreateType();
        using MemoryStream image = new();
        assembly.Save(image);
        return Assembly.Load(image.ToArray()).GetType(nameof(Clerk), throwOnError: true)!;
    }

    private static StreamHealth HealthAfter(object before, object after) => HealthOf(() => new Clerk(before), () => new NextClerk(after));

    private static StreamHealth HealthOf(Func<object> before, Func<object> after)
    {
        bool isDeployed = false;
        using LocalCluster cluster = Start(1, _ => isDeployed ? after() : before(), members: 1);
        cluster.Propose(cluster.Serving(), new Order());
        cluster.Stop(One);
        isDeployed = true;
        cluster.Restart(One);
        cluster.Pass(5);
        return cluster.Status(One).Health;
    }

    private enum NextTier { None, Low, High }

    internal sealed record Order;

    private sealed record Answer(int Count, Tier? Tier, string? Note);

    private sealed record NextAnswer(int Count, NextTier? Tier, string? Note);

    internal class Clerk(object result) : IStateMachine<Order, object>
    {
        public object Apply(Order command) => result;
    }

    internal class WordClerk(Tier tier, string word) : Clerk(new Answer(1, tier, word));

    private sealed class NextClerk(object result) : Clerk(result);
}
