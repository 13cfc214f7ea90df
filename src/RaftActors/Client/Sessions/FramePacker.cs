using Akka.Actor;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>Collects the requests or answers for one recipient, and cuts them into frames.</summary>
/// <param name="room">The bytes that may share a frame. An item that is larger travels alone.</param>
/// <param name="send">Sends one frame, and does not keep the list.</param>
internal sealed class FramePacker<T>(int room, Action<List<T>> send)
{
    /// <summary>The items that wait for the next frame.</summary>
    private readonly List<T> _items = [];

    /// <summary>The total encoded size, in bytes, of the items that wait for the next frame.</summary>
    private int _bytes;

    /// <summary>
    /// Adds an item of <paramref name="size"/> bytes to the next frame. If it does not fit, the items before it are sent first.
    /// </summary>
    public void Add(in T item, int size)
    {
        if (size > room - _bytes)
        {
            Flush();
        }

        _items.Add(item);
        _bytes += size;
    }

    /// <summary>Sends the waiting items as one frame, if there are any.</summary>
    public void Flush()
    {
        if (_items.Count > 0)
        {
            send(_items);
            _items.Clear();
            _bytes = 0;
        }
    }
}

/// <summary>The size limit for the frames that a <see cref="FramePacker{T}"/> fills.</summary>
internal static class FramePacker
{
    /// <summary>
    /// The most bytes that items may share in a frame, and the size of a fragment. The other side may have a lower
    /// <c>maximum-frame-size</c> than this one, but Akka.Remote allows none below 32,000 bytes. The headers fit into the difference.
    /// </summary>
    private const int MaxSharedBytes = 31_000;

    /// <summary>Returns how many bytes of requests or answers this actor system puts into one frame.</summary>
    public static int RoomIn(ActorSystem system) => Math.Min(PayloadLimits.FrameOf(system), MaxSharedBytes);
}
