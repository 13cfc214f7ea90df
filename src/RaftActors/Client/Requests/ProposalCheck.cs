using RaftActors.Configuration;

namespace RaftActors.Internal.Client.Requests;

/// <summary>The checks of a proposal that need no actor, and run on the caller's thread before it is submitted.</summary>
internal static class ProposalCheck
{
    /// <summary>
    /// Returns the refusal for a proposal that is too large, or has an invalid session, timeout or term. Null if it may be submitted.
    /// </summary>
    public static ProposalRefused? Refusal(
        int length, Term expectedTerm, TimeSpan? timeout, StreamSettings settings, SessionSerial session = default)
    {
        bool hasSession = session.Session != 0;
        bool hasSerial = session.Serial != 0;
        if (hasSession != hasSerial)
        {
            return new ProposalRefused(RefusalCode.Invalid, $"a session and a serial go together, both above 0 (got {session})");
        }

        if (length > settings.MaxEntrySize)
        {
            return new ProposalRefused(
                RefusalCode.EntryTooLarge, $"{length} bytes are more than max-entry-size, {settings.MaxEntrySize} bytes");
        }

        if (timeout <= TimeSpan.Zero)
        {
            return new ProposalRefused(RefusalCode.Invalid, $"the timeout must be above 0 (got {timeout})");
        }

        return expectedTerm.Value < 0 ? new ProposalRefused(RefusalCode.Invalid, $"there is no term {expectedTerm}") : null;
    }
}
