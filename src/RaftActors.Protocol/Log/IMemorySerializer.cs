using System.ComponentModel;

namespace RaftActors.Protocol;

/// <summary>
/// A serializer of journal events that need no array of their own: the bytes are there already, as a part of something larger. A journal
/// that writes them to a file asks for them here in place of <c>ToBinary</c>; they are the same.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IMemorySerializer
{
    /// <summary>The bytes of an event, which nobody changes any more.</summary>
    /// <param name="obj">The event.</param>
    ReadOnlyMemory<byte> ToMemory(object obj);
}
