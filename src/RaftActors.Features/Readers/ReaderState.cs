using System.Collections.Immutable;
using RaftActors.Features.Machines;

namespace RaftActors.Features.Readers;

/// <summary>What the node knows of the <see cref="ReaderTable"/>. It covers at least the applied index. Immutable.</summary>
/// <param name="Positions">The index after which each named reader needs the log.</param>
/// <param name="Ineffective">The entries that subscriptions leave out.</param>
/// <param name="EventsAfter">See <see cref="EmittedEvents.KnownAfter"/>.</param>
internal sealed record ReaderState(ImmutableSortedDictionary<string, long> Positions, IneffectiveView Ineffective, long? EventsAfter)
    : IFeatureInput
{
    public static ReaderState Empty { get; } =
        new(ImmutableSortedDictionary.Create<string, long>(StringComparer.Ordinal), new IneffectiveView(default, LogIndex.Zero), null);

    /// <summary>The readers that need the whole log, because the application declares them and they have no position yet.</summary>
    public ImmutableArray<string> Unstarted { get; init; } = [];
}

/// <summary>The log has been compacted, and no subscription can start before this index any more.</summary>
internal sealed record ForgetOutcomes(LogIndex UpTo) : MachineRequest
{
    public override void Run(AppliedState state)
    {
        state.Tables?.Get<ReaderTable>().ForgetUpTo(UpTo);
        state.Publish();
    }
}
