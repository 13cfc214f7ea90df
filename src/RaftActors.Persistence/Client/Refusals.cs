using System.Text;
using RaftActors.Persistence.Format;

namespace RaftActors.Persistence.Client;

/// <summary>Says why the journal does not take something.</summary>
internal static class Refusals
{
    /// <exception cref="RaftActorsException">The ID cannot be stored.</exception>
    public static void CheckId(string id) => CheckText(id, Limits.Id, "A persistence ID");

    /// <exception cref="RaftActorsException">No event can have this tag.</exception>
    public static void CheckTag(string tag) => CheckText(tag, Limits.Metadata, "A tag");

    /// <exception cref="RaftActorsException">The count is above the limit.</exception>
    public static void CheckLimit(long count, int limit, string what, string unit = "bytes")
    {
        if (count > limit)
        {
            throw new RaftActorsException(
                FormattableString.Invariant($"{what} may have at most {limit:N0} {unit}, and this has {count:N0}."));
        }
    }

    public static void ThrowIfRefused(Outcome outcome, string id, long first = 0)
    {
        if (outcome.Kind != OutcomeKind.Done)
        {
            throw new RaftActorsException(outcome.Kind switch
            {
                OutcomeKind.StaleWriter =>
                    $"Event {first} of '{id}' was refused, because another incarnation of this actor has written since it recovered. "
                    + $"The highest number is {outcome.Highest}. Check that only one actor uses this persistence ID.",
                OutcomeKind.LostHistory =>
                    $"Event {first} of '{id}' was refused, because its events end at {outcome.Highest} since the journal was restored. "
                    + "The actor has to recover again.",
                OutcomeKind.BlobMissing =>
                    $"A large value of '{id}' was not stored, because its upload has expired or was lost in a restore.",
                OutcomeKind.Importing => JournalStatus.ImportUnfinished,
                _ => $"The journal has refused an invalid operation on '{id}'. Sequence numbers must ascend.",
            });
        }
    }

    private static void CheckText(string text, int limit, string what)
    {
        try
        {
            CheckLimit(Binary.Utf8.GetByteCount(text), limit, what, "bytes in UTF-8");
        }
        catch (EncoderFallbackException e)
        {
            throw new RaftActorsException($"{what} must be valid Unicode, and this one has an unpaired surrogate.", e);
        }
    }
}
