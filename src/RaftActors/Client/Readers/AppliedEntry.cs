using RaftActors.Features.Commands;
using RaftActors.Features.Readers;
using RaftActors.Internal.Client.Codecs;
using RaftActors.Internal.Values;

namespace RaftActors.Internal.Client.Readers;

/// <summary>An entry that took effect and its events, as they are stored.</summary>
internal readonly record struct AppliedEntry(LogIndex Index, ReadOnlyMemory<byte> Entry, byte[]? Events)
{
    /// <summary>Of <see cref="CommandEvents.Both"/> lists, the early one if this build has its types.</summary>
    public static IRaftEvent[] DecodeEvents(byte[] events, ObjectCodec codec)
    {
        byte[][] blocks = [.. EmittedEvents.Split(events)];
        int separator = Array.FindIndex(blocks, static block => block.Length == 0);
        try
        {
            return Decode(separator < 0 ? blocks : blocks[(separator + 1)..]);
        }
        catch (Exception e) when (separator >= 0 && e is NewerVersionNeededException or InvalidDataException)
        {
            return Decode(blocks[..separator]);
        }

        IRaftEvent[] Decode(byte[][] list) => Array.ConvertAll(list, one => (IRaftEvent)codec.Decode(one, Shape.Any, ValueUse.Request)!);
    }

    /// <exception cref="RaftSerializationException">This application does not have its types.</exception>
    public AppliedCommand<TCommand> Decode<TCommand>(ObjectCodec codec)
    {
        CommandEnvelope envelope = CommandEnvelope.Read(Entry);
        try
        {
            TCommand command = (TCommand)codec.Decode(CommandVersion.Unwrap(envelope.Command), Declared<TCommand>.Shape, ValueUse.Request)!;
            return new(Index, command, envelope.Time is { } time ? new DateTimeOffset(time, TimeSpan.Zero) : null)
            {
                Events = Events is null ? [] : DecodeEvents(Events, codec),
            };
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            string type = TypeNames.Display(typeof(TCommand)) + (Events is null ? null : " with its events");
            throw new RaftSerializationException($"Entry {Index} cannot be read as {type}. {e.Message}", e);
        }
    }
}
