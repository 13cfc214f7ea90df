namespace RaftActors.EntityFrameworkCore;

/// <summary>
/// A write to a <see cref="RaftDatabase"/> was sent, and it is unknown whether it has been applied or still will be. It is applied whole and
/// once, or not at all. This is no <see cref="DbUpdateException"/>, which always means that nothing was saved.
/// </summary>
public sealed class DbOutcomeUnknownException : RaftActorsException
{
    internal DbOutcomeUnknownException(Exception cause)
        : base($"The write may have been applied, or may still be. Do not repeat it unless that is harmless. {cause.Message}", cause)
    {
    }
}
