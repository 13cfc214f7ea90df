using RaftActors.Features.Readers;

namespace RaftActors.Internal.Client.Readers;

/// <summary>Completes a page with its events. Large events shorten the page.</summary>
internal sealed record AttachEvents(PendingCommandPage Request, CommandPage Page) : EventsRequest
{
    public override bool IsAnswered => Request.IsAnswered;

    public override bool Answer(Func<EmittedEvents> open)
    {
        try
        {
            EmittedEvents events = open();
            bool areDropped = Request.After.Value < events.KnownAfter;
            Request.Answer(areDropped ? new PendingCommandPage.TryAgain() : Attach(events));
            return !areDropped;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            // The store has failed, or is being replaced.
            Request.Answer(new PendingCommandPage.Failed(e.FullMessage(), MayPass: true));
            return true;
        }
    }

    private PendingCommandPage.Found Attach(EmittedEvents all)
    {
        Dictionary<long, CommandEvents> found = [];
        (LogIndex last, long bytes) = (Page.Last, 0);
        foreach (CommandEvents events in all.After(Request.After.Value).TakeWhile(command => command.Index <= Page.Last.Value))
        {
            found[events.Index] = events;
            if ((bytes += events.Length) >= CommandPage.MaxBytes)
            {
                last = new LogIndex(events.Index);
                break;
            }
        }

        return new(Page with { Last = last, Events = found });
    }
}
