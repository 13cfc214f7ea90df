namespace RaftActors.Protocol;

/// <summary>
/// A serializer for journal events whose bytes exist already, as a part of a larger buffer. A journal that writes to a file uses it in
/// place of <c>ToBinary</c>, and gets the same bytes without a copy.
/// </summary>
internal interface IMemorySerializer
{
    /// <summary>Returns the serialized form of an event. The memory never changes afterwards, so the caller need not copy it.</summary>
    /// <param name="obj">The event.</param>
    ReadOnlyMemory<byte> ToMemory(object obj);
}
