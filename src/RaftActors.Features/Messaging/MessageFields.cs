using System.Text;

namespace RaftActors.Features.Messaging;

/// <summary>A message as it goes into a frame. Extend-only: readers ignore further numbers.</summary>
/// <param name="Kind">Identifies the message among those of all features.</param>
/// <param name="Numbers">At most 255.</param>
/// <param name="Data">What follows the numbers.</param>
internal readonly record struct MessageFields(byte Kind, long[] Numbers, ReadOnlyMemory<byte> Data = default)
{
    public MessageFields(byte kind, long[] numbers, string text)
        : this(kind, numbers, Encoding.UTF8.GetBytes(text))
    {
    }

    public string Text => Encoding.UTF8.GetString(Data.Span);
}
