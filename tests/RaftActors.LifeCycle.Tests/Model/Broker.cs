using RaftActors.LifeCycle.Tests.Application;

namespace RaftActors.LifeCycle.Tests.Model;

/// <summary>Takes the events that the durable readers publish. Each must come at least once, and in order.</summary>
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

    public int HighestOf(StreamId stream) => _highest.GetValueOrDefault(stream);

    /// <summary>Null if it has every event of the checked lists, or is away.</summary>
    public string? WhatIsMissing(IEnumerable<StreamModel> streams)
    {
        ViolationException.ThrowUnless(_outOfOrder is null, "events are out of order", () => _outOfOrder!);
        ViolationException.ThrowUnless(!_numbers.Contains(Book.Poison), "wrong events", () => "that of a failed command is published");
        return !IsAway && streams.FirstOrDefault(s => !_numbers.IsSupersetOf(s.Verified)) is { } stream
            ? $"{string.Join(", ", stream.Verified.Except(_numbers))} in {stream.Name}; highest places: {string.Join(' ', _highest)}"
            : null;
    }
}
