namespace RaftActors.Coordination;

/// <summary>For a question that is asked periodically, where a failure only means that the answer is not known yet.</summary>
internal static class Attempt
{
    public static async Task<T?> OrNullAsync<T>(Task<T> question)
        where T : class
    {
        await ((Task)question).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return question.IsCompletedSuccessfully ? await question.ConfigureAwait(false) : null;
    }
}
