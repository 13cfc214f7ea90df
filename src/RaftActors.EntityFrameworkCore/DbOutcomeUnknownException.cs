namespace RaftActors.EntityFrameworkCore;

/// <summary>
/// A write to a <see cref="RaftDatabase"/> was sent, and has no result. It is applied whole and once, now or later, or not at all. This is
/// no <see cref="DbUpdateException"/>, which means that nothing was saved.
/// </summary>
/// <remarks>A text with several transactions also fails with it if the cluster fails after the first.</remarks>
public sealed class DbOutcomeUnknownException : RaftActorsException
{
    internal DbOutcomeUnknownException(Exception cause)
        : base($"The write may have been applied, or may still be. Do not repeat it unless that is harmless. {cause.Message}", cause)
    {
    }
}
