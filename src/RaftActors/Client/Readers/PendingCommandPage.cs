using RaftActors.Features.Readers;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Client.Readers;

/// <summary>A subscription asks for the applied entries after an index. It has no deadline, and is no open request.</summary>
internal sealed class PendingCommandPage(LogIndex after, bool waits, PageContent content)
    : PendingRequest<PendingCommandPage.Outcome>
{
    public LogIndex After => after;

    /// <summary>False to be told <see cref="NotReached"/> when this member has applied less than <see cref="After"/>.</summary>
    public bool Waits => waits;

    public PageContent Content => content;

    /// <summary>It comes from a client, which can turn to another member.</summary>
    public bool IsOfClient { get; init; }

    /// <summary>Adds the events to the page; null if it needs none.</summary>
    public Action<AttachEvents>? EventSource { get; set; }

    /// <summary>Answers with these entries and their events.</summary>
    public void Deliver(CommandPage page)
    {
        if (EventSource is null)
        {
            Answer(new Found(page));
        }
        else
        {
            EventSource(new AttachEvents(this, page));
        }
    }

    public override void Abandon(string reason, RefusalCode code) => Answer(new TryAgain());

    public override void TimeOut() => Answer(new TryAgain());

    public abstract record Outcome;

    public sealed record Found(CommandPage Page) : Outcome;

    /// <summary>The reader is the one that the error should speak of.</summary>
    public sealed record Compacted(LogIndex Earliest, ReaderPosition? Reader) : Outcome;

    public sealed record NotReached : Outcome;

    public sealed record TryAgain : Outcome;

    public sealed record Failed(string Reason, bool MayPass) : Outcome;
}
