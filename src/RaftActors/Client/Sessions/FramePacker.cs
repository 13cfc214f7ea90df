using Akka.Actor;
using RaftActors.Internal.Client.Requests;

namespace RaftActors.Internal.Client.Sessions;

/// <summary>Collects the requests or answers for one recipient, and cuts them into frames.</summary>
/// <param name="room">The bytes that may share a frame. An item that is larger travels alone.</param>
/// <param name="send">Sends one frame, and does not keep the list.</param>
internal sealed class FramePacker<T>(int room, Action<List<T>> send)
{
    private readonly List<T> _items = [];
    private int _bytes;

    public void Add(in T item, int size)
    {
        if (size > room - _bytes)
        {
            Flush();
        }

        _items.Add(item);
        _bytes += size;
    }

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

internal static class FramePacker
{
    // The other side may have a lower maximum-frame-size than this one, but Akka.Remote allows none below 32,000 bytes.
    // A fragment has this size too, and its headers fit into the rest.
    private const int MaxSharedBytes = 31_000;

    public static int RoomIn(ActorSystem system) => Math.Min(PayloadLimits.FrameOf(system), MaxSharedBytes);
}
