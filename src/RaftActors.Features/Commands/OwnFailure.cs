namespace RaftActors.Features.Commands;

/// <summary>
/// Marks an exception whose type applications throw too, such as <see cref="ArgumentException"/> or <see cref="TimeoutException"/>, as an
/// expected failure of this library: bad input, or an outage. A subclass would break callers that compare the exact type.
/// </summary>
internal static class OwnFailure
{
    private const string Key = "RaftActors.OwnFailure";

    public static T Mark<T>(T exception)
        where T : Exception
    {
        exception.Data[Key] = true;
        return exception;
    }

    public static bool IsMarked(Exception exception) => exception.Data.Contains(Key);
}
