using RaftActors.Internal.Values;

namespace RaftActors.Internal.Client.Codecs;

/// <summary>The shape of a type argument, without a lookup for each call.</summary>
internal static class Declared<T>
{
    public static Shape Shape { get; } = Shape.Of(typeof(T));
}
