using RaftActors.LifeCycle.Tests.Application;
using RaftActors.LifeCycle.Tests.Model;

namespace RaftActors.LifeCycle.Tests.Soak;

/// <summary>A short list of numbers in the service, with its model. Both are dropped together, so neither side grows.</summary>
internal sealed class Page(long id, string owner, params Reader[] readers)
{
    private readonly Dictionary<Reader, Broker> _brokers = readers.ToDictionary(reader => reader, _ => new Broker());

    public long Id => id;

    /// <summary>The path of its tenant or account.</summary>
    public string Owner => owner;

    public string Path => Model.Name;

    /// <summary>For its writer only.</summary>
    public StreamModel Model { get; } = new($"{owner}/{id}");

    /// <summary>Thread-safe.</summary>
    public void Deliver(Reader reader, Booked booked) => _brokers[reader].Take(default, booked);

    /// <summary>Throws if the list is wrong. Returns what timers and readers still have to do, or null.</summary>
    /// <param name="list">A linearizable read that began after the last write.</param>
    public string? Check(long[] list)
    {
        Model.Verify(list, Model.MinCount);
        return Model.PendingTimers.Any()
            ? $"the timers of {string.Join(", ", Model.PendingTimers)} have not fired"
            : _brokers
                .Select(broker => broker.Value.WhatIsMissing([Model]) is { } missing ? $"the {broker.Key} lacks {missing}" : null)
                .FirstOrDefault(missing => missing is not null);
    }
}
