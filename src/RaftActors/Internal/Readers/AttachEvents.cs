using RaftActors.Features.Machines;
using RaftActors.Features.Readers;

namespace RaftActors.Internal.Readers;

/// <summary>Completes a page in the state machine's actor, which owns the events. Large events shorten the page.</summary>
internal sealed record AttachEvents(PendingCommandPage Request, CommandPage Page) : MachineRequest
{
    public override void Run(AppliedState state)
    {
        try
        {
            EmittedEvents events = state.Tables!.Get<ReaderTable>().Events;
            bool areDropped = Request.After.Value < events.KnownAfter;
            Request.Answer(areDropped ? new PendingCommandPage.TryAgain() : Attach(events));
            if (areDropped)
            {
                // That happened after the node had looked. Once it knows, it explains it on the next attempt.
                state.Publish();
            }
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The store has failed, or is being replaced.
            Request.Answer(new PendingCommandPage.Failed(e.Message, MayPass: true));
        }
    }

    private PendingCommandPage.Found Attach(EmittedEvents all)
    {
        Dictionary<long, CommandEvents> found = [];
        (LogIndex last, long bytes) = (Page.Last, 0);
        foreach (CommandEvents events in all.After(Request.After.Value).TakeWhile(command => command.Index <= Page.Last.Value))
        {
            found[events.Index] = events;
            if ((bytes += events.Length) >= CommandPages.PageBytes)
            {
                last = new LogIndex(events.Index);
                break;
            }
        }

        return new(Page with { Last = last, Events = found });
    }
}
