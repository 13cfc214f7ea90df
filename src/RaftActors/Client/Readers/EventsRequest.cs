using RaftActors.Features.Machines;
using RaftActors.Features.Readers;
using RaftActors.Internal.Members.FsmCaller;

namespace RaftActors.Internal.Client.Readers;

/// <summary>Reads only the events of applied commands, so a <see cref="StandIn"/> can answer it too.</summary>
internal abstract record EventsRequest : MachineRequest
{
    public abstract bool IsAnswered { get; }

    /// <summary>False if the events that it needs have been dropped. It is answered in any case.</summary>
    public abstract bool Answer(Func<EmittedEvents> open);

    public sealed override void Run(AppliedState state)
    {
        if (!Answer(() => state.Tables!.Get<ReaderTable>().Events))
        {
            // That happened after the node had looked. Once it knows, it explains it on the next attempt.
            state.Publish();
        }
    }
}
