namespace RaftActors.Node.Migration;

internal static class Pages
{
    /// <summary>The content of a page, unless its only item is larger.</summary>
    public const int MaxBytes = 8 << 20;

    public const int MaxItems = 2000;

    /// <summary>Reads the next page while the caller works on this one. On another thread, because SQLite's calls block.</summary>
    public static async IAsyncEnumerable<T> ReadAheadAsync<T>(this IAsyncEnumerable<T> pages)
    {
        IAsyncEnumerator<T> reader = pages.GetAsyncEnumerator();
        await using (reader.ConfigureAwait(false))
        {
            Task<bool> next = MoveAsync();
            try
            {
                while (await next.ConfigureAwait(false))
                {
                    T page = reader.Current;
                    next = MoveAsync();
                    yield return page;
                }
            }
            finally
            {
                await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        Task<bool> MoveAsync() => Task.Run(() => reader.MoveNextAsync().AsTask());
    }

    public static IAsyncEnumerable<T> ItemsAsync<T>(this IAsyncEnumerable<IReadOnlyList<T>> pages) =>
        pages.ReadAheadAsync().SelectMany(static page => page);
}
