using RaftActors.LifeCycle.Tests.Application;

namespace RaftActors.LifeCycle.Tests.Model;

/// <summary>Takes the events that the service's durable readers publish. Each must come at least once, and after those before it.</summary>
internal sealed class Broker
{
    private readonly HashSet<long> _numbers = [];
    private readonly Dictionary<StreamId, int> _highest = [];
    private string? _outOfOrder;

    public bool IsAway { get; set; }

    public void Take(StreamId stream, Booked booked)
    {
        if (IsAway)
        {
            throw new IOException("The broker is away.");
        }

        int highest = _highest.GetValueOrDefault(stream);
        _outOfOrder ??= booked.Place > highest + 1 ? $"{booked} of stream {stream} follows place {highest}" : null;
        _highest[stream] = Math.Max(highest, booked.Place);
        _numbers.Add(booked.Number);
    }

    /// <summary>Null if it has every event of the checked lists, or is away.</summary>
    public string? WhatIsMissing(IEnumerable<StreamModel> streams)
    {
        ViolationException.ThrowUnless(_outOfOrder is null, "events are out of order", () => _outOfOrder!);
        return IsAway ? null : streams.SelectMany(s => s.Verified.Except(_numbers).Select(n => $"{n} in {s.Name}")).FirstOrDefault();
    }
}
