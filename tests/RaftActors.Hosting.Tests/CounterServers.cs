namespace RaftActors.Hosting.Tests;

/// <summary>Three processes of the README's program, started as it says.</summary>
internal sealed class CounterServers : IAsyncDisposable
{
    private readonly WebServers _servers;
    private readonly int[] _web;

    /// <param name="program">The program's assembly.</param>
    /// <param name="data">Where the nodes keep their data.</param>
    public CounterServers(string program, string data)
    {
        _servers = new WebServers(program, data);
        _web = _servers.StartNodes();
    }

    /// <summary>They count together, and go on when one is killed.</summary>
    public async Task MustCountTogetherAsync()
    {
        await Task.WhenAll(_web.Select(port => _servers.UntilAsync(port, "health")));
        Assert.Equal(5, await _servers.AddOnceAsync(_web[0], 5));
        Assert.Equal(5, await _servers.TotalAsync(_web[2]));

        _servers.Kill(_web[0]);
        Assert.Equal(12, await _servers.AddOnceAsync(_web[1], 7));
    }

    public ValueTask DisposeAsync() => _servers.DisposeAsync();
}
